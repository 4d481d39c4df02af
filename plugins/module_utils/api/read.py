# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Answers that several features need, as types of the model: one function for each."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from ..common.ignoring import ignoring
from ..model.cluster.condition import guest_status
from ..model.cluster.resources import Guest
from ..model.guests.guest_config import GuestConfig, parse_guest_config
from ..model.ha.balancer import parse_exempt_guests
from ..model.ha.ha_config import (
    HaResource,
    HaRule,
    may_be_groups,
    parse_groups_as_rules,
    parse_ha_resource,
    parse_ha_rule,
)
from ..model.ha.manager import HaStatus, parse_ha_status
from ..model.moves.disk_move import StoredVolume, parse_stored_volume
from ..model.replication.jobs import ReplicationJob, parse_replication_job
from ..model.storage.storages import Storage, parse_storage
from .errors import ApiError, NotImplementedByRelease, PermissionDenied
from .session import Session

ANALYZE = "/cluster/jobs/schedule-analyze"


def get_or_none(session: Session, path: str, params: dict[str, Any] | None = None, fresh: float = 0.0) -> Any:
    """Return an answer that the work can do without; None if it is refused, or does not come."""
    with ignoring(ApiError):
        return session.get(path, params, fresh=fresh)
    return None


def storages(session: Session) -> list[Storage]:
    """Return how the storages of the cluster are defined, as it was within the last minute."""
    return [parse_storage(row) for row in session.get("/storage", fresh=60.0) or ()]


def datacenter_options(session: Session) -> dict[str, Any]:
    """Return the options in datacenter.cfg.

    :raises PermissionDenied: the user only gets a few of them, and the others would look as if they were not set.
    """
    answer = dict(session.get("/cluster/options") or {})
    if "mac_prefix" not in answer and "description" not in answer:
        raise PermissionDenied(
            "Permission is missing: Sys.Audit on / is needed to read datacenter.cfg.",
            path="/",
            privileges=["Sys.Audit"],
        )
    return answer


def ha_manager(session: Session, fresh: float = 0.0) -> HaStatus:
    """Return the status of the HA manager."""
    return parse_ha_status(session.get("/cluster/ha/status/manager_status", fresh=fresh))


def ha_resources(session: Session) -> list[HaResource]:
    return [parse_ha_resource(row) for row in session.get("/cluster/ha/resources") or ()]


def exempt_from_balancer(session: Session) -> frozenset[int]:
    """Return the VMIDs of the HA resources with ``auto-rebalance=0``."""
    return parse_exempt_guests(session.get("/cluster/ha/resources") or ())


def ha_rules(session: Session) -> tuple[HaRule, ...]:
    """Return the HA rules, or those that groups stand for. Groups are in force until the last node has left 8.4."""
    rules: tuple[HaRule, ...] = ()
    with ignoring(NotImplementedByRelease):
        rules = tuple(parse_ha_rule(row) for row in session.get("/cluster/ha/rules") or ())
        if not may_be_groups(rules):
            return rules
    resources = ha_resources(session)
    if not any(resource.group for resource in resources):
        return rules
    return parse_groups_as_rules(session.get("/cluster/ha/groups") or (), resources)


def replication_jobs(session: Session, guest: Guest | None = None) -> tuple[ReplicationJob, ...]:
    """Return the jobs of one guest with their state, as its node knows them, or the settings of all jobs."""
    if guest is not None:
        return replication_on(session, guest.node, guest.vmid)
    return _jobs_at(session, "/cluster/replication")


def replication_on(session: Session, node: str, vmid: int | None = None) -> tuple[ReplicationJob, ...]:
    """Return the jobs that a node runs, with their state, of one guest or all."""
    return _jobs_at(session, f"/nodes/{node}/replication", {"guest": vmid})


def _jobs_at(session: Session, path: str, params: dict[str, Any] | None = None) -> tuple[ReplicationJob, ...]:
    def read() -> tuple[ReplicationJob, ...]:
        return tuple(map(parse_replication_job, session.get(path, params) or ()))

    return session.once((ReplicationJob, path, *(params or {}).values()), read)


def current_status(session: Session, guest: Guest) -> Mapping[str, Any]:
    """Return ``status/current`` of a guest: exact within a second, unlike the list of resources."""
    row: Mapping[str, Any] = session.get(f"{guest.path}/status/current")
    return row


def refreshed_guest(session: Session, guest: Guest) -> Guest:
    """Return the guest with the status and the lock that its node reports.

    :raises NotFound: the guest is not on that node.
    """
    row = current_status(session, guest)
    return replace(guest, status=guest_status(row), lock=row.get("lock") or None)


def is_running(session: Session, guest: Guest) -> bool:
    return current_status(session, guest).get("status") == "running"


def config(session: Session, guest: Guest, snapshot: str | None = None) -> GuestConfig:
    """Return a guest's configuration without pending changes, or that of one of its snapshots."""
    params = {"snapshot": snapshot} if snapshot is not None else {"current": True}
    return parse_guest_config(guest.vmid, guest.type, guest.node, session.get(f"{guest.path}/config", params))


def note_configs(session: Session, configs: Iterable[GuestConfig]) -> None:
    """Let :func:`parsed_config` use these again, until the end of :meth:`Session.reading_once`."""
    session.once((GuestConfig,), lambda: {(item.vmid, item.node, item.digest): item for item in configs if item.digest})


def parsed_config(session: Session, guest: Guest, answer: Mapping[str, Any]) -> GuestConfig:
    """Return the current configuration in an answer. A noted one with the same digest is not parsed again."""
    noted: dict[tuple[int, str, str], GuestConfig] = session.once((GuestConfig,), dict)
    known = noted.get((guest.vmid, guest.node, answer.get("digest", "")))
    return known or parse_guest_config(guest.vmid, guest.type, guest.node, answer)


def volumes(
    session: Session, node: str, storage: str, vmid: int | None = None, fresh: float = 0.0
) -> list[StoredVolume]:
    """Return the volumes on a storage as a node sees them, of one guest or of all."""
    rows = session.get(f"/nodes/{node}/storage/{storage}/content", {"vmid": vmid}, fresh=fresh)
    return [parse_stored_volume(row) for row in rows or ()]


def cluster_time(session: Session, node: str | None) -> int | None:
    """Return the Unix time in the cluster, or None if it cannot be found out.

    The clock of a node needs Sys.Audit, and fails while the node is shut down, when all else still answers. That of the
    API host everybody learns from the next second of a calendar in UTC: local time repeats an hour in autumn.
    """
    if node is not None:
        with ignoring(ApiError):
            return int(session.get(f"/nodes/{node}/time")["time"])
    with ignoring(ApiError):
        rows = session.get(ANALYZE, {"schedule": "*:*:* UTC", "iterations": 1})
        return int(rows[0]["timestamp"]) - 1 if rows else None
    return None
