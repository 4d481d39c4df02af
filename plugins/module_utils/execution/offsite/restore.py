# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``offsite_restore``: create guests on this node from their offsite copies, and start them.

All guests are checked, then copied, then get their reservations, so that none of those takes the space for the data of
another guest. One guest that fails does not stop the others.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from ...api.clock import Clock
from ...api.errors import Blocked, Invalid, Lost, MobilityError, NotFound, TaskFailed
from ...api.local import PveshSession, RunProgram
from ...common.propstring import parse_list
from ...common.quantity import (
    format_count,
    format_short_list,
    format_size,
    join_with_and,
    parse_seconds,
    singular_or_plural,
)
from ...inputs.guests import select_guests, single_guests
from ...inputs.placement import build_placement, parse_placement
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import config_path
from ...model.guests.placement import Placement, WantedRule
from ...model.zfs.zfs_space import SpaceNeed, ZfsPlace
from ...planning.offsite.jobs import split_destination
from ...planning.offsite.restore import SavedCopy, copies_until_complete, normalize_copy_time, plan_restore, space_of
from ..changes import file_diff
from ..guest.boot import BootResult
from ..guest.proofs import Proofs
from .hosts import JobCopies, LoginRefused, ZfsHost, validate_option
from .info import ListedCopies, from_result, single_vmid
from .restore_guest import Restore, Target
from .restore_start import RestoredStarts, StartRequest

_TIME = re.compile(r"\d{4}-\d\d-\d\d(?:_\d\d(?::\d\d){0,2})?")


@dataclass(slots=True)
class Outcome:
    """What became of one guest in a restore.

    :ivar state: the guest's ``state`` in the module's result.
    :ivar skipped: the copies that are newer than the restored one, but incomplete.
    :ivar against: the names of the placement rules that the guest breaks on this node.
    """

    vmid: int
    name: str = ""
    state: str = "planned"
    restore: Restore | None = None
    skipped: list[SavedCopy] = field(default_factory=list)
    error: MobilityError | None = None
    boot: BootResult | None = None
    changed: bool = False
    against: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        return f"{self.vmid} {self.name}".rstrip()

    @property
    def problem(self) -> str | None:
        if self.error is not None:
            return self.error.message
        return self.boot.problem if self.boot is not None else None


