# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The VM that is made from one of another hypervisor."""

from __future__ import annotations

import json
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import error_from_answer
from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.imports.sources import explain_source_error
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.foreign_vm import (
    ForeignVm,
    ImportNote,
    NewVm,
    parse_foreign_vm,
    parse_import_note,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import StoragePlace
from ansible_collections.pve.mobility.plugins.module_utils.planning.imports import (
    ImportWish,
    parse_networks,
    plan_new_vm,
)
from tools.area import CHECKOUT

RECORDED = CHECKOUT / "tests/lab/conformance/recorded"
ESXI = {
    "type": "vm",
    "source": "esxi",
    "create-args": {
        "bios": "ovmf",
        "boot": "order=sata0;scsi0;scsi1",
        "cores": 4,
        "memory": "8192",
        "name": "dc 1",
        "ostype": "win11",
        "sata0": "none,media=cdrom",
        "scsihw": "pvscsi",
        "smbios1": "uuid=42000000-0000-4000-8000-000000000001",
    },
    "disks": {
        "scsi1": {"volid": "esx:dc/ds1/dc1/dc1_1.vmdk", "size": 20},
        "scsi0": {"volid": "esx:dc/ds1/dc1/dc1.vmdk", "size": 10},
        "efidisk0": 1,
    },
    "net": {"net1": {"model": "vlance"}, "net0": {"model": "vmxnet3", "macaddr": "00:50:56:00:00:01"}},
    "warnings": [{"type": "efi-state-lost", "key": "bios", "value": "ovmf"}],
}
PLACES = {
    "tank": StoragePlace("tank", "zfspool"),
    "nfs": StoragePlace("nfs", "nfs", formats=("qcow2", "raw", "vmdk")),
}


def source(**settings: Any) -> ForeignVm:
    return parse_foreign_vm("esx:dc/ds1/dc1/dc1.vmx", {**ESXI, "create-args": {**ESXI["create-args"], **settings}})


def made(vm: ForeignVm, **wish: Any) -> NewVm:
    return plan_new_vm(vm, ImportWish(**{"storages": {"": "tank"}, "networks": {"": "vmbr0"}, **wish}), PLACES)


def test_metadata_has_disks_in_boot_order_and_no_media() -> None:
    vm = source()
    assert [(disk.key, disk.size) for disk in vm.disks] == [("scsi0", 10), ("scsi1", 20)]
    assert [card.key for card in vm.cards] == ["net0", "net1"]
    assert vm.cdrom and "sata0" not in vm.settings and "boot" not in vm.settings


def test_windows_without_drivers_gets_devices_that_need_none() -> None:
    vm = made(source())
    assert vm.settings == {
        "agent": "1",
        "bios": "ovmf",
        "cores": "4",
        "cpu": "x86-64-v2-AES",
        "efidisk0": "tank:1,efitype=4m",
        "ide2": "none,media=cdrom",
        "memory": "8192",
        "name": "dc-1",
        "net0": "e1000=00:50:56:00:00:01,bridge=vmbr0",
        "net1": "e1000,bridge=vmbr0",
        "ostype": "win11",
        "smbios1": "uuid=42000000-0000-4000-8000-000000000001",
        "tpmstate0": "tank:1,version=v2.0",
    }
    assert {disk.key: disk.value for disk in vm.disks} == {
        "sata0": "tank:0,import-from=esx:dc/ds1/dc1/dc1.vmdk",
        "sata1": "tank:0,import-from=esx:dc/ds1/dc1/dc1_1.vmdk",
    }
    assert vm.boot == "order=sata0;sata1"


def test_virtio_is_used_if_the_guest_has_the_drivers() -> None:
    vm = made(source(), virtio=True)
    assert [disk.key for disk in vm.disks] == ["scsi0", "scsi1"]
    assert (vm.settings["scsihw"], vm.settings["net1"]) == ("virtio-scsi-single", "virtio,bridge=vmbr0")


def test_linux_keeps_its_devices() -> None:
    vm = made(source(ostype="l26"))
    assert (vm.settings["scsihw"], vm.disks[0].key) == ("pvscsi", "scsi0")
    assert vm.settings["net0"] == "vmxnet3=00:50:56:00:00:01,bridge=vmbr0"
    assert vm.settings["net1"] == "e1000,bridge=vmbr0"


def test_disks_go_to_their_storages_as_qcow2_where_they_are_files() -> None:
    vm = made(source(), storages={"": "tank", "scsi1": "nfs"})
    assert vm.disks[1].value == "nfs:0,format=qcow2,import-from=esx:dc/ds1/dc1/dc1_1.vmdk"
    assert vm.needs() == {"tank": 10, "nfs": 20}
    with pytest.raises(Invalid, match="has no storage for scsi0 of dc 1"):
        made(source(), storages={"scsi1": "nfs"})


def test_port_groups_select_bridges() -> None:
    ports = parse_networks({"Production": {"bridge": "vmbr0", "vlan": 20}, "net1": "vmbr1", "default": "vmbr9"})
    assert ports == {"Production": "vmbr0,tag=20", "net1": "vmbr1", "": "vmbr9"}
    vm = made(source(), networks=ports, port_groups=("Production",))
    assert vm.settings["net0"].endswith(",bridge=vmbr0,tag=20") and vm.settings["net1"].endswith(",bridge=vmbr1")
    vm = made(source(), networks={"Backup": "vmbr1"}, port_groups=("Production", "Backup"))
    assert [(card.network, card.bridge) for card in vm.cards] == [("Production", None), ("Backup", "vmbr1")]


@pytest.mark.parametrize("value", [{"net0": {"brigde": "vmbr0"}}, {"net0": {"vlan": 3}}, "vmbr0,vlan=3", ["vmbr0"]])
def test_wrong_networks_are_refused(value: Any) -> None:
    with pytest.raises(Invalid):
        parse_networks(value)


def test_notes_say_where_a_vm_comes_from() -> None:
    begun = ImportNote("esx:dc/ds 1/web/web.vmx", vmid=104)
    assert parse_import_note(f"Mine\n\n{begun}\n", 104) == begun
    assert parse_import_note(str(begun), 105) is None, "a copy of an incomplete VM is none"
    done = ImportNote(begun.source, proof="port 443 is open")
    notes = done.within(f"{begun}\nCall Ann first")
    assert notes == "Imported from `esx:dc/ds 1/web/web.vmx`. It boots: port 443 is open.\nCall Ann first"
    assert parse_import_note(notes, 105) == done
    assert parse_import_note("Imported by hand", 104) is None


REFUSALS = """
    esxi-import-metadata esxi-storage-content import-metadata-absent import-metadata-absent-ova
    import-metadata-gzip-disk
    import-metadata-image import-metadata-iso import-metadata-missing-disk import-metadata-ova-without-ovf
    import-metadata-ovf-2.0-namespace import-metadata-path-escape import-metadata-qcow2 import-metadata-vmdk
    import-metadata-zfs-storage
""".split()


@pytest.mark.parametrize("name", REFUSALS)
def test_what_proxmox_ve_says_of_a_source_is_explained(name: str) -> None:
    said = json.loads((RECORDED / f"{name}.json").read_text(encoding="utf-8"))
    error = error_from_answer(said["status"], said["reason"], None, "GET", said["request"]["path"], "pve1")
    message = explain_source_error("nas:shop.ovf", error).message
    assert message.startswith("nas:shop.ovf cannot be imported: ") and message.endswith(".")
    assert said["reason"] not in message


@pytest.mark.parametrize(
    ("ostype", "scsihw", "bios", "key", "controller"),
    [
        ("l26", "virtio-scsi-single", "ovmf", "sata0", None),
        ("l26", "", "seabios", "sata0", None),
        ("l26", "lsi", "seabios", "scsi0", "lsi"),
        ("l26", "lsi", "ovmf", "sata0", None),
        ("other", "", "seabios", "sata0", None),
        ("other", "pvscsi", "seabios", "scsi0", "pvscsi"),
        ("w2k3", "lsi", "seabios", "ide0", None),
    ],
)
def test_no_guest_gets_virtio_unasked(ostype, scsihw, bios, key, controller):
    vm = made(source(ostype=ostype, scsihw=scsihw, bios=bios))
    assert (vm.disks[0].key, vm.settings.get("scsihw")) == (key, controller)


def test_notes_keep_the_name_and_the_version():
    begun = ImportNote("nas:import/a.ova", vmid=104, name="web", version="0af3")
    assert parse_import_note(str(begun), 104) == begun
