# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The temporary guest of a failover drill, made from the configuration of the original."""

from __future__ import annotations

from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.planning.failover.drill import DrillGuest, plan_drill_guest

STORAGES = (Storage("tank", type="zfspool", where="rpool/data"), Storage("ceph", type="rbd", where="vms"))
VM = {
    "name": "billing-db",
    "memory": "8192",
    "cores": 4,
    "bios": "ovmf",
    "ostype": "l26",
    "agent": "1,fstrim_cloned_disks=1",
    "boot": "order=ide2;scsi0;net0",
    "scsi0": "tank:vm-104-disk-0,iothread=1,size=32G",
    "scsi1": "ceph:vm-104-disk-0,size=1T",
    "scsi2": "tank:base-9-disk-0/vm-104-disk-3,size=8G",
    "scsi3": "tank:vm-104-disk-4,replicate=0,size=8G",
    "efidisk0": "tank:vm-104-disk-1,efitype=4m,size=1M",
    "ide2": "local:iso/debian.iso,media=cdrom",
    "unused0": "tank:vm-104-disk-9",
    "net0": "virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1,tag=20",
    "net1": "e1000=BC:24:11:00:00:02",
    "hostpci0": "0000:41:00.0",
    "serial0": "socket",
    "usb0": "host=1234:5678",
    "startup": "order=2,up=30",
    "smbios1": "uuid=f0c1d6a2-0000-4000-8000-000000000001",
    "vmgenid": "f0c1d6a2-0000-4000-8000-000000000002",
    "hookscript": "local:snippets/notify.sh",
    "args": "-device nvme",
    "protection": 1,
    "onboot": 1,
    "tags": "db",
}
CT: dict[str, Any] = {
    "hostname": "proxy",
    "arch": "amd64",
    "memory": 512,
    "unprivileged": 1,
    "rootfs": "tank:subvol-200-disk-0,size=8G",
    "mp0": "/srv/shared,mp=/srv",
    "net0": "name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:03,ip=10.0.0.7/24,type=veth",
    "lxc": [["lxc.mount.entry", "/dev/dri dev/dri none bind"]],
}


def made(row: dict[str, Any], bridge: str | None = None, **more: Any) -> DrillGuest:
    vmid, kind = (104, "qemu") if "name" in row else (200, "lxc")
    guest = Guest(vmid, kind, "pve1", str(row.get("name") or row["hostname"]))
    return plan_drill_guest(
        guest, {**row, **more}, vmid=9_000_000 + vmid, node="pve3", storages=STORAGES, bridge=bridge
    )


def test_a_vm_has_what_it_boots_with_and_nothing_else() -> None:
    item = made(VM)
    assert item.settings == {
        "memory": "8192",
        "cores": "4",
        "bios": "ovmf",
        "ostype": "l26",
        "agent": "1,fstrim_cloned_disks=1",
        "serial0": "socket",
        "net0": "virtio,firewall=1,tag=20,bridge=vmbr0,link_down=1",
        "name": "drill-104",
        "description": "Temporary guest 9000104 of pve.mobility.failover_drill: 104 billing-db from its replica",
    }
    assert (item.order, item.memory, item.agent, item.bridges) == (2, 8 * 2**30, True, {"vmbr0"})
    assert set(item.left_out) == {"hostpci0", "usb0", "scsi1", "scsi3"}


def test_disks_are_clones_of_the_replica_alone() -> None:
    item = made(VM)
    assert item.disks == {
        "efidisk0": "tank:vm-9000104-disk-1,efitype=4m,size=1M",
        "scsi0": "tank:vm-9000104-disk-0,iothread=1,size=32G",
        "scsi2": "tank:vm-9000104-disk-3,size=8G",
        "boot": "order=scsi0",
    }
    assert item.clones == {f"rpool/data/vm-104-disk-{n}": f"rpool/data/vm-9000104-disk-{n}" for n in (1, 0, 3)}


def test_an_isolated_bridge_has_no_vlans() -> None:
    assert made(VM, "vmbr9").settings["net0"] == "virtio,firewall=1,bridge=vmbr9"
    assert made(CT, "vmbr9").settings["net0"] == "name=eth0,ip=10.0.0.7/24,type=veth,bridge=vmbr9"


@pytest.mark.parametrize("boot", ["order=scsi1", "order=ide2;net0"])
def test_a_guest_that_boots_from_something_else_is_refused(boot: str) -> None:
    with pytest.raises(Invalid, match="No disk from which 104 billing-db boots is replicated"):
        made(VM, boot=boot)


def test_an_old_boot_order_names_the_disk() -> None:
    assert made(VM, boot="cdn", bootdisk="scsi2").disks["boot"] == "order=scsi2"


def test_a_container_is_written_as_a_file() -> None:
    item = made(CT)
    assert set(item.left_out) == {"mp0", "lxc"}
    assert item.clone_command("__replicate_200-0_1__") == (
        "zfs list -H -o name -t snapshot rpool/data/subvol-200-disk-0@__replicate_200-0_1__ && printf %s '"
        "#Temporary guest 9000200 of pve.mobility.failover_drill: 200 proxy from its replica\n"
        "arch: amd64\n"
        "memory: 512\n"
        "unprivileged: 1\n"
        "net0: name=eth0,ip=10.0.0.7/24,type=veth,bridge=vmbr0,link_down=1\n"
        "hostname: drill-200\n"
        "rootfs: tank:subvol-9000200-disk-0,size=8G\n"
        "' | tee /etc/pve/nodes/pve3/lxc/9000200.conf"
        " && zfs clone -o acltype=posixacl -o xattr=sa"
        " rpool/data/subvol-200-disk-0@__replicate_200-0_1__ rpool/data/subvol-9000200-disk-0"
    )
