# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the trace shows of the answers of the API: chosen fields that explain failures, and that hold no secrets."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from .quoted_config import without_quoted_config

_AT_REST = ("started", "stopped", "ignored", "disabled")


def summarize_answer(path: str, data: Any) -> str:
    """Return the gist of the answer to a read, or nothing if the trace has no use for it."""
    for pattern, summarize in _SUMMARIES:
        if pattern.search(path):
            try:
                return summarize(data)
            except (AttributeError, LookupError, TypeError):
                return "an answer of an unknown shape"
    return ""


def _format_fields(row: Mapping[str, Any], *names: str) -> str:
    return " ".join(f"{name}={row[name]}" for name in names if row.get(name) not in (None, ""))


def _summarize_members(rows: Iterable[Mapping[str, Any]]) -> str:
    return "; ".join(_format_fields(row, "name", "quorate", "online") for row in rows)


def _summarize_ha_manager(data: Mapping[str, Any]) -> str:
    """Return the master, the states of the nodes, and the services with which something is going on."""
    manager = data["manager_status"]
    parts = [_format_fields(manager, "master_node", "node_status")]
    for sid, service in manager.get("service_status", {}).items():
        if service.get("state") not in _AT_REST or service.get("cmd"):
            parts.append(f"{sid} {_format_fields(service, 'state', 'node', 'target', 'cmd')}")
    return "; ".join(parts)


def _summarize_guest(data: Mapping[str, Any]) -> str:
    """Return the status, QMP status, lock and QEMU version from the answer on a guest's status."""
    return _format_fields(data, "status", "qmpstatus", "lock", "running-qemu")


def _summarize_task(data: Mapping[str, Any]) -> str:
    return without_quoted_config(_format_fields(data, "status", "exitstatus"))


def _summarize_failing_jobs(rows: Iterable[Mapping[str, Any]]) -> str:
    return "; ".join(
        _format_fields(row, "id", "target", "fail_count", "error") for row in rows if row.get("fail_count")
    )


def _end_of_log(rows: list[Mapping[str, Any]]) -> str:
    return " | ".join(str(row["t"]) for row in rows[-4:])


def _summarize_packages(rows: Iterable[Mapping[str, Any]]) -> str:
    wanted = ("pve-manager", "qemu-server", "pve-qemu-kvm", "pve-container", "pve-ha-manager")
    return " ".join(f"{row['Package']}={row.get('OldVersion')}" for row in rows if row["Package"] in wanted)


def _inactive_storages(rows: Iterable[Mapping[str, Any]]) -> str:
    return " ".join(f"{row['storage']} is not active" for row in rows if row.get("enabled") and not row.get("active"))


_SUMMARIES: list[tuple[re.Pattern[str], Callable[[Any], str]]] = [
    (re.compile(r"/version$"), lambda data: _format_fields(data, "version")),
    (re.compile(r"^/cluster/status$"), _summarize_members),
    (re.compile(r"/manager_status$"), _summarize_ha_manager),
    (re.compile(r"/\d+/status/current$"), _summarize_guest),
    (re.compile(r"/tasks/[^/]+/status$"), _summarize_task),
    (re.compile(r"^/nodes/[^/]+/replication$"), _summarize_failing_jobs),
    (re.compile(r"/replication/[^/]+/status$"), lambda data: _summarize_failing_jobs([data])),
    (re.compile(r"/replication/[^/]+/log$"), _end_of_log),
    (re.compile(r"/apt/versions$"), _summarize_packages),
    (re.compile(r"^/nodes/[^/]+/storage$"), _inactive_storages),
]
