# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges moves by their effects (see :mod:`effects`), and the cluster by the checks that are listed here."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from types import ModuleType

from ..model.moves.disk_move import DiskMove
from ..model.moves.move import Mode, MoveFacts
from ..model.moves.shutdown import GuestShutdown
from . import (
    absent_disks,
    afterwards,
    backup,
    capacity,
    cluster,
    cluster_faults,
    condition,
    corosync_link,
    cpu,
    devices,
    disk_size,
    disks,
    ha,
    ha_limits,
    ha_recovery,
    imports,
    left_behind,
    links,
    media,
    migration_network,
    network,
    node_dependencies,
    node_failure,
    nodes,
    old_code,
    old_replicas,
    partners,
    pinned,
    placement,
    protection,
    receivers,
    releases,
    replica_loss,
    replication_jobs,
    shared_flag,
    skipped_disks,
    sources,
    space,
    storage,
    storage_ids,
    strays,
    tasks,
    thin_pools,
    unjudged,
    work,
    zfs,
)
from .effects import DISKS_CHANGE_STORAGE, GUEST_CHANGES_NODE, GUEST_IS_SHUT_DOWN, Effect
from .finding import Finding, Kind, Severity
from .repeated_remedies import without_repeated_remedies
from .scope import Scope

ScopeCheck = Callable[[Scope], Iterable[Finding]]

SCOPE_CHECKS: tuple[ScopeCheck, ...] = (
    cluster.check_quorum,
    nodes.check_clocks,
    condition.check_halted_vms,
    thin_pools.check_thin_pools,
    tasks.check_running_backups,
    work.check_unfinished_work,
    left_behind.check_left_behind,
    releases.check_mixed_releases,
    old_code.check_updates_in_effect,
    migration_network.check_cluster_networks,
    links.check_links,
    cluster.check_ha_options,
    ha.check_resource_managers,
    ha_recovery.check_ha_recovery,
    absent_disks.check_absent_disks,
    media.check_old_cloudinit_volumes,
    placement.check_broken_rules,
    placement.check_gone_guests,
    placement.check_rules_known_to_ha,
    protection.check_lost_protection,
    replication_jobs.check_replication_jobs,
    skipped_disks.check_skipped_disks,
    replication_jobs.check_replication_queues,
    replication_jobs.check_rate_limits,
    backup.replicated_without_backup,
    shared_flag.check_shared_mountpoints,
    cluster_faults.check_cluster_faults,
    storage.check_duplicate_storages,
    storage_ids.check_pools_with_several_ids,
    strays.check_leftover_disks,
    zfs.check_zfs,
    receivers.check_waiting_receivers,
    unjudged.report_unread_parts,
)
"""Checks of the cluster, its nodes, and guests, whatever their target."""

HARMS = frozenset(kind.id for kind in (cpu.ARCH, cpu.VENDOR, capacity.MEMORY, space.SPACE_UNSURE, thin_pools.METADATA))
"""Warnings that a move may harm the guest or its neighbours. No such move is made only to repair a placement rule."""
RISKS = HARMS | {
    kind.id
    for kind in (
        cpu.HOST,
        disk_size.SIZE,
        network.BRIDGE,
        migration_network.NO_ADDRESS,
        migration_network.MANY,
        nodes.DRAINED,
    )
}
"""Warnings of possible harm or failure: a target with one of them is only used if there is no other."""

PREVENTS_START = frozenset(
    kind.id
    for kind in (
        nodes.OFFLINE,
        releases.MACHINE,
        cpu.ARCH,
        cpu.FLAGS,
        capacity.TOO_BIG,
        capacity.TOO_MANY,
        network.BRIDGE,
        network.REFUSED,
        network.NIC_MTU,
        ha.RULE,
        ha.NODE_AFFINITY,
        devices.PASSTHROUGH,
        devices.MAPPING,
        devices.INVALID,
        devices.TAKEN,
        devices.TPM_ADDRESS,
        node_dependencies.HOOKSCRIPT,
        node_dependencies.SNIPPET,
        devices.CONTAINER_DEVICE,
        storage.MISSING,
        storage.NOT_ON_TARGET,
        storage.INACTIVE,
        media.LOCAL_MEDIA,
    )
)
"""Findings about a move that also prevent a start on the target when the guest's own node has failed."""


def judge_move(move: MoveFacts) -> Iterator[Finding]:
    """Return every finding about one move, and about the moves of partners that must follow."""
    found = list(_judge_single_move(move))
    yield from found
    yield from ha.check_ha_retries(move, _judge_single_move)
    if move.precondition.dependents:
        blocking = [item for item in found if item.severity is Severity.BLOCK]
        yield from partners.check_ha_partners(move, _judge_single_move, blocking)


