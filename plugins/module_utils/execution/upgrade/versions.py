# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives each node of an upgrade the versions of the first one, or those of a file, and says where they differ."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ...api.errors import Blocked, MobilityError, TaskFailed
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.ignoring import log_ignored
from ...common.propstring import natural_sort_key
from ...common.quantity import format_short_list, singular_or_plural
from ...model.software.hypervisor import (
    MANAGER,
    Versions,
    component_of,
    differing_versions,
    exceeds_goal,
    format_versions,
)
from ...model.software.installation import Software
from ...planning.upgrade.progress import NodeStep, UpgradeProgress
from ...planning.upgrade.software import summarize_software
from ..node.host import Argv, Host, Output
from ..packages.apt import Apt
from ..packages.selection import NEWEST, Selection, read_versions
from .run import UpgradeRun, UpgradeTask


class _RelayedHost(Host):
    """A node, reached through the host of the task."""

    def __init__(self, host: Host, session: Session, node: str) -> None:
        super().__init__(node)
        self._host, self._session = host, session

    def run(self, *commands: Argv) -> list[Output]:
        return self._host.run_on(self._session, self.name, *commands)

    def run_line(self, line: str) -> Output:
        return self.run(("sh", "-c", line))[0]


def _apt(task: UpgradeTask, node: str) -> Apt:
    return Apt(_RelayedHost(task.host, task.session, node), node, task.session.clock)


def _installed_on(task: UpgradeTask, node: str) -> dict[str, str]:
    apt = _apt(task, node)
    return read_versions(apt, apt.installed())


def apply_choice(task: UpgradeTask, progress: UpgradeProgress) -> None:
    """Let a file, or ``versions=newest``, replace the versions that earlier runs have fixed."""
    request = task.request
    is_new_file = not request.versions.items() <= progress.versions.items()
    if request.newest or is_new_file:
        progress.versions = dict(request.versions)
        for node in progress.nodes.values():
            node.own_versions = {}


def read_from_finished_nodes(task: UpgradeTask, progress: UpgradeProgress) -> None:
    """Read the installed versions from the finished nodes for which the record has none.

    A record of format 2 or older has no versions.

    :raises Blocked: the versions of a finished node cannot be read, and the other nodes have to follow them.
    """
    must_follow = not (progress.versions or task.request.newest)
    for name in progress.nodes_at(NodeStep.DONE):
        node = progress.nodes[name]
        if node.versions or not node.installs:
            continue
        try:
            node.versions = _installed_on(task, name)
        except MobilityError as error:
            if must_follow and not progress.versions and not progress.all_done:
                raise Blocked(f"The versions that {name} has got are unknown. {error.message} {NEWEST}") from None
        if must_follow:
            progress.versions = node.versions | progress.versions


def planned_software(
    task: UpgradeTask, progress: UpgradeProgress, nodes: Sequence[str], needs: Mapping[str, Any]
) -> Software | None:
    """Return what these nodes are going to install.

    :param needs: the result of ``node_packages`` for each node.
    """
    checks = {}
    for name in nodes:
        check = needs.get(name, {})
        if task.request.installs_on(name, progress.choices) and check.get("upgrade", True):
            checks[name] = check
    return summarize_software(checks, progress, has_file=bool(task.request.versions)) if checks else None