@dataclass(kw_only=True)
class SiteRestore:
    """Select, plan, restore and start guests from their offsite copies on this node.

    :ivar listed: the listing in which the copies are looked up: the server's, or in check mode that of
        ``server_facts``.
    :ivar alone: whether only one guest was named, so that its error is the task's.
    :ivar need: the space that the guests planned so far need.
    :ivar strict: whether strict placement rules are enforced.
    """

    target: Target
    server: JobCopies
    listed: JobCopies | ListedCopies
    time: str
    alone: bool
    rules: tuple[WantedRule, ...] = ()
    strict: bool = True
    outcomes: list[Outcome] = field(default_factory=list)
    need: SpaceNeed = field(default_factory=SpaceNeed)
    free: int = 0
    _found: dict[int, list[SavedCopy]] = field(default_factory=dict)
    _arriving: set[int] = field(default_factory=set)

    def choose(self, typed: Any) -> None:
        """Select guests by what their copies say. Nodes and pools are only known of guests that the cluster has."""
        if (vmid := single_vmid(typed)) is not None:
            self.outcomes = [Outcome(vmid)]
            return
        if self.time and not _TIME.fullmatch(self.time):
            raise Invalid(f"time is '{self.time[:80]}': give a day or a time, such as 2026-11-23_02:00:00.")
        self._found = {
            vmid: list(copies_until_complete(self.listed.newest_first(vmid), self.time)) for vmid in self.listed.vmids
        }
        known = {vmid: self._guest(vmid) for vmid in sorted({*self._found, *self.target.guests})}
        where = f"with a copy in {self.server.dataset} on {self.server.server.address}"
        if str(typed).strip() in ("all", "*"):
            chosen = tuple(known[vmid] for vmid in self._found)
        else:
            chosen = select_guests(typed, known.values(), "guest", where)
        if not chosen:
            raise NotFound(f"There is no guest {where} by the job {self.server.job}. Check the dataset and the job.")
        self.outcomes = [Outcome(guest.vmid, guest.name) for guest in chosen]

    def _guest(self, vmid: int) -> Guest:
        """Return a guest as its copy describes it, with its node and pool if the cluster has it."""
        row = self.target.guests.get(vmid, {})
        guest = Guest(vmid, "", row.get("node", ""), name=row.get("name", ""), tags=parse_list(row.get("tags")))
        saved = next((copy for copy in self._found.get(vmid, ()) if copy.volumes), None)
        if saved is not None:
            guest = replace(guest, name=saved.name, tags=saved.tags)
        return replace(guest, pool=row.get("pool"))

    @contextmanager
    def attempt(self, outcome: Outcome) -> Iterator[None]:
        """Catch an error of the block as the guest's failure, and remove the disks that it got."""
        try:
            yield
        except MobilityError as error:
            left = outcome.restore.remove_created() if outcome.restore else []
            if left:
                error.message += f" Remove {join_with_and(left)} with zfs destroy -r."
            outcome.state, outcome.error = "failed", error
            outcome.changed = outcome.changed or bool(left)

    def plan(self, outcome: Outcome) -> None:
        """Choose the guest's copy, and check its ID, storage, space and placement rules.

        :raises MobilityError: the guest cannot be restored.
        """
        target, vmid = self.target, outcome.vmid
        row = target.guests.get(vmid)
        if row is not None and not self.alone and not target.is_offline(row["node"]):
            self._note_existing(outcome, row)
            return
        lost = target.lost_config(vmid)
        restore = outcome.restore = self._restore_of(outcome)
        restore.lost = lost
        if lost:
            target.require_same_guest(vmid, restore.copy)
        target.require_storage(restore.copy.type)
        restore.require_free_names()
        restore.notes += target.replica_notes(vmid)
        outcome.against = self._broken_rules(outcome)
        if self.need == SpaceNeed():
            self.free = target.host.number(target.pool, "available")
        need = space_of(restore.copy, restore.to_copy, ZfsPlace(self.listed.layout), target.place)
        left = max(0, self.free - self.need.least)
        short = need.shortage(left)
        if short and short.certain:
            others = " after the guests before it" if self.need.least else ""
            raise Blocked(
                f"{target.storage} on {target.node} is too full: it has {format_size(left)} free{others},"
                f" {short.words(outcome.label)}. Free space there, or choose another storage."
            )
        # Last, because this refusal makes the playbook cut the power of a node.
        target.require_free_id(vmid)
        self.need += need
        self._arriving.add(vmid)

    @cached_property
    def _placement(self) -> Placement:
        """The placement rules, with the guests of the cluster and of the copies.

        The copy of a single guest is only read when that is planned, so this must not be used before.
        """
        guests = {vmid: self._guest(vmid) for vmid in {*self.target.guests, *self._found}}
        for item, restore in self.in_state("planned"):
            guests[item.vmid] = replace(self._guest(item.vmid), name=restore.copy.name, tags=restore.copy.tags)
        nodes = [row["name"] for row in self.target.status if row["type"] == "node"]
        return build_placement(self.rules, {}, guests.values(), nodes, lenient=True)

    def _node_of(self, vmid: int) -> str | None:
        """Return the node that a guest is or will be on; None if that is offline or unknown."""
        if vmid in self._arriving:
            return self.target.node
        row = self.target.guests.get(vmid)
        return None if row is None or self.target.is_offline(row["node"]) else row["node"]

    def _broken_rules(self, outcome: Outcome) -> tuple[str, ...]:
        """Return the names of the placement rules that the guest would break on this node.

        :raises Blocked: a rule that would be broken is strict, and strict rules are enforced.
        """
        target, vmid = self.target, outcome.vmid
        broken = [
            rule for rule in self._placement.of(vmid) if rule.breach(rule.count(self._node_of, vmid), target.node)
        ]
        strict = [f"'{rule.name}'" for rule in broken if rule.strict]
        if self.strict and strict:
            raise Blocked(
                f"On {target.node}, {outcome.label} would break the strict placement rule {join_with_and(strict)}."
                " Restore it on another node, or set accept=placement."
            )
        return tuple(rule.name for rule in broken)

    def _note_existing(self, outcome: Outcome, row: Mapping[str, Any]) -> None:
        """Mark a guest that exists as left alone, or as restored if an interrupted run has done that.

        :raises Conflict: the guest in the cluster is, or may be, another one than that of the copy.
        """
        saved = next((copy for copy in self._found.get(outcome.vmid, ()) if copy.volumes), None)
        if saved is not None:
            self.target.require_same_guest(outcome.vmid, saved)
        outcome.state = "exists"
        complete = any(not copy.problem for copy in self._found.get(outcome.vmid, ()))
        if complete and row["node"] == self.target.node and row.get("status") != "running":
            restore = self._restore_of(outcome)
            if restore.is_done():
                outcome.state, outcome.restore = "restored", restore

    def _restore_of(self, outcome: Outcome) -> Restore:
        """Choose the guest's copy, and return the restore for it.

        :raises NotFound: the guest has no complete copy of the wanted time.
        """
        vmid = outcome.vmid
        if vmid in self._found and not self.alone:
            copy, outcome.skipped = self._choose_copy(vmid, self._found[vmid], "")
        else:
            copy, outcome.skipped = self._choose_copy(vmid, self.listed.newest_first(vmid), self.time)
        outcome.name = copy.name
        plan = plan_restore(copy, vmid, self.target.storage)
        datasets = self.listed.datasets
        return Restore(target=self.target, server=self.server, there=datasets, vmid=vmid, copy=copy, plan=plan)

    def _choose_copy(self, vmid: int, found: Iterable[SavedCopy], wanted: str) -> tuple[SavedCopy, list[SavedCopy]]:
        """Return the wanted copy, or the newest complete one and the incomplete ones that are newer."""
        others: list[SavedCopy] = []
        for copy in found:
            if not copy.problem and wanted in ("", copy.time):
                return copy, [] if wanted else others
            others.append(copy)
        host, what = self.server.server.address, f"of {vmid} in {self.server.dataset}"
        if not others:
            until = f" up to {self.time}" if self.time and not wanted else ""
            raise NotFound(
                f"{host} has no copy {what} by the job {self.server.job}{until}. Check the ID, the dataset and the job."
            )
        complete = [copy.time for copy in others if not copy.problem]
        if not complete:
            newest = others[0]
            raise NotFound(f"{host} has no complete copy {what}. The newest is of {newest.time}: {newest.problem}.")
        problem = next((copy.problem for copy in others if copy.time == wanted), None)
        why = f"The copy of {wanted} is incomplete: {problem}" if problem else f"There is no copy of {wanted}"
        raise NotFound(f"{why}. Choose one of {format_short_list(complete, 30)}.")

    def in_state(self, state: str) -> list[tuple[Outcome, Restore]]:
        """Return the outcome and the restore of each guest that is in this state."""
        return [(item, item.restore) for item in self.outcomes if item.state == state and item.restore is not None]

    def create(self) -> None:
        """Restore all planned guests, then reserve the space for their disks."""
        silence: MobilityError | None = None
        for outcome, restore in self.in_state("planned"):
            with self.attempt(outcome):
                if silence is not None:
                    raise type(silence)(silence.message)
                # The only guest cannot be finished by another run, which refuses it once it exists.
                restore.create(replace(self.target), reserve=self.alone)
                outcome.state, outcome.changed = "restored", True
            if isinstance(outcome.error, Lost | LoginRefused):
                silence = outcome.error
        if self.alone:
            return
        for outcome, restore in self.in_state("restored"):
            with self.attempt(outcome):
                outcome.changed |= restore.reserve()

    def start(self, request: StartRequest, clock: Clock | None) -> None:
        """Start the restored guests, and note for each whether it has booted."""
        restored = self.in_state("restored")
        starts = RestoredStarts(self.target, request, PveshSession(self.target.node, self.target.host.command, clock))
        try:
            starts.run({outcome.vmid: restore.copy for outcome, restore in restored})
        except MobilityError as error:
            for outcome, _restore in restored:
                starts.results.setdefault(outcome.vmid, error)
        for outcome, _restore in restored:
            result = starts.results.get(outcome.vmid)
            if isinstance(result, MobilityError):
                outcome.error = TaskFailed(f"It is restored, but does not run: {result.message}")
            elif result is not None:
                outcome.state, outcome.boot, outcome.changed = result.state, result, True