def judge_start(move: MoveFacts) -> Iterator[Finding]:
    """Return what prevents a start of the guest on the target without a move, for example after its node failed."""
    found = (item for item in _judge_effect(move, Effect(_START_CHECKS)) if item.id in PREVENTS_START)
    # HA only refuses requests to leave a node that the guest prefers. It still recovers the guest elsewhere.
    found = (item for item in found if not ha.is_about_node_affinity(item))
    # A start does not need what only snapshots have.
    return (item for item in found if "snapshots" not in item.evidence and item.evidence.get("certain", True))


def judge_shutdown(shutdown: GuestShutdown | None) -> list[Finding]:
    """Return all findings about the shutdown of a running guest, if there is one."""
    if shutdown is None:
        return []
    return [replace(found, guest=shutdown.guest.vmid) for found in GUEST_IS_SHUT_DOWN.judge(shutdown)]


def _judge_single_move(move: MoveFacts) -> Iterator[Finding]:
    """Yield the findings for the move of one guest without its partners."""
    found = list(_judge_effect(move, GUEST_CHANGES_NODE))
    yield from found
    yield from judge_shutdown(move.shutdown)
    if move.config is not None and move.config.next_start is not None:
        yield from _judge_next_start(move, found)


def _judge_next_start(move: MoveFacts, known: Sequence[Finding]) -> Iterator[Finding]:
    """Warn of pending changes with which the guest could not start on its target, although it arrives there."""
    at_start = judge_start(replace(move, mode=Mode.RESTART))
    for found in afterwards.new_findings(known, at_start):
        if found.severity is Severity.BLOCK:
            message = f"at its next start, with its pending changes, {found.message}"
            remedy = f"revert those changes, or provide what they need on {move.target.name}"
            yield replace(found.with_other_remedy(remedy), message=message, severity=Severity.WARN)


def _judge_effect(move: MoveFacts, effect: Effect[MoveFacts]) -> Iterator[Finding]:
    """Yield the findings of one effect of a move, each with the guest's VMID.

    The VMID is added here so that the checks do not have to.
    """
    for finding in effect.judge(move):
        yield finding if finding.guest is not None else replace(finding, guest=move.guest.vmid)


def judge_disks(moves: Sequence[DiskMove]) -> list[Finding]:
    """Return all findings about moving disks of one guest to one storage."""
    if not moves:
        return []
    return [replace(found, guest=moves[0].guest.vmid) for found in DISKS_CHANGE_STORAGE.judge(moves)]


def judge_scope(scope: Scope) -> Iterator[Finding]:
    """Return every finding about the cluster that affects the planned work."""
    findings = [found for check in SCOPE_CHECKS for found in check(scope)]
    return without_repeated_remedies(absent_disks.without_unsafe_destroy_advice(findings))


def move_kinds() -> dict[str, Kind]:
    """Return every kind of finding about moves of guests, by ID."""
    found = (
        *GUEST_CHANGES_NODE.checks,
        *GUEST_IS_SHUT_DOWN.checks,
        *SCOPE_CHECKS,
        partners.check_ha_partners,
        replica_loss.check_replica_overwritten,
        pinned.pinned_finding,
        corosync_link.check_long_copies,
        ha_limits.ignored_limits_finding,
        node_failure.not_restarted_finding,
    )
    modules = {check.__module__ for check in found}
    return {kind.id: kind for name in sorted(modules) for kind in _kinds_of(sys.modules[name])}


def disk_kinds() -> dict[str, Kind]:
    """Return every kind of finding about moves of disks to another storage, by ID."""
    modules = [disks, *(sys.modules[check.__module__] for check in GUEST_IS_SHUT_DOWN.checks)]
    kinds = [kind for module in modules for kind in _kinds_of(module)]
    return {kind.id: kind for kind in (*kinds, sources.IN_USE, old_replicas.NO_BASE, *afterwards.KINDS)}


def import_kinds() -> dict[str, Kind]:
    """Return every kind of finding about imports, by ID."""
    return {kind.id: kind for kind in (*_kinds_of(imports), placement.STRICT, placement.YIELDS, thin_pools.METADATA)}


@cache
def _kinds_of(module: ModuleType) -> tuple[Kind, ...]:
    """Return the kinds of finding that a module defines."""
    return tuple(value for value in vars(module).values() if isinstance(value, Kind))


_START_CHECKS = tuple(
    check
    for check in GUEST_CHANGES_NODE.checks
    if any(kind.id in PREVENTS_START for kind in _kinds_of(sys.modules[check.__module__]))
)
