# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The deprecated options ``follow``, ``for_seconds`` and ``wait``, which do long work in several short calls.

Each call is an ordinary run with a short ``timeout``, and the next one resumes it as any rerun does. The handle only
carries what a rerun cannot know: when the work began, its tasks, and what belongs into the last result.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial, wraps
from typing import Any

from ..api import tasks
from ..api.errors import Invalid, TaskFailed, TimedOut
from ..api.upid import Upid
from ..argument_spec import Spec
from ..surface import Call, Work
from ..work.report import SILENT, Report, Row

_DEPRECATED = {"removed_in_version": "2.0.0", "removed_from_collection": "pve.mobility"}
FOLLOW: Spec = {"follow": {"type": "dict", **_DEPRECATED}}
FOR_SECONDS: Spec = {"for_seconds": {"type": "float", **_DEPRECATED}}
WAIT: Spec = {"wait": {"type": "bool", **_DEPRECATED}}
_SHORTEST_S = {"node": 0.1, "disks": 0.1, "replication": 0.1, "drain": 5.0}
"""The shortest timeout of a call in seconds, by the kind of work as handles name it.

``drain`` empties a storage, and starts its moves in the second poll.
"""
_JOB_LISTS = ("created", "updated", "removed")


class _LastRows(Report):
    """A report that passes everything on, and keeps the last rows of progress for the result."""

    def __init__(self, report: Report) -> None:
        self.report = report
        self.rows: list[Row] = []

    def say(self, text: str, colour: str | None = None) -> None:
        self.report.say(text, colour)

    def show(self, rows: Iterable[Row]) -> None:
        self.rows = list(rows)
        self.report.show(self.rows)


def short_calls(kind: str) -> Callable[[Work], Work]:
    """Give the ``work`` of a module the deprecated options and results."""

    def decorate(of_module: Callable[..., dict[str, Any]]) -> Work:
        """Wrap a module's ``work`` so that it accepts the deprecated options."""

        @wraps(of_module)
        def translated(call: Call, **of_action: Any) -> dict[str, Any]:
            """Run the work as one short call if a deprecated option asks for that, and otherwise in full."""
            params, work = call.params, partial(of_module, **of_action)
            if call.check or (kind == "node" and params["state"] != "drained"):
                return work(call)
            no_wait = params.get("wait") is False and kind in ("node", "drain")
            if no_wait or params.get("follow") or params.get("for_seconds") is not None:
                return _short_call(kind, work, call)
            return _run_with_handle(kind, work, call)

        return translated

    return decorate


def _run_with_handle(kind: str, work: Work, call: Call) -> dict[str, Any]:
    """Run the work in full, and add a handle to the result if some of it is left undone.

    Only ``move_disk`` and ``replication_job`` return such a handle.
    """
    params = call.params
    handle = {"work": kind, "asked_at": call.session.clock.monotonic()}
    try:
        result = work(call)
    except TimedOut as error:
        if kind == "replication":
            error.details["follow"] = {"work": kind, "vmid": error.details.get("guest")}
        raise
    if params.get("wait") is not False:
        return result
    if kind == "disks":
        if not result["changed"]:
            return result
        if "task" not in result:
            # Work that shuts the guest down is finished, but the playbook may still hand its handle on.
            finished = {"task": None, "progress": {**result["guest"], "state": "done"}}
            return _unfinished_result(result, handle, []) | finished
        row = result["progress"]
    else:
        jobs = [job for job in result["jobs"] if _is_awaited(job, params)]
        if not jobs:
            return result
        row = {"source": jobs[0]["source"], "target": jobs[0]["target"]}
    return _unfinished_result(result, handle, [{**result["guest"], "node": result["node"], "state": "running", **row}])


def _is_awaited(job: Mapping[str, Any], params: Mapping[str, Any]) -> bool:
    """Return whether the options ask for a removal, run or copy of this job that is still to come."""
    wanted = params["replicas"] if params["state"] == "present" else None
    superfluous = wanted and job["target"] not in wanted
    # No run brings a boot disk that the job skips.
    lacks_only_skipped = any(disk["boot"] for disk in job["skipped"]) and not job["missing"]
    incomplete = not job["last_sync"] or (job["complete"] is False and not lacks_only_skipped)
    awaits_copy = (params["wait_for_sync"] and incomplete) or (params["repair"] and (incomplete or job["cause"]))
    return bool(job["removing"] or superfluous or params["sync_now"] or awaits_copy)


