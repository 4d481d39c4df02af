# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of ``remote_migrate``, for playbooks and for people."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from ...common.quantity import format_count, join_with_and
from ...model.moves.remote import Transfer

GOOD = ("moved", "there", "planned")
_STATES = {
    "moved": "migrated to {target}",
    "there": "already in {target}",
    "planned": "would migrate to {target}",
    "blocked": "blocked",
    "stayed": "stayed in {source}",
    "running": "still migrating",
    "unfinished": "unfinished",
}


@dataclass(slots=True, kw_only=True)
class TransferResult:
    """The result for one guest; the module's documentation describes the fields."""

    vmid: int
    name: str
    source: str
    target: str
    target_vmid: int
    state: str = "unfinished"
    runs_on: str = "unknown"
    current_disks: str = "unknown"
    source_copy: str = "kept"
    rebuilt: list[str] = field(default_factory=list)
    not_rebuilt: list[str] = field(default_factory=list)
    restored: list[str] = field(default_factory=list)
    detached: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    commands: list[dict[str, str]] = field(default_factory=list)
    task: str | None = None
    adopted: bool = False
    duration_s: int | None = None
    downtime_ms: int | None = None

    @classmethod
    def of(cls, transfer: Transfer, **values: Any) -> TransferResult:
        same = {name: getattr(transfer, name) for name in ("vmid", "name", "source", "target", "target_vmid")}
        return cls(**same, **values)

    @classmethod
    def untouched(cls, transfer: Transfer, state: str) -> TransferResult:
        """Return the result for a guest that is still on its source, unchanged."""
        runs_on = "source" if transfer.status == "running" else "nowhere"
        return cls.of(transfer, state=state, runs_on=runs_on, current_disks="source")

    @property
    def label(self) -> str:
        return f"{self.vmid} {self.name}".rstrip()

    def sentences(self) -> list[str]:
        """Return what happened, where the guest is, and what is left to do."""
        destination = self.target + (f" as {self.target_vmid}" if self.target_vmid != self.vmid else "")
        runs = {
            "source": f"Runs on {self.source} (source)",
            "target": f"Runs on {destination} (target)",
            "both": "Runs in BOTH clusters",
            "nowhere": "Does not run",
        }.get(self.runs_on, "It is unknown where it runs")
        disks = f"the disks of the {self.current_disks} are current"
        if self.current_disks == "unknown":
            disks = "it is unknown which disks are current"
        fate = "deleted" if self.source_copy == "deleted" else "kept, locked"
        if self.state == "planned":
            lines = [f"Would migrate from {self.source} to {destination}. The source would be {fate}."]
        elif self.state == "running":
            lines = [f"Is still migrating from {self.source} to {destination}."]
        elif self.state in GOOD:
            places = {"target": f"Runs on {destination}", "unknown": f"Is on {destination}"}
            where = places.get(self.runs_on, f"Is on {destination}, not running")
            if self.source:
                lines = [f"{where}. The source on {self.source} is {fate}."]
            else:
                lines = [f"{where}. The source has no guest of this name, and no log of its migration."]
        else:
            lines = [f"{runs}; {disks}."]
        lists = {
            "Would get" if self.state == "planned" else "Has": self.rebuilt,
            "Restored": self.restored,
            "Until this is run again, it may be without": self.detached,
        }
        return [
            *self.problems,
            *lines,
            *(f"{verb} {join_with_and(items)}." for verb, items in lists.items() if items),
            *(f"Not rebuilt: {text}." for text in self.not_rebuilt),
            *dict.fromkeys(self.notes),
            *("To {purpose}, run as root on {node} of {cluster}: {command}".format(**row) for row in self.commands),
        ]


def summarize(results: Sequence[TransferResult], source: str, target: str) -> dict[str, Any]:
    """Return the parts of the module's result that are about the guests."""
    states = Counter(row.state for row in results)
    parts = [f"{format_count(states[state], 'guest')} {text}" for state, text in _STATES.items() if states[state]]
    moving = [row for row in results if row.state in ("moved", "planned")]
    return {
        "summary": f"{', '.join(parts) or 'No migration is unfinished'}.".format(source=source, target=target),
        "guests": [asdict(row) | {"msg": " ".join(row.sentences())} for row in results],
        "source_cluster": source,
        "target_cluster": target,
        "diff": {
            "before": "".join(f"{row.label}: {row.vmid} on {row.source} of {source}\n" for row in moving),
            "after": "".join(f"{row.label}: {row.target_vmid} on {row.target} of {target}\n" for row in moving),
        },
    }
