# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps before the rounds: look for an unfinished upgrade, check the cluster, plan, and ask."""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Protocol

from ...api.errors import Blocked, Conflict
from ...checks import old_code
from ...checks.finding import Severity
from ...checks.tasks import after_temporary_tasks
from ...common.ignoring import log_ignored
from ...common.propstring import natural_sort_key
from ...common.quantity import format_count, format_short_clauses, format_short_list, join_with_and
from ...model.records.record import RecordedGuest, WorkRecord, format_utc, memory_to_record, planned_memory
from ...model.software.hypervisor import Versions, differing_versions
from ...model.software.version import version_sort_key
from ...model.state import ClusterState
from ...planning.placement.home import terraform_warnings
from ...planning.placement.plan import Plan, StepKind
from ...planning.placement.plan_findings import plan_findings
from ...planning.placement.policy import Pinned
from ...planning.placement.refusal import plan_refusal_message
from ...planning.preflight import check_cluster
from ...planning.upgrade.onboot import with_onboot
from ...planning.upgrade.planner import plan_upgrade
from ...planning.upgrade.play_batch import reason_to_wait
from ...planning.upgrade.policy import UpgradePolicy
from ...planning.upgrade.progress import NodeProgress, NodeStep, Reboot, UpgradeProgress
from ...planning.upgrade.shorter import suggest_stay
from ...planning.upgrade.window import WindowForecast
from ...work.report import format_warning
from ...work.stores import FileStore
from ...work.user_cfg import MONITOR
from ..guest.debts import review
from ..locate import find_node
from ..move.pause_limit import require_pauses_within_limit
from ..move.policy import require_stay_matches
from ..node.busy import describe_tasks
from ..node.ready import NODE_CHECKS
from ..packages import major
from ..packages.apt import Apt
from ..power.recorded import start_left_off
from ..snapshot.collect import EVERYTHING, SnapshotParts
from ..snapshot.evidence import gather_evidence
from . import drain_hooks, effect, homes, lock_pool, removed, roles, versions
from .baseline import refuse_late_failures
from .policy import NEEDS, require_complete_snapshot
from .readiness import (
    ALL_BUT_CEPH,
    in_maintenance_by_operator,
    refuse_other_work,
    require_ready,
    tasks_in_the_way,
    wait_for_moves,
    window_of,
)
from .run import KIND, UpgradeTask, describe
from .serving import failing_now
from .unfinished import ABANDON, UnfinishedUpgrade, acquire, find_unfinished, noted_safeguards


class Operator(Protocol):
    """The person or job that runs the upgrade."""

    def show_plan(self, plan: Plan, state: ClusterState, policy: UpgradePolicy, forecast: WindowForecast) -> None:
        """Print the plan, and write its report."""

    def confirm(self, question: str) -> None:
        """Ask the operator whether to continue.

        :raises MobilityError: the answer is not yes.
        """

    def save_versions(self, tested: Versions) -> bool:
        """Write the file ``save_versions``, and return whether it has changed."""


def gather_role_facts(task: UpgradeTask) -> dict[str, Any]:
    """Return what the role needs to know before it uses any node."""
    found = find_unfinished(task)
    seen = task.resources()
    began = task.records.now()
    window_of(task, began)
    choices = found.progress.choices if found else task.request.choices
    online = sorted((node.name for node in seen.nodes if node.online), key=natural_sort_key)
    selected = sorted((find_node(seen, name).name for name in choices.nodes), key=natural_sort_key) or online
    waiting = found.progress.waiting if found else selected
    opened = found.progress.open if found else []
    nodes = list(found.progress.nodes) if found else selected
    skip_reason = ""
    if found is not None and task.request.batch is not None:
        skip_reason = reason_to_wait(task.request.batch, found.progress)
        waiting = [name for name in waiting if name in selected] + _joining_nodes(task, found.progress)
        nodes = selected
    needs = task.request.policy(choices, task.request.needs).needs
    idle = {name for name, row in needs.items() if not (row.upgrade or row.reboot)}
    return {
        "began": began,
        "resumes": found is not None,
        "left_alone": skip_reason,
        "journal": str(task.journal_path),
        "hooks": list(task.request.hooks),
        "waiting": [name for name in waiting if name in online and name not in idle],
        # Only nodes that are upgraded have to be in the inventory.
        "shell": min(nodes or online, key=lambda name: (name in idle, name not in online, name in opened)),
        "goal": choices.goal,
        "major": choices.major,
        "reboot": "always" if choices.restart_only else choices.reboot.value,
        "packages": "inspected" if choices.restart_only else "checked",
    }


