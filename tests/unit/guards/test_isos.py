# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before an ISO is ejected."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Locked
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest import discs
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.discs import (
    discs_to_eject,
    drives_in_use,
    why_disc_stays,
)
from tests.unit.checks.made import NFS, VM, VM_DISK, cluster
from tests.unit.guards import refuses

MIB = 2**20
ISO = "local:iso/tools.iso"


def values(order="scsi0;ide2", iso=ISO):
    return VM_DISK | {"ide2": f"{iso},media=cdrom", "ide3": "none,media=cdrom", "boot": f"order={order}"}


def config(order="scsi0;ide2", iso=ISO, **known):
    return replace(parse_guest_config(VM.vmid, VM.type, VM.node, values(order, iso)), **known)


@pytest.mark.parametrize(
    ("vm", "stays"),
    [
        (config(), False),
        (config("scsi0"), False),
        (config("net0"), False),
        (config("ide2;scsi0"), True),
        (config("net0;ide3;ide2"), True),
        (config(discs_in_use=("ide2",)), True),
        (config(discs_in_use=("ide3",)), False),
        (config(pending_disks=(config().disk("ide2"),)), True),
        (config(pending_disks=(config().disk("scsi0"),)), False),
    ],
)
def test_an_iso_stays_if_the_vm_may_need_it(vm, stays):
    assert bool(why_disc_stays(vm, "ide2")) == stays
    assert discs_to_eject(cluster(), vm, "pve2") == ({} if stays else {"ide2": ISO})


@pytest.mark.parametrize(
    ("storages", "absent", "ejected"),
    [
        ((NFS,), (), False),
        ((NFS,), ("nfs:iso/tools.iso",), True),
        ((replace(NFS, nodes=("pve1",)),), (), True),
        ((replace(NFS, shared=False),), (), True),
        ((), (), True),
    ],
)
def test_an_iso_that_the_target_has_stays(storages, absent, ejected):
    vm = config(iso="nfs:iso/tools.iso", absent=absent)
    assert bool(discs_to_eject(cluster(storages=storages), vm, "pve2")) == ejected


@pytest.mark.parametrize(
    ("order", "locked", "iso_mib", "disk_mib", "idle_s", "in_use"),
    [
        ("scsi0;ide2", False, 1, 500, 60, False),
        ("scsi0;ide2", True, 1, 500, 60, True),
        ("scsi0;ide2", False, 1, 500, 59, True),
        ("scsi0;ide2", False, 0, 500, 0, False),
        ("scsi0;ide2", False, 100, 500, 60, False),
        ("scsi0;ide2", False, 100, 1, 60, True),
        ("scsi0;ide2", False, 10, 1, 60, False),
        ("ide2;scsi0", False, 100, 500, 60, True),
        ("scsi0", False, 100, 1, 60, False),
        ("scsi0;ide2", None, 1, 500, 60, False),
        ("scsi0;ide2", None, 4, 500, 60, True),
        ("scsi0;ide2", None, 0, 0, 60, True),
        ("scsi0", None, 0, 0, 60, False),
    ],
)
def test_the_tray_and_the_counters_show_an_iso_in_use(order, locked, iso_mib, disk_mib, idle_s, in_use):
    counters = {
        "ide2": {"rd_bytes": iso_mib * MIB, "idle_time_ns": idle_s * 10**9},
        "scsi0": {"rd_bytes": disk_mib * MIB},
    }
    locks = {} if locked is None else {"ide2": locked}
    found = drives_in_use(config(order), {"status": "running", "blockstat": counters}, locks)
    assert found == (("ide2",) if in_use else ())


@pytest.mark.parametrize(("status", "in_use"), [("running", ("ide2",)), ("stopped", ())])
def test_without_counters_only_a_vm_that_is_off_uses_no_iso(status, in_use):
    assert drives_in_use(config(), {"status": status}, {"ide2": False}) == in_use


@pytest.mark.parametrize(
    ("inserted", "in_use", "refused", "ejected"),
    [(ISO, (), False, True), (ISO, ("ide2",), True, False), ("local:iso/other.iso", (), False, False)],
)
def test_the_vm_is_asked_again_before_the_planned_iso_is_ejected(inserted, in_use, refused, ejected, monkeypatch):
    monkeypatch.setattr(discs, "read_drives_in_use", Mock(return_value=in_use))
    monkeypatch.setattr(discs.read, "config", Mock(return_value=config(iso="none")))
    session = Mock(**{"get.return_value": values(iso=inserted)})
    assert refuses(Locked, discs.take_out, session, VM, {"ide2": ISO}, saying="stays in ide2") == refused
    assert [call.args[1]["ide2"] for call in session.put.call_args_list] == (["none,media=cdrom"] if ejected else [])


def test_a_vm_without_an_iso_to_eject_costs_no_request():
    session = Mock()
    assert discs.take_out(session, VM, {}) == {}
    assert not session.method_calls
