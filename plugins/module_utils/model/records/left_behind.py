# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a recovery leaves for the operator to deal with, as far as the cluster cannot tell by itself.

Kept datasets and advice outlast their recovery, so they have a record of their own, which holds up no other work.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from ...common.names import NodeName, Path
from ..cluster.resources import Guest
from ..ha.ha_config import HaRule
from .notes import NoteKind, note_kind
from .record import RecordFlag, WorkRecord
from .recovery import KIND

GUEST, DATASET, FAILBACK, SOURCE = "guest", "dataset", "failback", "source"
MOST_REMINDERS = 500
"""The most entries that fit into the record beside other work. The audit finds further ones on the nodes."""
LIST_DATASETS = ("zfs", "list", "-H", "-o", "name")
_KEPT = re.compile(r"[A-Za-z][\w.:/-]*/kept-\d{8}-\d{6}-(?:vm|base|subvol|basevol)-(\d{1,9})-[\w.-]+", re.ASCII)
_SUBJECT = re.compile(r"([A-Za-z0-9][A-Za-z0-9-]*) (\S+)")


@dataclass(frozen=True, slots=True, order=True)
class LeftBehind:
    """A guest, a dataset or a disabled failback that the operator still has to deal with.

    :ivar node: the node that has the guest or the dataset, or to which a failback would lead.
    """

    kind: str
    vmid: int
    node: NodeName
    dataset: Path = ""

    @property
    def volume(self) -> str:
        """The name that a kept dataset had as a disk."""
        return self.dataset.rpartition("/")[2].split("-", 3)[-1]

    @property
    def kept_at(self) -> int:
        """The Unix time in the name of a kept dataset; 0 if it has none."""
        stamp = self.dataset.rpartition("/kept-")[2][:15]
        try:
            return int(datetime.strptime(f"{stamp}Z", "%Y%m%d-%H%M%S%z").timestamp())
        except ValueError:
            return 0

    @property
    def flag(self) -> RecordFlag:
        """The flag under which it is stored in a record."""
        return RecordFlag(self.kind, f"{self.node} {self.dataset or self.vmid}")


def kept_datasets(node: str, names: Iterable[str]) -> list[LeftBehind]:
    """Return those of the datasets that a recovery or a repair has set aside."""
    return [
        LeftBehind(DATASET, int(match[1]), node, dataset=name) for name in names if (match := _KEPT.fullmatch(name))
    ]


def recorded_leftovers(records: Iterable[WorkRecord]) -> tuple[LeftBehind, ...]:
    """Return what the records list as left behind by recoveries.

    Some of it may have been dealt with since. Edited entries are ignored, because commands are made from them.
    """
    found = []
    for record in records:
        if record.kind == KIND:
            found += [LeftBehind(GUEST, debt.vmid, debt.node) for debt in set(record.stopped) - set(record.away)]
        if note_kind(record) is not NoteKind.LEFT_BEHIND:
            continue
        for flag in record.flags:
            match = _SUBJECT.fullmatch(flag.subject)
            if match and flag.kind == DATASET:
                found += kept_datasets(match[1], [match[2]])
            elif match and flag.kind == FAILBACK and match[2].isdecimal():
                found.append(LeftBehind(FAILBACK, int(match[2]), match[1]))
    return tuple(sorted(found))


def failback_command(guest: Guest, rule: HaRule | None) -> str:
    """Return the command that turns HA failback on for a guest.

    Before 9.0, failback is a setting of the group.
    """
    if rule is not None and rule.group:
        return f"ha-manager groupset {rule.id} --nofailback 0"
    return f"ha-manager set {guest.sid} --failback 1"