def run(command: RunProgram, options: Mapping[str, Any], *, check: bool, clock: Clock | None = None) -> dict[str, Any]:
    """Restore and start the selected guests, and return the result of ``offsite_restore``.

    :raises MobilityError: nothing can be restored, or the only guest was not created.
    """
    address, dataset = split_destination(validate_option("source", options["source"]))
    server = JobCopies(server=ZfsHost(command, address), dataset=dataset, job=validate_option("name", options["name"]))
    request = _start_request(options)
    host = ZfsHost(command)
    powered_off = parse_list(options.get("powered_off"))
    try:
        site = SiteRestore(
            target=Target(host=host, node=host.node_name(), storage=options["storage"], powered_off=powered_off),
            server=server,
            listed=from_result(options["server_facts"]) if check and options["server_facts"] else server,
            time=normalize_copy_time(options["time"]),
            alone=_names_one_guest(options["guest"]),
            rules=parse_placement(options.get("placement")),
            strict="placement" not in (options.get("accept") or ()),
        )
        site.choose(options["guest"])
        if not site.alone:
            site.target.require_storage()
    except MobilityError as error:
        error.details["changed"] = False
        raise
    for outcome in site.outcomes:
        with site.attempt(outcome):
            site.plan(outcome)
    if not check:
        site.create()
        if request.which != "none" and site.in_state("restored"):
            site.start(request, clock)
    first = site.outcomes[0]
    if site.alone and first.state == "failed" and first.error is not None:
        first.error.details["changed"] = first.changed
        raise first.error
    return _result(site, request)


