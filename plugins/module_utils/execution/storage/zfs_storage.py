# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, change or remove a ``zfspool`` storage, without taking a disk away from a guest.

Each write has the digest of what was read. If the file has changed since, everything is read and checked again.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ...api.errors import Conflict, MaybeSent, Modified, NotActivated, Unsupported
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.storage_loss import StorageLoss
from ...common.ignoring import log_ignored
from ...model.cluster.resources import Guest, Resources
from ...model.guests.backup import parse_backup_job
from ...model.moves.disk_move import StoredVolume
from ...model.software.release import STORAGE, format_version
from ...model.storage.storages import parse_storage, storage_aliases
from ...model.storage.zfs_storage import Fixed, StorageChange, ZfsDefinition, parse_zfs_definition, plan_storage_change
from ...planning.storage.zfs_storage import StorageOnNode, judge_storage_change, lost_content_by_node, nodes_of
from ..changes import file_diff, refuse_blocking, warnings_of
from ..datacenter.newest_node import NewestHost, newest_host, refuse_if_keys_would_be_lost, refuse_without_quorum
from ..locate import read_resources
from ..rights import read_rights, require_privileges
from ..snapshot.reader import Reader
from ..visibility import require_storage_visible, storage_users
from .orphans import snapshot_configs, volids
from .thick_volumes import thick_volume_findings
from .zfs_nodes import VOLUMES, read_configs, read_nodes, read_volumes, refuse_unknown_nodes, storage_on_nodes

Volumes = Mapping[str, list[StoredVolume]]
"""The volumes of a storage, by node."""
DIGEST_OF_DELETE = (9, 3)
"""The first release that refuses to remove a storage if the file has changed."""
ATTEMPTS = 2
"""How often to write when another user changes the file at the same time."""


@dataclass(frozen=True, slots=True)
class ZfsStorageRequest:
    """The options of ``zfs_storage``.

    :ivar preflight: ``enforce``, ``warn`` or ``skip``.
    :ivar accept: the IDs of the findings that do not stop the change.
    """

    want: ZfsDefinition
    absent: bool
    preflight: str
    accept: frozenset[str]
    heir: str = ""
    """The storage that takes the place of a removed one. By default, any other ID of the same dataset does."""


def from_options(options: Mapping[str, Any]) -> ZfsStorageRequest:
    """Validate the options of ``zfs_storage``, and return them as a request.

    :raises Invalid: the options are not a valid definition of a ZFS storage.
    """
    want = parse_zfs_definition(options)
    return ZfsStorageRequest(
        want,
        absent=options.get("state") == "absent",
        preflight=options.get("preflight") or "enforce",
        accept=frozenset(options.get("accept") or ()),
    )


def run(session: Session, request: ZfsStorageRequest, check: bool = False) -> dict[str, Any]:
    """Create, change or remove a ZFS storage, and return the module's result.

    :raises MobilityError: the storage cannot be changed as wanted, or must not be.
    """
    host = newest_host(session)
    resources = read_resources(host.session)
    refuse_unknown_nodes("nodes", request.want.nodes or (), resources)
    for attempt in range(1, ATTEMPTS + 1):
        change, rows = _plan_change(host.session, request)
        if not change.changed:
            return _result(host, change, _read_node_states(host.session, change, resources), ())
        refuse_without_quorum(host.session)
        _require_privileges(host.session, request, change, resources)
        refuse_if_keys_would_be_lost(host, STORAGE, request.accept)
        states = _read_node_states(host.session, change, resources)
        findings = check_change(host.session, request, change, states, resources, rows)
        if check:
            return _result(host, change, states, findings, request.accept)
        try:
            _write(host, change)
        except Modified as modified:
            if attempt == ATTEMPTS:
                raise Conflict(
                    f"storage.cfg was changed by another user {ATTEMPTS} times while {request.want.id} was being"
                    f" written ({modified.reason}): find out what changes it, and run this again.",
                    reason=modified.reason,
                ) from None
            continue
        after, _rows = _plan_change(host.session, request)
        if after.changed:
            raise Conflict(
                f"The storage {request.want.id} was written, but differs, because another user changed storage.cfg at"
                f" the same time. Check it and run this again."
            )
        return _result(host, change, _read_node_states(host.session, change, resources), findings, request.accept)
    raise AssertionError("unreachable")


