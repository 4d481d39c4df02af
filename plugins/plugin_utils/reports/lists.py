# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reports that are a sentence and some lists: an emptied storage, replication, and what a failover would mean."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ...module_utils.common.quantity import format_count, format_duration, format_size
from . import page

Rows = Sequence[Mapping[str, Any]] | None


def write_storage(path: str, result: Mapping[str, Any]) -> None:
    """Write a report with the results of ``drain_storage``. :raises Invalid: it cannot be written."""
    done, stays, files = (result.get(key) or () for key in ("done", "stays", "files"))
    moved = [
        {"guest": row["label"], **move, "time": format_duration(move["duration_s"]) if move.get("duration_s") else ""}
        for row in done
        for move in row["moves"]
    ]
    write_lists(
        path,
        f"{result['storage']} is {'empty' if result.get('empty') else 'not empty'}",
        f"{format_count(len(moved), 'disk')} moved, {format_count(len(stays), 'volume')} left,"
        f" {format_count(len(files), 'other file')}.",
        {
            "Failed": (("label", "target", "msg"), [row for row in done if row["state"] == "failed"]),
            "Started, because an interrupted run had left them off": (
                ("label", "node"),
                [row for row in done if row["state"] == "started"],
            ),
            "Moved": (("guest", "disk", "from", "to", "time"), moved),
            "Waiting for the next run": (("label", "disks", "target"), result.get("waiting")),
            "Left": (("volid", "node", "what", "why", "remedy"), stays),
            "Images, templates, backups": (("volid", "node", "content", "used_by"), files),
            "Not checked": (("node", "why"), [{"node": k, "why": v} for k, v in (result.get("unseen") or {}).items()]),
        },
        result,
    )


def write_policy(path: str, result: Mapping[str, Any]) -> None:
    """Write a report with the results of ``replication_policy``. :raises Invalid: it cannot be written."""
    guests = [
        {**row, "schedules": [f"{node}: {schedule}" for node, schedule in row["schedules"].items()]}
        for row in result.get("guests") or ()
        if row["vmid"] in result.get("replicated", ())
    ]
    ha = result.get("ha") or {}
    jobs = ", ".join(f"{len(result.get(key) or ())} {key}" for key in ("created", "updated", "removed"))
    write_lists(
        path,
        f"{format_count(len(guests), 'guest')} replicated",
        f"Replication jobs: {jobs}.",
        {
            "Failed": (("job", "msg"), result.get("failed_jobs")),
            "Broken": (("label", "job", "target", "why"), result.get("broken")),
            "Repaired": (("label", "job", "target", "send"), result.get("repaired")),
            "Cannot be replicated": (("label", "node", "target", "why", "remedy"), result.get("cannot")),
            "Replicated": (("vmid", "name", "rule", "replicas", "schedules"), guests),
            "HA rules": (("rule", "resources", "nodes"), ha.get("proposals")),
            "HA rules that conflict with the copies": (("why", "remedy"), ha.get("contradictions")),
        },
        result,
    )


_WORST = ("crit", "failing", "never", "unknown", "warn", "pending", "ok")
"""States of copies."""


def write_copies(path: str, result: Mapping[str, Any]) -> None:
    """From the facts of ``replication_info``. :raises Invalid: it cannot be written."""
    summary = result.get("summary") or {}
    jobs = sorted(result.get("jobs") or (), key=lambda job: (_WORST.index(job["state"]), job["last_sync"] or 0))
    copies = [
        {
            **job,
            "from": job["source"],
            "to": job["target"],
            "age": _age(job),
            "notes": "; ".join(
                filter(None, ["" if job["enabled"] else "disabled", *job["problems"], job["cause"], job["cure"]])
            ),
        }
        for job in jobs
    ]
    write_lists(
        path,
        "Copies of guests",
        f"{format_count(len(copies), 'copy').replace('copys', 'copies')}: "
        + (", ".join(f"{summary[state]} {state}" for state in _WORST if summary.get(state)) or "none")
        + "".join(f"; offsite copies on {host} unknown" for host in result.get("offsite_unread") or ()),
        {
            "Copies": (("state", "label", "from", "to", "age", "schedule", "notes"), copies),
            **_offsite(result),
            "Jobs of guests that do not exist": _texts("job", result.get("orphans")),
            "Not checked": _texts("what", result.get("unread")),
        },
        result,
        good={result.get("worst"), *(row["state"] for row in result.get("offsite") or ())} <= {"ok", "pending"}
        and not result.get("offsite_unread"),
    )


def _age(row: Mapping[str, Any]) -> str:
    return format_duration(row["age_s"]) if row["age_s"] is not None else "unknown" if row["last_sync"] else "no copy"


def _offsite(result: Mapping[str, Any]) -> dict[str, tuple[Sequence[str], Rows]]:
    """Return the table of copies outside the cluster."""
    rows = [{**row, "age": _age(row), "notes": "; ".join(row["problems"])} for row in result.get("offsite") or ()]
    return {"Offsite copies": (("state", "label", "host", "dataset", "copies", "age", "notes"), rows)}


def write_failover(path: str, result: Mapping[str, Any]) -> None:
    """From the facts of ``failover_info``. :raises Invalid: it cannot be written."""
    guests = [
        {
            **row,
            "state": "ok" if row["ok"] else "block" if row["blocks"] else "warn",
            "starts_on": "any node" if row["data"] == "shared" and row["best"] else row["best"] or "no node",
            "loses": _loss(row),
            "started_by": "HA" if row["started_by"] == "ha" else "you",
            "backup": "none" if row["backup"]["age_s"] is None else f"{format_duration(row['backup']['age_s'])} old",
            "notes": "; ".join([*row["blocks"], *row["warnings"]]),
        }
        for row in sorted(result.get("guests") or (), key=lambda row: row["ok"])
    ]
    write_lists(
        path,
        f"If {result.get('node') or 'a node'} failed now",
        result.get("summary") or "",
        {
            "Guests": (("state", "label", "node", "starts_on", "loses", "started_by", "backup", "notes"), guests),
            **_offsite(result),
            "Not checked": _texts("what", result.get("unread")),
        },
        result,
        good=bool(result.get("ok")),
    )


