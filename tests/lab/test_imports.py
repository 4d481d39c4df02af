# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""VMs from VMware: what is imported, what it boots, and what goes wrong on the way."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import pve_lab
from pve_lab.cluster_file import ClusterFileError
from pve_lab.control import Control
from pve_lab.state_dir import load_state, save
from tests.helpers.client import Lab

VMWARE = Path(pve_lab.__file__).parent / "clusters" / "vmware.yml"
FOLDER = "ha-datacenter/datastore1"
VIRTIO = {"scsihw": "virtio-scsi-single"}
UEFI = {"bios": "ovmf", "efidisk0": "tank:1,efitype=4m"}


def create(lab: Lab, disk: str, **params: Any) -> str:
    """Import a disk of an ESXi VM as VM 200, and return the end of the task."""
    values = {"vmid": 200, "memory": 1024, "agent": 1, "scsi0": f"tank:0,import-from=esx:{FOLDER}/{disk}", **params}
    upid = lab.post("/nodes/pve1/qemu", {key: value for key, value in values.items() if value is not None})
    return lab.wait_task(upid)


def answers(lab: Lab) -> bool:
    """Whether the guest agent of VM 200 answers a minute later."""
    lab.advance(60)
    return lab.request("POST", "/nodes/pve1/qemu/200/agent/ping").status == 200


@pytest.mark.parametrize(
    ("disk", "params", "boots"),
    [
        pytest.param("web1/web1.vmdk", VIRTIO, True, id="linux"),
        pytest.param("web1/web1.vmdk", VIRTIO | UEFI, False, id="bios-guest-under-uefi"),
        pytest.param("db1/db1.vmdk", VIRTIO, False, id="uefi-guest-under-bios"),
        pytest.param("db1/db1.vmdk", VIRTIO | UEFI, True, id="uefi-guest"),
        pytest.param("db1/db1.vmdk", UEFI, False, id="uefi-has-no-driver-for-lsi"),
        pytest.param("db1/db1_1.vmdk", VIRTIO | UEFI, False, id="data-disk-only"),
        pytest.param("vault1/vault1.vmdk", VIRTIO, False, id="encrypted"),
        pytest.param("erp1/erp1.vmdk", VIRTIO | UEFI, True, id="windows-with-drivers"),
        pytest.param("wiki1/wiki1-000001.vmdk", VIRTIO, True, id="with-snapshots"),
    ],
)
def test_a_guest_boots_only_with_firmware_and_devices_that_it_knows(
    disk: str, params: dict[str, str], boots: bool
) -> None:
    lab = Lab.from_file(VMWARE)
    assert create(lab, disk, start=1, **params) == "OK"
    assert lab.get("/nodes/pve1/qemu/200/status/current")["status"] == "running"
    assert answers(lab) is boots


def test_the_disk_to_boot_from_must_be_in_the_boot_order() -> None:
    lab = Lab.from_file(VMWARE)
    second = f"tank:0,import-from=esx:{FOLDER}/build1/build1_1.vmdk"
    create(lab, "build1/build1.vmdk", scsi1=second, boot="order=scsi0", start=1)
    assert not answers(lab)
    shutdown = lab.post("/nodes/pve1/qemu/200/status/shutdown", {"timeout": 5, "forceStop": 1})
    assert lab.wait_task(shutdown) == "OK"
    assert "VM still running - terminating now with SIGTERM" in lab.cluster.tasks.find(shutdown).lines  # type: ignore[union-attr]
    lab.put("/nodes/pve1/qemu/200/config", {"boot": "order=scsi0;scsi1"})
    lab.wait_task(lab.post("/nodes/pve1/qemu/200/status/start"))
    assert answers(lab)


def test_windows_without_virtio_drivers_boots_from_sata() -> None:
    """Nobody can prove it: the guest agent needs a virtio device."""
    lab = Lab.from_dict({
        "nodes": ["pve1"],
        "storages": {"tank": {"type": "zfspool", "pool": "tank"},
                     "esx": {"type": "esxi", "server": "192.0.2.1", "username": "root"}},
        "esxi": {"192.0.2.1": {"vms": {"dc": {"guest_os": "windows9Server-64", "disks": "1G"}}}},
    })  # fmt: skip
    disk = f"tank:0,import-from=esx:{FOLDER}/dc/dc.vmdk"
    for key, value, boots in (("scsi0", disk, False), ("sata0", "tank:vm-200-disk-0", True)):
        if key == "scsi0":
            create(lab, "dc/dc.vmdk", start=1, **VIRTIO)
        else:
            lab.wait_task(lab.post("/nodes/pve1/qemu/200/status/stop"))
            lab.put("/nodes/pve1/qemu/200/config", {"delete": "scsi0"})
            lab.put("/nodes/pve1/qemu/200/config", {key: value, "boot": f"order={key}"})
            lab.wait_task(lab.post("/nodes/pve1/qemu/200/status/start"))
        lab.advance(60)
        shutdown = lab.wait_task(lab.post("/nodes/pve1/qemu/200/status/shutdown", {"timeout": 10}))
        assert (shutdown == "OK") is boots


def test_a_host_that_vanishes_fails_the_import_and_leaves_nothing_behind() -> None:
    lab = Lab.from_file(VMWARE)
    lab.cluster.faults.add({"task": "qmcreate", "effect": "lose-source", "count": 1})
    end = create(lab, "web1/web1.vmdk")
    assert end.startswith(f"unable to create VM 200 - cannot import from 'esx:{FOLDER}/web1/web1.vmdk' - copy failed: ")
    assert lab.get("/nodes/pve1/storage/esx/status")["active"] == 0
    assert lab.get("/nodes/pve1/storage/tank/content", {"vmid": 200}) == []
    lab.advance(60)
    assert create(lab, "web1/web1.vmdk") == "OK"


