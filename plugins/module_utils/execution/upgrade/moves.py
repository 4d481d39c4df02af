# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Empties the nodes of a round, and brings guests home. Both are drains under the record of the upgrade."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...api import read
from ...api.errors import Blocked, MobilityError, TaskFailed
from ...checks.finding import Finding, block
from ...checks.pinned import STAYING_IS_SHORTER
from ...checks.placement import describe_broken, describe_violation
from ...checks.protection import report_unprotected
from ...common.grouped import group_by_key
from ...common.propstring import natural_sort_key
from ...common.quantity import format_count, format_duration, format_short_list, format_size
from ...model.ha.ha_config import partner_groups
from ...model.records.record import FAILBACK_OFF, RULE_DISABLED, merge_recorded_guests, planned_memory
from ...model.state import ClusterState
from ...model.verdicts.protection import RUNNING
from ...planning.placement.home import required_returns
from ...planning.placement.plan import Fate, How, Plan
from ...planning.placement.refusal import plan_refusal_message
from ...planning.upgrade.batches import Batch, as_one_step
from ...planning.upgrade.planner import plan_homing, plan_renewal, plan_repair, plan_required_returns, plan_separation
from ...planning.upgrade.policy import Homing, NodeNeeds, UpgradePolicy
from ...planning.upgrade.progress import NodeStep, Reboot
from ...planning.upgrade.reach import waiting_for_last_node, with_passing_obstacles
from ...work.report import Report, Row
from ..drain import drain
from ..drain.request import from_options
from ..executor.trial import TriedQemu
from ..guest.changes import describe_changes, undo_changes
from ..guest.debts import debts_for_departures
from ..loans.ha_rules import rules_to_reenable
from ..move.policy import resolve_placement
from ..move.thin_space import add_up_thin_space
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect_snapshot
from ..snapshot.evidence import gather_evidence
from . import interrupted_moves, loans, service, staying
from .displaced import displaced_stayers
from .effect import old_vms
from .guests import remember_running_once
from .homes import await_ha_rules, homes_of_absent_guests, require_within_reach
from .meanwhile import guests_running_if_long
from .readiness import wait_for_moves, wait_for_tasks, wait_until_listed
from .replicas import remember_replicas
from .request import GUESTS_CHECK
from .run import UpgradeRun
from .serving import proofs_of, remember_serving

_AS_PLANNED = block(STAYING_IS_SHORTER, "the plan of this upgrade keeps it on its node", "see that plan for the reason")


class _RoundReport(Report):
    """Shows the progress of a drain without its plan, which was shown with that of the upgrade."""

    def __init__(self, report: Report) -> None:
        self._report = report

    def say(self, text: str, colour: str | None = None) -> None:
        self._report.say(text, colour)

    def plan(self, plan: Mapping[str, Any], step: int | None = None) -> None:
        row = plan["steps"][0]
        if moves := [move for move in plan["moves"] if move["how"] != How.FAILBACK.value]:
            targets = format_short_list(sorted({move["target"] for move in moves}, key=natural_sort_key))
            figures = f"{format_size(row['bytes'])}, about {format_duration(row['seconds'])}"
            self.say(f"  Migrating {format_count(len(moves), 'guest')} to {targets}: {figures}")

    def show(self, rows: Iterable[Row]) -> None:
        self._report.show(rows)


def drain_nodes(run: UpgradeRun, names: Sequence[str], plan: Plan | None) -> None:
    """Move the guests of the nodes as planned. Without a plan, plan for each node now."""
    if plan is not None:
        steps = [step for step in plan.steps if step.node in names]
        stays = {stay.guest for step in steps for stay in plan.stays_of(step.number, Fate.STOP)}
        guests = run.task.resources().guests if stays else ()
        if managed := [guest for guest in guests if guest.vmid in stays and guest.managed]:
            service.pause_ha_balancer(run, managed[0].node)
        try:
            _drain(run, names, plan=as_one_step(plan, steps))
            return
        except TaskFailed as error:
            is_cut_short = any(row.get("cancelled") or row.get("stalled") for row in error.details.get("moves", ()))
            if error.details.get("casualties") or is_cut_short:
                raise
            # A backup that started meanwhile may lock a guest for longer than a move waits.
            with guests_running_if_long(run):
                has_waited = wait_for_tasks(run.task, names)
            if not has_waited and not _failed_only_by_new_guests(error):
                raise
            wait_until_listed(run.task, _guests_still_active(error))
    for name in names:
        _drain(run, [name], plan=None)