def _loss(guest: Mapping[str, Any]) -> str:
    if guest["expected_loss_s"] is None:
        return "unknown" if guest["best"] or guest["data"] == "unknown" else "everything"
    return format_duration(guest["expected_loss_s"]) if guest["expected_loss_s"] else "nothing"


def write_drill(path: str, result: Mapping[str, Any]) -> None:
    """From the facts of ``failover_drill``. :raises Invalid: it cannot be written."""
    guests = [
        {
            **row,
            "label": f"{row['vmid']} {row['name']}",
            "observed": row.get("proof"),
            "boot time": format_duration(row["boot_s"]) if row.get("boot_s") is not None else "",
            "age of the copy": format_duration(row["age_s"]) if row.get("age_s") is not None else "",
        }
        for row in result.get("guests") or ()
    ]
    write_lists(
        path,
        "Failover drill",
        result.get("summary", ""),
        {
            "Problems": _texts("problem", result.get("problems")),
            "Guests": (
                ("state", "label", "node", "boot time", "observed", "age of the copy", "replication", "left_out"),
                guests,
            ),
            "Removed, because an interrupted drill had left them": _texts("guest", result.get("removed")),
        },
        result,
        good=not result.get("problems"),
    )


def write_wave(path: str, result: Mapping[str, Any]) -> None:
    """From the facts of ``import_wave``. :raises Invalid: it cannot be written."""
    order = ("failed", "imported", "boots")
    vms = [
        {
            **row,
            "label": f"{row['vmid'] or ''} {row['name']}".strip(),
            "size": format_size(row["size"]) if row["size"] else "",
            "hardware": row.get("hardware") or "",
            "boot time": format_duration(row["boot_s"]) if row["boot_s"] is not None else "",
        }
        for row in sorted(result.get("vms") or (), key=lambda row: order.index(row["state"]))
    ]
    advice = [{**item, "label": row["label"], "finding": item["id"]} for row in vms for item in row["findings"]]
    write_lists(
        path,
        "Imported VMs",
        result.get("summary", ""),
        {
            "VMs": (("state", "label", "node", "size", "hardware", "boot time", "result", "source"), vms),
            "Findings": (("severity", "label", "finding", "message", "remedy"), advice),
        },
        result,
        good=not result.get("problems"),
    )


def write_remote(path: str, result: Mapping[str, Any]) -> None:
    """Write a report with the results of ``remote_migrate``. :raises Invalid: it cannot be written."""
    guests = [
        {
            **row,
            "label": f"{row['vmid']} {row['name']}",
            "target": f"{row['target_vmid']} on {row['target']}",
            "time": format_duration(row["duration_s"]) if row["duration_s"] else "",
        }
        for row in result.get("guests") or ()
    ]
    texts = {
        key: (("label", "details"), [{"label": row["label"], "details": text} for row in guests for text in row[key]])
        for key in ("problems", "detached", "not_rebuilt", "restored", "notes")
    }
    commands = [{"label": row["label"], **item} for row in guests for item in row["commands"]]
    findings = [{**item, "finding": item["id"]} for item in result.get("findings") or ()]
    # The tables have the other lines of the message.
    headline = {"msg": result["msg"].partition("\n")[0]} if "msg" in result else {}
    write_lists(
        path,
        f"Migration to {result.get('target_cluster') or 'another cluster'}",
        "" if headline else result["summary"],
        {
            "Guests": (
                ("state", "label", "source", "target", "runs_on", "current_disks", "source_copy", "time", "rebuilt"),
                guests,
            ),
            "Commands to run as root": (("label", "purpose", "cluster", "node", "command"), commands),
            **{_head(key): table for key, table in texts.items()},
            "Findings": (("severity", "finding", "message", "remedy"), findings),
        },
        {**result, **headline},
        good=not commands,
    )


def _texts(key: str, texts: Sequence[str] | None) -> tuple[Sequence[str], Rows]:
    """Return a table with a single column."""
    return (key,), [{key: text} for text in texts or ()]


def write_lists(
    path: str,
    title: str,
    answer: str,
    lists: Mapping[str, tuple[Sequence[str], Rows]],
    facts: Mapping[str, Any],
    good: bool = True,
) -> None:
    """:param lists: the keys that are shown, and the rows, by heading. :param facts: all of it, for JSON."""
    if "msg" in facts:
        answer = f"{facts['msg']} {answer}"
    tables = {
        heading: [{_head(key): _text(row.get(key)) for key in keys} for row in rows]
        for heading, (keys, rows) in lists.items()
        if rows
    }
    values = {"title": title, "answer": answer, "tables": tables, "about": page.about(**facts["cluster"])}
    values["mood"] = "block" if "msg" in facts else "" if good else "warn"
    page.write(path, "list", values, {"title": title, **facts})


def _head(key: str) -> str:
    return {"label": "Guest", "volid": "Volume", "vmid": "ID"}.get(key) or key.replace("_", " ").capitalize()


def _text(value: Any) -> str:
    return ", ".join(map(str, value)) if isinstance(value, list | tuple) else "" if value is None else str(value)
