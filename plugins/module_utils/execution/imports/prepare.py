# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what to do for each source: nothing, resume its import, or check and import it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

from ...api import read
from ...api.errors import Invalid, MobilityError, NotFound
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.imports import ImportFacts, judge_import
from ...model.cluster import Guest, Resources
from ...model.disk_move import FILES, StoragePlace, places
from ...model.foreign_vm import ForeignVm, ImportNote, NewVm
from ...model.guest_config import MIB
from ...model.propstring import whole
from ...model.storage import takes_disks
from ...planning.imports import new_vm
from ..locate import find_node, read_resources
from .request import ImportRequest
from .sources import FRESH, find_source, is_called, read_notes, read_source, unreadable


@dataclass(slots=True, kw_only=True)
class ImportPlan:
    """:ivar vm: what will be created; None if it has been imported before. :ivar note: of the VM that exists already.

    :ivar working: storage to which an OVA is extracted, unless it is that of the OVA.
    """

    request: ImportRequest
    source: str
    node: str
    guest: Guest | None = None
    note: ImportNote | None = None
    vm: NewVm | None = None
    working: str | None = None
    findings: list[Finding] = field(default_factory=list)

    @property
    def name(self) -> str:
        found = self.vm or self.guest
        return (found.name if found is not None else self.request.wish.name) or self.source


class ImportPlanner:
    """Plans imports one after the other, and remembers what the earlier ones need."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.seen: Resources = read_resources(session)
        self.notes, self.unread = read_notes(session, self.seen.guests)
        # Without Sys.Audit on the node, its memory is not known.
        self._free = {
            node.name: node.maxmem - node.mem if node.maxmem else None for node in self.seen.nodes if node.online
        }
        self._taken: Counter[tuple[str, str]] = Counter()
        self._planned: set[str] = set()

    def plan(self, request: ImportRequest) -> ImportPlan:
        """:raises MobilityError: the source cannot be read."""
        try:
            nodes = self._nodes(request)
            found = [find_source(self.session, nodes, wanted) for wanted in request.source]
        except MobilityError:
            # The old host may be gone for good.
            if known := self._known(lambda source: is_called(source, ", ".join(request.source))):
                return self._done(request, known)
            raise
        rows = [row for _node, row in found]
        volumes = ", ".join(str(row["volid"]) for row in rows)
        if volumes in self._planned:
            raise Invalid(f"{volumes} is in the list twice.")
        known = self._known(lambda source: source == volumes)
        if known is not None and self.notes[known.vmid].vmid is None:
            return self._done(request, known)
        node = known.node if known is not None else found[0][0]
        source = read_source(self.session, node, rows)
        return self._new(request, source, node, known)

    def _known(self, meant: Callable[[str], bool]) -> Guest | None:
        """Return the VM that was made from a source. Of several, the others are copies of the first."""
        found = sorted(vmid for vmid, note in self.notes.items() if meant(note.source))
        return self.seen.guest(found[0]) if found else None

    def _done(self, request: ImportRequest, guest: Guest) -> ImportPlan:
        note = self.notes[guest.vmid]
        return ImportPlan(request=request, source=note.source, node=guest.node, guest=guest, note=note)

    def _nodes(self, request: ImportRequest) -> list[str]:
        """Return the nodes that can import it, best first. :raises NotFound: there is none."""
        if request.node is not None:
            return [find_node(self.seen, request.node).name]
        wanted = {item.partition(":")[0] for item in request.source} | set(request.wish.storages.values())
        defined = {item.id: item for item in read.storages(self.session)}
        if missing := sorted(wanted - defined.keys()):
            raise NotFound(
                f"The storage {missing[0]} does not exist, or the user has no access to it.",
                path=f"/storage/{missing[0]}",
                privileges=["Datastore.Audit", "Datastore.AllocateSpace"],
            )
        able = [node for node in self._free if all(defined[name].on(node) for name in wanted)]
        if not able:
            raise NotFound(f"No node that is online has all of these storages: {', '.join(sorted(wanted))}.")
        return sorted(able, key=lambda node: -(self._free[node] or 0))

    def _new(self, request: ImportRequest, source: ForeignVm, node: str, known: Guest | None) -> ImportPlan:
        rows = self.session.get(f"/nodes/{node}/storage", {"format": True}, fresh=FRESH)
        there = places(rows, self.session.get("/storage", fresh=FRESH))
        vm = new_vm(source, request.wish, there)
        working = _working(request, source, there, vm)
        bridges = self.session.get(f"/nodes/{node}/network", {"type": "any_bridge"}, fresh=FRESH)
        others = [guest for guest in self.seen.named(vm.name) if known is None or guest.vmid != known.vmid]
        owner = self.seen.guest(request.vmid) if request.vmid and known is None else None
        config = self.session.get(f"{known.path}/config") if known is not None else {}
        copied = Counter[str]()
        for disk in vm.disks:
            copied[disk.storage] += disk.source.size if disk.key in config else 0
        facts = ImportFacts(
            source=source,
            vm=vm,
            node=node,
            places=there,
            taken={name: self._taken[self._key(name, node)] - copied[name] for name in vm.needs()},
            memory=self._free.get(node) if request.start or request.live else None,
            bridges=frozenset(str(row["iface"]) for row in bridges),
            unreadable=unreadable(self.session, node, source),
            working=working,
            namesake=others[0].label if others else None,
            owner=owner.label if owner is not None else None,
            unread=() if known is not None else tuple(guest.label for guest in self.unread),
        )
        return ImportPlan(
            request=request,
            source=source.source,
            node=node,
            guest=known,
            note=self.notes[known.vmid] if known is not None else None,
            vm=vm,
            working=working if working != source.source.partition(":")[0] else None,
            findings=list(judge_import(facts)) if request.preflight != "skip" else [],
        )

    def reserve(self, plan: ImportPlan) -> None:
        """Keep space and memory for a VM that will be imported."""
        if plan.vm is not None:
            self._planned.add(plan.source)
            for name, size in plan.vm.needs().items():
                self._taken[self._key(name, plan.node)] += size
            if (free := self._free.get(plan.node)) is not None:
                self._free[plan.node] = free - whole(plan.vm.settings, "memory") * MIB

    def _key(self, name: str, node: str) -> tuple[str, str]:
        """Shared storage is the same one on all nodes."""
        shared = any(item.id == name and item.shared for item in read.storages(self.session))
        return name, "" if shared else node


def _working(request: ImportRequest, source: ForeignVm, there: dict[str, StoragePlace], vm: NewVm) -> str | None:
    """Return the storage for extracting an OVA: the given one, else the first that can, from its own on."""
    if request.working or not source.archive:
        return request.working
    first = [source.source.partition(":")[0], *vm.needs()]
    able = (
        name
        for name in [*first, *sorted(there)]
        if name in there
        and there[name].type in FILES
        and there[name].active
        and "images" in takes_disks(there[name].content)
    )
    return next(able, None)
