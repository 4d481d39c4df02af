# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The listing for one guest says the same about its volumes as the listing of the whole pool."""

from __future__ import annotations

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.listing import run_listing
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import parse_datasets
from tests.helpers.lab_host import LabHost
from tests.system.zfs.recovery_case import DISK, FIRST, SECOND, SUBVOL, cluster, container, guest


def listing(host, vmid=None):
    outputs = run_listing(host, ["tank"], vmid)
    assert not any(output.rc for output in outputs)
    return parse_datasets("\n".join(output.text for output in outputs))


def snapshots(datasets):
    return {name: item.snapshots for name, item in datasets.items() if item.snapshots}


@pytest.mark.always
def test_a_guest_has_the_same_snapshots_in_both_listings_and_may_lose_a_volume_between(real_pools):
    lab = cluster({100: guest(DISK, DISK), 200: container()})
    zfs = real_pools(lab)
    zfs.sh("pve1", f"zfs snapshot {FIRST}@mine && zfs hold backup {FIRST}@mine && zfs clone {FIRST}@mine tank/clone")
    zfs.sh("pve1", "zfs create tank/backup && zfs create tank/backup/subvol-200-disk-0")
    zfs.sh("pve1", "zfs snapshot tank/backup/subvol-200-disk-0@old && zpool sync")
    host = LabHost(lab.cluster, "pve1")
    whole = listing(host)
    assert whole[FIRST].snapshots[-1].held and whole[FIRST].snapshots[-1].clones == ("tank/clone",)

    for vmid, volumes in ((100, [FIRST, SECOND]), (200, [SUBVOL]), (300, [])):
        short = listing(host, vmid)
        assert list(short) == list(whole)
        assert snapshots(short) == {name: whole[name].snapshots for name in volumes}

    def run_and_destroy(*commands):
        outputs = host.run(*commands)
        if SECOND in zfs.names("pve1"):
            zfs.sh("pve1", f"zfs destroy -r {SECOND}")
        return outputs

    after = listing(mock.Mock(run=run_and_destroy), 100)
    assert SECOND not in after
    assert after[FIRST].snapshots == whole[FIRST].snapshots
