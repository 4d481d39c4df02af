# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what to do with the selected disks: nothing, adopt a move that is in progress, or check and move them.

Requests: 2 for the resources and the configuration; to find orphans, 1 for the storages and 1 for each with disks.
A move also reads the guest's newest tasks, the definitions of the storages and the content of the sources, and if
needed the state of the guest, its snapshots and its replication jobs.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from ...api import read
from ...api.errors import (
    ApiError,
    Conflict,
    Invalid,
    Locked,
    MobilityError,
    NodeUnreachable,
    NotFound,
    PermissionDenied,
    Unsupported,
)
from ...api.session import Session
from ...checks.devices import TPM_ADDRESS_SINCE
from ...checks.finding import Finding
from ...checks.judge import judge_disks
from ...checks.locks import lock_remedy
from ...checks.node_dependencies import stops_controller_finding
from ...model.cluster import Guest, Resources
from ...model.disk import Disk, DiskKind
from ...model.disk_move import DiskMove, StoragePlace, StoredVolume, parse_storage_places
from ...model.guest_config import GuestConfig
from ...model.ignoring import log_ignored
from ...model.in_flight import MovesInFlight
from ...model.node_facts import package_fields
from ...model.offsite import noted_offsite_jobs
from ...model.options import ClusterOptions, parse_cluster_options
from ...model.release import Version, parse_version
from ...model.replication import ReplicationJob
from ...model.spelling import suggest_name
from ...model.storage import DISKS, accepted_disk_content, may_be_same_volume, parse_storage, storage_aliases
from ...model.storage_types import ZFS
from ...work.claims import Claim, Claims
from ...work.record import Records
from ..changes import refuse_blocking
from ..controller import is_controller
from ..locate import find_guest, read_resources
from ..move.admission import wait_if_space_is_unsure, waiting_if_others_block
from ..move.prepare import add_unmoved_guest_details
from ..snapshot.layouts import with_layouts
from ..zfs.encryption import is_encrypted
from .in_progress import (
    adopt_or_await_task,
    find_running_disk_move,
    find_running_shutdown,
    ha_conflict_error,
    ha_will_start,
    was_stopped_by_earlier_run,
)
from .inventory import StorageReading
from .orphans import Orphans, find_orphans, snapshot_configs, volids
from .request import DiskRequest, wanted_disks
from .work import DiskStep, DiskWork

_NO_MOVES = MovesInFlight()


@dataclass(slots=True)
class DiskDecision:
    """The decision about the selected disks of one guest.

    :ivar there: disks that need no move.
    :ivar work: what has to be done, None if nothing.
    :ivar moves: the facts by which the disks were judged.
    """

    guest: Guest
    config: GuestConfig
    request: DiskRequest
    there: tuple[Disk, ...] = ()
    work: DiskWork | None = None
    findings: list[Finding] = field(default_factory=list)
    orphans: Orphans = field(default_factory=Orphans)
    warnings: list[str] = field(default_factory=list)
    moves: Sequence[DiskMove] = ()


def decide_disks(
    session: Session,
    request: DiskRequest,
    seen: Resources | None = None,
    reading: StorageReading | None = None,
    others: MovesInFlight = _NO_MOVES,
) -> DiskDecision:
    """Decide which disks of a guest have to move, and check that they can. Send no write.

    :param seen: the list of guests, if it was read just now.
    :param reading: of the storage that is being emptied.
    :param others: moves in progress, which may take space on the target.
    :raises MobilityError: when it cannot or must not happen, with what is known of the guest.
    """
    seen = seen or read_resources(session)
    guest = find_guest(seen, request.guest)
    home = seen.node(guest.node)
    try:
        if home is not None and home.status == "offline":
            raise NodeUnreachable(
                f"{guest.label} is on {guest.node}, which is offline. Its disks can be moved when the node is online.",
                node=guest.node,
            )
        decision = _decide(session, request, guest, reading, others)
    except MobilityError as error:
        add_unmoved_guest_details(error, guest)
        raise
    if decision.work is not None:
        decision.work.asked_at = session.clock.monotonic()
    return decision


