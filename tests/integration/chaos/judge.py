# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What was lost, and which claims are untrue, by the state of the lab. Nothing here comes from the collection."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from pve_lab.guests.drives import drives
from pve_lab.guests.replication.jobs import of_guest
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.rehearsal.loss import losses, take_stock

Row = Mapping[str, Any]


def contents(cluster: Cluster, vmid: int) -> dict[str, int]:
    """Return the bytes in each disk of a guest, by which its data is known again; -1 for a volume that is missing."""
    entry = cluster.fs.vmlist[vmid]
    found = {}
    for drive in drives(cluster.config(entry).current, entry.type):
        volume = cluster.storages.find(drive.volid, entry.node)
        found[drive.key] = volume.used if volume is not None else -1
    return found


def running(cluster: Cluster) -> set[int]:
    return {vmid for vmid, entry in cluster.fs.vmlist.items() if cluster.is_running(entry)}


def paused(cluster: Cluster) -> set[int]:
    """No guest is paused at first. During a move, it is still locked."""
    found = set()
    for vmid, entry in cluster.fs.vmlist.items():
        process = cluster.nodes[entry.node].running.get(vmid)
        if process is not None and process.qmpstatus == "paused" and not cluster.config(entry).current.get("lock"):
            found.add(vmid)
    return found


def run_twice(cluster: Cluster) -> Iterator[str]:
    """Guests of which two processes work at this moment."""
    seen: dict[int, str] = {}
    for node in cluster.nodes.values():
        for vmid, process in node.running.items():
            if process.qmpstatus == "running" and seen.setdefault(vmid, node.name) != node.name:
                yield f"{vmid} runs on {seen[vmid]} and {node.name} at the same time."


