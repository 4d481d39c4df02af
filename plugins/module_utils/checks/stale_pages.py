# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A container must not start from a replica on a node that still caches its files as they were when it left."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.resources import Guest
from ..model.moves.move import Mode, MoveFacts
from ..model.state import ClusterState
from ..model.zfs.page_cache import has_fix
from .finding import Finding, Kind, Severity

STALE_PAGES = Kind("zfs-stale-pages", Severity.BLOCK)


def starts_from_replica(move: MoveFacts) -> bool:
    """Return whether a container goes to its replica. Its disks then stay on its source, as the new replica."""
    if move.guest.type != "lxc" or not any(job.target == move.target.name for job in move.replication):
        return False
    return move.config is None or any(volume.replicated for volume in move.volumes)


def lacks_fix(state: ClusterState, node: str) -> bool:
    facts = state.facts(node)
    return facts is None or not has_fix(facts.kernel, facts.packages)


def check_stale_pages(move: MoveFacts) -> Iterator[Finding]:
    """Report a target that may have such pages, and no shell to drop them. A drain also looks at its way back."""
    state, guest, target = move.state, move.guest, move.target.name
    # A guest that a plan has moved before returns to a node that the same work has rebooted, or has a shell of.
    if not starts_from_replica(move) or not move.target.online or guest.vmid in state.projected:
        return
    cache = state.page_cache
    if lacks_fix(state, target) and not cache.can_drop(target) and cache.has_run(guest.vmid, target):
        yield stale_pages_finding(guest.label, target)
        return
    will_return = move.mode is Mode.RESTART and not move.must_stay and not move.homeward
    if (
        will_return
        and guest.node not in state.offline
        and lacks_fix(state, guest.node)
        and not cache.can_drop(guest.node)
    ):
        # The message names no guest, so that work on many guests prints it once.
        yield STALE_PAGES.found(
            f"replicated containers could read old data from the cache of {guest.node} when they return",
            f"their return will need SSH to {guest.node} as root, a reboot of that node, or accept={STALE_PAGES.id}",
            severity=Severity.WARN,
            node=guest.node,
        )


def owed_drop_finding(guest: Guest, node: str) -> Finding:
    """Return the warning for a node that a container has left while no run with a shell followed it."""
    return STALE_PAGES.found(
        f"{guest.label} has left data in the cache of {node}, and could read it and write it back after a failover",
        f"with SSH to {node} as root, run ansible-playbook pve.mobility.migrate -e guest={guest.vmid}"
        f" -e target={guest.node}",
        severity=Severity.WARN,
        guest=guest.vmid,
        node=node,
    )


def stale_pages_finding(label: str, node: str) -> Finding:
    return STALE_PAGES.found(
        f"{label} may have left old data in the cache of {node} since its boot, and could read it and write it back",
        f"add {node} to the inventory with SSH as root, or reboot it",
        node=node,
    ).unsure("that only happens to files which it has mapped into memory, as databases do")