def _short_call(kind: str, work: Work, call: Call) -> dict[str, Any]:
    """Run the work for a limited time, and return its result, or a handle with which to continue."""
    params = {**call.params, "wait": True}
    now = call.session.clock.monotonic()
    handle = {"asked_at": now, **(params.get("follow") or {"work": kind})}
    if handle.get("work") != kind or not isinstance(handle["asked_at"], int | float):
        raise Invalid("follow is not the value that this module has returned. Omit it: the same task resumes the work.")
    if kind in ("disks", "drain"):
        _refuse_failed(call, handle.get("moving", ()))
    elapsed = round(max(0.0, now - handle["asked_at"]))
    if params["timeout"]:
        params["timeout"] = max(1, params["timeout"] - elapsed)
    if params.get("start_for") is not None:
        params["start_for"] = max(0, params["start_for"] - elapsed)
    planned = work(replace(call, params=params, check=True, report=SILENT))
    if params.get("sync_now") and "synced" in handle:
        params["sync_now"] = any(job["last_sync"] <= handle["synced"].get(job["id"], 0) for job in planned["jobs"])
    seconds = 0.0 if call.params.get("wait") is False else params.get("for_seconds")
    short = seconds is not None and not 0 < params["timeout"] <= max(seconds, 1)
    if short:
        params |= {"timeout": max(seconds or 0.0, _SHORTEST_S[kind]), "on_timeout": "leave"}
        call.session.is_short_call = True
    report = _LastRows(call.report)
    try:
        return _merge_earlier_results(work(replace(call, params=params, report=report)), handle)
    except TimedOut as error:
        if not short:
            raise
        done = {name: value for name, value in error.details.items() if name in ("done", *_JOB_LISTS)}
        if kind == "disks":
            arrived = {row["disk"]: row for row in error.details.get("moves", ())}
            done["moves"] = [arrived.get(row["disk"], row) for row in planned["moves"]]
        return _unfinished_result(_merge_earlier_results(planned | done, handle), handle, report.rows)


def _refuse_failed(call: Call, moving: Iterable[Row]) -> None:
    """Raise an error if one of the disk moves in a handle has failed.

    :raises TaskFailed: a move has failed between two calls. A rerun would start it again without a word.
    """
    for row in moving:
        status = tasks.status(call.session, Upid.parse(row["task"])) if row.get("task") else None
        if status is not None and not status.running and not status.good:
            raise TaskFailed(
                f"The move of {row['disk']} of {row['vmid']} to {row['target']} failed: {status.exitstatus}. Fix the"
                " cause, and run this again without follow.",
                task=row["task"],
            )


def _merge_earlier_results(result: dict[str, Any], handle: Mapping[str, Any]) -> dict[str, Any]:
    """Add to a result what earlier calls have done, and what has arrived between two calls."""
    earlier = handle.get("earlier")
    if earlier is None:
        return result
    result["changed"] = result["changed"] or earlier["changed"]
    if handle["work"] == "replication":
        result |= {name: sorted({*earlier[name], *result[name]}) for name in _JOB_LISTS}
    elif handle["work"] == "disks":
        moves = {row["disk"]: row for row in (*earlier["moves"], *result["moves"])}
        result |= {"moves": list(moves.values()), "there": [disk for disk in result["there"] if disk not in moves]}
    elif handle["work"] == "drain":
        left = {row["vmid"] for row in result["planned"]} | {row["guest"] for row in result["stays"]}
        arrived = [{**row, "state": "moved", "moves": []} for row in earlier["planned"] if row["vmid"] not in left]
        result["done"] = list({row["vmid"]: row for row in (*arrived, *earlier["done"], *result["done"])}.values())
    return result


def _unfinished_result(result: dict[str, Any], handle: Mapping[str, Any], rows: list[Row]) -> dict[str, Any]:
    """Return the result of unfinished work, with ``progress``, ``totals`` and the handle ``follow``."""
    moving = [dict(row) for row in rows if row["state"] == "running"]
    earlier = {name: result[name] for name in ("changed", "moves", "planned", "done", *_JOB_LISTS) if name in result}
    follow = {**handle, "moving": moving, "earlier": earlier}
    if "jobs" in result:
        follow.setdefault("synced", {job["id"]: job["last_sync"] for job in result["jobs"]})
    if "guest" in result:
        progress = moving[0] if moving else {**result["guest"], "state": "running"}
        return result | {"progress": progress, "follow": follow | {"vmid": result["guest"]["vmid"]}}
    if handle["work"] == "node":
        nothing = {"guests": result["summary"]["guests"], "done": 0, "failed": 0, "moving": 0}
        result["totals"] = next((dict(row) for row in rows if row["state"] == "total"), nothing)
    return result | {"empty": False, "progress": moving, "follow": follow}