def _failed_only_by_new_guests(error: TaskFailed) -> bool:
    """Whether each move has succeeded, and the node has got guests meanwhile."""
    failed = error.details.get("summary", {}).get("failed", 1)
    down = [loss for loss in error.details.get("lost", ()) if loss["what"] == RUNNING]
    return not failed and not down and bool(_guests_still_active(error))


def _guests_still_active(error: TaskFailed) -> list[int]:
    """Return the guests that run on the node after its drain, or are about to."""
    left = (row for row in error.details.get("left", ()) if row["fate"] == "holds")
    return [row["vmid"] for row in left if row["status"] != "stopped" or row["moving"]]


def note_moves_by_ha(run: UpgradeRun, names: Sequence[str]) -> None:
    """Correct the report for guests that the drain has left to maintenance mode."""
    for name in names:
        row = run.journal["nodes"][name]
        if due := {move["vmid"]: move for move in row["moves"] if move["state"] == "maintenance"}:
            gone = {guest.vmid: guest.node for guest in run.task.resources().guests if guest.node != name}
            moved = [{**move, "state": "moved", "target": gone[vmid]} for vmid, move in due.items() if vmid in gone]
            run.note(name, moves=moved, left=[item for item in row["left"] if item["vmid"] not in gone])


def plan_homing_after_round(run: UpgradeRun) -> list[Batch]:
    """Plan the moves after a round: home with ``homing=each``, or else those that HA's settings wait for."""
    homing = _plan_homing(run) if run.progress.choices.homing is Homing.EACH else []
    return homing or plan_for_ha(run)


def plan_for_ha(run: UpgradeRun) -> list[Batch]:
    """Plan the moves after which failback and disabled HA rules can be given back."""
    give_ha_settings_back(run)
    return _plan_failbacks(run) or _plan_apart_again(run)


def _plan_failbacks(run: UpgradeRun) -> list[Batch]:
    """Plan the return of the guests whose failback is off to their nodes, as far as these are finished."""
    sids = {loan.subject for loan in loans.borrowed(run, [FAILBACK_OFF])}
    if not sids:
        return []
    # A partner that never had failback has no loan, but HA takes it along.
    together = partner_groups(run.session.retry(lambda: read.ha_rules(run.session)))
    sids = sids.union(*(together.get(sid, ()) for sid in sids))
    where = {guest.vmid: guest.node for guest in run.task.resources().guests if guest.sid in sids}
    waiting = {name for name, node in run.progress.nodes.items() if node.step is not NodeStep.DONE}
    homes = {vmid: home for vmid, home in homes_of_absent_guests(run, where).items() if home not in waiting}
    if not homes:
        return []
    state, policy = _read_state_when_idle(run, homes)
    plan = with_passing_obstacles(plan_required_returns(state, homes, policy), state, homes, policy)
    row, heading = _homing_row_name(run, 1) + " preferred", "Migrating guests back to their preferred nodes"
    is_last_chance = run.progress.all_done and run.progress.choices.homing is Homing.NEVER
    return _batches_of_return(plan, row, heading) if plan.moves or is_last_chance else []


def _plan_apart_again(run: UpgradeRun) -> list[Batch]:
    """Plan the moves that give the guests of disabled HA rules nodes of their own again."""
    if not (rules := rules_to_reenable(run.session, run.lease.record)):
        return []
    homes = run.lease.record.homes
    state, policy = _read_state_when_idle(run, homes)
    # HA may have brought a guest back meanwhile.
    give_ha_settings_back(run)
    heading = "Migrating guests apart again for their HA rules"
    return [
        Batch(
            plan=plan_separation(state, policy, rules, homes), row=_homing_row_name(run, 1) + " apart", heading=heading
        )
    ]


def give_ha_settings_back(run: UpgradeRun) -> None:
    """Enable HA rules and failback again, as far as their guests are where these want them."""
    loans.give_back(run, [RULE_DISABLED, FAILBACK_OFF])


def plan_homing_at_end(run: UpgradeRun) -> list[Batch]:
    """Plan the return of guests after the last node, unless ``homing`` is ``never``."""
    return _plan_homing(run) if run.progress.choices.homing is not Homing.NEVER else []


def _plan_homing(run: UpgradeRun) -> list[Batch]:
    """Plan the return of guests to the nodes that are not waiting for their upgrade.

    Those that cannot return are reported.
    """
    nodes = run.progress.nodes
    where = {guest.vmid: guest.node for guest in run.task.resources().guests}
    waiting = {name for name, node in nodes.items() if node.step is not NodeStep.DONE}
    homes = {vmid: home for vmid, home in homes_of_absent_guests(run, where).items() if home not in waiting}
    if not homes:
        return []
    state, policy = _read_state_when_idle(run, homes)
    later = waiting_for_last_node(state, homes) if waiting else set()
    homes = {vmid: home for vmid, home in homes.items() if vmid not in later}
    plan = with_passing_obstacles(plan_homing(state, homes, policy), state, homes, policy)
    return _batches_of_return(plan, _homing_row_name(run, 1), "Migrating guests back to their nodes") if homes else []