def _decide(
    session: Session, request: DiskRequest, guest: Guest, reading: StorageReading | None, others: MovesInFlight
) -> DiskDecision:
    """Select the disks, run the checks, and return the decision with the work to do."""
    if guest.type == "lxc" and request.format is not None:
        raise Unsupported(f"{guest.label} is a container: Proxmox VE chooses the format of its volumes. Omit format.")
    config = read.config(session, guest)
    disks = wanted_disks(guest, config, request)
    there = tuple(disk for disk in disks if request.is_met_by(disk))
    to_move = [
        *(disk for disk in disks if disk not in there),
        *_find_half_renamed_disks(session, request, config, there),
    ]
    decision = DiskDecision(guest, config=config, request=request, there=there)
    if not to_move:
        decision.warnings = _unknown_source_warnings(session, guest, request) if not disks else []
        decision.work = _plan_pending_restart(session, decision)
        if request.preflight != "skip":
            decision.orphans = _find_orphans_on_node(session, guest, config)
        return decision
    rows, upid = find_running_disk_move(session, guest)
    if upid is None and config.lock is not None:
        how = lock_remedy(guest, config.lock)
        raise Locked(f"{guest.label} on {guest.node} is locked ({config.lock}): {how}.", lock=config.lock)
    if upid is None and guest.managed and ha_will_start(read.current_status(session, guest)):
        raise ha_conflict_error(guest)
    moves = [_without_taken_space(move, others) for move in _read_disk_moves(session, decision, to_move, reading)]
    decision.moves = moves
    if request.only_new_id and not all(move.renamed for move in moves):
        raise Conflict(f"{request.storage} is not another ID of the storage of these disks of {guest.label}.")
    decision.work = work = DiskWork(
        guest,
        request,
        [DiskStep(move.disk, move.format if guest.type == "qemu" else None, move.renamed) for move in moves],
        digest=config.digest,
        known=[str(row["upid"]) for row in rows],
    )
    if upid is not None:
        adopt_or_await_task(session, work, upid)
    if request.preflight != "skip":
        # A move that is in progress was checked before it started; the others are checked here.
        started = {step.disk.key for step in work.steps if step.task is not None}
        decision.findings = list(judge_disks([move for move in moves if move.disk.key not in started]))
        what = f"Disks of {guest.label} cannot move to {request.storage}"
        refuse_blocking(what, decision.findings, request.accept, request.preflight)
    if request.planned is None:
        _require_volumes_on_target(session, work)
    _plan_shutdown(session, work, rows)
    if work.phase == "stop" and is_controller(config.name, config.nics):
        decision.findings.append(replace(stops_controller_finding(guest.label), guest=guest.vmid))
    return decision


def _without_taken_space(move: DiskMove, others: MovesInFlight) -> DiskMove:
    """Return the move with the free space of its target reduced by what other moves bring there."""
    target = move.target
    taken = others.bytes_for(target.id, move.guest.node, shared=target.shared)
    return replace(move, target=replace(target, avail=max(0, target.avail - taken))) if taken else move


def admit_disks(
    session: Session,
    request: DiskRequest,
    claims: Claims,
    seen: Resources,
    others: MovesInFlight,
    reading: StorageReading | None = None,
) -> DiskDecision:
    """Judge the moves in this task's turn, and claim them.

    :raises MustWait: moves of others may take the space.
    """
    node = find_guest(seen, request.guest).node
    with waiting_if_others_block(others, [node]):
        decision = decide_disks(session, request, seen, reading, others)
    shared = any(move.target.shared for move in decision.moves)
    wait_if_space_is_unsure(decision.findings, others, node, shared)
    claim_disks(claims, decision)
    return decision


def claim_disks(claims: Claims, decision: DiskDecision) -> None:
    """Add a claim that tells the other tasks of this controller which disks are about to move."""
    guest, work = decision.guest, decision.work
    if work is not None:
        storages = {str(step.disk.storage): work.request.storage for step in work.steps if not step.renamed}
        stops = work.restart
        claims.add(
            Claim(guest.vmid, guest.name, guest.node, target=guest.node, ran=stops, stops=stops, storages=storages)
        )


def _unknown_source_warnings(session: Session, guest: Guest, request: DiskRequest) -> list[str]:
    """Return a warning if the source may be misspelt. It may also have been removed since it was emptied."""
    source = request.from_storage
    if source is None:
        return []
    known = [item.id for item in read.storages(session)]
    if source in known:
        return []
    hint = suggest_name(source, known) or f" Available storages: {', '.join(known) or 'none that the user can see'}."
    why = "there is no such storage, or the user may not see it"
    return [f"No disk of {guest.label} is on {source}: {why}.{hint}"]


