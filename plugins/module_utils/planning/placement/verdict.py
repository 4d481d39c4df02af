# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a drain or a return has achieved: one function of its goal and the closing look. History only explains why."""

from __future__ import annotations

from collections.abc import Collection, Container, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ...common.codec import serialize
from ...common.grouped import group_by_key
from ...common.quantity import format_count, format_short_list, singular_or_plural
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ...model.ha.manager import MAY_START
from ...model.state import ClusterState
from ...model.verdicts.final_state import ClosingLook, GuestEnd, GuestStart, describe_failed_guests, start_instructions
from ...model.verdicts.protection import Loss, protection_losses
from .plan import Fate, Stay
from .progress import FAILED, MAINTENANCE, DrainMove
from .targets import EXCLUDED

_LEAVES_LATER = "it leaves when the node enters maintenance mode"
_AFTER_BACKUP = "run this again after the backup"
_CAME_BACK = "run this again with maintenance=true, or turn off ha-auto-rebalance"


@dataclass(frozen=True, slots=True, kw_only=True)
class DrainGoal:
    """What the run was asked for.

    :ivar nodes: the nodes to empty; none if guests go home.
    :ivar starts: the initial state of each guest that the run is responsible for.
    :ivar excluded: guests that stay.
    :ivar owed_start: guests that stay off until the node is restored or its guests return.
    :ivar skips_pinned: whether a guest that cannot leave may stay without failing the run.
    :ivar maintenance_follows: whether the caller turns HA maintenance mode on, and waits until HA's guests have left.
    :ivar accepts_failed_guests: whether a guest that fails after its move is only a warning.
    """

    nodes: tuple[str, ...]
    starts: Collection[GuestStart] = ()
    excluded: Container[int] = ()
    owed_start: Container[int] = ()
    skips_pinned: bool = False
    maintenance_follows: bool = False
    accepts_failed_guests: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class DrainHistory:
    """What the run knows besides its last reading of the cluster.

    :ivar cluster: any snapshot of the cluster; it is used for its backup jobs.
    :ivar not_stopped: why guests could not be shut down.
    :ivar in_transit: locked guests that a task is moving, unlike the source that a move to another cluster keeps.
    :ivar cut_short: whether the run was cut short, so that guests may still be on their way to or from the nodes.
    :ivar hidden: a path on which the account has NoAccess.
    """

    cluster: ClusterState
    entries: Sequence[DrainMove]
    stays: Sequence[Stay]
    not_stopped: Mapping[int, str]
    in_transit: Container[int] = ()
    cut_short: bool = False
    hidden: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class LeftGuest:
    """A guest that is still on a drained node, with the reason and the remedy.

    :ivar leaves_later: whether HA moves it when the node enters maintenance mode.
    :ivar in_backup: whether only a backup keeps it.
    """

    guest: Guest
    moving: bool
    fate: Fate
    why: str
    remedy: str
    leaves_later: bool = False
    in_backup: bool = False

    @property
    def busy(self) -> bool:
        """Whether the guest runs, is about to, or may."""
        return self.guest.status != "stopped" or self.moving

    def as_dict(self) -> dict[str, Any]:
        row = {"vmid": self.guest.vmid, "name": self.guest.name, "status": self.guest.status}
        return row | {"moving": self.moving, "fate": self.fate.value, "why": self.why, "remedy": self.remedy}


@dataclass(frozen=True, slots=True, kw_only=True)
class DrainVerdict:
    """The end of a run.

    :ivar empty: whether the nodes are empty; None if that is unknown.
    :ivar in_the_way: guests that keep the nodes from being switched off, except those that the user has excluded.
    :ivar failure: why the work is not complete; empty if it is.
    """

    empty: bool | None
    moves: tuple[Mapping[str, Any], ...]
    left: tuple[LeftGuest, ...]
    in_the_way: tuple[str, ...]
    ends: tuple[GuestEnd, ...]
    lost: tuple[Loss, ...]
    warnings: tuple[str, ...]
    failure: str