def _batches_of_return(plan: Plan, row: str, heading: str) -> list[Batch]:
    """Return a batch for each step of a return. The last one has the guests that stay away."""
    if len(plan.steps) < 2:
        return [Batch(plan=plan, row=row, heading=heading)]
    last_moves = {move.guest: move for move in plan.moves}
    batches = []
    for step in plan.steps:
        is_detour = any(move is not last_moves[move.guest] for move in plan.moves_of(step))
        batches.append(
            Batch(
                plan=as_one_step(plan, [step]),
                row=row if step is plan.steps[-1] else f"{row} part {step.number}",
                heading="Migrating guests aside, so that others can return" if is_detour else heading,
            )
        )
    return batches


def plan_new_qemu(run: UpgradeRun) -> list[Batch]:
    """Plan moves for the VMs that run an older QEMU than their node has, and save which must return.

    The report names those that stay.
    """
    old = {name: vms for name, vms in old_vms(run.task, run.progress.renew).items() if vms}
    returning = {vmid: name for name, vms in run.progress.returning.items() for vmid in vms}
    if not (old or returning) or run.progress.choices.reboot is Reboot.NEVER:
        return []
    state, policy = _read_state_when_idle(run, returning | {vmid: name for name, vms in old.items() for vmid in vms})
    needs = {name: NodeNeeds(upgrade=False, reboot=False, old_vms=frozenset(vms)) for name, vms in old.items()}
    plan = plan_renewal(state, replace(policy, needs=needs), returning)
    node = ""
    batches = []
    for step in plan.steps:
        if step.renews:
            node = step.renews
            row, heading = f"renewing {node}", f"Migrating the VMs of {node}, so that they run the new QEMU"
        else:
            node = next((move.target for move in plan.moves_of(step)), node)
            row, heading = f"homing {node}", f"Migrating the VMs back to {node}, which has the newest QEMU"
        batches.append(Batch(plan=replace(as_one_step(plan, [step]), problems=()), row=row, heading=heading, node=node))
    back = group_by_key((move.target, move.guest) for batch in batches if not batch.renews for move in batch.plan.moves)
    run.progress.returning = {name: tuple(vms) for name, vms in back.items()}
    run.save()
    return batches


def plan_protection(run: UpgradeRun) -> list[Batch]:
    """Plan the return of guests that a rule, their backups or their offsite copies tie to their home."""
    homes = _guests_that_must_return(run)
    if not homes:
        return []
    state, policy = _read_state_when_idle(run, homes)
    by_rule = homes.keys() & policy.judge.placement.home
    heading = "Migrating guests back to their nodes" if by_rule else "Migrating guests back to their backup jobs"
    plan = with_passing_obstacles(plan_required_returns(state, homes, policy), state, homes, policy)
    return _batches_of_return(plan, _homing_row_name(run, 2), heading)


def _guests_that_must_return(run: UpgradeRun) -> dict[int, str]:
    """Return the home of each moved guest that must return for a rule or for its backups."""
    homes = run.lease.record.homes
    if not homes:
        return {}
    state = collect_snapshot(run.session, SnapshotParts(frozenset({"nodes", "guests", "backup", "storages", "tasks"})))
    policy = resolve_placement(run.request.policy(run.progress.choices, {}), state.guests, state.nodes)
    return required_returns(state, policy.judge.placement, homes)


def plan_placement(run: UpgradeRun) -> list[Batch]:
    """Plan the moves that make broken placement rules hold again.

    Only guests that the upgrade has moved are moved for it.
    """
    seen = run.task.resources()
    placement = resolve_placement(run.request.policy(run.progress.choices, {}), seen.guests, seen.nodes).judge.placement
    where = {guest.vmid: guest.node for guest in seen.guests}
    away = {guest.vmid: guest.node for guest in run.lease.record.away if where.get(guest.vmid) != guest.node}
    if all(rule.guests.isdisjoint(away) for rule in placement.broken(seen.guests)):
        return []
    state, policy = _read_state_when_idle(run, away)
    heading = "Migrating guests so that the placement rules hold again"
    return [Batch(plan=plan_repair(state, policy, away), row=_homing_row_name(run, 3), heading=heading)]


