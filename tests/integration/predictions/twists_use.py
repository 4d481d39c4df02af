# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the installer, other tools and years of use leave in a cluster."""

from __future__ import annotations

from tests.integration.predictions.draw import GUEST, World


def _volume(world: World, storage: str, owner: int, name: str) -> str:
    kind = world.cluster["storages"][storage]["type"]
    if kind in ("dir", "btrfs", "nfs"):
        return f"{storage}:{owner}/vm-{owner}-{name}.raw"
    return f"{storage}:{'subvol' if kind == 'zfspool' and not world.is_vm else 'vm'}-{owner}-{name}"


def _disk(world: World, volid: str) -> dict[str, str]:
    return {"scsi20": f"{volid},size=1G"} if world.is_vm else {"mp20": f"{volid},mp=/old,size=1G"}


def pinned_names(world: World) -> str | None:
    if any("network" in node for node in world.cluster["nodes"].values()):
        return None
    port, vids = world.pick("nic0", "lan", "bond0"), world.pick(None, None, "10 11 12 20")
    for number, name in enumerate(world.names, 1):
        bridge = {"address": f"10.0.0.{10 + number}/24", "ports": port}
        aware = {"vlan_aware": True, "vids": vids} if vids else {}
        world.cluster["nodes"][name]["network"] = {"vmbr0": bridge | aware, port: {"speed": "10Gbit"}}
    world.subject["net"] = "vmbr0,trunks=10-12" if vids else "vmbr0,tag=20"
    return f"{world.subject['net']} over {port}"


def foreign_volume(world: World) -> str:
    volid = _volume(world, world.pick("tank", "shared"), 9999, "pvc-1a2b")
    world.subject.update(_disk(world, volid))
    return f"{volid} of another owner"


def alias(world: World) -> str:
    world.cluster["storages"]["again"] = dict(world.cluster["storages"]["tank"])
    world.subject.update(_disk(world, _volume(world, "tank", GUEST, "disk-20")))
    world.subject["unused9"] = _volume(world, "again", GUEST, world.pick("disk-20", "disk-20", "disk-21"))
    return f"a second storage ID, {world.subject['unused9']}"


def named_cloudinit(world: World) -> str | None:
    if not world.is_vm:
        return None
    world.subject["ide1"] = f"{world.pick('local', 'media')}:iso/cloudinit.iso,media=cdrom{world.pick('', ',shared=1')}"
    return str(world.subject["ide1"])


def only_in_snapshot(world: World) -> str | None:
    """The guest is replaced: a disk that no snapshot has, and a snapshot with something that the guest has not."""
    if world.drawn:
        return None
    key = "scsi0" if world.is_vm else "rootfs"
    own = _volume(world, world.pick("tank", "shared"), GUEST, "disk-0")
    old = [_disk(world, _volume(world, name, GUEST, "disk-20")) for name in ("tank", "shared")]
    if world.is_vm:
        old += [{"ide2": f"{name},media=cdrom"} for name in ("local:iso/setup.iso", "media:iso/setup.iso", "cdrom")]
    ((held, value),) = world.pick(*old).items()
    text = f"memory: 512\nparent: old\n{key}: {own},size=1G\n\n[old]\n{held}: {value}\nsnaptime: 1795400000\n"
    kept = {name: value for name, value in world.subject.items() if name in ("node", "type", "running")}
    world.cluster["guests"][GUEST] = kept | {"config": text}
    return f"only a snapshot has {value}"


def only_pending(world: World) -> str | None:
    if world.drawn or world.subject.get("running") is False:
        return None
    new = [_disk(world, _volume(world, "tank", owner, "disk-20")) for owner in (GUEST, 9999)]
    if world.is_vm:
        new += [{"sata5": f"{name}:iso/setup.iso,media=cdrom"} for name in ("local", "media")]
    world.subject["pending"] = world.pick(*new)
    return f"pending {world.subject['pending']}"


def affinity(world: World) -> str | None:
    if not world.is_vm:
        return None
    world.subject["affinity"] = world.pick("0-3", "2,900", "900-903")
    return f"affinity {world.subject['affinity']}"


TWISTS = [
    pinned_names,
    foreign_volume,
    alias,
    named_cloudinit,
    only_in_snapshot,
    only_in_snapshot,
    only_pending,
    affinity,
]