def _plan_change(session: Session, request: ZfsStorageRequest) -> tuple[StorageChange, list[Mapping[str, Any]]]:
    """Read all storage definitions, and return the change that is needed together with them."""
    rows = list(session.get("/storage") or ())
    row = next((item for item in rows if item.get("storage") == request.want.id), None)
    if row is None:
        # A storage that the user must not see would seem to be missing.
        require_privileges(
            read_rights(session), ["zfs_storage"], f"to see whether {request.want.id} exists and to write it"
        )
    try:
        return plan_storage_change(row, request.want, request.absent), rows
    except Fixed as fixed:
        raise _fixed_property_error(request.want, fixed) from None


def _require_privileges(
    session: Session, request: ZfsStorageRequest, change: StorageChange, resources: Resources
) -> None:
    """Require the privileges for checking and writing the change.

    :raises PermissionDenied: the user may not write the storage, see the pools of nodes that gain it, or see the guests
        of nodes that lose something.
    """
    names = [node.name for node in resources.nodes]
    uses = ["zfs_storage"]
    if nodes_of(change.after, names) - nodes_of(change.before, names):
        uses.append("zfs_storage.gain")
    if request.preflight != "skip" and lost_content_by_node(change, names):
        uses.append("zfs_storage.lose")
    require_privileges(read_rights(session), uses, f"to check {change.id} on its nodes and to write it")


def _fixed_property_error(want: ZfsDefinition, fixed: Fixed) -> Unsupported:
    """Return the error for a change of the dataset or the type, with the alternative."""
    if fixed.key == "type":
        how = f"{want.id} is a storage of type {fixed.found}, and the type cannot be changed: use another ID"
    else:
        how = (
            f"{want.id} is on {fixed.found}, and the pool of a storage cannot be changed: create another storage on"
            f" {fixed.wanted}, move the disks there (move_disk), and remove {want.id} when it is empty"
        )
    return Unsupported(f"{how}.", key=fixed.key, found=fixed.found, wanted=fixed.wanted)


def _read_node_states(session: Session, change: StorageChange, resources: Resources) -> tuple[StorageOnNode, ...]:
    dataset = (change.after or change.before or {}).get("pool", "")
    with Reader(session) as reader:
        return storage_on_nodes(read_nodes(reader, resources), change.id, dataset)


def check_change(
    session: Session,
    request: ZfsStorageRequest,
    change: StorageChange,
    states: Sequence[StorageOnNode],
    resources: Resources,
    rows: Sequence[Mapping[str, Any]],
) -> list[Finding]:
    """Run the checks on a change of the storage, and return their findings.

    :raises Blocked: a blocking finding is not accepted, and ``preflight`` is ``enforce``.
    """
    if request.preflight == "skip":
        return []
    defined = [parse_storage(row) for row in rows]
    ids = storage_aliases(defined, change.id)
    loss = _read_loss(session, change, states, resources, ids)
    if change.removes:
        heirs = [request.heir] if request.heir else sorted(ids - {change.id})
        users = storage_users(session, [change.id, *heirs])
        loss = replace(loss, users=users[change.id], heirs={name: users[name] for name in heirs})
    findings = judge_storage_change(change, states, loss, defined)
    findings += thick_volume_findings(session, change, [item.node for item in states if item.active])
    if change.removes:
        verb = "removed"
    elif change.creates:
        verb = "created"
    else:
        verb = "changed"
    refuse_blocking(f"The storage {change.id} cannot be {verb}", findings, request.accept, request.preflight)
    return findings


def _read_loss(
    session: Session, change: StorageChange, states: Sequence[StorageOnNode], resources: Resources, ids: frozenset[str]
) -> StorageLoss:
    """Read the volumes, guests and backup jobs that depend on what the change takes away.

    :param ids: all storage IDs of the storage's dataset.
    :raises PermissionDenied: some of what depends on the storage may be hidden.
    """
    lost = lost_content_by_node(change, [item.node for item in states])
    guests = {guest.vmid: guest for guest in resources.guests}
    offline = frozenset(node.name for node in resources.nodes if not node.online)
    loss = StorageLoss(storage=change.id, content=lost, guests=guests, offline=offline)
    if not lost:
        return loss
    concerned = [item for item in states if item.node in lost]
    asked = lost.keys() - offline
    with Reader(session) as reader:
        volumes: Volumes = read_volumes(reader, change.id, [item.node for item in concerned if item.active])
        owners = {item.vmid for found in volumes.values() for item in found if item.vmid}
        require_storage_visible(session, change.id, owners - guests.keys())
        vms = [guest for guest in resources.guests if guest.type == "qemu" and guest.node in asked]
        configs = [config for _guest, config in read_configs(reader, vms)]
        unseen = reader.reasons("guest_configs") | unlisted_nodes(reader, change, concerned)
        if len(ids) > 1:
            volumes = _without_aliased_volumes(reader, change, ids, volumes, guests)
    jobs = [parse_backup_job(row) for row in session.get("/cluster/backup") or ()]
    return replace(loss, volumes=volumes, unseen=unseen, configs=configs, backup_jobs=jobs)


