# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which versions belong to a goal that is not the newest in the repositories.

A repository does not say that. The newest QEMU or qemu-server beside an older pve-manager would be the very release
that the goal is to avoid, so the other packages go no further than they have to.
"""

from __future__ import annotations

from ...api.errors import Blocked, MobilityError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.software.hypervisor import (
    MANAGER,
    component_of,
    exceeds_goal,
    hypervisor_versions,
    meets_goal,
    newest_version,
    oldest_version,
    version_series,
)
from .apt import LIST_PACKAGES, Apt, InstalledPackages
from .fitting import Candidates
from .selection import Selection

_RELEASE = "proxmox-ve"
_CHOOSE_THE_KERNEL = ("proxmox-default-kernel", "proxmox-default-headers", "pve-headers")
"""The packages that depend on one series of the kernel. Their own versions do not tell on which."""


def choose_ceilings(
    session: Session, apt: Apt, installed: InstalledPackages, selection: Selection, goal: str
) -> dict[str, str]:
    """Return the newest version that each package may get, for a goal, a file of versions or the versions of a canary.

    :raises Blocked: the repositories do not have the goal.
    """
    given = dict(selection.wanted)
    stays_behind = bool(goal) and exceeds_goal(newest_version(selection.versions_of(MANAGER)), goal)
    if stays_behind and MANAGER not in given:
        given = _given_by_goal(session, apt, selection, goal) | given
    if not given:
        return {}
    candidates = Candidates.read(apt, installed, selection, given)
    if stays_behind:
        _limit_to_goal(candidates, newest_version([given[MANAGER], installed.version]))
    return candidates.ceilings() | given


def _given_by_goal(session: Session, apt: Apt, selection: Selection, goal: str) -> dict[str, str]:
    """Return the goal's pve-manager, and the other versions of a node that runs it."""
    available, present = selection.versions_of(MANAGER), selection.present[MANAGER]
    latest = newest_version(available)
    manager = newest_version(version for version in (*available, present) if meets_goal(version, goal))
    if exceeds_goal(present, goal):
        selection.notes.append(f"It keeps Proxmox VE {present}, newer than the goal {goal}: nothing is downgraded.")
        manager = present
    if not manager:
        raise Blocked(
            f"The package sources of {apt.node} do not have Proxmox VE {goal}; their newest is {latest}. Set goal to a"
            " version that they have (apt-cache madison pve-manager)."
        )
    if manager == present:
        return {MANAGER: manager}
    if matching_versions := _versions_of_matching_node(session, apt, manager):
        return matching_versions
    if manager.partition(".")[0] != present.partition(".")[0]:
        raise Blocked(
            f"The package sources of {apt.node} lead to Proxmox VE {latest}, and do not say which packages belong to"
            f" {manager}. Leave out goal, or give the versions of a cluster that runs it (versions=FILE)."
        )
    selection.notes.append(
        f"Proxmox VE {latest} is available, so packages are only upgraded as far as {manager} needs; the kernel, QEMU,"
        " LXC, ZFS, corosync and Ceph get the fixes of their series. versions=FILE gives a tested set."
    )
    return {MANAGER: manager}


def _versions_of_matching_node(session: Session, apt: Apt, manager: str) -> dict[str, str]:
    """Return the versions of a node that runs this pve-manager already; empty if none answers."""
    for row in session.get("/nodes") or ():
        with ignoring(MobilityError):
            if row.get("status") == "online" and session.get(f"/nodes/{row['node']}/version")["version"] == manager:
                packages = InstalledPackages.parse(apt.host.run_on(session, row["node"], LIST_PACKAGES)[0].text)
                if packages.version == manager:
                    return hypervisor_versions(packages.versions)
    return {}


def _limit_to_goal(candidates: Candidates, manager: str) -> None:
    """Narrow Proxmox VE's packages to the oldest that fit the goal, and other parts to their series."""
    candidates.limit(
        _RELEASE, [version for version in candidates.of(_RELEASE) if version_series(version) == version_series(manager)]
    )
    waiting = {name for name in candidates.versions if component_of(name)}
    while waiting:
        # What a package that may not come at all would need must not decide anything.
        name = min(waiting & candidates.certain or waiting)
        waiting.remove(name)
        oldest = oldest_version(candidates.of(name))
        if component_of(name) == "Proxmox VE" or name in _CHOOSE_THE_KERNEL:
            candidates.limit(name, [oldest])
        else:
            candidates.limit(
                name, [version for version in candidates.of(name) if version_series(version) == version_series(oldest)]
            )