class Judge:
    """Knows how the cluster was before the work."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.stock = take_stock(cluster)
        self.contents = {vmid: contents(cluster, vmid) for vmid in cluster.fs.vmlist}
        self.running = running(cluster)
        self.fallen: set[int] = set()
        """Guests that have run on a node when it lost its power."""
        self.recovered: set[int] = set()
        """Those of them that the HA manager took away from where they were at first."""
        self.paused_on_purpose: set[int] = set()
        self.shut_down_nodes: set[str] = set()
        self.shut_down_guests: set[int] = set()
        self.last_seen: dict[int, str] = {}
        """Where the guests were when the controller last asked."""
        cluster.on_change.append(self._fall)

    def halted_by_others(self) -> set[int]:
        there = {vmid for vmid, entry in self.cluster.fs.vmlist.items() if entry.node in self.shut_down_nodes}
        return self.paused_on_purpose | self.shut_down_guests | there | self._balanced()

    def shut_down(self, node: str) -> None:
        """Someone else shuts the node down, and its guests with it."""
        self._take_along(self.cluster.nodes[node])
        self.shut_down_nodes.add(node)
        self.shut_down_guests |= self.cluster.nodes[node].running.keys()

    def _balanced(self) -> set[int]:
        """Guests that HA's balancer has moved at any time."""
        return self._in_journal_of_ha(r"auto rebalance - \w+ \w+:(\d+)")

    def _in_journal_of_ha(self, pattern: str) -> set[int]:
        texts = (text for _time, _node, _daemon, text in self.cluster.ha.journal)
        return {int(found[1]) for text in texts if (found := re.match(pattern, text))}

    def _moved_unseen(self) -> set[int]:
        """Guests that HA has balanced or recovered after the controller's last look. No result can know of that."""
        where = self.cluster.fs.vmlist
        moved = self._balanced() | self._in_journal_of_ha(r"recover service '\w+:(\d+)")
        return {vmid for vmid in moved if self.last_seen.get(vmid) != where[vmid].node}

    def _fall(self, node: Node) -> None:
        if not node.powered:
            self._take_along(node)

    def _take_along(self, node: Node) -> None:
        self.fallen |= node.running.keys()
        self.recovered |= {vmid for vmid in node.running.keys() & self.managed() if self.stock[vmid].node == node.name}

    def left_off(self) -> set[int]:
        """Guests that are off, although no node has taken them down, and that HA is not about to start."""
        return self.running - running(self.cluster) - self.fallen - self.managed(but=("stopped",))

    def lost(self) -> Iterator[str]:
        """What is gone for good: asked when everything is repaired and at rest."""
        yield from losses(self.stock, take_stock(self.cluster))
        for vmid in self.contents.keys() & self.cluster.fs.vmlist.keys():
            now = contents(self.cluster, vmid)
            for key, used in self.contents[vmid].items():
                if now.get(key) != used:
                    yield f"{key} of {vmid} had {used} bytes and has {now.get(key)} now."
        for vmid in sorted(self.running - running(self.cluster)):
            yield f"{vmid} does not run any more."
        for vmid in sorted(paused(self.cluster)):
            yield f"{vmid} is still paused."
        for entry in self.cluster.fs.vmlist.values():
            if lock := self.cluster.config(entry).current.get("lock"):
                yield f"{entry.vmid} is still locked ({lock})."

    def missed(self, name: str, options: Row, result: Row) -> Iterator[str]:
        """What is not as the task wanted it, and is not reported as staying where it is."""
        cluster = self.cluster
        left = {row.get("vmid") for row in result.get("left", ())} | {row["guest"] for row in result.get("stays", ())}
        where = {vmid: entry.node for vmid, entry in cluster.fs.vmlist.items()}
        unseen = self._moved_unseen()
        match name:
            case "migrate":
                guests = options["guest"] if isinstance(options["guest"], list) else [options["guest"]]
                for vmid in sorted(set(map(int, guests)) - unseen):
                    if where[vmid] != options["target"]:
                        yield f"{vmid} is on {where[vmid]}."
            case "move_disk":
                yield from self._not_on(int(options["guest"]), options["storage"])
            case "drain_storage":
                for vmid in where:
                    if vmid not in left and options["storage"] in self._storages(vmid, unused=True).values():
                        yield f"{vmid} still has a disk on {options['storage']}."
            case "drain" if options.get("state", "drained") == "drained":
                there = {vmid for vmid, node in where.items() if node == options["node"]}
                # The result says that only maintenance mode can move these.
                there -= set() if result["empty"] else set(result.get("maintenance", ()))
                # A stopped guest that cannot leave fails no drain. "Empty" means that none runs, or is about to.
                off = left - running(cluster)
                there -= off - self.managed(but=("stopped", "error")) if result["empty"] else off
                yield from (f"{vmid} is still on {options['node']}." for vmid in sorted(there - unseen))
            case "drain":
                for vmid, old in self.stock.items():
                    if (
                        old.node == options["node"] != where[vmid]
                        and vmid not in self.recovered | left | self._balanced()
                    ):
                        yield f"{vmid} did not return from {where[vmid]}."
            case "replication_job":
                vmid = int(options["guest"])
                jobs = [job.target for job in of_guest(cluster, vmid) if job.removal is None]
                if set(jobs) != set(options["replicas"]) - {where[vmid]}:
                    yield f"The jobs of {vmid} lead to {jobs}."

    def managed(self, but: tuple[str, ...] = ()) -> set[int]:
        """Guests that the HA manager starts in its own time. :param but: states that do not count."""
        services = self.cluster.ha.status.services
        return {int(sid.partition(":")[2]) for sid, service in services.items() if service.state not in but}

    def _storages(self, vmid: int, unused: bool = False) -> dict[str, str | None]:
        entry = self.cluster.fs.vmlist[vmid]
        found = drives(self.cluster.config(entry).current, entry.type, unused=unused)
        return {drive.key: drive.storage for drive in found}

    def _not_on(self, vmid: int, storage: str) -> Iterator[str]:
        yield from (f"{key} is on {now}." for key, now in self._storages(vmid).items() if now != storage)

    # ------------------------------------------------------------ claims

    def untrue(self, name: str, options: Row, result: Row, wrote: bool) -> Iterator[str]:
        """Claims of a result that are wrong at this moment. :param wrote: something was changed since the start."""
        facts = result.get("failure") or result
        if result.get("failed"):
            yield from self._about_failure(result, facts, wrote)
        else:
            yield from self.missed(name, options, result)
            if not result["changed"] and wrote:
                yield "changed is false, but something was changed."
        if facts.get("empty") and name == "drain" and "state" not in options:
            there = [
                vmid
                for vmid in running(self.cluster) - self._moved_unseen()
                if self.cluster.fs.vmlist[vmid].node == options["node"]
            ]
            yield from (f"{options['node']} is said to be empty, and {vmid} runs there." for vmid in there)
        for job in facts.get("jobs") or () if name == "replication_job" else ():
            state = self.cluster.nodes[job["source"]].replication_state.get(job["id"], {})
            last = int(state.get("last_sync", 0))
            # The answer may be older than the latest copy.
            if job["last_sync"] and int(job["last_sync"]) != last and last < self.cluster.engine.now - 60.0:
                yield f"The last copy of {job['id']} is said to be of {job['last_sync']}, not {last}."
        if name == "move_disk":
            entry = self.cluster.fs.vmlist[int(options["guest"])]
            disks = {drive.key: drive.volid for drive in drives(self.cluster.config(entry).current, entry.type, True)}
            for row in facts.get("moves") or ():
                if row["to"] and disks.get(row["disk"]) != row["to"]:
                    yield f"{row['disk']} is said to be {row['to']}, and is {disks.get(row['disk'])}."

    def _about_failure(self, result: Row, facts: Row, wrote: bool) -> Iterator[str]:
        said = result["msg"]
        if wrote and re.search(r"nothing was changed", said, re.IGNORECASE):
            yield "Something was changed."
        elif wrote and not result.get("changed"):
            yield "changed is false, but something was changed."
        vmid = facts.get("guest")
        entry = self.cluster.fs.vmlist.get(vmid) if isinstance(vmid, int) else None
        if entry is None:
            return
        if re.search(r"no lock and no leftover disk remain|no leftover disk\b", said):
            yield from (f"{volume} was left behind." for volume in self._leftovers(vmid, entry.node))

    def _leftovers(self, vmid: int, here: str) -> Iterator[str]:
        replicas = {job.target for job in of_guest(self.cluster, vmid)}
        for node, _key, place in self.cluster.storages.backings():
            if node not in (None, here, *replicas):
                yield from (f"{name} on {node}" for name, volume in place.volumes.items() if volume.vmid == vmid)
