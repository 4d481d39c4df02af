# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster as a whole: nodes, membership, quorum, and access to everything that the nodes share."""

from __future__ import annotations

import datetime as dt
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from pve_lab.errors import Die
from pve_lab.faults import Faults
from pve_lab.pve import thin_pools, votes
from pve_lab.pve.formats import GuestConfig, parse_guest_config, parse_key_value, print_guest_config
from pve_lab.pve.identity import written
from pve_lab.pve.locks import Locks
from pve_lab.pve.node import Node
from pve_lab.pve.pinning import rename_cards
from pve_lab.pve.pmxcfs import Pmxcfs, VmEntry
from pve_lab.pve.pvestatd import Pvestatd
from pve_lab.pve.storage import Storages
from pve_lab.pve.tasks import Tasks
from pve_lab.pve.traits import DEFAULT, Traits
from pve_lab.pve.upgrade import boot_kernel
from pve_lab.pve.users import Users
from pve_lab.sim.engine import Engine, Sim
from pve_lab.sim.network import Network

if TYPE_CHECKING:
    from pve_lab.guests.replication.scheduler import Replication
    from pve_lab.ha.stack import HaStack

CORO_DEAD_AFTER = 7.0
"""Seconds until corosync drops a dead node (timelines 09)."""
API_AFTER = 1.5
"""Seconds from joining the cluster until pveproxy listens (timeline 12d)."""
QUORUM_WAIT = 80.0
"""Seconds for which pveproxy waits for a quorum before it listens without one (pve-cluster pvecm.pm:updatecerts)."""