def drain_verdict(goal: DrainGoal, history: DrainHistory, look: ClosingLook) -> DrainVerdict:
    """Decide from the last reading of the cluster whether a drain or return has reached its goal."""
    entries = _ended_moves(history)
    failed = {entry.move.guest for entry in entries if entry.stage == FAILED}
    left = _left_guests(goal, history, look)

    ends = [look.end_of(start) for start in goal.starts]
    fatal = _fatal_ends(goal, ends, failed)
    harmed = [end for end in ends if end.guest.vmid in failed]
    of_moves = _describe_failed_moves(goal, entries, left, look, history.not_stopped) + start_instructions(harmed)
    of_guests = describe_failed_guests(fatal)
    if look.problem:
        of_guests = f"The cluster could not be read at the end: {look.problem}"

    lost = _lost_protection(history, look)
    warnings = _closing_warnings(look, lost, ends, fatal)
    for end in ends:
        lost += end.lost

    busy = [item.guest for item in left if item.busy]
    empty = _is_empty(history, look, busy, failed)
    if empty is None:
        warnings.append(
            f"It is unknown whether {', '.join(goal.nodes)} is empty, because this account has NoAccess on"
            f" {history.hidden}. Look at qm list and pct list there before you switch it off."
        )

    return DrainVerdict(
        empty=empty,
        moves=_result_rows(entries, look, lost),
        left=tuple(left),
        in_the_way=tuple(guest.label for guest in busy if _is_in_the_way(goal, guest)),
        ends=tuple(ends),
        lost=tuple(lost),
        warnings=tuple(warnings),
        failure=" ".join(filter(None, (of_moves, of_guests))),
    )


def _ended_moves(history: DrainHistory) -> list[DrainMove]:
    """Return the moves that count for the result."""
    # A guest that HA has brought back has moved twice from the same node. The last move counts.
    last = {(entry.move.guest, entry.move.source): entry for entry in history.entries}
    return [entry for entry in last.values() if not entry.open]


def _left_guests(goal: DrainGoal, history: DrainHistory, look: ClosingLook) -> list[LeftGuest]:
    """Return the guests that are still on the nodes, each with its reason."""
    on_nodes = [guest for guest in look.guests.values() if guest.node in goal.nodes]
    return [_explain_left_guest(goal, history, look, guest) for guest in on_nodes]


def _fatal_ends(goal: DrainGoal, ends: Sequence[GuestEnd], failed: Container[int]) -> list[GuestEnd]:
    """Return the ends of guests that fail the run, although their moves have not failed."""
    down = [end for end in ends if end.failed and end.guest.vmid not in failed]
    return [end for end in down if not _is_excused(goal, end)]


def _closing_warnings(
    look: ClosingLook, lost: Sequence[Loss], ends: Sequence[GuestEnd], fatal: Sequence[GuestEnd]
) -> list[str]:
    """Return the warnings about lost protection and about the ends of guests, except the first that is fatal."""
    warnings = [f"{loss.message}." for loss in lost]
    if not look.problem:
        warnings += [f"{end.sentence}." for end in ends if end.sentence and end not in fatal[:1]]
    return warnings


def _is_empty(history: DrainHistory, look: ClosingLook, busy: Sequence[Guest], failed: Collection[int]) -> bool | None:
    """Return whether the nodes are empty; None if they seem so, but guests may be hidden from the account."""
    if busy or failed or history.cut_short or look.problem:
        return False
    if history.hidden:
        return None
    return True


def _is_excused(goal: DrainGoal, end: GuestEnd) -> bool:
    """Return whether the guest may be down at the end without failing the run."""
    return goal.accepts_failed_guests or end.guest.vmid in goal.owed_start


def _is_in_the_way(goal: DrainGoal, guest: Guest) -> bool:
    """Return whether a remaining guest is neither excluded nor about to leave by HA maintenance mode."""
    return guest.vmid not in goal.excluded and not (goal.maintenance_follows and guest.managed)


