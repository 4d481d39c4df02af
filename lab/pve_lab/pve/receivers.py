# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pvesm import`` and its ``zfs recv``, which outlive a sender that vanishes (docs/proxmox-ve.md §13).

When the receive fails, ``pvesm import`` sets the dataset back to the base of the stream, whoever uses it by then
(pve-storage ZFSPoolPlugin.pm:volume_import).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from pve_lab.errors import Exit
from pve_lab.pve import zfs
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node

PATIENCE = (924.6, 7875.0)
"""Seconds until TCP gives up: with data that was not acknowledged (tcp_retries2), and without (keepalive)."""
CLEAN_UP = 2.0
"""Seconds between the end of ``zfs recv`` and the rollback."""


@dataclass(slots=True, eq=False, kw_only=True)
class Receiver:
    """:ivar pid: of ``zfs recv``. :ivar parent: of ``pvesm import``. :ivar sender_pid: of the ``ssh`` that feeds it.

    :ivar words: the command line of ``pvesm import``.
    :ivar sending, receiving, importing: which of the three processes live.
    """

    cluster: Cluster
    source: Node
    target: Node
    dataset: str
    base: str | None
    words: str
    started: float
    sender_pid: int
    parent: int
    pid: int
    sending: bool = True
    receiving: bool = True
    importing: bool = True

    @property
    def killed(self) -> bool:
        return not (self.receiving and self.importing)

    def sender_ends(self, *, complete: bool) -> None:
        """A sender without power or network closes no connection."""
        self.sending = False
        if self.source.up or complete:
            self.receiving = self.importing = False
            self._leave()
        else:
            self.cluster.engine.spawn(self._wait())

    def kill(self, pid: int) -> None:
        if pid == self.parent:
            self.importing = False
            self._leave()
        elif self.receiving:
            self.receiving = False
            self.cluster.engine.spawn(self._fail())

    def _wait(self) -> Sim:
        yield self.cluster.engine.sleep(self.cluster.engine.random.choice(PATIENCE))
        self.kill(self.pid)

    def _fail(self) -> Sim:
        if self.importing:
            yield self.cluster.engine.sleep(CLEAN_UP)
        if self.importing and self in on(self.cluster, self.target):
            clean_up(self.cluster, self.target, self.dataset, self.base)
        self.importing = False
        self._leave()

    def _leave(self) -> None:
        if not (self.receiving or self.importing) and self in self.cluster.storages.receivers:
            self.cluster.storages.receivers.remove(self)


def start(cluster: Cluster, source: Node, target: Node, dataset: str, base: str | None, pipeline: str) -> Receiver:
    """:param pipeline: what the sender runs, which ends with the command for the receiver."""
    receiver = Receiver(
        cluster=cluster, source=source, target=target, dataset=dataset, base=base,
        words=pipeline[pipeline.index("pvesm import") :].rstrip("'"), started=cluster.engine.now,
        sender_pid=source.new_pid(), parent=target.new_pid(), pid=target.new_pid(),
    )  # fmt: skip
    cluster.storages.receivers.append(receiver)
    return receiver


def on(cluster: Cluster, node: Node) -> Iterator[Receiver]:
    """Processes end with the power of their node."""
    for receiver in cluster.storages.receivers:
        if receiver.target is node and node.powered and node.boot_time <= receiver.started:
            yield receiver


def clean_up(cluster: Cluster, node: Node, name: str, base: str | None) -> None:
    """What ``pvesm import`` does after a receive has failed. It ignores errors."""
    with suppress(Exit):
        if base is None:
            zfs.open_dataset(cluster, node, name).destroy(recursive=True)
        else:
            dataset, snapshot = zfs.open_snapshot(cluster, node, f"{name}@{base}")
            dataset.roll_back(snapshot)
