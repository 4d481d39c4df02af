# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Offers to bring guests to the upgraded nodes while the others wait. An empty node tests no kernel and no QEMU."""

from __future__ import annotations

from dataclasses import replace

from ...api.errors import MobilityError
from ...common.propstring import natural_sort_key
from ...common.quantity import format_short_list, join_with_and, singular_or_plural
from ...model.cluster.resources import Resources
from ...planning.placement.affinity import is_running
from ...planning.placement.options import Options
from ...planning.placement.policy import Policy
from ...planning.upgrade import canary
from ...planning.upgrade.progress import NodeStep
from ..selector import Selector
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect_snapshot
from .effect import old_vms
from .run import UpgradeRun

_MIGRATE = "ansible-playbook pve.mobility.migrate -e guests={guests} -e target={node}"


def suggest_test_moves(run: UpgradeRun) -> list[str]:
    """Return advice on moving guests to the upgraded nodes to test them; nothing if some do already.

    These are the last sentences of a run whose window has closed.
    """
    done = run.progress.nodes_at(NodeStep.DONE)
    try:
        return _test_move_advice(run, done) if done else []
    except MobilityError as error:
        return [f"It is unknown whether guests can test the new versions on {format_short_list(done)}: {error.message}"]


def _test_move_advice(run: UpgradeRun, done: list[str]) -> list[str]:
    """Return sentences with the command that moves suitable guests to the first finished node."""
    seen, node = run.task.resources(), done[0]
    homes = run.lease.record.homes
    guests = canary.candidates((guest for guest in seen.guests if guest.node not in done), node, homes)
    if not guests or _is_tested(run, seen, done, kind=guests[0].type):
        return []
    parts = SnapshotParts(EVERYTHING, Selector(frozenset(guest.vmid for guest in guests)))
    state = replace(collect_snapshot(run.session, parts, seen), guests=seen.guests)
    # The command has none of the options of this run. Only the placement rules are the same for all commands.
    placement = run.task.policy(run.progress.choices, {}).judge.placement
    chosen = canary.choose_test_guests(state, guests, node, Policy(judge=Options(placement=placement)))
    kind = "VM" if guests[0].type == "qemu" else "guest"
    sentences = [f"No {kind} tests the new versions on {format_short_list(done)} yet."]
    others = sorted((item.name for item in seen.nodes if item.name not in done), key=natural_sort_key)
    if warning := canary.warning_about_return(state, node, others):
        sentences.append(warning)
    if not chosen:
        command = _MIGRATE.format(guests=guests[0].vmid, node=node)
        return [*sentences, f"No guest was found that migrates there without a warning. To see why: {command} --check"]
    how = "live" if chosen[0].type == "qemu" else f"which restarts {singular_or_plural(chosen, 'it', 'them')}"
    command = _MIGRATE.format(guests=",".join(str(guest.vmid) for guest in chosen), node=node)
    labels = join_with_and([guest.label for guest in chosen])
    return [*sentences, f"To migrate {labels} there ({how}): {command}"]


def _is_tested(run: UpgradeRun, seen: Resources, done: list[str], kind: str) -> bool:
    """Return whether a guest of this kind, or a VM, runs the new code on a finished node."""
    testers = [
        guest for guest in seen.guests if guest.node in done and is_running(guest) and guest.type in (kind, "qemu")
    ]
    with_old_qemu = old_vms(run.task, {guest.node for guest in testers})
    return any(guest.vmid not in with_old_qemu.get(guest.node, ()) for guest in testers)