def _without_aliased_volumes(
    reader: Reader, change: StorageChange, ids: frozenset[str], volumes: Volumes, guests: Mapping[int, Guest]
) -> Volumes:
    """Leave out volumes that guests only use by another ID of the same storage (``ids``)."""
    owners = {item.vmid or 0 for found in volumes.values() for item in found} & guests.keys()
    named: set[str] = set()
    for guest, config in read_configs(reader, [guests[vmid] for vmid in owners]):
        snapshots = snapshot_configs(reader.session(), guest).values() if config.snapshot else ()
        named.update(*map(volids, (config, *snapshots)))
    other_ids = ids - {change.id}
    aliased = set()
    for volid in named:
        storage, _colon, name = volid.partition(":")
        if storage in other_ids:
            aliased.add(f"{change.id}:{name}")
    only_by_alias = aliased - named
    return {node: [item for item in found if item.volid not in only_by_alias] for node, found in volumes.items()}


def unlisted_nodes(reader: Reader, change: StorageChange, losing: Iterable[StorageOnNode]) -> dict[str, str]:
    """Return the nodes that lose something and could not list their volumes, with the reason."""
    found = reader.reasons(VOLUMES)
    for item in losing:
        if item.node not in found and not item.active and item.dataset is not False:
            # Without the dataset there is nothing to lose. Otherwise guests may still use their disks.
            found[item.node] = item.why or f"{change.id} is not active there, but its dataset is there"
    return found


def _write(host: NewestHost, change: StorageChange) -> None:
    """Send the request that creates, changes or removes the storage.

    :raises Modified: ``storage.cfg`` has changed since it was read.
    """
    try:
        if change.creates:
            host.session.post("/storage", {"storage": change.id, "type": "zfspool", **(change.after or {})})
        elif change.removes:
            digest = {"digest": change.digest} if host.release >= DIGEST_OF_DELETE else {}
            host.session.delete(f"/storage/{change.id}", digest)
        else:
            params: dict[str, Any] = {**change.put, "digest": change.digest}
            if change.delete:
                params["delete"] = ",".join(change.delete)
            host.session.put(f"/storage/{change.id}", params)
    except NotActivated as refused:
        pool = (change.after or {}).get("pool", "").partition("/")[0]
        remedy = "or put a node that has it first in api_host."
        if refused.details["kept"]:
            remedy = "or leave the node out of nodes. The storage is defined, because someone changed or used it."
        raise NotActivated(
            f"{host.session.host}, which took the request, could not activate {change.id}: the pool {pool} is not"
            f" imported there ({refused.reason}). Import it, {remedy}",
            status=refused.status,
            reason=refused.reason,
            kept=refused.details["kept"],
            changed=refused.details["kept"],
        ) from None
    except MaybeSent as error:
        log_ignored(error)
        # The answer was lost; the file is read again next.
        return


def _result(
    host: NewestHost,
    change: StorageChange,
    states: Sequence[StorageOnNode],
    findings: Sequence[Finding],
    accept: frozenset[str] = frozenset(),
) -> dict[str, Any]:
    return {
        "changed": change.changed,
        "storage": {"storage": change.id, "type": "zfspool", **change.after} if change.after is not None else None,
        "nodes": [item.as_dict() for item in states],
        "updated": [] if change.removes else sorted(change.put),
        "removed": [] if change.removes or change.creates else change.delete,
        "findings": [item.as_dict() for item in findings],
        "through": {"host": host.session.host, "release": format_version(host.release)},
        "warnings": warnings_of([item for item in findings if item.id not in accept]),
        "diff": file_diff(STORAGE.name, change.lines(change.before), change.lines(change.after)),
    }
