# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out which networks nodes really have, where the list of the API leaves doubt (docs/proxmox-ve.md §5.1).

The API lists a configuration file. Migrations and guests use what the kernel has. A node whose list has all that is
needed costs nothing here. Others are asked until the doubt is gone: for their fabrics, through their shell, for recent
transfers and running guests, and last for their system report, which takes a node several seconds.
"""

from __future__ import annotations

import enum
import logging
import math
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from ...api.read import cluster_time, get_or_none
from ...api.session import Session
from ...checks.migration_network import is_in_doubt, node_network
from ...checks.network import doubtful_bridges, sample_guests_by_nic
from ...common.grouped import group_by_key
from ...model.cluster.node_facts import NodeFacts
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import parse_guest_config
from ...model.network.interfaces import parse_interfaces
from ...model.network.kernel_network import KernelLink, links_in_report, merge_with_kernel_links, parse_kernel_links
from ...model.state import ClusterState
from ..node.host import ask_nodes
from .reader import Reader
from .transfers import TransferReading

log = logging.getLogger(__name__)

LIST_ADDRESSES = ("ip", "-details", "address", "show")
FRESH = 300.0
"""Seconds for which the answer of a kernel is used, and the lack of one too."""
MOST_GUESTS = 8
"""How many configurations of a node are read in search of a guest that runs on a bridge."""
_SHELL, _REPORT = "shell", "report"


class Care(enum.Enum):
    """How far to go for a node whose list looks right. Only its kernel shows a floating address."""

    TRUST_LIST = enum.auto()
    ASK_SHELL = enum.auto()
    ASK_KERNEL = enum.auto()
    """Ask the node's kernel through the shell, or else through the system report."""


def with_network_evidence(
    session: Session,
    state: ClusterState,
    *,
    networks: Collection[str] | None = None,
    bridges: Collection[str] = (),
    nodes: Collection[str] | None = None,
    shells: Collection[str] | None = None,
    care: Care = Care.TRUST_LIST,
    guests: Iterable[Guest] | None = None,
) -> ClusterState:
    """Return the snapshot with the best evidence about its migration networks and the bridges of its guests.

    :param networks: the networks to check; None for those that datacenter.cfg sets.
    :param bridges: the bridges that are needed besides those of the snapshot's guests.
    :param nodes: the nodes that matter, None for all.
    :param shells: the nodes that may be asked by SSH; None for those that the inventory has.
    :param guests: the guests of the whole cluster, if the snapshot has only some.
    """
    if networks is None:
        networks = state.options.networks if state.options is not None else ()
    inquiry = NetworkInquiry(session, state, networks=networks, bridges=bridges, nodes=nodes)
    everyone = inquiry.open_nodes() if networks and care is not Care.TRUST_LIST else []
    if not everyone and not inquiry.nodes_worth_a_login():
        return state
    with Reader(session) as reader:
        inquiry.read_fabrics(reader)
        asked = everyone or inquiry.nodes_worth_a_login()
        inquiry.ask_shells([name for name in asked if shells is None or name in shells])
        if care is Care.ASK_KERNEL:
            inquiry.read_reports(reader, inquiry.open_nodes())
        elif care is Care.ASK_SHELL:
            inquiry.read_reports(reader, inquiry.nodes_in_doubt())
        inquiry.read_transfers(reader)
        inquiry.read_running_guests(reader, state.guests if guests is None else guests)
        inquiry.read_reports(reader, inquiry.nodes_in_doubt())
    return inquiry.state


def bridges_of(session: Session, node: str, needed: Collection[str], fresh: float = 0.0) -> frozenset[str]:
    """Return the bridges and VNets of a node. Its kernel is asked if the API does not list all that are needed."""
    rows = session.get(f"/nodes/{node}/network", {"type": "any_bridge"}, fresh=fresh) or ()
    listed = frozenset(str(row["iface"]) for row in rows)
    state = ClusterState(parts=("node_facts",), node_facts=(NodeFacts(node, interfaces=()),))
    return listed | with_network_evidence(session, state, bridges=set(needed) - listed).bridges[node]