def _names_one_guest(typed: Any) -> bool:
    singles = single_guests(typed, "guest") or []
    return len(singles) == 1 and singles != ["all"]


def _start_request(options: Mapping[str, Any]) -> StartRequest:
    try:
        timeout = parse_seconds(options.get("boot_timeout") or 300)
    except ValueError as problem:
        raise Invalid(f"boot_timeout: {problem}") from None
    return StartRequest(
        which=options.get("start") or "none",
        boot_order=tuple(options.get("boot_order") or ()),
        proofs=Proofs.from_options({**options, "boot_timeout": timeout}),
    )


# ---------------------------------------------------------------- the result


def _result(site: SiteRestore, request: StartRequest) -> dict[str, Any]:
    """Return the module's result, with a row for each guest, the diff and any failure."""
    target, outcomes = site.target, site.outcomes
    rows = [_row(site, outcome, request) for outcome in outcomes]
    problems = [f"{item.label}: {item.problem}" for item in outcomes if item.problem]
    new = [item.restore for item in outcomes if item.restore and item.state != "failed" and _counts_as_change(item)]
    diffs = [
        file_diff(
            config_path(target.node, restore.copy.type, restore.vmid),
            "",
            "".join(f"{key}: {value}\n" for key, value in restore.plan.volumes.items()),
        )
        for restore in new
    ]
    result = {
        **(rows[0] if len(rows) == 1 else {}),
        "changed": any(map(_counts_as_change, outcomes)),
        "node": target.node,
        "guests": rows,
        "problems": problems,
        "summary": rows[0]["result"] if len(rows) == 1 else _summary(target.node, outcomes),
        "warnings": _warnings(site),
        "diff": diffs[0] if site.alone else diffs,
    }
    if not problems:
        return result
    errors = [item.error for item in outcomes if item.error is not None]
    failure = {
        "kind": errors[0].kind if errors else TaskFailed.kind,
        "offline_nodes": sorted({node for error in errors for node in error.details.get("offline_nodes", ())}),
    }
    message = result["summary"] if len(rows) == 1 else f"{result['summary']} {' '.join(problems[:3])}"
    return result | {"failed": True, "msg": message, "failure": failure}


def _counts_as_change(outcome: Outcome) -> bool:
    return outcome.changed or outcome.state == "planned"


def _warnings(site: SiteRestore) -> list[str]:
    """Return warnings about differences from the originals, broken placement rules and scarce space."""
    target = site.target
    planned = [outcome.label for outcome, _restore in site.in_state("planned")]
    found = [f"{item.label}: {note}" for item in site.outcomes if item.restore for note in item.restore.notes]
    for item in site.outcomes:
        if item.state != "failed":
            verb = "would be" if item.state == "planned" else "is"
            found += [
                f"{item.label} {verb} on {target.node}, against the placement rule '{name}'." for name in item.against
            ]
    if planned and (short := site.need.shortage(site.free)):
        found.append(
            f"{target.storage} on {target.node} has {format_size(site.free)} free,"
            f" {short.words(format_short_list(planned))}."
        )
    return found


