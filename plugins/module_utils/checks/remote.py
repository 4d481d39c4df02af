# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What Proxmox VE refuses or silently drops in a move to another cluster (docs/proxmox-ve.md §1.6)."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator

from ..common.propstring import parse_bool, parse_list, parse_properties
from ..common.quantity import format_short_list
from ..model.cluster.mapping import MAPPING_KINDS
from ..model.moves.remote import ClusterFacts, Departure
from ..model.moves.volume_transfer import VolumeTransfer
from ..model.software.backports import CERTIFICATES_2023K, CERTIFICATES_2023W, Threshold
from ..model.software.release import GUEST_IDENTITY, parse_version
from ..model.storage.disk import CT_KEYS, VM_KEYS, Disk, DiskKind
from ..model.storage.storages import DISK_CONTENT, Storage, accepted_disk_content, may_be_same_volume
from . import blocking, formats, media, network, releases, storage
from .finding import Finding, Kind, Severity
from .remote_access import PRIVILEGE, ROOT_ONLY, check_remote_privileges, check_root_only_settings

TAKEN = Kind("remote-vmid-taken", Severity.BLOCK)
TWIN = Kind("remote-twin", Severity.BLOCK)
SNAPSHOTS = Kind("remote-snapshots", Severity.BLOCK, "delete the snapshots")
VOLUME = Kind("remote-volume", Severity.BLOCK)
SETTING = Kind("remote-setting", Severity.BLOCK, "correct this, because the target refuses it after the copy")
DEVICE = Kind(
    "remote-mapped-device", Severity.BLOCK, "remove the device for the migration, and add it again on the target"
)
CPU_MODEL = Kind("remote-cpu-model", Severity.BLOCK, "define the same model in both clusters")
HA_BUSY = Kind("remote-ha-busy", Severity.BLOCK, "wait until the HA state is started or stopped, or fix its error")
REPLICA_OFFLINE = Kind("remote-replica-offline", Severity.BLOCK)
UNREACHABLE = Kind("remote-unreachable", Severity.BLOCK)
PENDING = Kind("remote-pending", Severity.BLOCK, "apply the changes with a restart, revert them, or accept their loss")
RAW_LXC = Kind("remote-raw-lxc", Severity.BLOCK, "stop it, accept this, and add the lines on the target before a start")
FIREWALL = Kind("remote-firewall", Severity.BLOCK, "set up the datacenter firewall of the target first, or accept this")
SNIPPETS = Kind("remote-snippets", Severity.BLOCK, "copy the files to the same storage ID there, then accept this")
CANNOT_REBUILD = Kind("remote-cannot-rebuild", Severity.BLOCK, "grant this, or accept that it is not rebuilt")
HA_LOCAL = Kind("remote-ha-local", Severity.WARN, "map its disks to shared storage, or replicate it afterwards")
SOURCE_KEPT = Kind("remote-source-kept", Severity.WARN)

KINDS = {kind.id: kind for kind in (*globals().values(), PRIVILEGE, ROOT_ONLY) if isinstance(kind, Kind)}

_OWNER = re.compile(r"[:/](?:vm|base|subvol|basevol)-(\d+)-[^/]*$|:(\d+)/[^/]*$")
_NEW_KEYS = {
    "allow-ksm": Threshold("qemu-server", "9.0.30"),
    **dict.fromkeys(("entrypoint", "env", "host-managed"), Threshold("pve-container", "6.0.15")),
    "keepattrs": Threshold("pve-container", "6.1.2"),
    "idmap": Threshold("pve-container", "6.1.6"),
    "ms-cert=2023w": CERTIFICATES_2023W,
    "ms-cert=2023k": CERTIFICATES_2023K,
}
"""Keys, properties and values, with the first version in which a token can set them."""


