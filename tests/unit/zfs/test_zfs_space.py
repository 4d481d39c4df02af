# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predicted space against what OpenZFS has reported."""

from __future__ import annotations

import json
import re
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_space import (
    MIRROR,
    Vdev,
    VolumeCopy,
    ZfsPlace,
    layout_of_status,
    layout_of_tree,
    zfs_space,
)
from tools.area import CHECKOUT

MIB, GIB = 2**20, 2**30
RAIDZ2 = (Vdev(2, 4),)


def recording(name):
    return json.loads((CHECKOUT / "tests/lab/conformance/openzfs" / name).read_text(encoding="utf-8"))


def measured():
    """For each layout: block size, size, used, data and reservation of each volume."""
    for row in recording("space.json"):
        if match := re.match(r"(?:mirror|raidz(\d)) of (\d)", row["note"]):
            layout = (Vdev(int(match[1]), int(match[2]) - int(match[1])),) if match[1] else MIRROR
            lines = map(str.split, row["stdout"].splitlines())
            volumes = {name.partition("/")[2]: list(map(int, numbers)) for name, *numbers in lines}
            yield pytest.param(layout, volumes, id=match[0])


@pytest.mark.parametrize(("layout", "volumes"), list(measured()))
def test_a_new_thick_volume_takes_what_is_predicted(layout, volumes):
    need = zfs_space(VolumeCopy(size=GIB), ZfsPlace(layout, thin=False))
    assert need.least == need.most == pytest.approx(volumes["new-1G"][2], rel=0.002)


@pytest.mark.parametrize(("layout", "volumes"), list(measured()))
def test_full_volumes_from_a_mirror_take_what_is_predicted(layout, volumes):
    on_mirror = next(measured()).values[1]
    for name in volumes.keys() - {"new-1G"}:
        block, size, used, data, reservation = volumes[name]
        source = ZfsPlace(MIRROR, thin=not reservation)
        copy = VolumeCopy(size=size, used=on_mirror[name][3], source=source, stream=True, block=block)
        need = zfs_space(copy, ZfsPlace(layout))
        assert 0.9 * data < need.least <= data
        assert need.most == pytest.approx(used, rel=0.04)


def test_a_volume_may_have_the_smaller_blocks_of_earlier_releases():
    copy = VolumeCopy(size=10 * GIB, used=10 * GIB, source=ZfsPlace(MIRROR), stream=True)
    need = zfs_space(copy, ZfsPlace(RAIDZ2))
    assert (need.least, need.most, need.full) == (10 * GIB, 20 * GIB, 10 * GIB)
    assert zfs_space(replace(copy, source=ZfsPlace(RAIDZ2)), ZfsPlace(RAIDZ2)).most == 10 * GIB


def test_what_has_grown_on_a_raidz_shrinks_on_a_mirror():
    copy = VolumeCopy(size=10 * GIB, used=20 * GIB, source=ZfsPlace(RAIDZ2, block=8192), stream=True)
    need = zfs_space(copy, ZfsPlace(MIRROR))
    assert (need.least, need.most) == (10 * GIB, 10 * GIB)


def test_an_unknown_layout_is_named_only_where_it_matters():
    need = zfs_space(VolumeCopy(size=10 * GIB, used=10 * GIB, source=ZfsPlace(), stream=True), ZfsPlace())
    assert need.shortage(23 * GIB) is None
    assert need.shortage(15 * GIB).words("scsi0") == (
        "up to 22 GiB needed for scsi0 (the layout of the pool is unknown, and raidz may need that much)"
    )
    assert need.shortage(9 * GIB).words("scsi0") == "10 GiB needed for scsi0"


def test_only_vdevs_for_data_count():
    for row in recording("pool-states.json"):
        if row["command"] == "zpool status":
            assert layout_of_status(row["stdout"]) == MIRROR
    assert layout_of_status(recording("pool-states-more.json")[0]["stdout"]) == (Vdev(1, 2, whole_rows=True),)
    assert layout_of_status("no pools available\n") == ()
    disks = [{"name": "/dev/sda"}, {"name": "spare-1", "children": [{}, {}]}, {"name": "/dev/sdc"}]
    tops = [
        {"name": "tank", "children": [{"name": "raidz1-0", "children": disks}]},
        {"name": "logs", "children": disks},
    ]
    assert layout_of_tree({"name": "tank", "children": tops}) == (Vdev(1, 2),)
