# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Memory and processors of the target: what its guests need already, and what the moved guest adds."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.quantity import format_size
from ..model.moves.move import MoveFacts
from ..model.state import Load
from .finding import Finding, Kind, Severity

MEMORY = Kind("memory", Severity.BLOCK, "choose another target, or move other guests away from it first")
HEADROOM = Kind(
    "memory-headroom", Severity.WARN, "choose another target, or adjust the threshold memory_headroom to your cluster"
)
TOO_BIG = Kind("memory-too-big", Severity.BLOCK, "choose a bigger node, or give the VM less memory")
TOO_MANY = Kind("cpu-too-many", Severity.BLOCK, "choose a bigger node, or give the VM fewer cores")
CPUS = Kind(
    "cpu-headroom", Severity.WARN, "choose another target, or adjust the threshold cpu_overcommit to your cluster"
)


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
        yield TOO_BIG.found(
            f"{guest.label} has {format_size(memory)} of memory, but {target.name} has only"
            f" {format_size(target.maxmem)}{consequence}",
            severity=None if move.needs_qemu else Severity.WARN,
            node=target.name,
            needs=memory,
            has=target.maxmem,
        ).unsure(f"{target.name} may have swap")
        return
    need, present = _load_to_move(move), move.load_of_target
    if not need.memory:
        return
    # What the node uses beside its guests may be a cache that shrinks (ZFS) or not (Ceph): the API does not say.
    used = max(target.mem - move.state.loads.get(target.name, Load()).used, 0) + present.used
    if max(present.least, present.used) + need.memory > target.maxmem:
        # A VM reports less than its process holds, and all of that is sent.
        transferred = need.used + max(0, guest.memory_in_use - guest.mem)
        if present.least >= present.used:
            taken = f"{format_size(present.least)} of {format_size(target.maxmem)} are already assigned"
        else:
            users = "guests, including those being moved there," if move.arriving else "guests"
            taken = f"{users} already use {format_size(present.used)} of {format_size(target.maxmem)}"
        yield MEMORY.found(
            f"{guest.label} needs {format_size(need.memory)} on {target.name}, where {taken}",
            # Assigning more than there is does no harm as long as it is not used.
            severity=Severity.WARN if need.used and used + transferred <= target.maxmem else None,
            node=target.name,
            needs=need.memory,
            promised=present.least,
            used=present.used,
            has=target.maxmem,
        ).unsure("caches may shrink, and guests may share pages")
        return
    if max(present.memory, used) + need.memory > target.maxmem * (1 - move.thresholds.memory_headroom / 100):
        what = "assigned" if present.memory >= used else "in use"
        share = (max(present.memory, used) + need.memory) / target.maxmem * 100
        yield HEADROOM.found(
            f"with {guest.label}, {share:.0f} % of the memory of {target.name} would be {what}, but"
            f" {move.thresholds.memory_headroom:g} % should stay free",
            node=target.name,
            needs=need.memory,
            promised=present.memory,
            used=used,
            has=target.maxmem,
            headroom=move.thresholds.memory_headroom,
        )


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


def _load_to_move(move: MoveFacts) -> Load:
    """Return the load of the guest and of those that an HA rule moves with it."""
    state, target = move.state, move.target.name
    found = state.load_of(move.guest.vmid)
    for sid in move.precondition.dependents:
        partner = state.guest_of(sid)
        if partner is not None and partner.node != target and partner.vmid not in move.arriving:
            found += state.load_of(partner.vmid)
    return found
