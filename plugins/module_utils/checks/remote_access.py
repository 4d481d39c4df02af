# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Privileges for a move to another cluster. The target applies the configuration as the token, after the copy."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.propstring import parse_list, parse_properties
from ..common.quantity import format_short_list
from ..model.cluster.mapping import MAPPING_KINDS
from ..model.moves.remote import ClusterFacts, Departure
from ..model.network.interfaces import parse_ranges
from ..model.software.backports import CPU_MODEL_PRIVILEGE
from ..model.software.release import GUEST_IDENTITY, parse_version
from ..model.storage.disk import DiskKind
from .finding import Finding, Kind, Severity

ROOT_ONLY = Kind(
    "remote-root-only", Severity.BLOCK, "remove this for the migration, and set it again on the target as root"
)
PRIVILEGE = Kind("remote-privilege", Severity.BLOCK)

Grant = tuple[str, str]
"""A path and a privilege."""

_VM_KEYS = {
    "Config.CPU": "cores cpu cpulimit cpuunits numa runningcpu smp sockets vcpus",
    "Config.Memory": "allow-ksm balloon memory shares",
    "Config.HWType": "acpi audio hostpci hotplug kvm machine rng runningmachine scsihw serial smbios tablet usb vga"
    " watchdog",
    "Config.Options": "agent autostart bios description keyboard localtime migrate_downtime migrate_speed name onboot"
    " ostype protection reboot startdate startup tags tdf template",
    "Config.Disk": "boot bootdisk efidisk ide sata scsi tpmstate unused virtio virtiofs vmstate vmstatestorage",
    "Config.Network": "cicustom cipassword citype ciupgrade ciuser ipconfig nameserver net running-nets-host-mtu"
    " searchdomain sshkeys",
    "PowerMgmt": "freeze",
}
_CT_KEYS = {
    "Config.CPU": "cores cpulimit cpuunits",
    "Config.Memory": "memory swap",
    "Config.Disk": "mp rootfs",
    "Config.Network": "hostname nameserver net searchdomain",
}
_OF_VM = {key: f"VM.{name}" for name, keys in _VM_KEYS.items() for key in keys.split()}
_OF_CT = {key: f"VM.{name}" for name, keys in _CT_KEYS.items() for key in keys.split()}
_UNCHECKED = frozenset({"cloudinit", "digest", "lock", "lxc", "meta", "parent", "vmgenid"})


def check_root_only_settings(departure: Departure) -> Iterator[Finding]:
    """Report settings that no token can make, not even one of root@pam."""
    raw, config = departure.copy.raw, departure.copy.config
    keys = [disk.key for disk in config.disks if disk.kind in (DiskKind.BIND, DiskKind.DEVICE)]
    if config.type == "qemu":
        keys += [key for key in raw.keys() - _UNCHECKED if _key_without_number(key) not in _OF_VM]
        keys += [device.key for device in config.devices if "romfile" in parse_properties(device.value)]
    else:
        keys += [key for key in raw if _key_without_number(key) in ("dev", "hookscript")]
        allowed = {"nesting"} if config.unprivileged else set()
        features = parse_properties(str(raw.get("features", ""))).keys() - allowed
        keys += [f"feature {name}" for name in features]
    if keys:
        yield ROOT_ONLY.found(
            f"{departure.guest.label} has {', '.join(sorted(keys))}, which no API token may set on the target",
            keys=sorted(keys),
        )


def check_remote_privileges(departure: Departure, source: ClusterFacts, target: ClusterFacts) -> Iterator[Finding]:
    """Report privileges without which the move fails."""
    for cluster, needed in (
        (source, _needed_on_source(departure, source)),
        (target, _needed_on_target(departure, target)),
    ):
        if missing := missing_privileges(cluster, *needed):
            yield PRIVILEGE.found(
                f"{departure.guest.label} needs {format_short_list(missing)} in cluster {cluster.name}",
                "grant this to the user, and to the token too if it has privilege separation",
                missing=missing,
            )


def missing_privileges(cluster: ClusterFacts, *grants: Grant) -> list[str]:
    """Return the privileges that the user lacks in a cluster, each as ``PRIVILEGE on PATH``."""
    return [f"{privilege} on {path}" for path, privilege in sorted(set(grants)) if not cluster.may(path, privilege)]


def replication_privilege(cluster: ClusterFacts, vmid: int) -> Grant:
    """Return the path and the privilege that a cluster's release needs to change a guest's jobs."""
    old = parse_version(cluster.state.version) < (9,)
    return ("/storage", "Datastore.Allocate") if old else (f"/vms/{vmid}", "VM.Replicate")


