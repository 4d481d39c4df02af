# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Can any node fail? Where the running guests of each node would start again, and what would be lost.

The HA manager acts first: it places its guests by rules and load, without a look at copies and free memory
(docs/proxmox-ve.md §7.9). The others are placed as an operator would: on the newest copy, where there is memory.
"""

from __future__ import annotations

import enum
from collections import ChainMap, Counter
from collections.abc import Iterator, Mapping, MutableMapping, Sequence
from dataclasses import dataclass, field, replace

from ...checks.finding import Finding
from ...checks.node_failure import (
    CEPH_HEALTH,
    CEPH_REDUNDANCY,
    CHANGE_RULE,
    COPY_DATA,
    LIMIT_HA,
    NO_ROOM,
    NO_START,
    OTHER_SERVER,
    PROVIDE,
    UNKNOWN,
    ceph_hang_finding,
    no_quorum_finding,
    not_restarted_finding,
)
from ...checks.replication import longest_interval
from ...common.grouped import group_by_key
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import allowed_nodes
from ...model.ha.manager import HaStatus
from ...model.software.release import parse_version
from ...model.state import ClusterState
from ...model.verdicts.storage_servers import storages_with_disks
from ..placement.affinity import Affinity, is_running
from ..placement.capacity import Ledger, ResourceNeed
from ..placement.moves import MoveBuilder
from .ceph import CephLoss
from .copies import Starts
from .loss import Outlook, Outlooks


class RestartFate(enum.Enum):
    """Whether a guest would start on another node after its own has failed.

    ``NO_ROOM``: it could start, but the node lacks the memory or the mapped devices for all guests there.
    """

    STARTS = "starts"
    NO_ROOM = "no_room"
    CANNOT_START = "cannot_start"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Restart:
    """A guest after the failure of its node. ``loss`` is in seconds of work; None if unknown or without a start."""

    guest: Guest
    by_ha: bool
    fate: RestartFate
    target: str | None = None
    loss: int | None = None
    why: str = ""
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class NodeFailure:
    """What would happen to the quorum and the running guests if one node failed.

    :ivar quorate: whether the other nodes keep the quorum; None if that depends on a QDevice whose state is unknown.
    :ivar hanging: the running guests of other nodes whose disks on Ceph hang or may hang, by the reason.
    """

    node: str
    quorate: bool | None
    restarts: tuple[Restart, ...]
    hanging: Mapping[CephLoss, Sequence[Guest]] = field(default_factory=dict)

    def findings(self) -> Iterator[Finding]:
        """Yield findings for a lost quorum, and for the guests that would hang or not be restarted."""
        for loss, guests in self.hanging.items():
            yield ceph_hang_finding(self.node, guests, loss.why, certain=loss.certain)
        if self.quorate is not True and self.restarts:
            yield no_quorum_finding(self.node, certain=self.quorate is False)
        for fate, kind in (
            (RestartFate.CANNOT_START, NO_START),
            (RestartFate.NO_ROOM, NO_ROOM),
            (RestartFate.UNKNOWN, UNKNOWN),
        ):
            found = [item for item in self.restarts if item.fate is fate]
            if found and self.quorate is not False:
                usual = COPY_DATA if kind is NO_START else kind.remedy
                remedies = dict.fromkeys(item.remedy or usual for item in found)
                yield not_restarted_finding(
                    kind, self.node, [(item.guest, item.why) for item in found], "; ".join(remedies)
                )


@dataclass(slots=True)
class _SurvivingNodes:
    """The other nodes while guests are placed on them.

    :ivar where: the nodes of each running guest, by VMID.
    """

    online: frozenset[str]
    state: ClusterState
    ledger: Ledger
    busy: Counter[str]
    where: MutableMapping[int, set[str]] = field(default_factory=dict)

    def need(self, guest: Guest) -> ResourceNeed:
        """Return the memory and devices that a guest needs to start."""
        return ResourceNeed.to_start(guest, self.state.config(guest.vmid))

    def put(self, guest: Guest, node: str) -> None:
        """Place a guest on a node, and count its resources there."""
        self.ledger.take(node, self.need(guest))
        self.busy[node] += 1
        self.where[guest.vmid] = {node}

    def take_away(self, guest: Guest, node: str) -> None:
        """Release the resources that a guest was counted with on a node."""
        self.ledger.give(node, self.need(guest))
        self.busy[node] -= 1


class NodeFailures:
    """Simulates the failure of single nodes, by the snapshot of ``movers``."""

    def __init__(self, movers: MoveBuilder) -> None:
        state = self._state = movers.state
        self._outlooks = Outlooks(state.at_next_start(), state.collected_at, Starts(state, movers), trust_jobs=True)
        self._affinity = Affinity.of(state)
        self._ledger = Ledger.of(state, movers.options.thresholds)
        self._ledger.relaxed = True
        self._where = {guest.vmid: {guest.node} for guest in state.guests if is_running(guest)}
        self._by_storages = group_by_key(
            (storages_with_disks(state, guest), guest) for guest in state.guests if is_running(guest)
        )
        ha = state.ha or HaStatus()
        facts = state.facts(ha.master or "")
        # Since 9.2 the HA manager also counts guests that it does not manage.
        all_count = parse_version(facts.version if facts is not None else state.version) >= (9, 2)
        self._busy = Counter(
            guest.node for guest in state.guests if is_running(guest) and (all_count or state.ha_resource(guest.sid))
        )
        self._busy.update(service.target for service in ha.services.values() if service.target)

    def of(self, node: str) -> NodeFailure:
        """Return what would happen to the running guests of a node if it failed."""
        others = [item for item in self._state.nodes if item.online and item.name != node]
        votes, spare = self._state.voting, self._state.spare_votes([node])
        needs_qdevice = not votes.known and spare == -1 and votes.expected % 2 == 0
        items = [self._outlooks.unjudged(guest) for guest in self._state.guests_on(node) if is_running(guest)]
        if spare < 0 and not needs_qdevice:
            why = f"the other nodes have no quorum ({votes.tally(self._state.offline | {node})})"
            lost = (Restart(item.guest, item.ha.starts, RestartFate.CANNOT_START, why=why) for item in items)
            return NodeFailure(node, False, tuple(lost), hanging=self._hanging_guests(node))
        cluster = _SurvivingNodes(
            frozenset(item.name for item in others if not item.maintenance),
            state=self._state,
            ledger=self._ledger.copy(),
            busy=Counter(self._busy),
            where=ChainMap({item.guest.vmid: set() for item in items}, self._where),
        )
        managed = sorted((item for item in items if item.ha.starts), key=lambda item: item.guest.sid)
        found = self._simulate_ha_recovery(managed, cluster)
        # Those that can start on few nodes come first, then the largest.
        rest = sorted(
            (item for item in items if not item.ha.starts),
            key=lambda item: (item.data == "shared", -item.guest.maxmem, item.guest.vmid),
        )
        found += [self._simulate_manual_start(item, cluster) for item in rest]
        found.sort(key=lambda item: item.guest.vmid)
        return NodeFailure(node, None if needs_qdevice else True, tuple(found), hanging=self._hanging_guests(node))

    def _hanging_guests(self, node: str) -> Mapping[CephLoss, Sequence[Guest]]:
        """Return the running guests of other nodes that Ceph may not serve without this node, by the reason."""
        return group_by_key(
            (loss, guest)
            for storages, guests in self._by_storages.items()
            if (loss := self._outlooks.ceph.worst(node, storages)) is not None
            for guest in guests
            if guest.node != node
        )

    # ------------------------------------------------ by the HA manager

    def _simulate_ha_recovery(self, items: list[Outlook], cluster: _SurvivingNodes) -> list[Restart]:
        """Return where HA would restart each guest, and whether it would start there.

        All get a node, and then those that do not start there get another one, as often as they may.
        """
        found: dict[int, Restart] = {}
        tried: dict[int, list[str]] = {}
        while items:
            again = []
            for item in items:
                guest, earlier_nodes = item.guest, tried.setdefault(item.guest.vmid, [])
                node = self._node_chosen_by_ha(guest, cluster, earlier_nodes)
                if node is None:
                    why = "no HA rule allows another node that is online"
                    stuck = Restart(guest, True, RestartFate.CANNOT_START, why=why, remedy=CHANGE_RULE)
                    found.setdefault(guest.vmid, stuck)
                    continue
                if earlier_nodes:
                    cluster.take_away(guest, earlier_nodes[-1])
                found[guest.vmid] = self._judge_start_on(item, node, cluster, by_ha=True)
                cluster.put(guest, node)
                earlier_nodes.append(node)
                resource = self._state.ha_resource(guest.sid)
                # Without a resource manager no start fails, so HA tries no other node.
                failed = found[guest.vmid].fate is RestartFate.CANNOT_START and node not in item.ha.without_lrm
                if failed and resource and len(earlier_nodes) <= resource.max_relocate and self._has_data(item, node):
                    again.append(item)
            items = again
        return list(found.values())

    def _has_data(self, item: Outlook, node: str) -> bool:
        """Return whether a node has the guest's data.

        If it does not, HA cannot move the guest on from there either.
        """
        if item.data == "copied":
            return any(copy.node == node and copy.last_sync and not copy.start.missing for copy in item.copies)
        config = self._state.config(item.guest.vmid)
        found = [self._state.storage(name) for name in config.storages] if config is not None else []
        return item.data == "shared" and all(storage is not None and storage.on(node) for storage in found)

    def _node_chosen_by_ha(self, guest: Guest, cluster: _SurvivingNodes, tried: list[str]) -> str | None:
        """Return the node that the HA manager chooses: by rules about nodes, then about guests, then by load."""
        affinity, vmid = self._affinity, guest.vmid
        # A recovery goes by priority, also for a guest without failback.
        allowed = allowed_nodes(self._state.rules_of(guest.sid), cluster.online, failback=True)
        with_rivals = {node for other in affinity.apart.get(vmid, ()) for node in cluster.where.get(other, ())}
        nodes = set(allowed) - set(tried) - with_rivals
        partners = Counter(
            node for other in affinity.partner_group(vmid) for node in cluster.where.get(other, ()) if node in nodes
        )
        if partners:
            nodes = {min(partners, key=lambda node: (-partners[node], node))}
        basic = self._state.options is None or self._state.options.crs == "basic"
        need = ResourceNeed(guest.maxmem)
        return min(
            nodes,
            key=lambda node: (cluster.busy[node] if basic else cluster.ledger.load(node, need), node),
            default=None,
        )

    # ------------------------------------------------ by an operator

    def _simulate_manual_start(self, item: Outlook, cluster: _SurvivingNodes) -> Restart:
        """Place a guest without HA on the best node on which it starts and fits, or say why none does."""
        need = cluster.need(item.guest)
        nodes = sorted(cluster.online, key=lambda node: (cluster.ledger.load(node, need), node))
        if item.copies:
            copies = sorted(item.copies, key=lambda copy: -(copy.last_sync or 0))
            nodes = [copy.node for copy in copies if copy.node in cluster.online]
        elif item.data == "shared":
            nodes = [node for node in nodes if self._has_data(item, node)] or nodes[:1]
        fate = RestartFate.UNKNOWN if item.data == "unknown" else RestartFate.CANNOT_START
        best = Restart(item.guest, False, fate, why=item.nowhere or "no node that could start it is online")
        if item.nowhere is not None:
            return replace(best, remedy=_storage_remedy(item))
        for node in nodes:
            if best.fate is RestartFate.NO_ROOM and not cluster.ledger.fits(node, need):
                # Judging the start on each of many full nodes would take long, and change nothing.
                continue
            found = self._judge_start_on(item, node, cluster, by_ha=False)
            if found.fate is RestartFate.STARTS or found.why == item.ceph_doubt:
                # A doubt about Ceph is the same on each node.
                best = found
                break
            if found.fate is best.fate is RestartFate.UNKNOWN:
                # What cannot be read of two nodes can hardly be read of the others.
                break
            if not best.target or (best.fate is RestartFate.CANNOT_START and found.fate is not best.fate):
                best = found
        if best.fate is RestartFate.STARTS and best.target:
            cluster.put(item.guest, best.target)
        return best

    # ------------------------------------------------ on a node

    def _judge_start_on(self, item: Outlook, node: str, cluster: _SurvivingNodes, by_ha: bool) -> Restart:
        """Return whether a guest would start and fit on one node, and what it would lose."""
        guest, ledger = item.guest, cluster.ledger
        why, certain, loss = self._start_problem(item, node)
        remedy = ""
        if why and certain:
            fate, remedy = RestartFate.CANNOT_START, self._remedy(item, node, by_ha)
        elif why:
            fate = RestartFate.UNKNOWN
        elif not ledger.fits(node, cluster.need(guest)):
            fate, why = RestartFate.NO_ROOM, ledger.shortage(node, cluster.need(guest))
        elif item.ceph_doubt:
            fate, why, remedy = RestartFate.UNKNOWN, item.ceph_doubt, CEPH_HEALTH
        else:
            fate = RestartFate.STARTS
        return Restart(guest, by_ha, fate, target=node, loss=loss, why=why, remedy=remedy)

    def _remedy(self, item: Outlook, node: str, by_ha: bool) -> str:
        """Return the remedy for a guest that cannot start on a node.

        Only a guest whose data is missing on the node is helped by a copy.
        """
        if remedy := _storage_remedy(item):
            return remedy
        if by_ha and (silent := self._outlooks.starts.without_lrm(node)):
            return silent.remedy
        has_data = item.data == "shared" or (not item.lost and self._has_data(item, node))
        remedy = PROVIDE if has_data else COPY_DATA
        return f"{remedy}, or {LIMIT_HA}" if by_ha and item.nowhere is None and not item.lost else remedy

    def _start_problem(self, item: Outlook, node: str) -> tuple[str, bool, int | None]:
        """Return why a guest does not start on a node, whether that is certain, and the seconds lost."""
        if item.nowhere is not None:
            return item.nowhere, item.data != "unknown", None
        if item.lost:
            lost = item.lost[0]
            return f"{lost.disk.key} is only on {item.guest.node} and is not copied ({lost.cause})", True, None
        if item.data == "shared":
            start = self._outlooks.starts.on(item.guest, node)
            return "; ".join(start.problems), bool(start.hindrances), 0
        copy = next((copy for copy in item.copies if copy.node == node), None)
        if copy is None:
            return f"{node} has no copy of its disks", True, None
        now, last = self._state.collected_at, copy.last_sync
        # The copy can be newer than the snapshot, but what was written since is still lost. The node can fail at any
        # time, also just before the next run.
        loss = max(1, now - last, longest_interval(copy.replica.job, now)) if now and last else None
        return copy.problem or "", last == 0 or bool(copy.start.missing or copy.start.hindrances), loss


def _storage_remedy(item: Outlook) -> str:
    """Return the remedy for a guest whose shared storage fails with its node; empty for other guests."""
    if item.unserved:
        return OTHER_SERVER
    return CEPH_REDUNDANCY if item.ceph is not None and item.ceph.certain else ""
