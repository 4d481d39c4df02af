# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what the kinds of some loans have to know. What cannot be read raises, so that no loan looks settled."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import DISK_MOVES, MIGRATIONS, guest_history
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...model.cluster.datacenter import current_options
from ...model.cluster.resources import Guest
from ...model.ha.maintenance import parse_maintenance
from ...model.ha.manager import MOVING
from ...model.records.record import (
    BALANCER_OFF,
    BOOT_OPTIONS,
    FAILBACK_OFF,
    FROM_HA,
    HELD,
    LIMITED,
    MAINTENANCE_MODE,
    PAUSED,
    RULE_DISABLED,
    WorkRecord,
)
from ...model.replication.jobs import ReplicationJob
from ...planning.loans.loan import Loan
from ...planning.loans.surroundings import Surroundings
from ...planning.replication.replica_set import effective_jobs
from ...work.record import Records
from ..locate import read_resources
from ..node.ceph import read_ceph_of
from ..replication.read import guest_of


def read_surroundings(records: Records, loans: Sequence[Loan], own: WorkRecord | None = None) -> Surroundings:
    """Read the cluster for loans of one kind.

    :param own: the caller's record, which check mode has not written.
    """
    session = records.session
    members = None if loans[0].kind in (PAUSED, LIMITED) else session.retry(partial(_read_members, session))
    stored = [record for record in session.retry(records.all) if own is None or record.title != own.title]
    seen = session.retry(partial(read_resources, session))
    # Whoever may change a job may not have Sys.Audit, which the members need.
    online = frozenset(node.name for node in seen.nodes if node.online) if members is None else members
    now = Surroundings(seen=seen, online=online, records=(*stored, *filter(None, [own])))
    return session.retry(partial(_with_details, session, loans, now))


def _read_members(session: Session) -> frozenset[str]:
    rows = session.get("/cluster/status") or ()
    return frozenset(row["name"] for row in rows if row.get("type") == "node" and row.get("online"))


def _with_details(session: Session, loans: Sequence[Loan], now: Surroundings) -> Surroundings:
    kind = loans[0].kind
    guests = [guest for loan in loans if (guest := now.guest(loan.subject)) and guest.node in now.online]
    if kind in (FROM_HA, FAILBACK_OFF, BOOT_OPTIONS):
        now = replace(now, resources={resource.sid: resource for resource in read.ha_resources(session)})
    if kind in (FROM_HA, FAILBACK_OFF, RULE_DISABLED):
        now = replace(now, rules=read.ha_rules(session))
    if kind in (FROM_HA, MAINTENANCE_MODE, BALANCER_OFF):
        answer, rows = session.get("/cluster/ha/status/manager_status"), session.get("/cluster/ha/status/current")
        now = replace(now, ha_nodes={node.name: parse_maintenance(answer, node.name, rows) for node in now.seen.nodes})
    if kind in (FROM_HA, FAILBACK_OFF):
        now = replace(now, migrating=frozenset(guest.vmid for guest in guests if _is_migrating(session, guest)))
    if kind == BOOT_OPTIONS:
        now = replace(now, options={guest.vmid: _read_boot_options(session, guest) for guest in guests})
    if kind == BALANCER_OFF:
        now = replace(now, crs=current_options(read.datacenter_options(session)).get("crs", {}))
    if kind in (HELD, LIMITED):
        now = replace(now, jobs=_read_jobs(session, now))
    if kind == PAUSED:
        now = _with_running_jobs(session, loans, now)
    return now


def _with_running_jobs(session: Session, loans: Sequence[Loan], now: Surroundings) -> Surroundings:
    """Return the surroundings with the jobs as the nodes of their guests report them, and with their disk moves."""
    jobs = _read_jobs(session, now)
    moving = set()
    for guest in filter(None, map(now.guest, {str(guest_of(loan.subject)) for loan in loans})):
        if guest.node in now.online:
            jobs |= {job.id: job for job in read.replication_jobs(session, guest)}
            if guest_history(session, guest.vmid, guest.node).of_type(*DISK_MOVES).running():
                moving.add(guest.vmid)
    return replace(now, jobs=jobs, moving_disks=frozenset(moving))


def with_ha_config(session: Session, now: Surroundings) -> Surroundings:
    """Return the surroundings with HA's resources and rules."""
    resources = {resource.sid: resource for resource in session.retry(partial(read.ha_resources, session))}
    return replace(now, resources=resources, rules=session.retry(partial(read.ha_rules, session)))


def with_partners(session: Session, now: Surroundings) -> Surroundings:
    """Return the surroundings with the guests that HA keeps together, and those that its balancer leaves alone."""
    rules = session.retry(partial(read.ha_rules, session))
    exempt = session.retry(partial(read.exempt_from_balancer, session))
    return replace(now, rules=rules, exempt_from_balancer=exempt)


def _is_migrating(session: Session, guest: Guest) -> bool:
    """Return whether a guest migrates. One that HA ignores has its task before it has its lock."""
    if guest.lock == "migrate" or guest.hastate in MOVING:
        return True
    return not guest.managed and bool(guest_history(session, guest.vmid, guest.node).of_type(*MIGRATIONS).running())


def _read_boot_options(session: Session, guest: Guest) -> dict[str, str]:
    config = session.get(f"{guest.path}/config")
    return {key: str(config[key]) for key in ("onboot", "startup") if key in config}


def _read_jobs(session: Session, now: Surroundings) -> dict[str, ReplicationJob]:
    found = {}
    for vmid, jobs in group_by_key((job.guest, job) for job in read.replication_jobs(session)).items():
        guest = now.guest(str(vmid))
        for job in effective_jobs(jobs, guest.node) if guest else jobs:
            found[job.id] = job
    return found


def with_noout(session: Session, now: Surroundings) -> Surroundings:
    """Return the surroundings with the flags that Ceph reports. It does so late, so they only serve reports."""
    with ignoring(ApiError):
        ceph = read_ceph_of(session, sorted(now.online))
        if ceph is not None and ceph.health != "unknown":
            flags = {"cluster"} if ceph.noout else set()
            flags |= {"osd" for check in ceph.checks if check.code == "OSD_FLAGS"}
            return replace(now, noout=frozenset(flags))
    return now