def _to_use_cpu_model(cluster: ClusterFacts, name: str) -> Grant:
    """Return the path and the privilege that a cluster's release needs to use a custom CPU model."""
    old = all(CPU_MODEL_PRIVILEGE.is_missing_from(facts.packages) for facts in cluster.state.node_facts)
    return ("/nodes", "Sys.Audit") if old and cluster.state.node_facts else (f"/mapping/cpu/{name}", "Mapping.Use")


def _key_without_number(key: str) -> str:
    return key.rstrip("0123456789")


def _needed_on_source(departure: Departure, source: ClusterFacts) -> Iterator[Grant]:
    """Yield the paths and privileges that the move needs in the source cluster."""
    path = f"/vms/{departure.guest.vmid}"
    facts = source.state.facts(departure.guest.node)
    yield from ((path, "VM.Migrate"), (path, "VM.Config.Disk"))
    if (
        departure.copy.raw.keys() & {"cicustom", "cipassword"}
        and parse_version(facts.version if facts else None) >= GUEST_IDENTITY
    ):
        yield path, "VM.Config.Cloudinit"
    if departure.had.ha is not None:
        yield "/", "Sys.Console"
    if source.state.jobs_of(departure.guest.vmid):
        yield replication_privilege(source, departure.guest.vmid)


def _needed_on_target(departure: Departure, target: ClusterFacts) -> Iterator[Grant]:
    """Yield the paths and privileges that the guest's configuration needs in the target cluster."""
    raw, config, path = departure.copy.raw, departure.copy.config, f"/vms/{departure.target_vmid}"
    is_vm = config.type == "qemu"
    privilege_by_key = _OF_VM if is_vm else _OF_CT
    yield from (("/", "Sys.Incoming"), (path, "VM.Allocate"))
    for key in raw.keys() - _UNCHECKED:
        yield path, privilege_by_key.get(_key_without_number(key), "VM.Config.Options")
    for storage in filter(None, (*departure.storages.values(), raw.get("vmstatestorage"))):
        yield f"/storage/{storage}", "Datastore.AllocateSpace"
    kinds = {disk.kind for disk in config.disks}
    if kinds & {DiskKind.CDROM, DiskKind.CLOUDINIT}:
        yield path, "VM.Config.CDROM"
    if DiskKind.CLOUDINIT in kinds:
        yield path, "VM.Config.Cloudinit"
    has_admin_setting = "startup" in raw if is_vm else not config.unprivileged
    if has_admin_setting or _restricted_tags(set(parse_list(raw.get("tags"))), target):
        yield "/", "Sys.Modify"
    zones = {vnet.name: vnet.zone for vnet in target.state.vnets}
    for nic in config.nics:
        if bridge := departure.bridges.get(nic.bridge or ""):
            vlans = [nic.tag]
            for low, high in parse_ranges(nic.trunks):
                vlans.extend(range(low, high + 1))
            suffixes = [f"/{vlan}" for vlan in vlans if vlan]
            for suffix in suffixes or [""]:
                yield f"/sdn/zones/{zones.get(bridge, 'localnetwork')}/{bridge}{suffix}", "SDN.Use"
    for device in config.devices:
        if device.mapping and device.kind in MAPPING_KINDS:
            yield f"/mapping/{MAPPING_KINDS[device.kind]}/{device.mapping}", "Mapping.Use"
    if config.cpu is not None and config.cpu.type.startswith("custom-"):
        yield _to_use_cpu_model(target, config.cpu.type.removeprefix("custom-"))
    if "/dev/hwrng" in str(raw.get("rng0")):
        yield "/mapping/hwrng", "Mapping.Use"


def _restricted_tags(tags: set[str], target: ClusterFacts) -> set[str]:
    """Return the tags that the tag policy reserves for administrators."""
    access = target.datacenter.get("user-tag-access") or {}
    access = parse_properties(access) if isinstance(access, str) else access
    mode = access.get("user-allow", "free")
    if mode == "free":
        allowed = set(tags)
    elif mode == "none":
        allowed = set()
    else:
        allowed = set(parse_list(access.get("user-allow-list")))
    if mode == "existing":
        allowed |= {tag for guest in target.state.guests for tag in guest.tags}
    return tags - (allowed - set(parse_list(target.datacenter.get("registered-tags"))))
