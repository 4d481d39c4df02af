# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ending the receivers that a dead node has left on the others.

A receiver waits until TCP gives up, for up to two hours. Proxmox VE then rolls its disk back, also under a running
guest.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from functools import cache

from ...api.errors import Lost
from ...common.quantity import format_count, format_short_list
from ...model.storage.storage_types import ZFS
from ...model.zfs.streams import (
    LIST_STREAMS,
    StreamReceiver,
    disks_being_rolled_back,
    has_sender,
    parse_receivers,
    process_ids,
)
from ...planning.recovery.plan import Casualty
from .context import Recovery

END_S = 120.0
"""Seconds to wait for killed receivers to end: ZFS has to throw away what has arrived."""


class WaitingReceivers:
    """Find and end the receiving processes of replication that still wait for the dead node.

    :ivar found: the receivers that wait without a sender, by node.
    :ivar unsafe: the reason why no guest may start from the replicas of a node, by node.
    """

    def __init__(self, run: Recovery, also: Collection[int] = ()) -> None:
        """Look for such receivers on the online nodes that hold replicas.

        :param also: guests whose jobs no longer name the node.
        """
        self._run = run
        self.found: dict[str, list[StreamReceiver]] = {}
        self.unsafe: dict[str, str] = {}
        state = run.state
        jobs = [job for job in state.replication_jobs if run.node in (job.source, job.target)]
        self._guests = {job.guest for job in jobs} | {guest.vmid for guest in state.guests_on(run.node)} | set(also)
        self._pools = {item.where for item in state.storages if item.type == ZFS}
        holders = {name for vmid in self._guests for job in state.jobs_of(vmid) for name in (job.source, job.target)}
        for node in state.nodes:
            if node.online and node.name in holders - {run.node}:
                self._scan_node(node.name)

    def safe_to_start(self, items: Iterable[Casualty]) -> list[Casualty]:
        """Return those of the guests that can be started where they are."""
        return [item for item in items if item.guest.node not in self.unsafe]

    def _processes(self, node: str) -> str:
        """Return the listing of a node's sending and receiving processes."""
        (output,) = self._run.shell.run(node, LIST_STREAMS)
        if output.rc:
            raise Lost(f"The processes of {node} cannot be read: {output.reason}")
        return output.text

    def _scan_node(self, node: str) -> None:
        """Note the node's receivers that have no sender, or mark it as unsafe if it cannot be read."""
        try:
            here = parse_receivers(self._processes(node))
            senders = cache(self._processes)
            waiting = [item for item in here if self.is_ours(item) and not self.is_being_sent(item, node, senders)]
        except Lost as error:
            self.unsafe[node] = f"{error.message.rstrip('.')}, so a receiver may wait there"
            return
        if waiting:
            self.found[node] = waiting

    def is_ours(self, item: StreamReceiver) -> bool:
        """Return whether the receiver is for a disk of a guest that this recovery concerns."""
        if item.vmid not in self._guests:
            return False
        if not item.dataset:
            # Its zfs recv has not started yet, or has ended.
            return True
        return item.dataset.rpartition("/")[0] in self._pools

    def is_being_sent(self, item: StreamReceiver, node: str, processes: Callable[[str], str]) -> bool:
        """Return whether something may still be sending to the receiver.

        Only the guest's own node sends its disks, unless it arrives from another cluster.
        """
        guest = self._run.state.guest(item.vmid)
        if guest is None:
            return True
        if guest.node == node and guest.lock == "create":
            return True
        if guest.node in self._run.state.offline:
            # Another node that is offline is not known to be off, so it may still send.
            return guest.node != self._run.node
        return has_sender(item, processes(guest.node))

    def end(self, *, spare: Collection[int] = ()) -> bool:
        """Kill the receivers and wait until they are gone. Return whether to read the datasets again.

        :param spare: guests whose node may still be sending.
        """
        run, ended = self._run, False
        for node, found in self.found.items():
            waiting = [item for item in found if item.vmid not in spare]
            try:
                if waiting and not run.check:
                    ended = True
                    waiting = self._kill_on(node, waiting)
            except Lost as error:
                self.unsafe[node] = error.message.rstrip(".")
                continue
            if waiting:
                disks = format_short_list([item.dataset or item.disk for item in waiting])
                run.result.changed = True
                verb = "Would end" if run.check else "Ended"
                run.result.notes.append(
                    f"{verb} {format_count(len(waiting), 'receiver')} on {node} that"
                    f" waited for {run.node}. Otherwise Proxmox VE would roll {disks} back later."
                )
        self._report_endangered_guests()
        return ended

    def _kill_on(self, node: str, waiting: list[StreamReceiver]) -> list[StreamReceiver]:
        """Kill these receivers on the node, and return those that were still there.

        :raises Lost: a receiver has not ended in time, or the node's processes cannot be read.
        """
        run = self._run
        # The plan has taken its time: the IDs of processes are read again.
        judged = {(item.disk, pid) for item in waiting for pid in item.pids}
        alive = [item for item in parse_receivers(self._processes(node)) if (item.disk, item.pids[0]) in judged]
        pids = [pid for item in alive for pid in item.pids]
        if not pids:
            return []
        # The parent goes first, and has no time to roll back: HA may have started the guest already.
        run.shell.run(node, ("kill", "-KILL", *map(str, pids)))
        run.result.changed = True

        def gone() -> bool:
            """Return whether the killed processes, and any rollback of their disks, have ended."""
            text = self._processes(node)
            # A parent may have started its rollback at the last moment.
            return process_ids(text).isdisjoint(pids) and disks_being_rolled_back(text).isdisjoint(
                item.disk for item in alive
            )

        if not run.wait(gone, END_S, 0.5, f"receivers on {node} to end"):
            raise Lost(
                f"The receiver of {format_short_list([item.disk for item in alive])} on {node} does not end: check its"
                " pool"
            )
        return alive

    def _report_endangered_guests(self) -> None:
        """Add a failure for each unsafe node that already has guests of the dead node.

        They are in danger, whatever the plan says.
        """
        run = self._run
        for node, why in self.unsafe.items():
            taken = [job.guest for job in run.state.replication_jobs if run.node in (job.source, job.target)]
            endangered = [guest.label for guest in run.state.guests_on(node) if guest.vmid in taken]
            if endangered:
                run.result.failures.append(
                    f"{why}. A disk of {format_short_list(endangered)} could be set back: run this again."
                )