def _result_rows(entries: Sequence[DrainMove], look: ClosingLook, lost: Sequence[Loss]) -> tuple[dict[str, Any], ...]:
    """Return the result's rows for the moves, each with what its guest has lost."""
    losses = group_by_key((loss.vmid, loss) for loss in lost)
    return tuple(_result_row(entry, look, losses.get(entry.move.guest, [])) for entry in entries)


def _result_row(entry: DrainMove, look: ClosingLook, lost: Sequence[Loss]) -> dict[str, Any]:
    """Return the result's row for a move, with the state of its guest at the end."""
    row = (entry.row or {**entry.common_row_fields(), "state": entry.stage}) | look.facts(entry.move.guest)
    row["lost"] = serialize(lost)
    if entry.move.guest in look.restarted:
        row["harm"] = entry.harm or look.end_of(entry.start).sentence
    if entry.stage == FAILED:
        row["msg"] += look.end_of(entry.start).postscript(entry.error.details if entry.error else {})
    return row


def _lost_protection(history: DrainHistory, look: ClosingLook) -> list[Loss]:
    """Return what guests have lost by being on another node."""
    found = []
    for entry in history.entries:
        if (guest := look.guests.get(entry.move.guest)) is not None:
            found += protection_losses(history.cluster, replace(guest, node=entry.move.source), guest)
    return found


@dataclass(frozen=True, slots=True)
class _WhyLeft:
    """The fields of a :class:`LeftGuest` that follow from its reason."""

    why: str
    remedy: str = "run this again"
    fate: Fate = Fate.HOLDS
    leaves_later: bool = False
    in_backup: bool = False


def _explain_left_guest(goal: DrainGoal, history: DrainHistory, look: ClosingLook, guest: Guest) -> LeftGuest:
    """Return why a guest is still on the node."""
    backup = _why_backup_may_start(look, guest)
    reason = _why_attempt_left_it(history, guest)
    if reason is None:
        reason = _why_it_was_to_stay(goal, history, guest, backup)
    if reason is None:
        reason = _why_it_has_arrived(goal, guest)

    is_kept_source = guest.maybe_moved_away and reason.fate is Fate.STAYS and guest.vmid not in history.in_transit
    is_migrating = guest.lock == "migrate" and not is_kept_source
    ha_starts_it = guest.hastate in MAY_START and reason.fate is Fate.HOLDS
    return LeftGuest(
        guest=guest,
        moving=ha_starts_it or bool(backup) or is_migrating,
        fate=reason.fate,
        why=reason.why,
        remedy=reason.remedy,
        leaves_later=reason.leaves_later,
        in_backup=reason.in_backup,
    )


def _why_attempt_left_it(history: DrainHistory, guest: Guest) -> _WhyLeft | None:
    """Return the reason if the guest's shutdown or last move has failed, or its move is left to maintenance mode."""
    if guest.vmid in history.not_stopped:
        return _WhyLeft(history.not_stopped[guest.vmid], "give it more time, or shut it down by hand")

    entry = next((entry for entry in reversed(history.entries) if entry.move.guest == guest.vmid), None)
    if entry is None:
        return None
    if entry.stage == MAINTENANCE and entry.asked:
        return _WhyLeft(f"HA is migrating it to {entry.target}", _LEAVES_LATER, leaves_later=True)
    if entry.stage == MAINTENANCE:
        return _WhyLeft("an HA rule prefers this node", _LEAVES_LATER, leaves_later=True)
    if entry.stage == FAILED:
        return _WhyLeft(str(entry.row.get("msg", entry.why)), "fix the cause and run this again")
    return None


def _why_it_was_to_stay(goal: DrainGoal, history: DrainHistory, guest: Guest, backup: str) -> _WhyLeft | None:
    """Return the reason if the user, a backup or the plan keeps the guest on the node.

    :param backup: why a backup may start the guest; empty if none can.
    """
    if guest.vmid in goal.excluded:
        return _WhyLeft(EXCLUDED, "", Fate.STAYS)

    stay = next((stay for stay in history.stays if stay.guest == guest.vmid), None)
    if backup and (stay is None or stay.fate is Fate.STAYS):
        return _WhyLeft(backup, _AFTER_BACKUP, in_backup=True)
    if stay is None:
        return None
    if stay.fate is Fate.STAYS and guest.condition is Condition.RUNNING:
        return _WhyLeft("it was started during the run")
    return _WhyLeft(stay.why, stay.remedy, stay.fate)