class Cluster:
    """One lab.

    :ivar fs: /etc/pve. :ivar tasks: workers and their logs. :ivar storages: definitions and volumes.
    :ivar users: accounts, tokens and privileges. :ivar faults: what goes wrong on demand.
    :ivar ha, replication: the HA stack and the replication schedulers (set by the loader).
    :ivar statd: what the nodes' pvestatd told about guests and storages.
    """

    def __init__(self, engine: Engine, name: str = "lab", beside: Cluster | None = None) -> None:
        """:param beside: the first cluster of the lab, if this is the second. They share clock and network."""
        self.remote: Cluster | None = beside
        """The other cluster, to which guests can be migrated."""
        self.second = beside is not None
        if beside is not None:
            beside.remote = self
        self.engine = engine
        self.name = name
        self.on_membership: list[Callable[[Node], None]] = []
        """Called after a node joined or left the membership."""
        self.cached_quorum: dict[str, bool] = {}
        """What pvedaemon on each node last read. It only reads again when the members change (pmxcfs status.c)."""
        self.ring = 5
        """The number of corosync's ring, which grows with each change of the membership."""
        self.fs = Pmxcfs()
        self.nodes: dict[str, Node] = {}
        self.others: dict[str, Node] = {}
        """Hosts that are not part of the cluster, such as a server for offsite copies."""
        self.locks = Locks(engine)
        self.tasks = Tasks(self)
        self.network: Network = Network(engine) if beside is None else beside.network
        self.users = Users(self)
        self.storages = Storages(self)
        self.faults = Faults()
        self.ha: HaStack
        self.replication: Replication
        self.statd = Pvestatd(self)
        self.traits: dict[int, Traits] = {}
        self.file: dict[str, Any] = {}
        """Parts of the cluster file that describe behaviour rather than state, by their key (``faults``, ``ha``)."""
        self.on_change: list[Callable[[Node], None]] = []
        """Called after a node's port began or ceased to answer (power, link, pveproxy)."""

    # ------------------------------------------------------------ nodes and quorum

    def add_node(self, node: Node) -> None:
        self.nodes[node.name] = node

    def node(self, name: str) -> Node:
        """:raises Die: ``no such cluster node '<name>'``."""
        if name not in self.nodes:
            raise Die(f"no such cluster node '{name}'")
        return self.nodes[name]

    def partition(self, node: Node) -> list[Node]:
        """The nodes that ``node`` can see, itself included."""
        if not node.up or not node.member:
            return [node]
        return [other for other in self.nodes.values() if other.up and other.member]

    def quorate(self, node: Node) -> bool:
        """Whether ``node`` counts a majority of the votes."""
        return len(self.nodes) == 1 or votes.quorate(self, node)

    def cache_quorum(self) -> None:
        self.cached_quorum = {name: self.quorate(node) for name, node in self.nodes.items()}

    def sees_online(self, viewer: Node, node: Node) -> bool:
        """Whether corosync on ``viewer`` counts ``node`` as online."""
        if viewer is node:
            return True
        return viewer.member and node.member

    def check_quorum(self, node: Node) -> None:
        if not self.quorate(node):
            raise Die("cluster not ready - no quorum?")

    def changed(self, node: Node) -> None:
        """Tell those who watch a node's port, and those who send through it."""
        self.network.hold(node.pipes.values(), not node.up)
        for hook in self.on_change:
            hook(node)

    def power_off(self, node: Node) -> None:
        """Pull the plug: processes are gone at once, the cluster notices later.

        Nobody closes its connections (timeline 12c), unless its services had ended before.
        """
        node.powered = False
        self.changed(node)
        node.pipes = {}
        node.running.clear()
        node.vlan_bridges.clear()
        for task in list(self.tasks.running(node.name)):
            from pve_lab.pve.tasks import Signal

            self.tasks.signal(task, Signal.KILL)
        self._leave_later(node)

    def cut_off(self, node: Node) -> None:
        """The node loses its network but goes on running."""
        node.linked = False
        self.changed(node)
        self._leave_later(node)

    def leave(self, node: Node) -> None:
        """Its corosync ends in order, so that the others know at once."""
        self._set_member(node, False)

    def power_on(self, node: Node, boot_seconds: float | None = None) -> None:
        """Boot a node; it joins after ``boot_seconds`` (those of the node unless given).

        pveproxy waits for quorum before it listens (timeline 12g), but not for ever.
        """

        def boot() -> Sim:
            yield self.engine.sleep(node.boot_seconds if boot_seconds is None else boot_seconds)
            if node.powered:
                return
            node.kernel = boot_kernel(node)
            rename_cards(node)
            node.files = {path: text for path, text in node.files.items() if not path.startswith("/run/")}
            node.cached.clear()
            thin_pools.deactivate_all(self, node.name)
            node.powered = node.linked = node.daemon_up = True
            node.shutting_down = node.proxy_up = False
            node.daemon_starts += 1
            boot = node.boot_time = self.engine.now
            self._set_member(node, True)
            yield self.engine.sleep(API_AFTER)
            while node.boot_time == boot and not self.quorate(node) and self.engine.now < boot + QUORUM_WAIT:
                yield self.engine.sleep(API_AFTER)
            if node.powered and node.boot_time == boot:
                node.proxy_up = True
                node.proxy_starts += 1
                self.changed(node)

        self.engine.spawn(boot())

    def reconnect(self, node: Node) -> None:
        """The network of a cut-off node works again."""
        node.linked = True
        self.changed(node)
        self._set_member(node, True)

    def _leave_later(self, node: Node) -> None:
        def leave() -> Sim:
            yield self.engine.sleep(CORO_DEAD_AFTER)
            if not node.up:
                self._set_member(node, False)

        self.engine.spawn(leave())

    def _set_member(self, node: Node, member: bool) -> None:
        node.member = member
        self.ring += 4
        if member:
            votes.joined(self)
        self.cache_quorum()
        for hook in self.on_membership:
            hook(node)

    # ------------------------------------------------------------ files

    def write(self, node: Node, path: str, text: str) -> None:
        """Write a file of /etc/pve from ``node``.

        :raises Die: without quorum /etc/pve is read-only.
        """
        if not self.quorate(node):
            raise Die(f"unable to open file '/etc/pve/{path}.tmp.{node.new_pid()}' - Permission denied")
        self.fs.write(path, text)

    def write_locked(self, node: Node, path: str, text: str) -> None:
        """Write a cluster-wide file under its cfs lock (``cfs-lock 'file-storage_cfg' error: no quorum!``)."""
        self.check_cfs_lock(node, f"file-{path.rpartition('/')[2].replace('.', '_')}")
        self.fs.write(path, text)

    def check_cfs_lock(self, node: Node, name: str) -> None:
        if not self.quorate(node):
            raise Die(f"cfs-lock '{name}' error: no quorum!")

    # ------------------------------------------------------------ guests

    def guest(self, vmid: int) -> VmEntry | None:
        return self.fs.vmlist.get(vmid)

    def config(self, entry: VmEntry) -> GuestConfig:
        """The parsed configuration; do not change it, change a :meth:`GuestConfig.copy`."""
        return self.fs.parsed(entry.path, parse_guest_config)

    def config_on(self, node: Node, type: str, vmid: int) -> GuestConfig:
        """The configuration of a guest that must be on ``node``.

        :raises Die: ``Configuration file 'nodes/<n>/qemu-server/<id>.conf' does not exist``.
        """
        return self.config(self.entry_on(node, type, vmid))

    def entry_on(self, node: Node, type: str, vmid: int) -> VmEntry:
        entry = self.guest(vmid)
        if entry is None or entry.node != node.name or entry.type != type:
            path = VmEntry(vmid, node.name, type).path
            raise Die(f"Configuration file '{path}' does not exist")
        return entry

    def write_config(self, node: Node, entry: VmEntry, config: GuestConfig) -> None:
        before = self.config(entry).current.get("meta", "")
        self.write(node, entry.path, print_guest_config(written(config, before, node, entry.vmid, self.engine.now)))

    def set_lock(self, entry: VmEntry, lock: str | None) -> None:
        """Set or drop the ``lock`` property of a guest."""
        config = self.config(entry).copy()
        if lock is None:
            config.current.pop("lock", None)
        else:
            config.current["lock"] = lock
        self.write_config(self.nodes[entry.node], entry, config)

    def trait(self, vmid: int) -> Traits:
        return self.traits.get(vmid, DEFAULT)

    def is_running(self, entry: VmEntry) -> bool:
        return entry.vmid in self.nodes[entry.node].running

    # ------------------------------------------------------------ datacenter.cfg and time

    def options(self) -> dict[str, str]:
        """datacenter.cfg as raw strings."""
        return self.fs.parsed("datacenter.cfg", parse_key_value)

    def stamp(self) -> str:
        """``2026-11-23 03:57:58``: the prefix of a migration log line."""
        return self.when().strftime("%Y-%m-%d %H:%M:%S")

    def when(self) -> dt.datetime:
        return dt.datetime.fromtimestamp(self.engine.now, dt.UTC)
