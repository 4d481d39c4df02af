# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Memory and processors of the target: what its guests need already, and what the moved guest adds."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from ..common.quantity import format_size
from ..model.cluster.memory import Load
from ..model.cluster.resources import Guest, Node
from ..model.moves.move import MoveFacts
from ..model.state import ClusterState
from ..model.verdicts.huge_pages import covered_by_reserve, reserved_pages
from .finding import Finding, Kind, Severity

MEMORY = Kind.of_target("memory", Severity.BLOCK, "first migrate or shut down other guests there")
HEADROOM = Kind.of_target("memory-headroom", Severity.WARN, "adjust the threshold memory_headroom to your cluster")
TOO_BIG = Kind(
    "memory-too-big",
    Severity.BLOCK,
    "choose a bigger node, or give the VM less memory",
    plan_remedy="give the VM less memory",
)
TOO_MANY = Kind(
    "cpu-too-many",
    Severity.BLOCK,
    "choose a bigger node, or give the VM fewer cores",
    plan_remedy="give the VM fewer cores",
)
CPUS = Kind.of_target("cpu-headroom", Severity.WARN, "adjust the threshold cpu_overcommit to your cluster")

BUSY = Kind.of_target("cpu-busy", Severity.WARN, "wait until it has less to do")

_BUSY_GUEST = 0.5
"""The threads that a guest keeps busy from which it would notice a saturated node."""
_SATURATED = 0.9


def locks_its_memory(move: MoveFacts) -> bool:
    """Return whether the guest has PCI passthrough, with which none of its memory can be shared or swapped."""
    return move.config is not None and any(device.kind == "hostpci" for device in move.config.devices)


def check_memory(move: MoveFacts) -> Iterator[Finding]:
    """Check the memory of the target after the moves that are in progress or planned before this one."""
    target, guest = move.target, move.guest
    if not target.maxmem or not guest.maxmem:
        return
    memory = guest.maxmem
    if move.config is not None and move.restarts_vm and "memory" in move.config.pending_keys:
        memory = move.config.memory
    if guest.type == "qemu" and memory > target.maxmem:
        consequence = "" if move.live else ", so it would not start there"
        too_big = TOO_BIG.found(
            f"{guest.label} has {format_size(memory)} of memory, but {target.name} has only"
            f" {format_size(target.maxmem)}{consequence}",
            severity=None if move.needs_qemu else Severity.WARN,
            node=target.name,
            needs=memory,
            has=target.maxmem,
        )
        yield too_big if locks_its_memory(move) else too_big.unsure(f"{target.name} may have swap")
        return
    need, present = _load_to_move(move), move.load_of_target
    if not need.memory:
        return
    after = replace(move.state.memory_of(target), guests=present + need)
    covered = _covered_by_huge_pages(move)
    if covered:
        after = replace(after, own=after.own - covered)
    evidence: dict[str, Any] = {"node": target.name, "needs": need.memory, "has": target.maxmem}
    evidence |= {"promised": present.least, "used": present.held}
    if after.left < 0:
        users = "the guests there, with those being migrated," if move.arriving else "the guests there"
        full = MEMORY.found(
            f"{guest.label} would fill the memory of {target.name} to {after.percent(after.needed)} %: it uses"
            f" {format_size(need.used)}, {users} use {format_size(present.held)}, and the node itself needs"
            f" {format_size(after.own)} of {format_size(after.total)}",
            **evidence,
        )
        yield full if locks_its_memory(move) else full.unsure("guests may share pages, and the node may have swap")
        return
    if covered > after.left and any(pool.page_mib is None for pool in reserved_pages(move.state, target.name)):
        yield MEMORY.found(
            f"{guest.label} only fits on {target.name} if {format_size(covered - after.left)} of the memory in use"
            " there are free huge pages, which the API does not show",
            f"add {target.name} to the inventory, with SSH as root, to have that checked",
            severity=Severity.WARN,
            **evidence,
        )
        return
    facts = move.state.facts(target.name)
    if facts is not None and facts.assumed_cache > after.left:
        yield MEMORY.found(
            f"with {guest.label}, up to {after.percent(after.needed + facts.assumed_cache)} % of the memory of"
            f" {target.name} would be in use, unless {format_size(facts.assumed_cache)} there are its ZFS cache, which"
            " it does not report",
            severity=Severity.WARN,
            **evidence,
        )
        return
    limit = target.maxmem * (1 - move.thresholds.memory_headroom / 100)
    evidence["only_assigned"] = after.needed <= limit
    if max(present.least, present.held) + need.memory > target.maxmem:
        # Assigning more than there is does no harm as long as it is not used.
        assigned = after.percent(after.guests.memory)
        yield MEMORY.found(
            f"with {guest.label}, {assigned} % of the memory of {target.name} would be assigned, and"
            f" {after.percent(after.needed)} % in use",
            severity=Severity.WARN,
            **evidence,
        )
        return
    used = after.own + present.held
    worst = max(present.memory, used) + need.memory
    if worst > limit:
        evidence |= {"promised": present.memory, "used": used}
        what = "assigned" if present.memory >= used else "in use"
        yield HEADROOM.found(
            f"with {guest.label}, {after.percent(worst)} % of the memory of {target.name} would be {what}, but"
            f" {move.thresholds.memory_headroom:g} % should stay free",
            headroom=move.thresholds.memory_headroom,
            **evidence,
        )