def find_version_deviations(
    task: UpgradeTask, progress: UpgradeProgress, nodes: Sequence[str], needs: Mapping[str, Any]
) -> dict[str, dict[str, str]]:
    """Warn of nodes whose sources, pins or holds lead to other versions, and return those by node.

    :param nodes: the nodes, in the order of the plan.
    :param needs: the result of ``node_packages`` for each node.
    """
    expected = dict(progress.versions)
    deviations = {}
    unknown: set[str] = set()
    for name in nodes:
        if not task.request.installs_on(name, progress.choices):
            continue
        foreseen = needs.get(name, {}).get("versions") or {}
        other = differing_versions(foreseen, expected)
        deviations[name] = {package: version for package, version in other.items() if package not in progress.versions}
        unknown |= foreseen.keys() - progress.versions.keys()
        expected = foreseen | expected
    by_versions = group_by_key((format_versions(other), name) for name, other in deviations.items() if other)
    for other_versions, names in by_versions.items():
        instead = format_versions({package: expected[package] for package in deviations[names[0]]})
        task.report.say(
            f"{format_short_list(names)} will have {other_versions}, where earlier nodes have {instead}. Compare their"
            " package sources, pins and held packages.",
            "yellow",
        )
    if unknown and task.request.versions:
        parts = sorted({component_of(package) or package for package in unknown})
        task.report.say(
            f"The file of versions lacks {format_short_list(sorted(unknown))} ({', '.join(parts)}), which"
            f" {singular_or_plural(sorted(unknown), 'gets', 'get')} the newest version that fits to the others.",
            "yellow",
        )
    return deviations


def require_offered(run: UpgradeRun, names: Iterable[str]) -> None:
    """Check that the package lists of the nodes still have the wanted versions.

    This is repeated before the guests of a round move, because a node refreshes its lists every night.

    :raises Blocked: a wanted version has gone from a node's lists.
    """
    for name in names:
        wanted = run.progress.versions_for(name)
        if not wanted or run.progress.is_major(name):
            continue
        apt = _apt(run.task, name)
        try:
            selection = Selection.read(apt, apt.installed(), wanted)
        except MobilityError as error:
            log_ignored(error)
            # The node's own connection may work, and the installation checks again.
            continue
        selection.require_offered(lists_are_fresh=False)


def note_installed(run: UpgradeRun, name: str, versions: Versions) -> None:
    """Record the versions that a node has got. The first node with a package fixes its version.

    :raises TaskFailed: the user's own tasks have upgraded the node beyond the goal.
    """
    progress = run.progress
    node, goal, manager = progress.nodes[name], progress.choices.goal, versions[MANAGER]
    if not node.installs:
        return
    if "install" in run.request.hooks and goal and exceeds_goal(manager, goal) and not exceeds_goal(node.before, goal):
        raise TaskFailed(
            f"The hook 'install' has given {name} Proxmox VE {manager}, which is newer than the goal {goal}."
            " Guests may be unable to leave it again. Let them include install.yml of the role, or give the upgrade"
            " up and start one without goal."
        )
    node.versions = dict(versions)
    progress.versions = node.versions | progress.versions


def describe_version_differences(progress: UpgradeProgress) -> list[str]:
    """Return a sentence for each group of finished nodes that differs from those before it."""
    expected: dict[str, str] = {}
    found = []
    for name in progress.nodes_at(NodeStep.DONE):
        versions = progress.nodes[name].versions
        if other := differing_versions(versions, expected):
            instead = {package: expected[package] for package in other}
            found.append((f"{format_versions(other)}, where earlier nodes have {format_versions(instead)}", name))
        expected = versions | expected
    return [
        f"Versions differ: {format_short_list(names, 32)} {singular_or_plural(names, 'has', 'have')} {text}."
        for text, names in group_by_key(found).items()
    ]


def tested_versions(task: UpgradeTask, progress: UpgradeProgress | None) -> dict[str, str]:
    """Return the versions that have passed: those of the finished nodes, or else those that the nodes have."""
    found: dict[str, str] = {}
    if progress is not None:
        for name in progress.nodes_at(NodeStep.DONE):
            found = progress.nodes[name].versions | found
    if found:
        return found
    online = (node.name for node in task.resources().nodes if node.online)
    for name in sorted(task.request.choices.nodes or online, key=natural_sort_key):
        versions = _installed_on(task, name)
        if other := differing_versions(versions, found):
            raise Blocked(
                f"No versions were saved, because the nodes differ: {name} has {format_versions(other)}, and others do"
                " not. Name the node that has the tested ones (nodes=NAME)."
            )
        found |= versions
    return found