def _joining_nodes(task: UpgradeTask, earlier: UpgradeProgress) -> list[str]:
    """Return the nodes of the play's batch that the upgrade which it resumes does not have."""
    batch = task.request.batch
    if not batch:
        return []
    return [name for name in batch.nodes if name not in earlier.nodes]


def resume(task: UpgradeTask, operator: Operator) -> dict[str, Any]:
    """Take over the nodes that an earlier run has left open. They are finished before the rest is planned."""
    found = find_unfinished(task)
    if found is None or found.record is None:
        lock_pool.refuse_foreign_lock(task, found.progress.id if found else "")
    if found is None:
        return {"open": []}
    progress, record = found.progress, found.record
    task.request.safeguards.require(noted_safeguards(task, record), "upgrade")
    origin = f"that began at {format_utc(record.since)} (last run: {record.who})" if record else "of an earlier release"
    task.report.say(f"Resuming the upgrade {origin}: {describe(progress)}. {ABANDON}")
    for name in found.removed:
        task.report.say(removed.describe(name), "yellow")
    if dropped := [name for name in noted_safeguards(task, record) if task.request.safeguards.drops(name)]:
        task.report.say(f"It continues without {join_with_and(dropped)} (drop_safeguards).", "yellow")
    for text in drain_hooks.describe_pending_hooks(task, progress):
        task.report.say(text, "yellow")
    if progress.open and task.check:
        task.report.say(
            f"{join_with_and(progress.open)} would be finished first. The rest can only be planned after that."
        )
    elif progress.open:
        # An interrupted installation continues with the same packages.
        if not any(progress.nodes[name].modified for name in progress.open):
            versions.read_from_finished_nodes(task, progress)
        operator.confirm(f"Finish {join_with_and(progress.open)}?")
        acquire(task, found)
    elif (
        record is not None
        and not task.check
        and any(item.restarted and item.vmid in record.ran for item in record.changes)
    ):
        # The plan would take a VM for stopped that is off for its way home.
        run = acquire(task, found)
        wait_for_moves(task, record.homes)
        start_left_off(task.session, run.lease, task.report)
    return {"open": progress.open}


def check(task: UpgradeTask) -> dict[str, Any]:
    """Fail unless the cluster can run without a node. Return the versions that each node has to get."""
    refuse_other_work(task)
    found = _find_with_versions(task)
    joining = _joining_nodes(task, found.progress) if found else []
    # After the last node, none leaves any more. A cluster that has lost a node may not be able to spare another.
    if found is None or joining or not found.progress.all_done:
        chosen = found.progress.waiting + joining if found else task.request.choices.nodes
        require_ready(task, ALL_BUT_CEPH, without=in_maintenance_by_operator(task, chosen) if len(chosen) == 1 else ())
    progress = (found or _new_upgrade(task)).progress
    roles.warn_of_roles_at_risk(task, major=progress.choices.major)
    return {"versions": {node.name: progress.versions_for(node.name) for node in task.resources().nodes}}


def _find_with_versions(task: UpgradeTask) -> UnfinishedUpgrade | None:
    found = find_unfinished(task)
    if found is not None:
        versions.read_from_finished_nodes(task, found.progress)
    return found


def _new_upgrade(task: UpgradeTask) -> UnfinishedUpgrade:
    request = task.request
    inherited = request.batch.versions if request.batch else {}
    return UnfinishedUpgrade(
        UpgradeProgress(uuid.uuid4().hex[:12], {}, request.choices, versions={**inherited, **request.versions})
    )


def run_pve8to9(task: UpgradeTask, name: str | None, needs: Mapping[str, Any]) -> None:
    """Run ``pve8to9`` on a node whose packages the role does not check.

    :raises Blocked: ``pve8to9`` reports failures.
    """
    name = find_node(task.resources(), name or "").name
    if not any(needs.get(name, {}).get(key, True) for key in ("upgrade", "reboot")):
        return
    if task.session.get(f"/nodes/{name}/version")["version"].startswith("8."):
        task.host.prove(task.session, name)
        apt = Apt(task.host, name, task.session.clock)
        for note in major.require_fit_for_nine(task.session, apt, apt.installed(), task.request.accept_checks):
            task.report.say(f"  {name}: {note}", "yellow")