def _homing_row_name(run: UpgradeRun, offset: int) -> str:
    """Return the name of a row of the report for moves after the finished nodes."""
    return f"homing {len(run.progress.nodes_at(NodeStep.DONE)) + offset}"


def warn_of_unrestored_guests(run: UpgradeRun) -> None:
    """Warn of guests that the upgrade has moved, and that lack their protection or break a placement rule."""
    rows = run.journal["nodes"]
    protection_row = _homing_row_name(run, 2)
    placement_row = _homing_row_name(run, 3)
    seen = run.task.resources()
    rules = resolve_placement(run.request.policy(run.progress.choices, {}), seen.guests, seen.nodes).judge.placement
    moved = {move["vmid"] for row in rows.values() for move in row["moves"]}
    moved |= {guest.vmid for guest in run.lease.record.away}
    broken = [rule for rule in rules.broken(seen.guests) if not rule.guests.isdisjoint(moved)]
    if protection_row not in rows and not broken:
        return
    state = collect_snapshot(run.session, SnapshotParts(EVERYTHING))
    if protection_row in rows:
        homes = _guests_that_must_return(run)
        unprotected = [item for item in report_unprotected(state, homes) if item.guest in homes]
        _warn(run, protection_row, [f"{item.with_remedy}." for item in unprotected])
    if broken:
        texts = [f"{describe_broken(rule)}: {describe_violation(rule, state)}." for rule in broken]
        texts = [text[0].upper() + text[1:] for text in texts]
        # The report only shows the rows of steps that took place.
        _warn(run, placement_row if placement_row in rows else list(rows)[-1], texts)


def settle_changes(run: UpgradeRun) -> None:
    """Put discs back into guests that are at home, and warn of the guests that are not as they were."""
    notes = undo_changes(run.lease, run.task.report).warnings
    notes += describe_changes(run.session, run.lease.record).values()
    rows = list(run.journal["nodes"])
    if notes and rows:
        _warn(run, rows[-1], notes)


def _warn(run: UpgradeRun, name: str, notes: list[str]) -> None:
    """Print the warnings, and add them to a row of the report."""
    for note in notes:
        run.task.report.say(note, "yellow")
    run.note(name, notes=notes)


def _read_state_when_idle(run: UpgradeRun, homes: Mapping[int, str]) -> tuple[ClusterState, UpgradePolicy]:
    """Wait for backups and for these guests' moves to end, then return the cluster state and policy."""
    remember_running_once(run)
    if not run.progress.proven:
        remember_serving(run)
    wait_for_tasks(run.task, all_backups=True)
    wait_for_moves(run.task, homes)
    await_ha_rules(run)
    state = gather_evidence(run.session, SnapshotParts(EVERYTHING | {"history"}))
    state = state.with_least_memory(planned_memory([run.lease.record]))
    policy = resolve_placement(run.request.policy(run.progress.choices, {}), state.guests, state.nodes)
    return state, policy.with_debts(run.lease.record.homes, run.lease.record.changes)


def carry_out(run: UpgradeRun, batch: Batch) -> None:
    """Move the guests, and keep the record of those that are away."""
    if batch.plan.moves:
        remember_replicas(run)
    # Guests leave their home for a new QEMU, or to let another one pass.
    away = {guest.vmid for guest in run.lease.record.away}
    if sources := {move.guest: move.source for move in batch.plan.moves if move.guest not in away}:
        leaving = debts_for_departures(run.lease.records, run.lease.record, sources, lambda _vmid: None)
        run.save(away=merge_recorded_guests(run.lease.record.away, leaving))
    _run_batch(run, batch)
    give_ha_settings_back(run)
    if not batch.renews:
        # A move for a placement rule or a new QEMU may lead elsewhere than home.
        targets = {move.guest: move.target for move in batch.plan.moves}
        for changes in run.lease.record.changes:
            if changes.discs:
                targets.pop(changes.vmid, None)
        run.save(away=tuple(guest for guest in run.lease.record.away if targets.get(guest.vmid) != guest.node))
        require_within_reach(run, batch.plan)


def _run_batch(run: UpgradeRun, batch: Batch) -> None:
    """Carry out the moves of a batch, and note their times and the guests that stay for the report."""
    plan, name, renews = batch.plan, batch.row, batch.renews
    began = run.task.records.now()
    run.note(name, state="failed", round=began, planned_s=sum(step.seconds for step in plan.steps))
    if plan.moves:
        if plan.problems:
            raise Blocked(f"Guests cannot be migrated back: {plan_refusal_message(plan)}")
        run.task.report.say(f"\n{batch.heading}")
        seconds = _drain(run, [], plan=plan, row=name, renews=bool(renews)).get("duration_s", 0)
        run.note(name, began=began, at=run.task.records.now(), times={"drain" if renews else "home": seconds})
    fate = "it keeps its older QEMU" if renews else "it was not migrated back"
    left = [
        {"vmid": stay.guest, "name": stay.name, "node": stay.node, "why": f"{fate}: {stay.why}"} for stay in plan.stays
    ]
    run.note(name, state="done", left=left)
    run.save()