def _row(site: SiteRestore, outcome: Outcome, request: StartRequest) -> dict[str, Any]:
    """Return the result's row for one guest."""
    row: dict[str, Any] = {
        "vmid": outcome.vmid,
        "name": outcome.name,
        "state": outcome.state,
        "problem": outcome.problem,
        "proof": outcome.boot.proof if outcome.boot else None,
        "boot_s": outcome.boot.seconds if outcome.boot else None,
        "incomplete": [{"time": item.time, "problem": item.problem} for item in outcome.skipped],
    }
    restore = outcome.restore
    if restore is None or outcome.state == "failed":
        if outcome.problem:
            words = f"{outcome.label} is not restored: {outcome.problem}"
        else:
            words = f"{outcome.label} exists on {site.target.guests[outcome.vmid]['node']}, and is left alone."
        return row | {"type": None, "time": None, "disks": [], "missing": [], "ejected": [], "result": words}
    return row | {
        "type": restore.copy.type,
        "time": restore.copy.time,
        "disks": [
            {"disk": item.disk.key, "volume": f"{site.target.storage}:{item.name}"} for item in restore.plan.disks
        ],
        "missing": list(restore.plan.missing),
        "ejected": list(restore.plan.ejected),
        "result": _describe_restore(outcome, restore, request, site.alone),
    }


def _describe_restore(outcome: Outcome, restore: Restore, request: StartRequest, alone: bool) -> str:
    """Return sentences on the data that a guest has got, what it lacks, and whether it has booted."""
    copy, plan = restore.copy, restore.plan
    verb = "would be" if outcome.state == "planned" else "is"
    label = outcome.vmid if alone else outcome.label
    parts = [f"{label} {verb} on {restore.target.node} with its data of {copy.time.replace('_', ' ')}."]
    if outcome.skipped:
        newer = format_short_list([f"{item.time.replace('_', ' ')} ({item.problem})" for item in outcome.skipped], 3)
        parts.append(f"That is the newest complete copy. Newer, but incomplete: {newer}.")
    if plan.missing:
        them = singular_or_plural(plan.missing, "it if it is", "them if they are")
        parts.append(f"The copy does not include {join_with_and(plan.missing)}: detach {them} lost too.")
    if plan.ejected:
        parts.append(f"The medium in {join_with_and(plan.ejected)} {verb} ejected.")
    if restore.lost:
        parts.append(f"Its old configuration {verb} kept as {restore.lost}.lost, and its old disks stay on that node.")
    parts += restore.notes
    if outcome.error is not None:
        parts.append(outcome.error.message)
    elif outcome.boot is not None and outcome.state == "booted":
        parts.append(f"It booted in {outcome.boot.seconds} s: {outcome.boot.proof}.")
    elif outcome.boot is not None:
        parts.append(f"It started, but its boot is not proven: {outcome.boot.problem or outcome.boot.proof}.")
    elif outcome.state == "restored":
        program = "qm" if copy.type == "qemu" else "pct"
        parts.append(f"Start it when no other copy of it is running: {program} start {outcome.vmid}")
    elif request.which == "auto":
        parts.append("It would be started if it starts at boot.")
    elif request.which != "none":
        parts.append("It would be started.")
    return " ".join(parts)


def _summary(node: str, outcomes: list[Outcome]) -> str:
    """Return a sentence with how many guests were restored, booted, already there and failed."""
    states = Counter(outcome.state for outcome in outcomes)
    restored = states["restored"] + states["booted"] + states["started"]
    verb = "would be restored" if states["planned"] else "restored"
    parts = [f"{restored + states['planned']} of {format_count(len(outcomes), 'guest')} {verb} on {node}"]
    others = {
        "booted": "booted",
        "started": "started without a health check",
        "exists": "already there",
        "failed": "failed",
    }
    parts += [f"{states[state]} {words}" for state, words in others.items() if states[state]]
    return f"{', '.join(parts)}."