def _require_ceph_ready(task: UpgradeTask, made: Plan) -> None:
    """Fail unless Ceph is healthy, and can do without each node that restarts."""
    try:
        require_ready(task, ["ceph"])
    except Blocked as error:
        log_ignored(error)
        # That was one question about all nodes, and may concern one that keeps running.
        for step in made.steps:
            if step.kind is StepKind.INSTALL:
                require_ready(task, ["ceph"], node=step.node, accept=[*NODE_CHECKS, "DAEMON_OLD_VERSION"])
            elif step.node and not step.skipped:
                require_ready(task, ["ceph"], without=[step.node])


def plan(task: UpgradeTask, operator: Operator, needs: Mapping[str, Any], began: int) -> dict[str, Any]:
    """Plan for the nodes that are waiting, ask for confirmation, and record the upgrade.

    :param needs: the result of ``node_packages`` for each node.
    """
    found = _find_with_versions(task)
    owned = found is not None and task.owns(found.record)
    if found is not None and found.progress.open:
        raise Conflict("Another run has started an upgrade of this cluster meanwhile. Run this again to resume it.")
    started = len(task.attach().journal["started"]) if owned else 0
    window = window_of(task, began)

    def forecast(made: Plan) -> WindowForecast:
        """Return which nodes of the plan this run reaches within its window."""
        return window.forecast(made.steps, started, task.records.now())

    made, state = _make_plan(task, operator, found.progress if found else None, needs, forecast)
    own_versions = versions.find_version_deviations(task, (found or _new_upgrade(task)).progress, made.nodes, needs)
    outlook = forecast(made)
    reached = outlook.reached
    if outlook.text:
        task.report.say(outlook.text)
    if task.check and made.nodes and ":" in task.request.start_until and window.begins is None:
        task.report.say(
            f"This check counts from now until {task.request.start_until.strip()}. To see how far tonight's window"
            " reaches, say when it begins, such as check_from=22:00."
        )
    result = {"reach": reached, "later": outlook.later, "rounds": 0}
    # An upgrade without waiting nodes may still have guests to move.
    only_moves = not made.nodes and bool(made.moves)
    only_finishing = found is not None and not made.nodes
    if task.check or not (reached or only_moves or only_finishing):
        return result
    if reached or only_moves:
        operator.confirm("Carry out this plan?")
    restarting = {move.guest for move in made.moves if move.outage} | {stay.guest for stay in made.stays}
    _record_upgrade(task, found, made, needs, own_versions, memory_to_record(state.guests, restarting))
    # A round that is judged again may fall into several.
    return result | {"rounds": min(len(made.nodes), task.request.max_nodes or len(made.nodes))}