def _find_half_renamed_disks(
    session: Session, request: DiskRequest, config: GuestConfig, there: Sequence[Disk]
) -> list[Disk]:
    """Return disks whose change of the storage ID was interrupted: an unused disk still names them by the old ID."""
    pairs = [
        (disk, other)
        for disk in there
        for other in config.disks
        if other.kind is DiskKind.UNUSED
        and other.storage != disk.storage
        and other.volid.partition(":")[2] == disk.volid.partition(":")[2]
    ]
    rows = session.get("/storage") if pairs else ()
    known = _storage_places(request, rows, rows)
    return [
        replace(disk, volid=other.volid, storage=other.storage)
        for disk, other in pairs
        if disk.storage in known and other.storage in known and known[disk.storage].same_as(known[other.storage])
    ]


def _require_volumes_on_target(session: Session, work: DiskWork) -> None:
    """Check that the target storage lists each volume that only changes its storage ID.

    :raises Conflict: two IDs seem to be of one storage, and one of them does not have the other's volume.
    """
    guest, storage = work.guest, work.request.storage
    names = [step.disk.volid.partition(":")[2] for step in work.steps if step.renamed]
    seen = {item.volid for item in read.volumes(session, guest.node, storage, guest.vmid)} if names else set()
    for name in names:
        if f"{storage}:{name}" not in seen:
            raise Conflict(
                f"{storage} is defined like the storage that holds {name} of {guest.label}, but it does not list"
                f" that volume on {guest.node}. Compare the definitions of both storages."
            )


def _plan_shutdown(session: Session, work: DiskWork, rows: Sequence[Mapping[str, Any]]) -> None:
    """Plan the stop of a container, or of a VM if only the storage ID of a disk changes.

    A guest that an interrupted run has stopped is started again at the end.
    """
    guest, request = work.guest, work.request
    renamed = next((step.disk for step in work.steps if step.renamed), None)
    if guest.type != "lxc" and renamed is None:
        return
    if not read.is_running(session, guest):
        work.restart = request.allow_stop and was_stopped_by_earlier_run(session, guest, rows, unmoved=True)
        return
    if not request.allow_stop:
        why = f"{guest.label} is a running container, and Proxmox VE only moves volumes of stopped containers."
        if renamed is not None:
            why = (
                f"{guest.label} is running. {renamed.storage} and {request.storage} are two IDs of one storage. Nothing"
                f" has to be copied, but {renamed.key} can only change its ID while the guest is stopped."
            )
        raise Invalid(
            f"{why} Shut it down first, or set allow_stop: true to shut it down and start it again afterwards."
        )
    work.restart = True
    if work.phase == "move":
        work.phase = "stop"
        work.power_task = find_running_shutdown(session, rows)
        work.power_since = session.clock.monotonic() if work.power_task else None


def _plan_pending_restart(session: Session, decision: DiskDecision) -> DiskWork | None:
    """Return work that only starts the guest, if an interrupted run has left it stopped."""
    guest, config, request = decision.guest, decision.config, decision.request
    if not request.allow_stop or read.is_running(session, guest):
        return None
    # A change of the storage ID leaves no task.
    renamed = len(storage_aliases(read.storages(session), request.storage)) > 1
    if guest.type != "lxc" and not renamed:
        return None
    rows, upid = find_running_disk_move(session, guest)
    if upid is None and config.lock is not None:
        return None
    if not was_stopped_by_earlier_run(session, guest, rows, unmoved=renamed):
        return None
    return DiskWork(guest, request, [], digest=config.digest, phase="look", restart=True)


# ---------------------------------------------------------------- facts for the checks


