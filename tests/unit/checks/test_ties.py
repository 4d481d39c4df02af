# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each key of a configuration either ties a guest to its node and has a finding, or is known not to."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.unknown import Unknown
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import MoveFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import SeenVolume
from pve_lab.guests import keys

from .fixtures import Fixture, ids, judged
from .made import CT, CT_DISK, STORAGES, TANK, VM, VM_DISK, cluster, move, stopped

VM_TIES = {
    "affinity": ("16-19", "cpu-affinity"),
    "amd-sev": ("std", "confidential"),
    "args": ("-device x", "qemu-args"),
    "cicustom": ("network=nfs:snippets/net.yml,vendor=local:snippets/web.yml", "snippet-local"),
    "cores": (32, "cpu-too-many"),
    "hookscript": ("local:snippets/hook.sh", "hookscript-local"),
    "hostpci0": ("0000:01:00.0", "passthrough"),
    "hugepages": ("1024", "node-setting"),
    "intel-tdx": ("tdx", "confidential"),
    "ivshmem": ("size=32", "passthrough"),
    "numa1": ("cpus=0-1,hostnodes=1,memory=512,policy=bind", "node-setting"),
    "parallel0": ("/dev/parport0", "passthrough"),
    "rng0": ("source=/dev/hwrng", "node-setting"),
    "serial0": ("/dev/ttyS0", "passthrough"),
    "sockets": (32, "cpu-too-many"),
    "usb0": ("host=1-2", "passthrough"),
    "vga": ("virtio-gl", "node-setting"),
    "virtiofs0": ("share", "virtiofs-live"),
    "vmstatestorage": ("mine", "node-setting"),
}
CT_TIES = {
    "dev0": ("/dev/dri/renderD128", "container-device"),
    "hookscript": ("local:snippets/hook.sh", "hookscript-local"),
    "lxc": ([["lxc.mount.entry", "/srv/media media none bind,optional,create=dir"]], "node-setting"),
    "mp0": ("/srv,mp=/srv", "local-path"),
}
OTHER_CHECKS = """
    balloon cdrom cpu efidisk0 ide2 kvm lock machine memory meta net0 parent rootfs sata0 scsi0 template tpmstate0
    unused0 virtio0 vmstate
"""
"""The checks of storage, networks, processors and releases have these."""
PORTABLE = """
    acpi agent allow-ksm arch audio0 autostart bios boot bootdisk cipassword citype ciupgrade ciuser cmode console
    cpulimit cpuunits debug description entrypoint env features freeze hostname hotplug keephugepages keyboard localtime
    migrate_downtime migrate_speed name nameserver numa onboot ostype protection reboot running-nets-host-mtu runningcpu
    runningmachine scsihw searchdomain shares smbios1 smp snaptime spice_enhancements sshkeys startdate startup swap
    tablet tags tdf timezone tty unprivileged vcpus vmgenid watchdog
    delete digest import-working-storage snapstate
"""


CLOUDINIT = {"ide3": "ceph:vm-104-cloudinit,media=cdrom"}


def vm(**config: Any) -> MoveFacts:
    mine = replace(TANK, id="mine", where="mine", nodes=("pve1",))
    return move(VM, VM_DISK | CLOUDINIT | config, state={"storages": (*STORAGES, mine)})


def controller(guest: Any) -> MoveFacts:
    return move(guest, state={"guest_configs": (replace(cluster(guest).guest_configs[0], controller=True),)})


def snippet(*nodes: str) -> MoveFacts:
    seen = tuple(SeenVolume(node, "local:snippets/web.yml") for node in nodes)
    return move(VM, VM_DISK | CLOUDINIT | {"cicustom": "user=local:snippets/web.yml"}, state={"volumes": seen})


FIXTURES = [
    Fixture("snippet-local", lambda: snippet("pve1"), lambda: snippet("pve1", "pve2")),
    Fixture("cpu-affinity", lambda: vm(affinity="16-19"), lambda: vm(affinity="0,12-15")),
    Fixture("node-setting", lambda: vm(rng0="/dev/hwrng"), lambda: vm(rng0="/dev/urandom", numa0="cpus=0,hostnodes=0")),
    Fixture("controller-stops", lambda: controller(CT), lambda: controller(VM)),
    Fixture("controller-stops", lambda: controller(CT), lambda: controller(stopped(CT))),
]


def test_no_key_is_forgotten() -> None:
    assert {*keys.known_keys("qemu"), *keys.known_keys("lxc")} - {
        *VM_TIES,
        *CT_TIES,
        *OTHER_CHECKS.split(),
        *PORTABLE.split(),
    } == set()


@pytest.mark.parametrize("key", VM_TIES)
def test_a_tie_of_a_vm_is_found(key: str) -> None:
    value, finding = VM_TIES[key]
    assert finding in ids(vm(**{key: value})) - ids(vm())


@pytest.mark.parametrize("key", CT_TIES)
def test_a_tie_of_a_container_is_found(key: str) -> None:
    value, finding = CT_TIES[key]
    assert ids(move(CT, CT_DISK | {key: value})) == {finding}


def test_what_each_node_has_is_no_tie() -> None:
    raw = [["lxc.mount.entry", "/dev/net/tun dev/net/tun none bind"], ["lxc.apparmor.profile", "unconfined"]]
    assert not ids(move(CT, CT_DISK | {"lxc": raw})) | ids(vm(usb0="SPICE", serial0="socket"))


def test_what_may_still_work_only_warns() -> None:
    hidden = {"unknown": (Unknown("storages.volumes", "Datastore.Allocate is missing."),)}
    unseen = move(VM, VM_DISK | {"hookscript": "local:snippets/hook.sh"}, state=hidden)
    assert [item.severity.value for item in (*judged(unseen), *judged(vm(affinity="8-23")))] == ["warn", "warn"]


def test_a_mounted_device_keeps_a_running_container_on_its_node() -> None:
    raw = [["lxc.mount.entry", "/dev/dri dev/dri none bind,optional,create=dir"]]
    assert "container-device" in ids(move(CT, CT_DISK | {"lxc": raw}))