def _make_plan(
    task: UpgradeTask,
    operator: Operator,
    earlier: UpgradeProgress | None,
    needs: Mapping[str, Any],
    forecast: Callable[[Plan], WindowForecast],
) -> tuple[Plan, ClusterState]:
    """Read the cluster, plan the upgrade and show the plan; refuse one that cannot be carried out."""
    choices = earlier.choices if earlier else task.request.choices
    debts = _earlier_debts(task, earlier)
    away = debts.homes
    if earlier is not None and away:
        wait_for_moves(task, away)
    may_move = earlier is not None or choices.restart_only or bool(away) or not _is_up_to_date(needs)
    parts = SnapshotParts(EVERYTHING | {"history", "ceph"}, thin_metadata=may_move, all_pending=may_move)
    state = gather_evidence(task.session, parts, source="" if may_move else None)
    require_complete_snapshot(state)
    state = after_temporary_tasks(state).with_least_memory(planned_memory([debts]))
    if batch := task.request.batch:
        state = state.with_least_memory({int(vmid): size * 2**20 for vmid, size in batch.memory_mib.items()})
    if "backups" not in task.request.accept_checks:
        state = replace(state, tasks=tuple(row for row in state.tasks if row.type != "vzdump"))
    wanted = _needs_for_planner(task, earlier, state, needs)
    done = earlier.nodes_at(NodeStep.DONE) if earlier else []
    policy = replace(task.policy(choices, wanted), canary=not done, failing=failing_now(task, state.guests))
    policy = replace(policy, major=choices.major, own_restart="restart" in task.request.hooks, steers=True)
    policy = policy.with_debts(away, debts.changes)
    if earlier is None:
        require_stay_matches(policy, state.guests)
    if earlier is None and task.request.audit != "never":
        _audit(task, state, policy)
    new_plan = with_onboot(plan_upgrade(state, policy, away), state, choices.keep_stopped)
    _require_ceph_ready(task, new_plan)
    targets = filter(None, (needs.get(name, {}).get("target_version") for name in new_plan.nodes))
    if batch is not None:
        new_plan = replace(new_plan, left=tuple(item for item in new_plan.left if item.node in batch.nodes))
    new_plan = replace(
        new_plan,
        goal=max(targets, key=version_sort_key, default=new_plan.goal),
        left=tuple(item for item in new_plan.left if item.node not in done),
        software=versions.planned_software(task, earlier or _new_upgrade(task).progress, new_plan.nodes, needs),
    )
    if new_plan.nodes or new_plan.moves or new_plan.problems or earlier is None:
        operator.show_plan(new_plan, state, policy, forecast(new_plan))
    if suggestion := suggest_stay(state, policy, new_plan, away):
        task.report.say(suggestion)
    returns = {step.number for step in new_plan.steps if step.kind is StepKind.HOME and not step.renews}
    if staying := [f"{stay.label}: {stay.why}" for stay in new_plan.stays if stay.step in returns]:
        task.report.say(f"Not migrated back: {format_short_clauses(staying, 10)}.", "yellow")
    if any(row.get("refreshed") is False for row in needs.values()):
        task.report.say(
            "Check mode has not asked the repositories: the real run may find more updates, or one that fails to"
            " download.",
            "yellow",
        )
    rebooting = [step.node for step in new_plan.steps if step.kind is StepKind.UPGRADE and not step.skipped]
    if new_plan.nodes and (busy := tasks_in_the_way(task, rebooting, all_backups=True)):
        task.report.say(f"The upgrade may have to wait, because {describe_tasks(busy)}.")
    for text in terraform_warnings(new_plan, state, policy.judge.placement):
        task.report.say(text, "yellow")
    for found in plan_findings(new_plan, new_plan.moves, state, policy):
        task.report.say(f"Warning: {format_warning(found.as_dict())}", "yellow")
    if new_plan.problems:
        raise Blocked(
            f"The plan cannot be carried out: {plan_refusal_message(new_plan)}", problems=list(new_plan.problems)
        )
    max_pause = task.request.options.get("max_pause") or 0.0
    require_pauses_within_limit(state, new_plan.moves, max_pause, policy.judge.accept)
    refuse_late_failures(task, new_plan, state, needs)
    return new_plan, state


def _earlier_debts(task: UpgradeTask, earlier: UpgradeProgress | None) -> WorkRecord:
    """Return a record with the guests that earlier runs, or an upgrade just before this one, have moved."""
    if earlier is None:
        return homes.read_saved_homes(task)
    record = task.record()
    return review(task.records, record).record if record is not None else WorkRecord(KIND)


def _is_up_to_date(needs: Mapping[str, Any]) -> bool:
    """Return whether each node has said that it needs no packages, no restart, and no new QEMU for its VMs."""
    wants = (row.get("upgrade", True) or row.get("reboot", True) or row.get("old_vms") for row in needs.values())
    return bool(needs) and not any(wants)


def _needs_for_planner(
    task: UpgradeTask, earlier: UpgradeProgress | None, state: ClusterState, needs: Mapping[str, Any]
) -> dict[str, dict[str, Any]]:
    """Return, by node, whether the planner is to upgrade or restart it, and its VMs with an old QEMU."""
    choices = earlier.choices if earlier else task.request.choices
    wanted = {name: {key: row[key] for key in row.keys() & NEEDS} for name, row in needs.items()}
    for name, row in needs.items():
        if choices.restart_only and name not in task.request.needs:
            wanted[name] |= {"upgrade": False, "reboot": True}
        if row.get("old_services") and not (row["upgrade"] or row["reboot"]):
            task.report.say(f"  {name}: It {effect.old_services(row['old_services'])}.", "yellow")
    if earlier is not None:
        wanted = {name: row for name, row in wanted.items() if name not in earlier.removed}
        waiting = {name for name, node in earlier.nodes.items() if node.step is not NodeStep.DONE}
        waiting.update(_joining_nodes(task, earlier))
        for name in {node.name for node in state.nodes} - waiting:
            wanted[name] = {"upgrade": False, "reboot": False, "why": "it is not part of this upgrade"}
        for name, vms in effect.old_vms(task, set(earlier.renew) - waiting).items():
            wanted[name]["old_vms"] = vms
    if choices.reboot is Reboot.NEVER:
        for row in wanted.values():
            row["old_vms"] = []
    return wanted