def _read_disk_moves(
    session: Session, decision: DiskDecision, disks: Sequence[Disk], reading: StorageReading | None
) -> list[DiskMove]:
    """Read all that the checks need to know, and return it as one move for each disk."""
    guest, config, request = decision.guest, decision.config, decision.request
    # The target of a single move may have been defined a moment ago.
    rows = session.get("/storage", fresh=60.0 if reading is not None else 0.0) or ()
    status = session.get(f"/nodes/{guest.node}/storage", {"format": True})
    if request.planned is not None:
        status = [*status, _planned_status(session, guest.node, request.planned)]
        rows = [*(row for row in rows if row["storage"] != request.storage), request.planned]
    defined = [parse_storage(row) for row in rows]
    known = _storage_places(request, status, rows)
    sources = {str(disk.storage) for disk in disks}
    if request.storage in known and known[request.storage].zfs is not None:
        concerned = {name: place for name, place in known.items() if name in (*sources, request.storage)}
        known |= with_layouts(session, guest.node, concerned, sum(disk.size or 0 for disk in disks))
    target = _find_target_storage(guest, request, known)
    already_read = reading.of(guest, config) if reading is not None else None
    if already_read is not None:
        stored, snapshots = already_read
    else:
        stored = [item for name in sorted(sources) for item in _list_source_volumes(session, decision, name)]
        snapshots = snapshot_configs(session, guest)
    jobs: tuple[ReplicationJob, ...] = ()
    offsite: tuple[str, ...] = ()
    on_zfs = {name for name in sources if name in known and known[name].type == ZFS}
    if on_zfs:
        jobs = read.replication_jobs(session, guest)
        offsite = tuple(
            place.job for place in noted_offsite_jobs(Records(session).all(60.0)) if place.vmid == guest.vmid
        )
    running, machine = _read_running_and_machine(session, guest, disks, target)
    held = {name: volids(snapshot) for name, snapshot in sorted(snapshots.items())}
    balancing = read_balancing(session) if guest.managed else ClusterOptions()

    def snapshots_using(disk: Disk) -> tuple[str, ...]:
        return tuple(
            name
            for name, volumes in held.items()
            if any(may_be_same_volume(defined, disk.volid, other) for other in volumes)
        )

    def other_keys_of_volume(disk: Disk) -> tuple[str, ...]:
        others = [other for other in config.disks if other.attached and other.key != disk.key]
        return tuple(
            other.key
            for other in others
            if other.storage in known and may_be_same_volume(defined, disk.volid, other.volid)
        )

    moves = [
        DiskMove(
            protected=config.protection,
            balancing=balancing,
            guest=guest,
            disk=disk,
            target=target,
            format=target.becomes(disk.format, request.format_of(disk)),
            delete=request.delete,
            running=running,
            source=known.get(str(disk.storage)),
            volume=next((item for item in stored if item.volid == disk.volid), None),
            machine=machine,
            snapshots=snapshots_using(disk),
            jobs=jobs,
            offsite_jobs=offsite if disk.storage in on_zfs else (),
            clones=tuple(item.volid for item in stored if _is_clone(item, disk)),
            aliases=other_keys_of_volume(disk),
        )
        for disk in disks
    ]
    return [with_encryption(session, with_qemu_server(session, move)) for move in moves]


def _storage_places(
    request: DiskRequest, status: Iterable[Mapping[str, Any]], definitions: Iterable[Mapping[str, Any]]
) -> dict[str, StoragePlace]:
    """Return the storages by ID, without their layouts if only the storage ID is to change."""
    known = parse_storage_places(status, definitions)
    if request.only_new_id:
        return {name: replace(place, layout={}) for name, place in known.items()}
    return known


def _planned_status(session: Session, node: str, definition: Mapping[str, Any]) -> dict[str, Any]:
    """Return the row that the node will report for a ZFS storage once it has this definition."""
    datasets = session.get(f"/nodes/{node}/scan/zfs", fresh=60.0) or ()
    dataset: Mapping[str, Any] = next((row for row in datasets if row["pool"] == definition["pool"]), {})
    return {
        **definition,
        "enabled": parse_storage(definition).on(node),
        "active": bool(dataset),
        "total": dataset.get("size", 0),
        "avail": dataset.get("free", 0),
        "formats": {"supported": ["raw", "subvol"], "default": "raw"},
    }


def read_balancing(session: Session) -> ClusterOptions | None:
    """Return the options that say when HA moves guests by itself; None if the user may not read them."""
    try:
        return parse_cluster_options(read.datacenter_options(session))
    except PermissionDenied as error:
        log_ignored(error)
        return None


def with_machine(session: Session, move: DiskMove) -> DiskMove:
    """Return the move with the machine version of its running VM, if a check depends on it."""
    matters = move.target.refuses_io_uring or move.disk.kind is DiskKind.EFIDISK
    if move.machine or not matters or not move.running or move.guest.type != "qemu":
        return move
    row = session.get(f"{move.guest.path}/status/current", fresh=60.0) or {}
    return replace(move, machine=row.get("running-machine"))


def with_qemu_server(session: Session, move: DiskMove) -> DiskMove:
    """Return the move with the version of qemu-server on its node, if a check depends on it."""
    if move.disk.kind is not DiskKind.TPMSTATE or not move.target.can.iscsi_url:
        return move
    return replace(move, qemu_server=_qemu_server_version(session, move.guest.node))


