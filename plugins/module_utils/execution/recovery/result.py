# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of ``recover_node``, as values and in words."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from ...common.quantity import format_count, format_duration, format_size, join_with_and
from ...model.cluster.resources import Guest
from ...model.records.record import format_utc
from ...planning.recovery.old_disks import OldDisk
from ...planning.recovery.plan import Rescue

_COUNTED = {
    "planned": "can be recovered",
    "booted": "booted",
    "started": "started (boot not seen)",
    "stopped": "recovered and left off",
    "ha": "left to HA",
    "blocked": "blocked",
    "no_copy": "without a copy",
    "failed": "failed",
    "returning": "would migrate home",
    "home": "migrated home",
    "away": "not migrated home",
}


@dataclass(slots=True, kw_only=True)
class GuestOutcome:
    """A row of ``guests``; see the module's documentation."""

    vmid: int
    name: str
    source: str
    state: str = "planned"
    target: str | None = None
    data: str | None = None
    data_time: int | None = None
    loss_s: int | None = None
    start: bool = False
    start_order: int | None = None
    missing: list[str] = field(default_factory=list)
    proof: str | None = None
    boot_s: int | None = None
    problem: str | None = None
    restore: str | None = None
    notes: list[str] = field(default_factory=list)

    @property
    def label(self) -> str:
        return f"{self.vmid} {self.name}".rstrip()

    def fail(self, problem: str) -> None:
        self.state, self.problem = "failed", problem.rstrip(".")

    def describe_outcome(self) -> str:
        """Return the outcome as a phrase that follows the guest's label."""
        if self.state == "failed":
            return f"failed: {self.problem}"
        if self.state in ("blocked", "no_copy"):
            return f"cannot be recovered: {self.problem}"
        planned = f"would start on {self.target} in round {self.start_order}"
        what = {
            "planned": planned if self.start else f"would go to {self.target} and stay off",
            "booted": f"booted on {self.target} ({self.proof})",
            "started": f"runs on {self.target}, but its boot is not proven ({self.problem or self.proof})",
            "stopped": f"is on {self.target} and stays off",
            "ha": f"was recovered by HA on {self.target}" if self.target else "is left to the HA manager",
            "returning": f"would migrate from {self.source} to {self.target}",
            "home": f"is back on {self.target}",
            "away": f"stays on {self.source}" + (f": {self.problem}" if self.problem else ""),
        }[self.state]
        if self.data == "shared":
            what += "; on shared storage, loses nothing"
        elif self.data_time:
            what += f"; data of {format_utc(self.data_time)}"
            if self.loss_s is not None:
                what += f", loses up to {format_duration(self.loss_s)}"
        if self.missing:
            what += f"; without {join_with_and(self.missing)}"
        return what


@dataclass(slots=True)
class RecoveryResult:
    """What a run of ``recover_node`` has done and found so far.

    :ivar notes: sentences on what else was done, and on what to do next.
    :ivar failures: sentences on the problems that do not belong to the row of one guest.
    """

    changed: bool = False
    headline: str = ""
    died_at: int | None = None
    needs_proof: bool = False
    guests: dict[int, GuestOutcome] = field(default_factory=dict)
    old_disks: list[dict[str, Any]] = field(default_factory=list)
    leftovers: list[tuple[str, str]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def of(self, guest: Guest) -> GuestOutcome:
        """Return the guest's row of the result, creating it if needed."""
        return self.guests.setdefault(guest.vmid, GuestOutcome(vmid=guest.vmid, name=guest.name, source=guest.node))

    def add_disk(self, vmid: int, node: str, disk: OldDisk) -> None:
        """Add an old disk to the result, with how much newer data it has and where it is kept."""
        row = {"vmid": vmid, "node": node, "dataset": disk.dataset, "beyond_bytes": disk.beyond}
        self.old_disks.append(row | {"since": disk.since, "kept_as": disk.kept_as})

    def add_set_back(self, rescue: Rescue, now: int) -> None:
        """Add the disks that had newer data than the snapshot which the guest starts from."""
        for step in rescue.steps:
            if not rescue.snapshot or not step.needed:
                continue
            beyond = step.disk.beyond(step.to)
            if beyond != 0:
                old = OldDisk(
                    dataset=step.disk.name, beyond=beyond, since=rescue.snapshot.time, kept_as=step.kept_as(now)
                )
                self.add_disk(rescue.guest.vmid, rescue.target, old)

    def as_dict(self, check: bool) -> dict[str, Any]:
        rows = list(self.guests.values())
        counts = Counter(row.state for row in rows)
        tally = ", ".join(f"{counts[state]} {words}" for state, words in _COUNTED.items() if counts[state])
        summary = f"{self.headline} {format_count(len(rows), 'guest')}: {tally}." if rows else self.headline
        # A guest that was off and stays where it is has lost nothing yet.
        with_problem = [row for row in rows if row.problem]
        bad = [row for row in with_problem if row.start or row.state not in ("blocked", "no_copy")]
        moved = [row for row in rows if row.target and row.state not in ("blocked", "failed", "away")]
        return {
            "changed": self.changed,
            "summary": summary,
            "lines": [summary, *self._lines(check)],
            "died_at": self.died_at,
            "needs_proof": self.needs_proof,
            "guests": [asdict(row) for row in rows],
            "old_disks": self.old_disks,
            "leftovers": [{"what": what, "command": command} for what, command in self.leftovers],
            "problems": [*self.failures, *(f"{row.label} {row.describe_outcome()}." for row in bad)],
            "warnings": self.warnings,
            "diff": {
                "before": {row.label: row.source for row in moved},
                "after": {row.label: row.target for row in moved},
            },
        }

    def _lines(self, check: bool) -> Iterator[str]:
        """Yield the lines of the report: guests, old disks, failures, notes and leftovers."""
        width = max((len(row.label) for row in self.guests.values()), default=0)
        for row in self.guests.values():
            yield f"  {row.label:<{width}}  {row.describe_outcome()}"
            yield from (f"  {'':<{width}}  {note}" for note in row.notes)
        yield from (_disk_line(row, check) for row in self.old_disks)
        yield from (*self.failures, *self.notes)
        if self.leftovers:
            yield "These still name the node. Run the commands as root on a remaining node, in this order:"
            yield from (f"  {what}: {command}" for what, command in self.leftovers)


def _disk_line(row: Mapping[str, Any], check: bool) -> str:
    """Return a sentence about an old disk's newer data, and whether it is kept or discarded."""
    where, size = f"{row['dataset']} on {row['node']}", row["beyond_bytes"]
    if size == 0 and not row["kept_as"]:
        return f"{where} holds nothing beyond the last copy."
    if size is None:
        amount = "an unknown amount"
    elif size >= 2**20:
        amount = format_size(size)
    else:
        amount = "less than 1 MiB"
    since = f"beyond the copy of {format_utc(row['since'])}" if row["since"] else "that the guest does not have"
    fate = f"kept as {row['kept_as']}" if row["kept_as"] else "discarded"
    if check:
        fate = f"would be {fate}"
    return f"{where} holds {amount} {since}: {fate}."
