# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a rehearsal has shown, as tables, and on the terminal."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import inf

from pve_lab.rehearsal.plan import differences
from pve_lab.rehearsal.record import Story
from pve_lab.rehearsal.run import Outcome

SHOWN = 12
"""Rows of a table on the terminal. Reports have all."""


@dataclass(frozen=True, slots=True)
class Table:
    heading: str
    columns: tuple[str, ...]
    rows: Sequence[tuple[str, ...]]


def duration(seconds: float) -> str:
    """``64 ms``, ``8 s``, ``9 min 12 s`` or ``1 h 5 min``."""
    if seconds < 1:
        return f"{round(seconds * 1000)} ms"
    minutes, rest = divmod(round(seconds), 60)
    if minutes < 10:
        return " ".join([f"{minutes} min"] * bool(minutes) + [f"{rest} s"] * bool(rest or not minutes))
    hours, minutes = divmod(minutes, 60)
    return f"{hours} h {minutes} min" if hours else f"{minutes} min"


def clock(seconds: float) -> str:
    """``1:05:07`` since the start of the command."""
    return f"{int(seconds) // 3600}:{int(seconds) // 60 % 60:02}:{int(seconds) % 60:02}"


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


# ---------------------------------------------------------------- what there is to say


def answer(outcome: Outcome) -> str:
    """The whole in a sentence."""
    if outcome.empty and outcome.status == 0:
        return (
            "Nothing was rehearsed: the command did not contact the cluster. If a play matched no host, name its group,"
            " for example --group pve for hosts: pve, or give the command your inventory with -i."
        )
    how = "succeeded" if outcome.status == 0 else f"failed with exit status {outcome.status}"
    down = sum(story.paused == inf for story in outcome.stories)
    ending = f", but {counted(down, 'guest')} {'does' if down == 1 else 'do'} not run any more" if down else ""
    lost = f"LOST: {' '.join(outcome.lost)}" if outcome.lost else f"No guest and no disk was lost{ending}."
    untried = f" Not really tried: {counted(len(outcome.untried), 'thing')}, listed below." if outcome.untried else ""
    return f"The command {how} after {duration(outcome.seconds)} in the cluster. {lost}{untried}"


def tables(outcome: Outcome) -> Iterator[Table]:
    """Only those that have rows, the most important first."""
    differ = differences(outcome.plan, outcome.stories) if outcome.plan is not None else ()
    trials = [
        (str(other.seed), other.faults[-1], result(other), duration(other.seconds), " ".join(other.lost))
        for other in outcome.others
    ]
    found = (
        Table("With random faults", ("Seed", "Fault", "Result", "Time", "Lost"), trials),
        Table("Lost", ("What",), [(sentence,) for sentence in outcome.lost]),
        Table(
            "Failed",
            ("Time", "What", "Node", "Why"),
            [(clock(item.at), item.what, item.where, item.why) for item in outcome.failures],
        ),
        Table(
            "Not really tried",
            ("What", "Nodes", "Instead"),
            [(row["what"], row["nodes"], row["instead"]) for row in outcome.untried],
        ),
        Table("Different from the plan", ("Guest", "Planned", "Actual"), list(differ)),
        Table("Guests", ("Guest", "Path", "Paused", "Why"), [_guest(story) for story in by_pause(outcome.stories)]),
        Table(
            "Memory",
            ("Node", "Peak", "Installed", "Share"),
            [
                (name, _gib(peak), _gib(outcome.sizes[name]), f"{peak / outcome.sizes[name]:.0%}")
                for name, peak in peaks(outcome).items()
            ],
        ),
    )
    return (table for table in found if table.rows)


def result(outcome: Outcome) -> str:
    """In a few words, among others."""
    status = "succeeded" if outcome.status == 0 else f"exit status {outcome.status}"
    return f"{counted(len(outcome.lost), 'thing')} lost, {status}" if outcome.lost else f"nothing lost, {status}"


def peaks(outcome: Outcome) -> dict[str, int]:
    """Most memory in use on each node, in bytes."""
    return {name: max(used for _at, used in history) for name, history in outcome.memory.items()}


def by_pause(stories: Sequence[Story]) -> list[Story]:
    """The longest pause first."""
    return sorted(stories, key=lambda story: (-story.paused, story.vmid))


def _guest(story: Story) -> tuple[str, ...]:
    paused = "until the end" if story.paused == inf else duration(story.paused) if story.pauses else ""
    why = ", ".join(dict.fromkeys(pause.why for pause in story.pauses))
    return story.label, " → ".join(story.path), paused, why


def _gib(size: int) -> str:
    return f"{size / 2**30:.0f} GiB"


# ---------------------------------------------------------------- how it is said


def text(outcome: Outcome) -> str:
    """For the terminal."""
    lines = ["", answer(outcome)]
    for table in tables(outcome):
        lines += ["", table.heading, *_aligned([table.columns, *table.rows[:SHOWN]])]
        if len(table.rows) > SHOWN:
            lines.append(f"  … and {len(table.rows) - SHOWN} more")
    if outcome.others:
        worst = max(outcome.others, key=lambda other: (len(other.lost), other.status))
        lines += ["", f"To repeat one, use its fault and seed: --fault '{worst.faults[-1]}' --seed {worst.seed}"]
    return "\n".join(lines) + "\n"


def _aligned(rows: Sequence[tuple[str, ...]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  " + "  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def title(outcome: Outcome) -> str:
    return f"Rehearsal on a copy of {outcome.name}"


def about(outcome: Outcome) -> list[str]:
    """What the outcome is of."""
    faults = [f"Fault: {fault}" for fault in outcome.faults]
    size = counted(len(outcome.memory), "node"), counted(outcome.guests, "guest")
    return [outcome.date, *size, f"Proxmox VE {outcome.versions}", *faults]
