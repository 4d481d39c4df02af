# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``failover_drill``: start guests from clones of their replicas, in their order, and report which of them boot."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...api import read
from ...api.errors import ApiError, Invalid, MobilityError
from ...api.read import cluster_time
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.propstring import parse_bool, parse_int
from ...common.quantity import format_count, format_duration, format_short_list, format_size, singular_or_plural
from ...inputs.guests import single_guests
from ...model.cluster.resources import Guest, Resources
from ...model.cluster.thresholds import Thresholds
from ...model.guests.tags import rank_by_tags
from ...model.storage.storages import Storage
from ...planning.failover.drill import DrillGuest, clone_lifetimes, first_vmid_within, plan_drill_guest, worst_age
from ...work.engine import WorkGroup, poll_until_over
from ...work.report import Report, Row, label_of
from ...work.steps import StepRunner, Steps
from ..guest.proofs import Proofs
from ..locate import find_guest, read_resources
from ..node.host import Host
from ..power.reading import POLL
from ..rights import read_rights, require_privileges
from ..selector import Selector
from ..snapshot.networks import bridges_of
from .drill_guest import GuestDrill, describe_drill_result, job_with_best_copy
from .drill_replication import catch_up
from .drill_steps import Site

FIRST_VMID = 9_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class DrillRequest:
    """The options of ``failover_drill``.

    :ivar guests: IDs and names, or a selector.
    :ivar bridge: the bridge for the temporary guests; None for no network.
    :ivar boot_order: tags, in the order in which their guests are started.
    :ivar proof: a port, or a command that must succeed in each guest.
    :ivar timeout: seconds for a guest to boot.
    :ivar first_vmid: the number that is added to a guest's VMID to give that of its temporary guest.
    """

    guests: Any
    bridge: str | None = None
    boot_order: tuple[str, ...] = ()
    proof: str = ""
    proof_by_tag: Mapping[str, str] = field(default_factory=dict)
    parallel: int = 4
    timeout: float = 300.0
    first_vmid: int = FIRST_VMID

    def proof_of(self, guest: Guest) -> str:
        return Proofs(self.proof, self.proof_by_tag).for_tags(guest.tags)

    def turn_of(self, item: DrillGuest) -> int:
        """Return the guest's place in the start order: by its tags, otherwise by its startup option."""
        return rank_by_tags(self.boot_order, item.guest.tags) if self.boot_order else item.order


@dataclass(slots=True, kw_only=True)
class Drill:
    """Run the drills of many guests, in their boot order and within the memory of their nodes.

    What an earlier drill has left is removed first. See :class:`Work`.

    :ivar free: bytes of memory that temporary guests may take, by node.
    :ivar left: sentences on what could not be removed, or does not work again.
    """

    parallel: int
    free: Mapping[str, int]
    queue: list[GuestDrill]
    group: WorkGroup[str, StepRunner]
    started: list[GuestDrill] = field(default_factory=list)
    left: list[str] = field(default_factory=list)

    @property
    def over(self) -> bool:
        return not self.queue and not self.group.items

    def pause(self) -> float:
        """Return the seconds until the next poll."""
        return self.group.pause(POLL)

    def rows(self) -> Iterator[Row]:
        """Yield a row of progress for each guest that is booting."""
        for trial in self.started:
            guest, node = trial.item.guest, trial.item.node
            if not trial.known:
                yield {"vmid": guest.vmid, "name": guest.name, "state": "booting", "doing": f"booting on {node}"}

    def poll(self) -> None:
        """Advance the running drills, start those whose turn has come, and release all at the end."""
        for path, _lane, error in self.group.poll():
            if error is not None:
                self.left.append(f"{path} was not removed: {error.message} Run this again to remove it.")
        if self.group.items and not self.started:
            return
        booting = [trial for trial in self.started if not trial.known]
        turn = min((trial.turn for trial in (*booting, *self.queue)), default=0)
        for trial in [trial for trial in self.queue if trial.turn == turn]:
            if len(booting) < self.parallel and self._check_memory(trial):
                self.queue.remove(trial)
                self.started.append(trial)
                booting.append(trial)
                self.group.add(trial.item.path, StepRunner(trial.steps()))
        if not self.queue and all(trial.known for trial in booting):
            for trial in self.started:
                trial.release = True

    def _check_memory(self, trial: GuestDrill) -> bool:
        """Return whether the temporary guest fits into its node's memory now; fail it if it never will.

        Guests that are running must keep their memory.
        """
        item = trial.item
        active = (other for other in self.started if not other.gone and other.item.path in self.group.items)
        on_node = [other for other in active if other.item.node == item.node]
        free = self.free[item.node] - sum(other.item.memory for other in on_node)
        if item.memory > free and not any(other.release for other in on_node):
            self.queue.remove(trial)
            trial.end(
                "failed",
                f"It needs {format_size(item.memory)} of memory, but only {format_size(max(0, free))} are free.",
            )
        return item.memory <= free