class NetworkInquiry:
    """Asks nodes which addresses and bridges they really have.

    Each step asks the nodes that are still in doubt, and adds the answers to ``state``. A failed step adds none.
    """

    def __init__(
        self,
        session: Session,
        state: ClusterState,
        *,
        networks: Collection[str],
        bridges: Collection[str],
        nodes: Collection[str] | None,
    ) -> None:
        self.state = state
        self._session = session
        self._networks = networks
        self._needed = set(bridges) - {vnet.name for vnet in state.vnets}
        self._nodes = nodes
        self._samples = sample_guests_by_nic(state)

    # ------------------------------------------------ who is asked

    def open_nodes(self) -> list[str]:
        """Return the online nodes whose interfaces are not yet known from their kernel."""
        return [facts.name for facts in self._unverified_facts()]

    def nodes_in_doubt(self) -> list[str]:
        """Return the nodes that may lack an address, or something that a running guest needs."""
        return [
            facts.name
            for facts in self._unverified_facts()
            if self._may_lack_address(facts) or self._bridges_in_doubt(facts.name)
        ]

    def nodes_worth_a_login(self) -> list[str]:
        """Return the nodes in doubt, also for a stopped guest, and those with pending network changes."""
        return [
            facts.name
            for facts in self._unverified_facts()
            if facts.network.pending
            or self._may_lack_address(facts)
            or self._unlisted_bridges(facts.name)
            or doubtful_bridges(self.state, self._samples, facts.name)
        ]

    def _unverified_facts(self) -> list[NodeFacts]:
        """Return the facts of the online nodes whose interfaces are not yet known from their kernel."""
        found = []
        for facts in self.state.node_facts:
            if not facts.online or facts.interfaces is None or facts.network.from_kernel:
                continue
            is_wanted = self._nodes is None or facts.name in self._nodes
            if is_wanted and self.state.knows("node_facts.interfaces", facts.name):
                found.append(facts)
        return found

    def _may_lack_address(self, facts: NodeFacts) -> bool:
        return any(is_in_doubt(network, node_network(facts)) for network in self._networks)

    def _bridges_in_doubt(self, node: str) -> set[str]:
        """Return the bridges that are needed, also by running guests, and that a node may lack."""
        running = [guest for guest in self._samples if guest.status != "stopped"]
        return doubtful_bridges(self.state, running, node) | self._unlisted_bridges(node)

    def _unlisted_bridges(self, node: str) -> set[str]:
        return self._needed - self.state.bridges[node] if self._needed else set()

    # ------------------------------------------------ steps

    def read_fabrics(self, reader: Reader) -> None:
        """Add the addresses of SDN fabrics for the nodes that may lack an address.

        Releases before 9.0 refuse the request. A fabric is hidden without SDN.Audit on /sdn/fabrics.
        """
        found: dict[str, tuple[str, ...]] = {}

        def read(node: str) -> None:
            listed = parse_interfaces(get_or_none(reader.session(), f"/nodes/{node}/network", {"type": "fabric"}) or ())
            found[node] = tuple(prefix for item in listed if item.type == "fabric" for prefix in item.addresses)

        reader.each([partial(read, facts.name) for facts in self._unverified_facts() if self._may_lack_address(facts)])
        self._add_evidence("fabrics", found)

    def ask_shells(self, nodes: Collection[str]) -> None:
        """Add the interfaces that the kernels of the nodes report through their shells."""
        due = self._not_asked_lately(_SHELL, nodes)
        texts = dict(ask_nodes(self._session, due, lambda host, _node: host.read(*LIST_ADDRESSES)))
        for node in due:
            self._cache_links(_SHELL, node, parse_kernel_links(texts.get(node, "")))
        self._add_kernel_links(_SHELL, nodes)

    def read_reports(self, reader: Reader, nodes: Collection[str]) -> None:
        """Add the interfaces that the system reports of the nodes list.

        The report needs Sys.Audit on the node. Only its list of interfaces is kept.
        """

        def read(node: str) -> None:
            report = str(get_or_none(reader.session_for_one_try(), f"/nodes/{node}/report") or "")
            self._cache_links(_REPORT, node, links_in_report(report))

        reader.each([partial(read, node) for node in self._not_asked_lately(_REPORT, nodes)])
        self._add_kernel_links(_REPORT, nodes)

    def read_transfers(self, reader: Reader) -> None:
        """Add the addresses at which recent transfers have reached the nodes that may lack one."""
        targets = [facts.name for facts in self._unverified_facts() if self._may_lack_address(facts)]
        if not targets:
            return
        now = self.state.collected_at or cluster_time(self._session, None)
        if now is None:
            return
        transfers = TransferReading(reader, targets, now)
        transfers.read(online={node.name for node in self.state.nodes if node.online})
        self._add_evidence("reached", group_by_key(sorted(transfers.reached)))

    def read_running_guests(self, reader: Reader, guests: Iterable[Guest]) -> None:
        """Add the unlisted bridges that running guests use, and which therefore exist."""
        running = group_by_key((guest.node, guest) for guest in guests if guest.running)
        found: dict[str, set[str]] = {}

        def search(node: str, wanted: set[str]) -> None:
            configs = {guest: self.state.config(guest.vmid) for guest in running.get(node, ())}
            used = {nic.bridge for config in configs.values() if config is not None for nic in config.nics}
            unread = [guest for guest, config in configs.items() if config is None]
            for guest in unread[:MOST_GUESTS]:
                if wanted <= used:
                    break
                if answer := get_or_none(reader.session(), f"{guest.path}/config", {"current": 1}):
                    used |= {nic.bridge for nic in parse_guest_config(guest.vmid, guest.type, node, answer).nics}
            found[node] = {name for name in wanted if name in used and self.state.interface(node, name) is None}

        reader.each(
            [partial(search, node, wanted) for node in self.open_nodes() if (wanted := self._bridges_in_doubt(node))]
        )
        self._add_evidence("used_bridges", found)

    # ------------------------------------------------ answers

    def _not_asked_lately(self, way: str, nodes: Collection[str]) -> list[str]:
        known, now = self._session.kernel_links, self._session.clock.monotonic()
        due = []
        for node in nodes:
            asked_at, _links = known.get((way, node), (-math.inf, ()))
            if now - asked_at > FRESH:
                due.append(node)
        return due

    def _cache_links(self, way: str, node: str, links: tuple[KernelLink, ...]) -> None:
        log.debug("the %s of %s shows %d network interfaces", way, node, len(links))
        self._session.kernel_links[way, node] = self._session.clock.monotonic(), links

    def _add_kernel_links(self, way: str, nodes: Collection[str]) -> None:
        """Put the cached interfaces of each node's kernel into ``state``."""
        vnets = {vnet.name for vnet in self.state.vnets}
        changed = {}
        for facts in self._unverified_facts():
            if facts.name in nodes and (links := self._session.kernel_links[way, facts.name][1]):
                changed[facts.name] = _with_kernel_links(facts, links, vnets)
        self._replace_facts(changed)

    def _add_evidence(self, field: str, found: Mapping[str, Iterable[str]]) -> None:
        """Set one field of the network evidence of each node for which something was found."""
        changed = {}
        for facts in self._unverified_facts():
            if values := tuple(sorted(found.get(facts.name, ()))):
                evidence: dict[str, Any] = {field: values}
                changed[facts.name] = replace(facts, network=replace(facts.network, **evidence))
        self._replace_facts(changed)

    def _replace_facts(self, changed: Mapping[str, NodeFacts]) -> None:
        if changed:
            facts = tuple(changed.get(item.name, item) for item in self.state.node_facts)
            self.state = replace(self.state, node_facts=facts)


def _with_kernel_links(facts: NodeFacts, links: Collection[KernelLink], vnets: Collection[str]) -> NodeFacts:
    """Return a node's facts with the interfaces of its kernel, and the addresses not in effect."""
    listed = facts.interfaces or ()
    present = {address.partition("/")[0] for link in links for address in link.interface.addresses}
    configured = {address.partition("/")[0] for item in listed if item.active for address in item.addresses}
    unapplied = tuple(sorted(configured.union(facts.network.unapplied) - present))
    evidence = replace(facts.network, from_kernel=True, unapplied=unapplied)
    return replace(facts, interfaces=merge_with_kernel_links(listed, links, vnets), network=evidence)