def _why_it_has_arrived(goal: DrainGoal, guest: Guest) -> _WhyLeft:
    """Return the reason for a guest that nothing kept on the node, so that it must have come there."""
    if not guest.managed:
        return _WhyLeft("it appeared on the node during the run")
    if goal.maintenance_follows:
        return _WhyLeft("HA has just migrated it there", _LEAVES_LATER, leaves_later=True)
    return _WhyLeft(f"HA or someone else has just migrated it there; {_CAME_BACK}", _CAME_BACK)


def _why_backup_may_start(look: ClosingLook, guest: Guest) -> str:
    """Return why the guest does not count as stopped; empty if no backup can start it."""
    if guest.vmid in look.maybe_in_backup:
        return "its backup may start it again, and the log of that backup could not be read"
    return "a backup has halted it, and will start it again" if guest.vmid in look.in_backup else ""


def _describe_failed_moves(
    goal: DrainGoal,
    entries: Sequence[DrainMove],
    left: Sequence[LeftGuest],
    look: ClosingLook,
    not_stopped: Container[int],
) -> str:
    """Return the failure message about guests that did not move or have died; empty if there are none."""
    causes = {entry.move.label: _result_row(entry, look, [])["msg"] for entry in entries if entry.stage == FAILED}
    explained = {entry.move.guest for entry in entries if entry.stage == FAILED}
    explained |= {item.guest.vmid for item in left if item.leaves_later}
    for item in left:
        is_in_the_way = item.busy or item.guest.vmid in not_stopped
        if item.fate is Fate.HOLDS and is_in_the_way and item.guest.vmid not in explained and not goal.skips_pinned:
            causes[item.guest.label] = f"{item.guest.label}: {item.why}"
    if not causes:
        return ""
    dead = {entry.move.label: entry for entry in entries if entry.stage == FAILED and entry.harm}
    tried = {entry.move.label for entry in entries if entry.started}
    first, *others = sorted(causes, key=lambda label: (label not in dead, label not in tried))
    headline = f"{', '.join(goal.nodes)} is not empty" if left else "Some guests were not migrated"
    if dead and not left:
        headline = "Not all guests have survived their migrations"
    more = "".join(_describe_death(dead[label], look) for label in others if label in dead)
    if stayed := [label for label in others if label not in dead]:
        if dead:
            more += f" {causes[stayed.pop(0)]}"
        if stayed:
            more += f" {format_short_list(stayed)} did not migrate either."
    moved = f"{sum(entry.arrived for entry in entries)} of {format_count(len(entries), 'guest')} migrated"
    if spared := [item.guest.label for item in left if item.fate is Fate.STOP and item.busy]:
        moved += f". {format_short_list(spared)} {singular_or_plural(spared, 'is', 'are')} not shut down"
    if still_off := [item.guest.label for item in left if item.guest.vmid in goal.owed_start and not item.busy]:
        verb = singular_or_plural(still_off, "stays", "stay")
        moved += f". {format_short_list(still_off)} {verb} shut down until state=restored or state=returned"
    in_backups = {item.guest.label for item in left if item.in_backup}
    remedy = _AFTER_BACKUP if causes.keys() <= in_backups else "fix the cause and run this again"
    return f"{headline}: {causes[first].rstrip('.')}.{more} {moved}. {remedy.capitalize()}."


def _describe_death(entry: DrainMove, look: ClosingLook) -> str:
    """Return a sentence that one more guest has died of its move, with its present state."""
    guest = look.end_of(entry.start).guest
    state = "was restarted" if guest.condition is Condition.RUNNING else f"is {guest.condition.value}"
    return f" {entry.move.label} has died too, and {state} on {guest.node}."