def judge_guest(departure: Departure, source: ClusterFacts, target: ClusterFacts) -> Iterator[Finding]:
    """Yield what prevents a guest's move to another cluster, whichever node is the target."""
    yield from _check_copies_and_vmid(departure, target)
    yield from _check_volumes(departure, source)
    yield from _check_boot_and_balloon(departure)
    yield from check_root_only_settings(departure)
    yield from check_remote_privileges(departure, source, target)
    yield from _check_lost_settings(departure, source, target)
    guest = departure.guest
    if len(set(map(repr, departure.cpu_models))) > 1:
        how = "missing" if departure.cpu_models[-1] is None else "different"
        yield CPU_MODEL.found(f"the custom CPU model of {guest.label} is {how} in cluster {target.name}")
    stopping = guest.hastate == "request_stop" and guest.running
    if stopping or guest.hastate in ("error", "fence", "migrate", "recovery", "relocate"):
        yield HA_BUSY.found(f"{guest.label} has the HA state {guest.hastate}")
    for job in source.state.jobs_of(guest.vmid):
        if job.removing == "local":
            continue
        keep = f"pvesr delete {job.id} --keep 1"
        if source.state.node(job.target) is None:
            message = f"replication job {job.id} of {guest.label} goes to {job.target}, which has left the cluster"
            yield REPLICA_OFFLINE.found(message, f"remove it first: {keep}")
        elif job.target in source.state.offline:
            yield REPLICA_OFFLINE.found(
                f"replication job {job.id} of {guest.label} cannot be removed while {job.target} is offline",
                f"bring {job.target} back, or leave the replica there: {keep}",
            )


def _check_copies_and_vmid(departure: Departure, target: ClusterFacts) -> Iterator[Finding]:
    """Report that the target cluster already has a copy of the guest, or that its VMID is taken."""
    guest, other = departure.guest, target.state.guest(departure.target_vmid)
    for twin in departure.twins:
        kept = twin.guest.lock == "migrate" and not twin.guest.running
        locked = ", locked by an earlier migration" if kept else ""
        yield TWIN.found(
            f"cluster {target.name} already has a copy of {guest.label}: {twin.guest.label} on {twin.guest.node}"
            f" ({twin.guest.status}{locked})",
            "find out which one is current; if that copy is outdated, remove it"
            + (f" on {twin.guest.node}: {twin.removal()} --purge 1" if kept else ""),
        )
    if other is not None and all(twin.guest.vmid != other.vmid for twin in departure.twins):
        free = other.vmid + 1000
        while target.state.guest(free) is not None:
            free += 1
        yield TAKEN.found(
            f"the ID for {guest.label} is taken in cluster {target.name}, by {other.label}",
            f"choose another one, such as target_vmid={guest.vmid}:{free}",
        )


def _check_volumes(departure: Departure, source: ClusterFacts) -> Iterator[Finding]:
    """Report snapshots, media and volumes that cannot be moved to another cluster."""
    guest, state, volumes = departure.guest, source.state, departure.copy.volumes
    if departure.snapshots:
        yield SNAPSHOTS.found(
            f"{guest.label} has snapshots, which cannot be migrated: {format_short_list(departure.snapshots)}"
        )
    for disk in departure.copy.config.disks:
        if disk.kind is DiskKind.CDROM and not disk.empty:
            yield media.LOCAL_MEDIA.found(
                f"{disk.key} of {guest.label} holds {disk.volid}, and media cannot be migrated to another cluster",
                f"eject it ({disk.key}: none)",
            )
    for key, value in departure.pending.items():
        volid = value.partition(",")[0]
        if (VM_KEYS.match(key) or CT_KEYS.match(key)) and volid not in ("", "none", *(disk.volid for disk in volumes)):
            yield VOLUME.found(f"{key} of {guest.label} has the pending volume {volid}", "apply or revert the change")
    for one, other in itertools.combinations(volumes, 2):
        if one.volid != other.volid and may_be_same_volume(state.storages, one.volid, other.volid):
            yield VOLUME.found(
                f"{one.key} and {other.key} of {guest.label} are the same volume",
                "remove one of the lines from the configuration file, without deleting the volume",
            )
    for disk in volumes:
        what = f"{disk.key} of {guest.label} ({disk.volid})"
        place = state.storage(disk.storage or "")
        status = state.storage_on(disk.storage or "", guest.node)
        if place is None or not place.on(guest.node) or (status is not None and not status.active):
            yield storage.NOT_ON_SOURCE.found(f"{what} is on a storage that is not active on {guest.node}")
        elif guest.type == "lxc" and "rootdir" not in accepted_disk_content(place.content):
            yield storage.CONTENT.found(f"{what} is on a storage without rootdir", "add that content type")
        elif not _may_own(departure, disk, place):
            yield VOLUME.found(f"{what} does not belong to this guest", "detach it for the migration")
        elif disk.base is not None:
            yield blocking.LINKED_CLONE.found(f"{what} is a linked clone")
        elif guest.template and any(volid.startswith(f"{disk.volid}/") for volid in departure.stored):
            yield blocking.HAS_CLONES.found(f"{what} has linked clones")
        elif guest.type == "lxc" and not place.can.exports_containers:
            yield formats.SOURCE_TYPE.found(f"{what} cannot be copied from storage of type {place.type}")
        elif disk.volid not in departure.stored and source.may(f"/vms/{guest.vmid}", "VM.Config.Disk"):
            yield VOLUME.found(f"{what} does not exist on {guest.node}", "restore it, or remove it from the guest")