def _covered_by_huge_pages(move: MoveFacts) -> int:
    """Return what this guest and those before it take from the huge pages that the target has reserved."""
    if not reserved_pages(move.state, move.target.name):
        return 0
    partners = filter(None, map(move.state.guest_of, move.precondition.dependents))
    arriving = {move.guest.vmid, *move.arriving, *(partner.vmid for partner in partners)}
    return covered_by_reserve(move.state, move.target.name, arriving, move.leaving)


def check_cpu_count(move: MoveFacts) -> Iterator[Finding]:
    """Check the virtual CPUs against the threads of the target, which the API calls CPUs."""
    target, guest, config = move.target, move.guest, move.config
    threads = int(target.maxcpu)
    if not threads:
        return
    if guest.type == "qemu":
        cpus = config.cores * config.sockets if config is not None else int(guest.maxcpu)
        if cpus > threads:
            consequence = "" if move.live else ", so it would not start there"
            yield TOO_MANY.found(
                f"{guest.label} has {cpus} virtual CPUs, but {target.name} has only {threads} threads{consequence}",
                severity=None if move.needs_qemu else Severity.WARN,
                node=target.name,
                cpus=cpus,
                threads=threads,
            )
            return
    need = _load_to_move(move).cpus
    total = move.load_of_target.cpus + need
    if need and total > threads * move.thresholds.cpu_overcommit:
        yield CPUS.found(
            f"with {guest.label}, {target.name} has {total:g} virtual CPUs on {threads} threads, more than"
            f" {move.thresholds.cpu_overcommit:g} per thread",
            node=target.name,
            cpus=total,
            threads=threads,
            overcommit=move.thresholds.cpu_overcommit,
        )


def check_cpu_use(move: MoveFacts) -> Iterator[Finding]:
    """Check that the target has processor time left for a busy guest."""
    guest, target = move.guest, move.target
    if would_saturate(move.state, target, [guest], move.arriving):
        yield BUSY.found(
            f"{guest.label} keeps {guest.busy_threads:.1f} threads busy, and would be short of CPU time on"
            f" {target.name}, whose {target.maxcpu:g} threads are {target.cpu * 100:.0f} % busy without it",
            node=target.name,
            threads=target.maxcpu,
            busy=target.cpu,
        )


def would_saturate(state: ClusterState, node: Node, guests: Iterable[Guest], arriving: Iterable[int]) -> bool:
    """Return whether busy guests would be short of processor time on a node.

    :param arriving: the VMIDs of the guests that move there before them.
    """
    needed = sum(guest.busy_threads for guest in guests)
    if needed < _BUSY_GUEST or not node.maxcpu:
        return False
    needed += sum(guest.busy_threads for guest in filter(None, map(state.guest, arriving)))
    return node.cpu + needed / node.maxcpu > _SATURATED


def _load_to_move(move: MoveFacts) -> Load:
    """Return the load of the guest and of those that an HA rule moves with it."""
    state, target = move.state, move.target.name
    found = state.load_of(move.guest.vmid)
    for sid in move.precondition.dependents:
        partner = state.guest_of(sid)
        if partner is not None and partner.node != target and partner.vmid not in move.arriving:
            found += state.load_of(partner.vmid)
    return found