def _audit(task: UpgradeTask, state: ClusterState, policy: UpgradePolicy) -> None:
    """Audit the cluster before a new upgrade, and print a summary of the findings.

    :raises Blocked: something is wrong with the cluster itself.
    """
    verdict = check_cluster(state, policy.judge)
    serious = frozenset({Severity.BLOCK, Severity.WARN})
    findings = [item for item in verdict.findings if verdict.counts(item, serious)]
    # The plan says what becomes of single guests. A node that is emptied first does not fail.
    # Offline nodes are left to the check `nodes`, which accept_checks can turn off.
    # The upgrade is the remedy for old code.
    handled = ("failover-", "node-down", old_code.OLD_QEMU.id, old_code.RESTART.id)
    about_cluster = [item for item in findings if item.guest is None and not item.id.startswith(handled)]
    if wrong := [item for item in about_cluster if item.severity is Severity.BLOCK or task.request.audit == "warn"]:
        sentences = [f"{item.message}: {item.remedy} ({item.id})" for item in wrong]
        raise Blocked(f"The audit found: {format_short_clauses(sentences, 5)}.")
    blocking = [item for item in findings if item.severity is Severity.BLOCK and item.guest is not None]
    for item in blocking[:5]:
        task.report.say(f"{item.with_remedy} ({item.id})", "yellow")
    if findings:
        kinds = [name for name, _number in Counter(item.id for item in findings).most_common()]
        found = f"{format_count(len(findings), 'finding')} ({format_short_list(kinds, 3)})"
        task.report.say(f"The audit has {found}. For details, run pve.mobility.audit.")


def _record_upgrade(
    task: UpgradeTask,
    found: UnfinishedUpgrade | None,
    made: Plan,
    needs: Mapping[str, Any],
    own_versions: Mapping[str, dict[str, str]],
    memory_mib: Mapping[str, int],
) -> None:
    """Acquire the upgrade's record, save the planned nodes in it, and create the lock pool if needed."""
    request, new = task.request, found is None
    found = found or _new_upgrade(task)
    progress = found.progress
    progress.target = (made.goal or progress.target).strip()
    earlier = {name: differing_versions(progress.versions_for(name), progress.versions) for name in progress.nodes}
    progress.nodes = {name: node for name, node in progress.nodes.items() if node.step is NodeStep.DONE}
    for step in made.steps:
        if step.node and not step.skipped:
            progress.nodes[step.node] = NodeProgress(
                before=step.before or "",
                empties=step.kind is not StepKind.INSTALL,
                reboot=request.reboot_of(step.node, progress.choices),
                installs=request.installs_on(step.node, progress.choices),
                absence_s=round(step.absence) if progress.choices.pinned is Pinned.AUTO else 0,
                own_versions=earlier.get(step.node, {}) | own_versions.get(step.node, {}),
            )
    if not progress.round_began:
        # What has failed between two runs is not the fault of the upgrade.
        progress.proven = ()
    progress.renew = tuple(step.renews for step in made.steps if step.renews)
    # In the end, only nodes of 9 could write the record, or remove the pool that marks the upgrade.
    spares_roles = new and bool(roles.roles_at_risk(task, major=progress.choices.major))
    if spares_roles and not task.records.is_chosen:
        task.records.use_files(f"set record to cluster, which removes {MONITOR} from roles when the last node runs 9")
    if new and lock_pool.refuse_foreign_lock(task):
        lock_pool.unlock(task)
    if new:
        # The homes are saved with the first progress, because a job that resumes only looks into the record.
        saved = homes.read_saved_homes(task)
        away = tuple(RecordedGuest(vmid, node) for vmid, node in sorted(saved.homes.items()))
        found = replace(found, debts={"away": away, "changes": saved.owed_changes})
    run = acquire(task, found)
    if made.nodes or not run.journal["plan"]["steps"]:
        run.journal["plan"] = made.as_dict()
    for item in made.left:
        run.journal["nodes"].get(item.node, {}).pop("state", None)
    for name in made.nodes:
        run.note(name, notes=needs.get(name, {}).get("notes") or [])
    hidden = isinstance(run.lease.store, FileStore) and not spares_roles
    if new and request.mark and (hidden or request.mark != lock_pool.USUAL_NAME):
        progress.marked = True
    run.save(memory_mib=memory_mib)
    if new and progress.marked:
        try:
            lock_pool.lock(run)
        except Conflict:
            run.lease.close()
            raise