def _may_own(departure: Departure, disk: Disk, place: Storage) -> bool:
    """Return whether a volume belongs to the guest, or may.

    Proxmox VE asks the storage's plugin for the owner, and so does the list of its content.
    """
    listed = departure.stored.get(disk.volid)
    if listed is not None and listed.vmid is not None:
        return listed.vmid == departure.guest.vmid
    if named := _OWNER.search(disk.volid):
        return int(named[1] or named[2]) == departure.guest.vmid
    return listed is None and not place.can.built_in


def _check_boot_and_balloon(departure: Departure) -> Iterator[Finding]:
    """Report a boot order or a balloon size that the target cluster would refuse."""
    label, raw = departure.guest.label, departure.copy.raw
    order = parse_list(parse_properties(str(raw.get("boot", "")), "legacy").get("order"))
    if missing := [key for key in order if key not in raw]:
        yield SETTING.found(f"the boot order of {label} names {format_short_list(missing)}, which it does not have")
    if int(raw.get("balloon", 0)) * 2**20 > departure.copy.config.memory:
        yield SETTING.found(f"the balloon of {label} is larger than its memory")


def _check_lost_settings(departure: Departure, source: ClusterFacts, target: ClusterFacts) -> Iterator[Finding]:
    """Report pending changes, raw LXC lines, snippets and firewall rules that the move would lose.

    Only keys are named, because values may be secret.
    """
    label, raw = departure.guest.label, departure.copy.raw
    if departure.pending:
        yield PENDING.found(f"{label} would lose its pending changes of {format_short_list(sorted(departure.pending))}")
    if raw.get("lxc"):
        keys = sorted({line[0] for line in raw["lxc"]})
        yield RAW_LXC.found(f"{label} would lose its lines {format_short_list(keys)}")
    if raw.get("cicustom"):
        yield SNIPPETS.found(f"{label} needs cloud-init snippets, which are not copied: {raw['cicustom']}")
    used = set()
    for rule in departure.firewall_rules:
        if rule.get("type") == "group":
            used.add(f"group {rule.get('action')}".lower())
        for name in (*parse_list(rule.get("source")), *parse_list(rule.get("dest"))):
            kind = "ipset" if name[0] == "+" else "alias"
            bare_name = name.lstrip("+").removeprefix("dc/")
            used.add(f"{kind} {bare_name}".lower())
    if missing := sorted(used & (source.firewall - target.firewall)):
        yield FIREWALL.found(
            f"firewall rules of {label} use {format_short_list(missing)}, which cluster {target.name} lacks"
        )
    if (
        source.firewall_on
        and not target.firewall_on
        and any(parse_bool(row.get("enable")) for row in departure.firewall_rules)
    ):
        yield FIREWALL.found(f"{label} has firewall rules, but the firewall of cluster {target.name} is off")


def judge_node(departure: Departure, source: ClusterFacts, target: ClusterFacts, node: str) -> Iterator[Finding]:
    """Return the findings for one node of the target that the checks of local moves do not cover."""
    guest, bridges = departure.guest, target.state.bridges.get(node)
    yield from _check_target_storages(departure, source, target, node)
    for old, new in departure.bridges.items():
        bridge = target.state.interface(node, new)
        if bridges is not None and (new not in bridges or (bridge is not None and not bridge.active)):
            yield network.BRIDGE.found(
                f"{guest.label} needs the bridge {new}, which {node} does not have or has not activated",
                f"map it, such as target_bridge={old}:{min(bridges - {new}, default='BRIDGE')}",
            )
    for device in departure.copy.config.devices:
        if device.mapping and device.kind in MAPPING_KINDS:
            both = [cluster.state.mapping(MAPPING_KINDS[device.kind], device.mapping) for cluster in (source, target)]
            if not source.state.node(node) or not all(mapping and mapping.on(node) for mapping in both):
                yield DEVICE.found(
                    f"{device.key} of {guest.label} uses the mapping {device.mapping}, which Proxmox VE requires for"
                    f" a node called {node} in both clusters"
                )
    yield from _check_target_version(departure, source, target, node)


