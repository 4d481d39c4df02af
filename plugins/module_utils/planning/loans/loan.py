# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A setting that work has borrowed, and the one reader of all forms in which releases have stored that."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from ...common.codec import Malformed
from ...common.ignoring import ignoring
from ...model.records.notes import NoteKind, note_kind
from ...model.records.record import (
    BALANCER_OFF,
    BOOT_OPTIONS,
    FAILBACK_OFF,
    FROM_HA,
    HELD,
    LIMITED,
    MAINTENANCE_MODE,
    NOOUT,
    PAUSED,
    REMINDER,
    RETURN_LIMIT,
    RULE_DISABLED,
    RecordFlag,
    WorkRecord,
)
from ..upgrade.progress import NodeProgress, from_record

AUTO_REBALANCE = "ha-auto-rebalance"
BALANCER_KEYS = (AUTO_REBALANCE, "ha-rebalance-on-start")
"""The keys of the datacenter option ``crs`` with which HA migrates guests to the emptiest node."""
_NAME = r"[A-Za-z0-9][\w.-]*"
_SID = r"(?:vm|ct):\d+"
_OPTION = r"(?:onboot|startup)=[a-z0-9=,]*"
_STORED = {
    MAINTENANCE_MODE: rf"({_NAME})()",
    FROM_HA: rf"({_SID}) (started|stopped|disabled)",
    BOOT_OPTIONS: rf"(\d+) ({_OPTION}(?: {_OPTION})?)",
    NOOUT: r"(cluster|osd\.\d+)()",
    BALANCER_OFF: rf"({'|'.join(BALANCER_KEYS)})()",
    RULE_DISABLED: rf"({_NAME})()",
    FAILBACK_OFF: rf"({_SID})(?: ({_NAME}))?",
    HELD: rf"(\d+-\d+)(?: for ({_NAME}))?",
    PAUSED: rf"(\d+-\d+) ({_NAME} \d+)",
    LIMITED: r"(\d+-\d+) (\d+)",
}
"""The subject and the detail in the text of each kind's flag. Other texts are ignored, because they become commands."""
_IN_PROGRESS_OF_UPGRADE = (MAINTENANCE_MODE, FROM_HA, BOOT_OPTIONS, NOOUT)
"""The kinds that an upgrade keeps with its nodes. Its flags of these kinds are only for people."""


@dataclass(frozen=True, slots=True)
class Loan:
    """One borrowed setting.

    :ivar subject: the node, HA resource, VMID, OSD, key of ``crs``, rule or job.
    :ivar detail: the HA state or the options from before, the HA group that has the failback, the storage ID that a
        job waits for, its node and last run before a pause, or its rate in MB/s.
    :ivar work: the kind of the record that owes it.
    :ivar node: the node for which it was borrowed, if there is one.
    """

    kind: str
    subject: str
    detail: str = ""
    work: str = field(default="", compare=False)
    node: str = ""

    @property
    def flag(self) -> RecordFlag:
        """The form in which a record stores the loan."""
        between = " for " if self.kind == HELD else " "
        return RecordFlag(self.kind, f"{self.subject}{between}{self.detail}" if self.detail else self.subject)

    @property
    def options(self) -> dict[str, str]:
        """The options that a guest gets again. An empty value means that it was not set."""
        parts = (word.partition("=") for word in self.detail.split())
        return {key: value for key, _equals, value in parts}


def loans_of(record: WorkRecord) -> list[Loan]:
    """Return what a record of work, or a note of loans, has borrowed."""
    if record.kind == REMINDER and note_kind(record) not in (NoteKind.BORROWED, NoteKind.JOBS):
        return []
    found: list[Loan] = []
    flags = record.flags
    if record.kind == "upgrade":
        flags = tuple(flag for flag in flags if flag.kind not in _IN_PROGRESS_OF_UPGRADE)
        with ignoring(Malformed):
            found += loans_of_nodes(from_record(record.data).nodes)
    node = record.subject if record.kind in ("recovery", "drain") else ""
    for flag in flags:
        if flag.kind in _STORED and (match := re.fullmatch(_STORED[flag.kind], flag.subject, re.ASCII)):
            found.append(Loan(flag.kind, match[1], match[2] or "", work=record.kind, node=node))
    return found


def loans_of_kind(record: WorkRecord, *kinds: str) -> list[Loan]:
    return [loan for loan in loans_of(record) if loan.kind in kinds]


def held_jobs(record: WorkRecord) -> set[str]:
    """Return the IDs of the replication jobs that the work has disabled and must enable again."""
    return {loan.subject for loan in loans_of_kind(record, HELD)}


def taken_from_ha(record: WorkRecord) -> dict[str, str]:
    """Return the state to restore for each service that HA was told to ignore."""
    return {loan.subject: loan.detail for loan in loans_of_kind(record, FROM_HA)}


def without_loans(flags: Iterable[RecordFlag], loans: Iterable[Loan]) -> tuple[RecordFlag, ...]:
    """Return the flags of a record that no longer owes these loans."""
    settled = {loan.flag for loan in loans}
    rest = tuple(flag for flag in flags if flag not in settled)
    if any(flag.kind == FAILBACK_OFF for flag in rest):
        return rest
    return tuple(flag for flag in rest if flag.kind != RETURN_LIMIT)


def loans_of_nodes(nodes: Mapping[str, NodeProgress]) -> Iterator[Loan]:
    """Yield what an upgrade has borrowed for these nodes."""
    for name, node in nodes.items():
        stored = [(MAINTENANCE_MODE, name, "")] if node.maintenance else []
        stored += [(FROM_HA, sid, state) for sid, state in node.ha_states.items()]
        stored += [(BOOT_OPTIONS, str(vmid), "onboot=1") for vmid in sorted(node.onboot)]
        for sid, options in node.boot_options.items():
            detail = " ".join(f"{key}={value}" for key, value in options.items())
            stored.append((BOOT_OPTIONS, sid.partition(":")[2], detail))
        stored += [(NOOUT, flag, "") for flag in node.noout]
        yield from (Loan(kind, subject, detail, work="upgrade", node=name) for kind, subject, detail in stored)


def forget_on_node(node: NodeProgress, loan: Loan) -> None:
    """Take a loan of :func:`loans_of_nodes` out of the progress of its node."""
    if loan.kind == MAINTENANCE_MODE:
        node.maintenance = False
    elif loan.kind == FROM_HA:
        node.ha_states.pop(loan.subject, None)
    elif loan.kind == NOOUT:
        node.noout = tuple(flag for flag in node.noout if flag != loan.subject)
    elif loan.kind == BOOT_OPTIONS:
        node.onboot = frozenset(vmid for vmid in node.onboot if str(vmid) != loan.subject)
        node.boot_options = {
            sid: options for sid, options in node.boot_options.items() if sid.partition(":")[2] != loan.subject
        }