def _drain(
    run: UpgradeRun, names: Sequence[str], *, plan: Plan | None, row: str = "", renews: bool = False
) -> dict[str, Any]:
    """Carry out moves under the record of the upgrade.

    :param row: the name of the report's row that gets the moves, instead of the rows of their nodes.
    :param renews: whether the VMs move in order to run the QEMU that their node has already.
    """
    # In a drain, order is about guests.
    options = run.request.options_for(run.progress.choices) | {"step": 1, "order": None}
    request = from_options(options)
    to = request.policy.to
    if to:
        to = tuple(name for name in to if name not in names)
    progress = run.progress
    absences = {
        name: node.absence_s
        for name, node in progress.nodes.items()
        if node.absence_s and node.step is not NodeStep.DONE
    }
    kept = [vmid for name in names for vmid in progress.nodes[name].homebound if request.policy.pinned.shuts_down]
    policy = replace(
        request.policy,
        to=to,
        homebound={vmid: _planned_reason(run, vmid) for vmid in kept},
        absences=absences,
        returning=progress.choices.homing is not Homing.NEVER,
        upgrading=True,
        steers=True,
        plain_reboot=staying.may_run_on(run, names) and "restart" not in run.request.hooks,
    )
    request = replace(
        request,
        node=names[0] if len(names) == 1 else "",
        nodes=tuple(names),
        policy=policy,
        move=replace(request.move, proofs=proofs_of(run.task)),
        plan=plan,
        shell=run.host,
        accepts_failed_guests=GUESTS_CHECK in run.request.accept_checks,
        tried_qemu=TriedQemu(_tried_versions(run), old_processes=renews),
        journal=interrupted_moves.journal_of_moves(run),
    )
    interrupted_moves.note_start_of_drain(run, names or [row])
    try:
        result = drain.run(run.session, request, _RoundReport(run.task.report), lease=run.lease)
    except MobilityError as error:
        _note_drain_result(run, names or [row], error.details)
        raise
    _note_drain_result(run, names or [row], result)
    for name in names:
        running = {
            row["vmid"] for row in result["left"] if row["fate"] == Fate.STOP.value and row.get("status") != "stopped"
        }
        if running:
            running &= {guest.vmid for guest in run.task.resources().guests if guest.node == name}
        progress.nodes[name].staying = frozenset(running | displaced_stayers(run, name).keys())
    return result


def _tried_versions(run: UpgradeRun) -> set[str]:
    """Return the versions of QEMU to which this upgrade has moved a VM that was still running afterwards."""
    moves = [move for row in run.journal["nodes"].values() for move in row["moves"]]
    survived = [move for move in moves if move.get("status") == "running" and not move.get("harm")]
    return {move["qemu"] for move in survived if move.get("qemu")}


def _note_drain_result(run: UpgradeRun, names: Sequence[str], result: Mapping[str, Any]) -> None:
    """Add each node's part of a drain's result to the report.

    The first node also gets the guests that made room elsewhere.
    """
    if thin_space := result.get("thin_space"):
        run.journal["thin_space"] = add_up_thin_space(run.journal.get("thin_space", {}), thin_space)
        _warn(run, names[0], thin_space["not_trimmed"])
    where = {guest.vmid: guest.node for guest in run.task.resources().guests} if len(names) > 1 else {}
    for key in result.keys() & {"moves", "misses", "stopped", "left"}:
        rows: dict[str, list[Any]] = {name: [] for name in names}
        for row in result[key]:
            node = row.get("source") or where.get(row["vmid"], "")
            rows[node if node in rows else names[0]].append(row)
        for name in names:
            run.note(name, **{key: rows[name]})
    interrupted_moves.note_end_of_drain(run)


def _planned_reason(run: UpgradeRun, vmid: int) -> Finding:
    """Return why the plan keeps a guest on its node. A controller that has taken the work over may lack that plan."""
    for stay in run.journal["plan"].get("stays", ()):
        if stay["guest"] == vmid and stay["fate"] == Fate.STOP.value:
            return block(STAYING_IS_SHORTER, stay["why"], stay["remedy"])
    return _AS_PLANNED