def _check_target_version(
    departure: Departure, source: ClusterFacts, target: ClusterFacts, node: str
) -> Iterator[Finding]:
    """Report a target node that has an older release than the source, or is too old for a setting.

    The target parses strictly, and cannot be asked what it knows. So any older release blocks.
    """
    guest, config = departure.guest, departure.copy.config
    source_node, target_node = source.state.facts(guest.node), target.state.facts(node)
    if source_node is None or target_node is None:
        return
    raw = departure.copy.raw
    keys = [*(nic.key for nic in config.nics), *(disk.key for disk in config.disks)]
    pairs = [pair for key in keys for pair in str(raw[key]).split(",")]
    used = {*raw, *pairs, *(pair.partition("=")[0] for pair in pairs)}
    too_new = [
        f"{key} needs {since.package} {since.needed_by(target_node.packages[since.package])}"
        for key, since in _NEW_KEYS.items()
        if key in used and since.is_missing_from(target_node.packages)
    ]
    target_version, source_version = parse_version(target_node.version), parse_version(source_node.version)
    is_older_release = bool(target_version) and target_version[:2] < source_version[:2]
    if not too_new and not is_older_release:
        return
    is_certain = bool(too_new) or (bool(departure.copy.uid) and target_version < GUEST_IDENTITY)
    why = format_short_list(too_new) or f"it runs Proxmox VE {target_node.version}, the source {source_node.version}"
    verb = "is" if is_certain else "may be"
    found = releases.BACKWARDS.found(
        f"{node} {verb} too old for {guest.label}: {why}",
        f"upgrade {node} first",
        severity=Severity.BLOCK if is_certain or guest.running else Severity.WARN,
    )
    yield (
        found if is_certain else found.unsure("such a migration often works, but the guest may fail on the older node")
    )


def _check_target_storages(
    departure: Departure, source: ClusterFacts, target: ClusterFacts, node: str
) -> Iterator[Finding]:
    """Report target storages that are missing or inactive, or cannot receive the format of a disk."""
    guest, state = departure.guest, target.state
    usable = {
        item.id: item
        for item in state.storages
        if item.on(node) and DISK_CONTENT[guest.type] in accepted_disk_content(item.content)
    }
    for old, new in departure.storages.items():
        status, origin = state.storage_on(new, node), source.state.storage(old)
        if new not in usable:
            example = min(usable.values(), key=lambda item: item.type != (origin and origin.type), default=None)
            example_id = example.id if example else "STORAGE"
            yield storage.NOT_ON_TARGET.found(
                f"{node} has no storage {new} for the disks of {guest.label}",
                f"map it, such as target_storage={old}:{example_id}",
            )
        elif status is None or not status.active:
            inactive = storage.INACTIVE.found(f"storage {new} is not active on {node}, but {guest.label} needs it")
            yield inactive.unsure(storage.MAYBE_SLOW)
        elif origin is not None:
            for disk in departure.copy.volumes:
                mirrors = guest.type == "qemu" and VolumeTransfer(disk, origin, new, copied=True).mirrored(live=True)
                if disk.storage != old or (mirrors and guest.running):
                    continue
                if plugins := {end.type for end in (origin, usable[new]) if not end.can.built_in}:
                    yield formats.FORMAT.found(
                        f"{disk.key} of {guest.label} is copied offline, and it is unknown whether the storage plugin"
                        f" {format_short_list(sorted(plugins))} can do that",
                        "if the migration fails, the guest stays where it is; a running VM's disks need no such copy",
                        severity=Severity.WARN,
                    )
                elif not formats.can_stream(disk.format, origin, usable[new]):
                    yield formats.FORMAT.found(
                        f"{disk.key} of {guest.label} is on {old} ({origin.type}) as {disk.format}, which cannot be"
                        f" copied offline to {new} ({usable[new].type})",
                        _format_remedy(disk, origin, mirrors),
                    )


def _format_remedy(disk: Disk, source: Storage, mirrors: bool) -> str | None:
    """Return the remedy for a disk that cannot be copied offline; None for the usual one."""
    if disk.format == "qcow2" and not source.can.files:
        return "migrate the VM while it is running, or move the disk to a storage with files first"
    return None if mirrors else "map the storage to one of the same type, or move the disk first"