def run(
    session: Session, request: DrillRequest, report: Report, host: Host | None, check: bool = False
) -> dict[str, Any]:
    """Start the guests from clones of their replicas, and return the result of ``failover_drill``."""
    if host is None:
        raise Invalid("failover_drill needs api_host (or PROXMOX_HOST), also when it runs on a node.")
    rights = read_rights(session)
    require_privileges(rights, ["failover_drill"], "to start temporary guests")
    seen = read_resources(session)
    allowed = _read_allowed_vmids(session)
    request = _with_allowed_first_vmid(request, allowed, seen.guests)
    guests = _select_guests(seen, request)
    now = cluster_time(session, None)
    here = host.prove(session, None)
    epoch = None if now is None else now - session.clock.monotonic()
    site = Site(session=session, host=host, here=here, epoch=epoch, allowed_vmids=allowed)
    free = _free_memory(seen, request.first_vmid)
    storages = read.storages(session)
    found = [_prepare(site, guest, request=request, storages=storages, nodes=free, report=report) for guest in guests]
    rows = [row for row, _trial in found]
    trials = [trial for _row, trial in found if trial is not None]
    _require_isolated_bridge(session, request, trials)
    asked = [trial for trial in trials if trial.item.guest.type == "qemu" and (trial.proof or trial.item.agent)]
    uses = {"failover_drill.proof" if trial.proof else "failover_drill.agent" for trial in asked}
    require_privileges(rights, sorted(uses), "to see whether VMs have booted")
    removed: list[str] = []
    drill = Drill(parallel=request.parallel, free=free, queue=list(trials), group=WorkGroup(session.clock))
    pauses = _warn_of_stale_copies(request, trials)
    if not check:
        for text in pauses:
            report.say(f"  {text}", "yellow")
        originals = {guest.vmid + request.first_vmid: guest for guest in seen.guests}
        for guest in seen.guests:
            if guest.vmid > request.first_vmid and guest.node in free:
                drill.group.add(
                    guest.path,
                    StepRunner(_remove_leftover_guest(site, guest, originals.get(guest.vmid), removed, drill.left)),
                )
        poll_until_over(drill, session.clock, None, report)
    for trial in trials:
        if trial.replication is not None and trial.replication.problem:
            drill.left.append(f"{trial.item.guest.label}: after the drill, replication is {trial.replication.words}")
    for row in rows:
        row["result"] = describe_drill_result(row)
    return {
        "changed": bool(removed),
        "guests": rows,
        "removed": removed,
        "problems": [f"{label_of(row)}: {row['result']}" for row in rows if row["problem"]] + drill.left,
        "summary": _summary(rows),
        "warnings": pauses if check else [],
    }


def _read_allowed_vmids(session: Session) -> range | None:
    """Return the range that ``next-id`` enforces for new guests; None if there is none, or it cannot be read."""
    limits: Mapping[str, Any] = {}
    with ignoring(ApiError):
        limits = read.datacenter_options(session).get("next-id") or {}
    if not parse_bool(limits.get("enforce")):
        return None
    return range(parse_int(limits, "lower", 100), parse_int(limits, "upper", 1_000_000))


def _with_allowed_first_vmid(request: DrillRequest, allowed: range | None, guests: Collection[Guest]) -> DrillRequest:
    """Return the request with another ``first_vmid`` if it has the default, and that is not allowed."""
    if allowed is None or request.first_vmid != FIRST_VMID or FIRST_VMID in allowed:
        return request
    return replace(request, first_vmid=first_vmid_within(allowed, guests) or FIRST_VMID)


def _require_allowed_vmid(guest: Guest, vmid: int, allowed: range | None) -> None:
    """Refuse a VM whose temporary ID Proxmox VE would refuse. Containers are not created through the API."""
    if guest.type == "qemu" and allowed is not None and vmid not in allowed:
        raise Invalid(
            f"The datacenter's next-id only allows IDs from {allowed.start} to {allowed.stop - 1}, not {vmid}: raise"
            " its upper limit, or choose another first_vmid."
        )


def _warn_of_stale_copies(request: DrillRequest, trials: Collection[GuestDrill]) -> list[str]:
    """Note in each row how old its copy can get, and return a warning if any can get older than usual."""
    together = request.bridge is not None
    turns = (trial.turn for trial in trials)
    cloned = clone_lifetimes(turns, parallel=request.parallel, timeout=request.timeout, together=together)
    for trial in trials:
        trial.row["worst_age_s"] = worst_age(trial.job, cloned[trial.turn])
    ages = {trial.item.guest.label: trial.row["worst_age_s"] for trial in trials if trial.row["worst_age_s"]}
    if not ages:
        return []
    labels = list(ages)
    oldest = format_duration(max(ages.values()))
    copies = f"{singular_or_plural(labels, 'its copy', 'their copies')} can get up to {oldest} old"
    return [
        (
            f"Replication of {format_short_list(labels)} can fail during the drill, and {copies}. It is run again"
            " afterwards."
        )
    ]


