# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What was wrong before an upgrade must not stop it halfway.

Each check that follows the installation either compares with the state before, or is also made before a guest moves.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any

from ...api.errors import ApiError, Blocked
from ...checks.pinned import STAY
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.state import ClusterState
from ...planning.placement.plan import Fate, Plan, StepKind
from ...planning.placement.policy import Pinned, Policy
from ..drain.prepare import require_privileges_for
from ..loans.ha_rules import require_right_to_relax
from ..node.ready import NODE_CHECKS, fault_problems, faults_of
from ..node.restart import require_no_unlisted_guests
from ..rights import read_rights
from .readiness import require_ready
from .run import UpgradeRun, UpgradeTask


def refuse_late_failures(task: UpgradeTask, plan: Plan, state: ClusterState, needs: Mapping[str, Any]) -> None:
    """Refuse the upgrade now if an existing problem would fail a check after an installation.

    :param needs: the result of ``node_packages`` for each node.
    :raises Blocked: a check of the cluster fails.
    """
    _refuse_obstacles(task, {name: needs.get(name, {}).get("obstacles") or () for name in plan.nodes})
    stopping = [stay.guest for stay in plan.stays if stay.fate is Fate.STOP]
    if plan.pinned == Pinned.AUTO.value or any(STAY in stay.findings for stay in plan.stays):
        # A disc must not come out for the first node, if the token cannot finish the work on the second.
        require_privileges_for(read_rights(task.session), plan.moves, stopping, state, Policy(upgrading=True))
    require_right_to_relax(task.session, plan.moves)
    for step in plan.steps:
        if step.kind is StepKind.UPGRADE and not step.skipped:
            require_no_unlisted_guests(task.session, step.node, task.host)
    if plan.nodes:
        require_ready(task, ["groups"], node=plan.nodes[0], accept=NODE_CHECKS)


def _refuse_obstacles(task: UpgradeTask, by_node: Mapping[str, Iterable[Mapping[str, str]]]) -> None:
    """Refuse what the updates would run into, unless a hook installs in its own way."""
    if "install" in task.request.hooks:
        return
    nodes_with = group_by_key(((row["check"], row["message"]), name) for name, rows in by_node.items() for row in rows)
    if nodes_with:
        causes = [f"{format_short_list(names)}: {message}" for (_check, message), names in nodes_with.items()]
        accept = dict.fromkeys((*task.request.accept_checks, *(check for check, _message in nodes_with)))
        raise Blocked(
            f"The upgrade would stop halfway. {' '.join(causes)} To upgrade anyway, give"
            f" accept_checks={','.join(accept)}."
        )


def remember_faults(run: UpgradeRun, name: str) -> None:
    """Note and warn of what does not work on a node before its round. The caller saves the record."""
    faults = run.session.retry(partial(faults_of, run.session, name))
    run.progress.nodes[name].faults = tuple(faults)
    for problem in fault_problems(name, faults):
        run.warn(name, f"Already before the upgrade, {problem.message}. The upgrade does not wait for that.")


def require_healthy_as_before(run: UpgradeRun, name: str, checks: Sequence[str], **options: Any) -> dict[str, Any]:
    """Require that a node is as healthy as before its round; return the result of ``cluster_ready``."""
    node = run.progress.nodes[name]
    faults = node.faults if node.faults is not None else _faults_of_all_others(run, name)
    # Only a restart renews the daemons of Ceph. The report says that it is outstanding.
    accept = [] if node.restarted_at else ["DAEMON_OLD_VERSION"]
    return require_ready(run.task, checks, node=name, ignored=faults, accept=accept, **options)


def _faults_of_all_others(run: UpgradeRun, name: str) -> set[str]:
    """Return the faults that all other online nodes have in common.

    They stand in for what an earlier release has not recorded. What fails everywhere is not the fault of this node.
    """
    found = []
    for node in run.task.resources().nodes:
        if node.online and node.name != name:
            with ignoring(ApiError):
                found.append(set(faults_of(run.session, node.name)))
    return set.intersection(*found) if found else set()
