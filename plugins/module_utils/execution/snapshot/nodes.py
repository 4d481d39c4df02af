# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What single nodes tell: hardware, packages, network, storages, replication, machine versions."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from ...common.grouped import group_by_key
from ...model.cluster.move_failure import FailedMove
from ...model.cluster.node_facts import NodeFacts, machine_fields, network_fields, package_fields, status_fields
from ...model.cluster.resources import Guest, Node
from ...model.cluster.running import RunningVm, parse_running_vm
from ...model.guests.guest_config import GuestConfig
from ...model.network.interfaces import corosync_links
from ...model.replication.jobs import ReplicationJob, parse_replication_job
from ...model.software.version import version_sort_key
from ...model.storage.storages import StorageStatus, parse_storage_status
from .cluster import ClusterReading
from .reader import Reader

QEMU = ("pve-qemu-kvm", "qemu-server")
"""The packages that decide which machine versions a node can run."""

_FACTS: tuple[tuple[str, str, Callable[[Any], dict[str, Any]]], ...] = (
    ("node_facts", "status", status_fields),
    ("node_facts.interfaces", "network", network_fields),
    ("node_facts.packages", "apt/versions", package_fields),
)


class NodeReading:
    """Reads details of nodes, one request for each step.

    :ivar storages: the status of storages, by node.
    :ivar jobs: replication jobs as their nodes report them, by ID.
    """

    def __init__(
        self, reader: Reader, parts: frozenset[str], nodes: tuple[Node, ...], with_jobs: frozenset[str]
    ) -> None:
        self.reader = reader
        self.parts = parts
        self.nodes = nodes
        self.with_jobs = with_jobs
        self._facts: dict[str, dict[str, Any]] = {node.name: {} for node in nodes}
        self.storages: dict[str, tuple[StorageStatus, ...]] = {}
        self.jobs: dict[str, ReplicationJob] = {}
        self._running: dict[str, tuple[RunningVm, ...]] = {}

    def steps(self, node: str) -> list[Callable[[bool], None]]:
        """Return the functions that read one node.

        Each takes whether it is the first, which must not wait for long.
        """
        steps: list[Callable[[bool], None]] = []
        if "node_facts" in self.parts:
            steps += [partial(self._read_fact, node, *fact) for fact in _FACTS]
        if "storages" in self.parts:
            steps.append(partial(self._read_storages, node))
        if node in self.with_jobs:
            steps.append(partial(self._read_replication_jobs, node))
        return steps

    def later(
        self, guests: Iterable[Guest], configs: Mapping[int, GuestConfig], all_processes: bool = False
    ) -> list[Callable[[], None]]:
        """Return the steps that depend on earlier answers: machine versions, and processes of VMs."""
        alive = [node.name for node in self.nodes if node.name not in self.reader.dead]
        steps: list[Callable[[], None]] = []
        if "node_facts" in self.parts:
            alike = group_by_key((self._qemu_versions(name) or name, name) for name in alive)
            steps += [partial(self._read_machine_versions, names) for names in alike.values()]
        if "running" in self.parts:
            guests = list(guests)
            with_vms = {guest.node for guest in guests if guest.running and guest.type == "qemu"}
            asked = [name for name in alive if name in with_vms]
            if not all_processes:
                asked = [name for name in self._nodes_needing_processes(alive, guests, configs) if name in with_vms]
            steps += [partial(self._read_vm_processes, name) for name in asked]
        return steps

    def fields(self, cluster: ClusterReading, failed_moves: Iterable[FailedMove]) -> dict[str, Any]:
        """Return the fields of the snapshot that are about nodes: facts, storage status and running VMs."""
        failed = cluster.failed_networks(failed_moves)
        facts = []
        for node in self.nodes:
            online = node.name not in self.reader.dead
            address = cluster.addresses.get(node.name) or ""
            item = NodeFacts(
                name=node.name,
                online=online,
                address=address or None,
                links=corosync_links(cluster.corosync.get(node.name, {}), address),
                clock_offset=cluster.clock_offset(node.name) if online else None,
                **self._facts[node.name],
            )
            if node.name in failed:
                item = replace(item, network=replace(item.network, failed=tuple(failed[node.name])))
            facts.append(item)
        return {
            "node_facts": tuple(facts),
            "storage_status": tuple(item for name in sorted(self.storages) for item in self.storages[name]),
            "running": tuple(item for name in sorted(self._running) for item in self._running[name]),
        }

    # ------------------------------------------------ steps

    def _read_fact(self, node: str, part: str, path: str, parse: Callable[[Any], dict[str, Any]], probe: bool) -> None:
        answer = self.reader.get(part, f"/nodes/{node}/{path}", probe=probe)
        if answer is not None:
            self._facts[node] |= parse(answer)

    def _read_storages(self, node: str, _probe: bool) -> None:
        # Never a probe: the list of storages may take long even on a healthy node.
        rows = self.reader.get("storages", f"/nodes/{node}/storage")
        found = (parse_storage_status(node, row) for row in rows or ())
        self.storages[node] = tuple(sorted(found, key=lambda item: item.storage))

    def _read_replication_jobs(self, node: str, probe: bool) -> None:
        rows = self.reader.get("replication", f"/nodes/{node}/replication", probe=probe)
        for job in map(parse_replication_job, rows or ()):
            self.jobs[job.id] = replace(job, seen=True)

    def _qemu_versions(self, node: str) -> tuple[str, ...]:
        """Return the versions of a node's QEMU packages; empty if one is unknown."""
        packages = self._facts[node].get("packages") or {}
        return tuple(packages[name] for name in QEMU) if all(name in packages for name in QEMU) else ()

    def _read_machine_versions(self, names: list[str]) -> None:
        """Read the machine versions from one node for all that have the same packages."""
        path = f"/nodes/{names[0]}/capabilities/qemu/machines"
        answer = self.reader.get("node_facts.machines", path)
        if answer is None:
            return
        for name in names:
            self._facts[name] |= machine_fields(answer)

    def _nodes_needing_processes(
        self, alive: list[str], guests: list[Guest], configs: Mapping[int, GuestConfig]
    ) -> list[str]:
        """Return the nodes on which the machine version of running VMs can matter to a move.

        Their VMs might be too new for another node, or have a clipboard that depends on their version. A node's VMs run
        no machine version that is newer than its own QEMU, so on nodes with the oldest QEMU of the cluster every VM can
        run anywhere.
        """
        clipboard = {
            guest.node for guest in guests if guest.vmid in configs and configs[guest.vmid].clipboard is not None
        }
        qemu = {name: [version_sort_key(text) for text in self._qemu_versions(name)] for name in alive}
        oldest = min(filter(None, qemu.values()), default=None)
        return [name for name in alive if qemu[name] != oldest or name in clipboard]

    def _read_vm_processes(self, node: str) -> None:
        rows = self.reader.get("running", f"/nodes/{node}/qemu", {"full": 1})
        found = (parse_running_vm(node, row) for row in rows or ())
        self._running[node] = tuple(sorted((item for item in found if item is not None), key=lambda item: item.vmid))