def _remove_leftover_guest(
    site: Site, guest: Guest, original: Guest | None, removed: list[str], left: list[str]
) -> Steps:
    """Remove a guest if a drill has left it, and let the job that it has stopped catch up."""
    if not (yield from site.remove(guest.path)):
        return
    removed.append(guest.path.removeprefix("/nodes/"))
    jobs = yield from site.ask(read.replication_jobs, site.session)
    if original is not None and any(job.guest == original.vmid and job.target == guest.node for job in jobs):
        replication = yield from catch_up(site, original, guest.node, None)
        if replication.problem:
            left.append(f"{original.label}: after an earlier drill, replication is {replication.words}")


def _prepare(
    site: Site, guest: Guest, *, request: DrillRequest, storages: list[Storage], nodes: Collection[str], report: Report
) -> tuple[dict[str, Any], GuestDrill | None]:
    """Return the row of a guest in the result, and its drill unless that is impossible. Two requests."""
    row: dict[str, Any] = {"vmid": guest.vmid, "name": guest.name, "state": "planned", "left_out": []}
    row |= dict.fromkeys(("node", "problem", "proof", "boot_s", "last_sync", "age_s", "worst_age_s", "replication"))
    try:
        _require_allowed_vmid(guest, request.first_vmid + guest.vmid, site.allowed_vmids)
        job = job_with_best_copy(site.session, guest, nodes)
        item = plan_drill_guest(
            guest,
            site.session.get(f"{guest.path}/config", {"current": True}),
            vmid=request.first_vmid + guest.vmid,
            node=job.target,
            storages=storages,
            bridge=request.bridge,
        )
    except MobilityError as error:
        return row | {"state": "failed", "problem": error.message}, None
    row |= {"node": item.node, "left_out": list(item.left_out)}
    row |= {"last_sync": job.last_sync, "age_s": site.age(job.last_sync)}
    trial = GuestDrill(
        site=site,
        item=item,
        proof=request.proof_of(guest),
        timeout=request.timeout,
        row=row,
        report=report,
        turn=request.turn_of(item),
        release=request.bridge is None,
        job=job,
    )
    return row, trial


def _select_guests(seen: Resources, request: DrillRequest) -> list[Guest]:
    """Return the selected guests, without templates and temporary guests.

    :raises MobilityError: a guest does not exist, or nothing is selected.
    """
    if (singles := single_guests(request.guests)) is not None:
        found = [find_guest(seen, name) for name in singles]
    else:
        found = list(Selector.from_options(request.guests).chosen(seen.guests))
    found = [guest for guest in found if not guest.template and guest.vmid < request.first_vmid]
    if not found:
        raise Invalid("guests selects no guest: give IDs, names, or for example {tags: [db]}.")
    return found


def _free_memory(seen: Resources, first_vmid: int) -> dict[str, int]:
    """Return what each node that is online has not assigned to running guests, less a reserve for itself."""
    share = 1 - Thresholds().memory_headroom / 100
    free = {node.name: int(node.maxmem * share) for node in seen.nodes if node.online}
    for guest in seen.guests:
        if guest.node in free and guest.running and guest.vmid < first_vmid:
            free[guest.node] -= guest.maxmem
    return free


def _require_isolated_bridge(session: Session, request: DrillRequest, trials: Collection[GuestDrill]) -> None:
    """Check that the drill's bridge exists on each node and is not a network of the originals.

    This takes one request a node.

    :raises Invalid: the bridge does not exist, or a temporary guest would have the addresses of the original there.
    """
    for trial in trials:
        if request.bridge in trial.item.bridges:
            raise Invalid(
                f"{request.bridge} is the network of {trial.item.guest.label}: choose a bridge without a connection to"
                " it."
            )
    if not request.bridge:
        return
    for node in sorted({trial.item.node for trial in trials}):
        if request.bridge not in bridges_of(session, node, [str(request.bridge)]):
            raise Invalid(
                f"{node} has no bridge {request.bridge}: create it on each node with replicas, or choose another one."
            )


def _summary(rows: list[dict[str, Any]]) -> str:
    """Return a sentence with how many guests have booted, started without a health check or failed."""
    found = Counter(row["state"] for row in rows)
    if found["planned"]:
        return f"{found['planned']} of {format_count(len(rows), 'guest')} would be started from replicas."
    more = f", {found['started']} started without a health check" if found["started"] else ""
    if found["failed"]:
        more += f", {found['failed']} failed"
    return f"{found['booted']} of {format_count(len(rows), 'guest')} booted from replicas{more}."
