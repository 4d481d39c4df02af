# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of ``guest_layout``, for one guest and for many."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ...api.errors import Invalid, MobilityError
from ...checks.finding import Finding
from ...checks.replication_jobs import STORAGE
from ...common.grouped import group_by_key
from ...common.quantity import format_count, format_duration, format_short_list, format_size
from ...model.state import ClusterState
from ...planning.layout.outlook import JudgedStep
from ...planning.layout.wish import node_rule_of
from ...planning.replication.replica_set import describe_job

Result = dict[str, Any]
_NAMED = 20
"""The guests with the same cause that a message names."""


def guest_result(
    start: ClusterState, end: ClusterState, steps: Sequence[JudgedStep], findings: Sequence[Finding]
) -> Result:
    """Return the layout of the one guest of these states, and the steps between them."""
    changing = [judged for judged in steps if judged.changes]
    (guest,) = start.guests
    return {
        "guest": {"vmid": guest.vmid, "type": guest.type, "name": guest.name},
        **_describe(end),
        "steps": [judged.as_dict() for judged in changing],
        "findings": [found.as_dict() for found in findings],
        "diff": {
            "before": _describe_with_jobs(start),
            "after": _describe_with_jobs(end),
            "prepared": "\n".join(judged.line for judged in changing),
        },
    }


def _describe(state: ClusterState) -> Result:
    """Return the layout that the one guest of a state has."""
    (guest,), (config,) = state.guests, state.guest_configs
    rule = node_rule_of(state, guest)
    return {
        "node": guest.node,
        "disks": {disk.key: disk.storage for disk in config.disks if disk.attached and disk.storage},
        "replicas": sorted(state.replicas_of(guest)),
        "ha_nodes": sorted(rule.nodes) if rule is not None and rule.positive else [],
    }


def _describe_with_jobs(state: ClusterState) -> Result:
    """Return that layout with the settings of the job for each replica."""
    layout = _describe(state)
    jobs = {job.target: describe_job(job) for job in state.replication_jobs}
    return layout | {"replicas": {node: jobs[node] for node in layout["replicas"]}}


def advice_on_missing_storage(error: MobilityError, *, check: bool) -> str:
    """Return a further sentence, with a blank before it, if a refusal is about a storage that a node lacks."""
    is_about_replica = any(found["id"] == STORAGE.id for found in error.details.get("findings", ()))
    if check and (is_about_replica or "storage" in error.details):
        return " If an earlier task of this play changes that storage, check mode cannot see it."
    if {"storage", "node"} <= error.details.keys() and isinstance(error, Invalid):
        return f" Or set storage to one that {error.details['node']} has."
    return ""


def joined(first: Result, second: Result) -> Result:
    """Return the one result of a guest that has waited on a third node."""
    diff = second["diff"] | {"before": first["diff"]["before"]}
    diff["prepared"] = f"{first['diff']['prepared']}\n{second['diff']['prepared']}"
    lists = {key: first[key] + second[key] for key in ("steps", "findings", "warnings")}
    return second | lists | {"diff": diff, "changed": True}


def totals(steps: Sequence[JudgedStep], seconds: float) -> Result:
    """Return what the steps of all guests cost together."""
    return {
        "bytes": sum(judged.cost.bytes for judged in steps),
        "duration_s": round(seconds),
        "downtime_s": round(sum(judged.cost.downtime_s for judged in steps)),
    }


def describe_totals(guests: int, total: Mapping[str, int]) -> str:
    down = f"{format_duration(total['downtime_s'])} of downtime" if total["downtime_s"] else "no downtime"
    time = f"about {format_duration(total['duration_s'])}"
    return f"In all: {format_count(guests, 'guest')}, {format_size(total['bytes'])}, {time}, {down}"


def many_result(rows: Mapping[str, Result], labels: Mapping[str, str], total: Result) -> Result:
    """Return the result for several guests. It is a failure if one of them has not got its layout.

    :param rows: the result of each guest, by the name that the user has given.
    :param labels: how messages call the guests that were found, by the same names.
    """
    warnings = {name: row.get("warnings", ()) for name, row in rows.items()}
    result = {
        "changed": any(row["changed"] for row in rows.values()),
        "guests": {
            name: {key: row[key] for key in row if key not in ("diff", "warnings")} for name, row in rows.items()
        },
        "total": total,
        "findings": [found for row in rows.values() for found in row["findings"]],
        "warnings": each_once(warnings, labels),
        "diff": [_diff_of(labels[name], row["diff"]) for name, row in rows.items() if row["changed"] and "diff" in row],
    }
    failed = {name: row for name, row in rows.items() if row.get("failed")}
    if not failed:
        return result
    head = f"The layout was not reached for {len(failed)} of {format_count(len(rows), 'guest')}:"
    causes = each_once({name: [row["msg"]] for name, row in failed.items()}, labels)
    kind = next(iter(failed.values()))["failure"]["kind"]
    return result | {"failed": True, "msg": "\n".join([head, *causes]), "failure": {"kind": kind, "guests": [*failed]}}


def _diff_of(label: str, diff: Result) -> Result:
    """Ansible would print the steps a second time."""
    return {"before_header": label, "after_header": label, "before": diff["before"], "after": diff["after"]}


def each_once(texts: Mapping[str, Sequence[str]], labels: Mapping[str, str]) -> list[str]:
    """Return the texts about guests. Of those that only differ by their guest, the first names the other guests."""
    about = ((labels.get(name, name), text) for name, own in texts.items() for text in own)
    alike = group_by_key((_without_guest(text, label), (label, text)) for label, text in about)
    lines = []
    for general, ((first, text), *others) in alike.items():
        more = list(dict.fromkeys(label for label, _text in others if label != first))
        is_shared = bool(more) and general != text
        lines.append(f"{text} The same holds for {format_short_list(more, _NAMED)}." if is_shared else text)
    return lines


def _without_guest(text: str, label: str) -> str:
    """The path of a failed request has the VMID, with which a label begins."""
    return text.replace(label, "").replace(f"/{label.partition(' ')[0]}/", "")