def test_a_disk_whose_import_is_stopped_is_removed_and_can_be_imported_again() -> None:
    lab = Lab.from_file(VMWARE)
    create(lab, "db1/db1.vmdk")
    config, disk = "/nodes/pve1/qemu/200/config", {"scsi1": f"tank:0,import-from=esx:{FOLDER}/db1/db1_1.vmdk"}
    upid = lab.post(config, disk)
    lab.advance(5)
    lab.delete(f"/nodes/pve1/tasks/{upid}")
    assert "interrupted by signal" in lab.wait_task(upid)
    assert "scsi1" not in lab.get(config)
    assert len(lab.get("/nodes/pve1/storage/tank/content", {"vmid": 200})) == 1
    assert lab.wait_task(lab.post(config, disk)) == "OK"
    assert lab.get(config)["scsi1"] == "tank:vm-200-disk-1,size=60G"


def test_a_live_import_that_fails_leaves_a_locked_vm() -> None:
    lab = Lab.from_file(VMWARE)
    lab.cluster.faults.add({"task": "qmcreate", "effect": "lose-source"})
    assert create(lab, "web1/web1.vmdk", **VIRTIO, **{"live-restore": 1}) == "live-restore failed"
    assert lab.get("/nodes/pve1/qemu/200/status/current")["status"] == "stopped"
    assert lab.get("/nodes/pve1/qemu/200/config")["lock"] == "import"


def test_a_guest_works_while_it_is_imported_live() -> None:
    lab = Lab.from_file(VMWARE)
    disk = f"tank:0,import-from=esx:{FOLDER}/web1/web1.vmdk"
    upid = lab.post("/nodes/pve1/qemu", {"vmid": 200, "agent": 1, "scsi0": disk, **VIRTIO, "live-restore": 1})
    lab.advance(30)
    assert lab.cluster.tasks.find(upid).running  # type: ignore[union-attr]
    assert lab.request("POST", "/nodes/pve1/qemu/200/agent/ping").status == 200
    assert lab.wait_task(upid) == "OK"
    assert "lock" not in lab.get("/nodes/pve1/qemu/200/config")


def test_esxi_locks_the_disks_of_a_running_vm() -> None:
    lab = Lab.from_file(VMWARE)
    metadata = {"volume": f"{FOLDER}/mail1/mail1.vmx"}
    assert {"type": "guest-is-running"} in lab.get("/nodes/pve1/storage/esx/import-metadata", metadata)["warnings"]
    assert create(lab, "mail1/mail1.vmdk") != "OK"
    order = {"server": "10.0.0.50", "vm": "mail1", "running": False}
    assert Control(lab.cluster, lab.gateway).handle("POST", "/lab/esxi", order)[0] == 200
    assert lab.get("/nodes/pve1/storage/esx/import-metadata", metadata)["warnings"] == []
    assert create(lab, "mail1/mail1.vmdk") == "OK"


def test_a_raw_device_mapping_cannot_be_read() -> None:
    lab = Lab.from_file(VMWARE)
    volid = f"esx:{FOLDER}/san1/san1_1.vmdk"
    assert create(lab, "san1/san1_1.vmdk").endswith(f"could not get size of {volid}")
    seen = lab.request("GET", f"/nodes/pve1/storage/esx/content/{volid}")
    assert (seen.status, seen.reason) == (500, f"volume_size_info on '{volid}' failed - no format")


def test_esxi_disks_need_more_than_the_right_to_look() -> None:
    lab = Lab.from_file(VMWARE)
    users = lab.cluster.users
    users.add_user("mover@pve", "secret")
    users.grant("/", "mover@pve", "PVEVMAdmin")
    users.grant("/storage", "mover@pve", "PVEDatastoreUser")
    params = {"vmid": 200, "scsi0": f"tank:0,import-from=esx:{FOLDER}/web1/web1.vmdk"}
    refused = lab.request("POST", "/nodes/pve1/qemu", params, auth="ticket:mover@pve")
    assert refused.reason == f"missing privileges to access esx:{FOLDER}/web1/web1.vmdk"
    users.grant("/storage/esx", "mover@pve", "PVEDatastoreAdmin")
    assert lab.request("POST", "/nodes/pve1/qemu", params, auth="ticket:mover@pve").status == 200


def test_an_imported_guest_is_the_same_after_a_move_and_a_restart_of_the_lab(tmp_path: Path) -> None:
    lab = Lab.from_file(VMWARE)
    create(lab, "vault1/vault1.vmdk", start=1, **VIRTIO)
    lab.wait_task(lab.post("/nodes/pve1/qemu/200/move_disk", {"disk": "scsi0", "storage": "nas", "delete": 1}))
    save(lab.cluster, tmp_path)
    again = Lab(load_state(tmp_path))
    assert not answers(again)
    assert create(again, "web1/web1.vmdk", vmid=201) == "OK"


@pytest.mark.parametrize(
    ("row", "error"),
    [
        ({"storage": "nsa", "file": "a.ova"}, "exports[0].storage: storage 'nsa' is not defined (did you mean 'nas'?)"),
        ({"storage": "nas", "file": "a.zip"},
         "exports[0].file: 'a.zip' does not end with .ova, .ovf, .vmdk, .qcow2 or .raw"),
    ],
)  # fmt: skip
def test_exports_are_checked(row: dict[str, str], error: str) -> None:
    storages = {"nas": {"type": "nfs", "server": "192.0.2.1", "export": "/pve", "content": "import"}}
    with pytest.raises(ClusterFileError) as caught:
        Lab.from_dict({"nodes": ["pve1"], "storages": storages, "exports": [row]})
    assert str(caught.value) == error
