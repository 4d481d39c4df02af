# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which volumes of a guest count as unused after a move of its disks, and whose guests are read to find that out."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.orphans import find_orphans
from ansible_collections.pve.mobility.plugins.module_utils.execution.volume_gate import (
    judge_source,
    judge_unused_disks,
    with_other_volume_users,
)
from tests.unit.checks.made import VM
from tests.unit.checks.made import cluster as snapshot
from tests.unit.move.canned import rights
from tests.unit.storage.made_disks import DENIED, DISK, cluster, config

FAR = replace(VM, vmid=105, node="pve2")


def orphans(storage, names, fresh=0.0, uses=None):
    """Return what is found, the VMIDs by which the storage was listed, and whether a guest elsewhere was read."""
    listed = []

    def content(given):
        listed.append(given.get("vmid"))
        return [{"volid": f"{storage}:{name}", "content": "images", "vmid": int(name[3:6])} for name in names]

    answers = {f"/nodes/pve1/storage/{storage}/content": content, f"{VM.path}/config": {"scsi0": DISK}}
    session = cluster(answers | {f"{FAR.path}/config": uses or {}} | rights("VM.Audit", "Datastore.Allocate"))
    session.guests.append(FAR)
    found = find_orphans(session, VM, config(scsi0=DISK), [storage], fresh)
    return [item.volid for item in found.volumes], listed, any(path.startswith(FAR.path) for path in session.asked)


@pytest.mark.parametrize(
    ("storage", "names", "more", "expected"),
    [
        ("tank", ["vm-104-disk-0"], {}, ([], [104], False)),
        ("alias", ["vm-104-disk-0"], {}, ([], [104], False)),
        ("tank", ["vm-104-disk-1"], {}, (["tank:vm-104-disk-1"], [104], False)),
        ("tank", ["vm-104-disk-1", "vm-105-disk-0"], {"fresh": 60}, (["tank:vm-104-disk-1"], [None], False)),
        ("ceph", ["vm-104-disk-1"], {}, (["ceph:vm-104-disk-1"], [104], True)),
        ("ceph", ["vm-104-disk-1"], {"uses": {"scsi0": "ceph:vm-104-disk-1"}}, ([], [104], True)),
    ],
)
def test_a_volume_is_unused_if_no_guest_that_can_see_it_has_it(storage, names, more, expected):
    assert orphans(storage, names, **more) == expected


def test_a_storage_that_cannot_be_listed_is_named():
    found = find_orphans(cluster({"/nodes/pve1/storage/tank/content": DENIED}), VM, config(), ["tank"])
    assert (found.volumes, found.unseen) == ((), ("tank",))


NEAR = replace(VM, vmid=106)


@pytest.mark.parametrize(
    ("lines", "neighbour", "asked", "known"),
    [
        ({"scsi0": DISK}, DISK, True, [104, 106]),
        ({"scsi0": DISK}, "tank:vm-106-disk-0", True, [104]),
        ({"scsi0": "ceph:vm-104-disk-0"}, DISK, False, [104]),
        ({"ide2": "local:iso/a.iso,media=cdrom"}, DISK, False, [104]),
    ],
)
def test_neighbours_are_read_if_they_may_use_the_local_volumes_of_a_guest(lines, neighbour, asked, known):
    session = cluster({f"{NEAR.path}/config": {"scsi0": neighbour}} | rights("VM.Audit"))
    session.guests = [VM, NEAR, FAR]
    state = with_other_volume_users(session, snapshot(VM, lines, guests=(VM, NEAR, FAR)), [VM])
    assert [item.vmid for item in state.guest_configs] == known
    assert ([path for path in session.asked if path.endswith("/config")], bool(session.asked)) == (
        [f"{NEAR.path}/config"] * asked,
        asked,
    )


def sharing(uses, own=None):
    configs = {f"{VM.path}/config": own or {"scsi0": DISK}, f"{NEAR.path}/config": uses}
    session = cluster(configs | rights("VM.Audit", "Datastore.Audit"))
    session.guests.append(NEAR)
    return session


def test_a_volume_is_only_called_needed_by_a_new_reading():
    uses = {"scsi0": DISK}
    session = sharing(uses)
    assert judge_source(session, VM, DISK).needed
    uses.clear()
    assert not judge_source(session, VM, DISK).needed
    session.asked.clear()
    assert (judge_source(session, VM, DISK).needed, set(session.asked)) == (False, {"/storage"})


def test_only_the_unused_entries_with_the_given_volumes_are_judged():
    session = sharing({}, {"scsi0": DISK, "unused0": "tank:vm-104-disk-1", "unused1": "tank:vm-104-disk-2"})
    assert list(judge_unused_disks(session, VM, [DISK, "tank:vm-104-disk-1"])) == ["unused0"]