def with_encryption(session: Session, move: DiskMove) -> DiskMove:
    """Return the move with what ZFS says of its source and its target."""
    if move.renamed or move.source is None or move.source.pool is None:
        return move
    node, target = move.guest.node, move.target.pool
    move = replace(move, encrypted=is_encrypted(session, node, move.source.pool, move.disk.volid))
    if move.encrypted and target is not None:
        return replace(move, target_encrypted=is_encrypted(session, node, target, None))
    return move


def _find_target_storage(guest: Guest, request: DiskRequest, known: Mapping[str, StoragePlace]) -> StoragePlace:
    """Return the target storage as the guest's node sees it.

    :raises NotFound: no such storage.
    :raises Unsupported: it cannot hold the format.
    """
    target = known.get(request.storage)
    if target is None:
        raise NotFound(
            f"The storage {request.storage} does not exist on {guest.node}, or the user has no access to it"
            f" (Datastore.AllocateSpace on /storage/{request.storage}).{suggest_name(request.storage, known)}",
            path=f"/storage/{request.storage}",
            privileges=["Datastore.AllocateSpace"],
        )
    if request.format is not None and target.active and not target.holds(request.format):
        can = " and ".join(item for item in target.formats or (target.default,) if item != "subvol")
        raise Unsupported(
            f"{request.storage} is of type {target.type} and does not support {request.format} (only {can}). Proxmox VE"
            f" would use {target.default} without a warning. Omit format, or choose another storage."
        )
    return target


def _list_source_volumes(session: Session, decision: DiskDecision, storage: str) -> list[StoredVolume]:
    """Return the volumes on a source; for a template whose source will be deleted, also those of possible clones."""
    guest = decision.guest
    with_clones = decision.config.template and decision.request.delete
    try:
        listed = read.volumes(session, guest.node, storage, None if with_clones else guest.vmid)
        return [item for item in listed if item.content in DISKS]
    except ApiError as error:
        log_ignored(error)
        # Not permitted, or the storage is not active: the sizes are then those of the configuration.
        return []


def _is_clone(volume: StoredVolume, disk: Disk) -> bool:
    """Whether a volume is a linked clone of the disk, by its name or its parent."""
    if volume.volid.startswith(f"{disk.volid}/"):
        return True
    storage = volume.volid.partition(":")[0]
    parent = (volume.parent or "").partition("@")[0]
    return f"{storage}:{parent}" == disk.volid and volume.volid != disk.volid


def _read_running_and_machine(
    session: Session, guest: Guest, disks: Sequence[Disk], target: StoragePlace
) -> tuple[bool, str | None]:
    """Return whether a VM runs, and its machine version; ask the cluster only if that matters."""
    sensitive_kinds = {DiskKind.TPMSTATE, DiskKind.CLOUDINIT, DiskKind.EFIDISK}
    if guest.type != "qemu" or not (target.refuses_io_uring or any(disk.kind in sensitive_kinds for disk in disks)):
        return guest.running and guest.type == "qemu", None
    row = read.current_status(session, guest)
    machine = row.get("running-machine")
    return row.get("status") == "running", str(machine) if machine else None


def _qemu_server_version(session: Session, node: str) -> Version:
    try:
        packages = package_fields(session.get(f"/nodes/{node}/apt/versions", fresh=60.0) or ())["packages"]
    except PermissionDenied as error:
        log_ignored(error)
        # Any user may ask for the release, and 9.2 brings a qemu-server that is new enough.
        release = parse_version(session.get(f"/nodes/{node}/version").get("version"))
        return TPM_ADDRESS_SINCE if release >= (9, 2) else ()
    return parse_version(packages.get("qemu-server"))


def _find_orphans_on_node(session: Session, guest: Guest, config: GuestConfig) -> Orphans:
    """Return orphans on any storage of the node that holds disks, because earlier storages of the disks are unknown."""
    try:
        known = parse_storage_places(session.get(f"/nodes/{guest.node}/storage"), ())
        holding = [item.id for item in known.values() if item.active and accepted_disk_content(item.content)]
        found = find_orphans(session, guest, config, holding)
        if found.volumes and find_running_disk_move(session, guest)[1] is not None:
            # One of them may be the source of that move, which is about to be deleted.
            return Orphans((), found.unseen)
        return found
    except ApiError as error:
        log_ignored(error)
        return Orphans()
