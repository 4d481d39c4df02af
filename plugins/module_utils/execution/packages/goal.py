# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which versions belong to a goal that is not the newest in the repositories.

A repository does not say that. The newest QEMU or qemu-server beside an older pve-manager would be the very release
that the goal is to avoid, so the other packages go no further than they have to.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress

from ...api.errors import Blocked, MobilityError
from ...api.session import Session
from ...model.hypervisor import (
    KERNEL,
    MANAGER,
    exceeds_goal,
    hypervisor_versions,
    is_newer,
    meets_goal,
    newest,
    oldest,
    part_of,
    series,
)
from .apt import LIST_PACKAGES, Apt, InstalledPackages
from .selection import Selection

_DEPENDENCY = re.compile(r"([a-z0-9.+-]+)(?::any)? \((>=|>>|=) (\S+)\)")


def ceilings_for_goal(session: Session, apt: Apt, selection: Selection, goal: str) -> dict[str, str]:
    """Return the newest version that each package may get; empty if the goal is the newest.

    :raises Blocked: the repositories do not have the goal.
    """
    available, present = selection.versions_of(MANAGER), selection.present[MANAGER]
    latest = newest(available)
    if not exceeds_goal(latest, goal):
        return {}
    manager = newest(version for version in (*available, present) if meets_goal(version, goal))
    if exceeds_goal(present, goal):
        selection.notes.append(f"It keeps Proxmox VE {present}, newer than the goal {goal}: nothing is downgraded.")
        manager = present
    if not manager:
        raise Blocked(
            f"The package sources of {apt.node} do not have Proxmox VE {goal}; their newest is {latest}. Set goal to a"
            " version that they have (apt-cache madison pve-manager)."
        )
    if manager == present:
        return _least(apt, selection, manager)
    if twin := _versions_of_twin(session, apt, manager):
        return _least(apt, selection, manager) | twin
    if manager.partition(".")[0] != present.partition(".")[0]:
        raise Blocked(
            f"The package sources of {apt.node} lead to Proxmox VE {latest}, and do not say which packages belong to"
            f" {manager}. Leave out goal, or give the versions of a cluster that runs it (versions=FILE)."
        )
    selection.notes.append(
        f"Proxmox VE {latest} is available, so packages are only upgraded as far as {manager} needs; the kernel, QEMU,"
        " LXC, ZFS, corosync and Ceph get the fixes of their series. versions=FILE gives a tested set."
    )
    return _least(apt, selection, manager)


def _versions_of_twin(session: Session, apt: Apt, manager: str) -> dict[str, str]:
    """Return the versions of a node that runs this pve-manager already; empty if none answers."""
    for row in session.get("/nodes") or ():
        with suppress(MobilityError):
            if row.get("status") == "online" and session.get(f"/nodes/{row['node']}/version")["version"] == manager:
                packages = InstalledPackages.parse(apt.host.run_on(session, row["node"], LIST_PACKAGES)[0].text)
                if packages.version == manager:
                    return hypervisor_versions(packages.versions)
    return {}


def _least(apt: Apt, selection: Selection, manager: str) -> dict[str, str]:
    """Return what pve-manager needs of Proxmox VE, and of everything else the newest in the series that it needs."""
    needed, exact = dict(selection.present), set()
    needed.pop(KERNEL, None)
    raised = {MANAGER: manager}
    releases = selection.versions_of("proxmox-ve")
    raised["proxmox-ve"] = newest(version for version in releases if series(version) == series(manager))
    while raised := {name: version for name, version in raised.items() if is_newer(version, needed.get(name, ""))}:
        needed |= raised
        dependencies, raised = list(_dependencies(apt, raised)), {}
        selection.offered |= apt.offered({name for name, *_bound in dependencies} - selection.offered.keys())
        for name, relation, bound in dependencies:
            if relation == "=":
                exact.add(name)
            known = (*selection.versions_of(name), needed.get(name, ""))
            enough = oldest(version for version in known if version and _satisfies(version, relation, bound))
            raised[name] = newest([enough, raised.get(name, "")])
    ceilings = {}
    for name, version in needed.items():
        ceilings[name] = version
        if part_of(name) != "Proxmox VE" and name not in exact:
            fixes = [other for other in selection.versions_of(name) if series(other) == series(version)]
            ceilings[name] = newest([version, *fixes])
    return ceilings


def _satisfies(version: str, relation: str, bound: str) -> bool:
    return is_newer(version, bound) if relation == ">>" else not is_newer(bound, version)


def _dependencies(apt: Apt, packages: dict[str, str]) -> Iterator[tuple[str, str, str]]:
    """Yield name, relation and version of what they need of the hypervisor. Alternatives are left to apt."""
    for line in re.findall(r"^(?:Pre-)?Depends: (.*)$", apt.describe(packages), re.M):
        for dependency in line.split(", "):
            match = _DEPENDENCY.fullmatch(dependency.strip())
            if match and part_of(match[1]):
                yield match[1], match[2], match[3]
