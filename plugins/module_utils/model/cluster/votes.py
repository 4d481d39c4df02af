# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The votes of corosync: which nodes can be absent while the others keep the quorum."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.names import NodeName

QUORUMTOOL = ("corosync-quorumtool", "-s")
_MEMBER = re.compile(r"^ *(\d+) +(\d+) +(\S+)", re.M)


@dataclass(frozen=True, slots=True)
class QDevice:
    """An arbiter outside the cluster. ``algorithm`` is ``ffsplit`` (1 vote) or ``lms`` (1 less than the nodes)."""

    votes: int = 1
    connected: bool = True
    algorithm: str = "ffsplit"


@dataclass(frozen=True, slots=True)
class Votes:
    """The configured votes. In all methods, ``absent`` are all nodes that do not vote, offline ones included.

    :ivar known: whether the votes and the QDevice could be read. What is missing counts as one vote for each node, and
        no QDevice.
    """

    nodes: Mapping[NodeName, int] = field(default_factory=dict)
    qdevice: QDevice | None = None
    known: bool = True

    @property
    def expected(self) -> int:
        """The total of all votes, including those of the QDevice."""
        return sum(self.nodes.values()) + (self.qdevice.votes if self.qdevice else 0)

    @property
    def needed(self) -> int:
        """The number of votes that make a quorum."""
        return self.expected // 2 + 1

    def left(self, absent: Collection[str]) -> int:
        """Return the votes that remain without the absent nodes, including those of the QDevice."""
        present = [votes for name, votes in self.nodes.items() if name not in absent]
        device = self.qdevice
        if device is None or not device.connected or not present:
            return sum(present)
        # ffsplit never votes for less than half of the nodes.
        granted = device.algorithm == "lms" or 2 * len(present) >= len(self.nodes)
        return sum(present) + (device.votes if granted else 0)

    def spare(self, absent: Collection[str]) -> int:
        """Return how many more votes could be lost: 0 is a quorum without reserve, less is no quorum."""
        return self.left(absent) - self.needed

    def tally(self, absent: Collection[str]) -> str:
        """Describe the votes without the absent nodes, such as ``1 of 3 votes left, 2 needed``."""
        down = "; the QDevice is not connected" if self.qdevice and not self.qdevice.connected else ""
        return f"{self.left(absent)} of {self.expected} votes left, {self.needed} needed{down}"


def parse_votes(
    names: Iterable[str], rows: Iterable[Mapping[str, Any]] | None, qdevice: Mapping[str, Any] | None
) -> Votes:
    """Parse ``GET /cluster/config/nodes`` and ``…/qdevice``; None stands for a missing answer.

    :param names: the names of the nodes, which are used if the answer is missing, or the node is in no cluster.
    """
    nodes = {str(row.get("node") or row["name"]): int(row.get("quorum_votes", 1)) for row in rows or ()}
    nodes = nodes or dict.fromkeys(names, 1)
    device = None
    if qdevice:
        lms = qdevice.get("Algorithm") == "LMS"
        connected = qdevice.get("State") == "Connected"
        device = QDevice(len(nodes) - 1, connected, "lms") if lms else QDevice(1, connected, "ffsplit")
    return Votes(dict(sorted(nodes.items())), device, known=rows is not None and qdevice is not None)


def spare_by_corosync(output: str, absent_ids: Collection[int], device: QDevice | None) -> int | None:
    """Return the votes to spare by the output of :data:`QUORUMTOOL`; None if it is something else.

    Unlike the API, corosync knows ``two_node``, a QDevice without a daemon, and each node's connection to it.
    """
    needed = re.search(r"^Quorum: +(\d+)", output, re.M)
    rows = {int(nodeid): (int(number), flags) for nodeid, number, flags in _MEMBER.findall(output)}
    if needed is None or not rows:
        return None
    of_device = rows.pop(0, (0, ""))[0]
    remaining = [row for nodeid, row in rows.items() if nodeid not in absent_ids]
    granted = bool(remaining) and all(flags.startswith("A,V") for _number, flags in remaining)
    # The flags outlast a lost connection for some seconds.
    granted = granted and (device is None or device.connected)
    votes = sum(number for number, _flags in remaining)
    if granted:
        votes += of_device
    return votes - int(needed[1])
