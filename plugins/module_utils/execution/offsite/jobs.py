# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``offsite_jobs``: the jobs of pve-zsync on a node, by its own commands. Only the schedule has none."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Any

from ...api.errors import Invalid
from ...model.quantity import kib
from ...planning.offsite import JobStep, OffsiteJob, steps
from ..changes import file_diff
from ..zfs.other_tools import ZSYNC_CRON, ZSYNC_STATE, zsync_jobs
from ..zfs.read import Run

_NAME = re.compile(r"[A-Za-z0-9][\w.-]*")
_DESTINATION = re.compile(r"(?:[\w.-]+|\[[0-9A-Fa-f:]+\]):[A-Za-z][\w-]*(?:/[\w.:-]+)*")
_SCHEDULE = re.compile(r"(?:[\w*/,-]+ ){4}[\w*/,-]+")
_UNREACHABLE, _REFUSED, _RUNNING = "node_unreachable", "permission", "locked"
_CAUSES = (
    (_RUNNING, r"is already scheduled to sync", "it is in progress"),
    (_UNREACHABLE, r"ssh: .*|Connection (?:closed|reset) .*", "{host} cannot be reached: {0}"),
    (_REFUSED, r"Host key verification failed|Permission denied.*", "SSH to {host} is refused: {0}"),
    ("not_found", r"Pool \S+ does not exist", "{dataset} does not exist on {host}"),
    (
        "conflict",
        r"cannot open '(?:[^']*/)?([^'/]+)@rep_[^']+': dataset does not exist",
        "its disk lost its snapshots, as in a live migration. Rename {dataset}/{0} on {host} to copy all data again",
    ),
    (
        "conflict",
        r"cannot open '(?:[^']*/)?([^'/]+@[^']+)': dataset does not exist",
        "this disk does not have {dataset}/{0}, the newest snapshot on {host}. Remove it, or rename the disk there",
    ),
    (
        "conflict",
        r"destination has snapshots.*|.*does not\s+match incremental source",
        "{dataset} on {host} has a disk of this name that is not a copy of this one: rename or remove it there",
    ),
    ("task_failed", r".*(?:out of space|[Nn]o space left|quota exceeded).*", "the pool on {host} is full"),
    ("unsupported", r"Guest does not include any ZFS volumes.*", "none of its disks is on a ZFS storage"),
    (
        "unsupported",
        r"unexpected path '[^']+'",
        "a disk is not on a ZFS storage ({0}). Set backup=0 to leave it out",
    ),
)
"""Kind of failure, what pve-zsync prints, and what that means."""


def from_options(options: Mapping[str, Any]) -> OffsiteJob:
    """:raises Invalid: a value that pve-zsync or cron would misunderstand."""
    schedule = " ".join(str(options["schedule"]).split())
    for name, value, pattern, example in (
        ("name", options["name"], _NAME, "offsite"),
        ("destination", options["destination"], _DESTINATION, "backup1.example.org:tank/offsite"),
        ("schedule", schedule, _SCHEDULE, "0 2 * * *"),
    ):
        if not pattern.fullmatch(value):
            raise Invalid(f"{name} is '{value}': give a value such as {example}.")
    for name in ("keep", "keep_offsite"):
        if options[name] < 1:
            raise Invalid(f"{name} is {options[name]}: the next copy needs at least 1 snapshot on both sides.")
    try:
        limit = int(kib(options["bwlimit"]))
    except ValueError as problem:
        raise Invalid(f"bwlimit: {problem}") from None
    return OffsiteJob(
        name=options["name"],
        destination=options["destination"],
        schedule=schedule,
        keep=options["keep"],
        keep_offsite=options["keep_offsite"],
        limit=limit,
    )


def run(command: Run, wanted: OffsiteJob, vmids: Collection[int], *, check: bool) -> dict[str, Any]:
    """Return the module's result. After a failure the other guests are still copied, unless the host is the cause."""
    cron = command(["cat", f"/{ZSYNC_CRON}"])[1]
    rows = zsync_jobs(cron, command(["cat", f"/{ZSYNC_STATE}"])[1])
    done: list[dict[str, Any]] = []
    failed: dict[int, dict[str, Any]] = {}
    for step in steps(rows, wanted, vmids):
        if step.vmid in failed:
            continue
        problem = None if check else _carry_out(command, wanted, step)
        if problem is None:
            done.append({"vmid": step.vmid, "action": step.action, "why": step.why})
            continue
        if problem["kind"] == _RUNNING:
            # The next run sees what becomes of it.
            continue
        failed[step.vmid] = {"vmid": step.vmid, "action": step.action, **problem}
        if problem["kind"] in (_UNREACHABLE, _REFUSED):
            break
    before = "".join(f"{line}\n" for line in sorted(cron.splitlines()) if f" --name {wanted.name} " in line)
    after = "".join(f"{line}\n" for line in sorted(map(wanted.line, vmids)))
    result = {
        "changed": bool(done),
        "steps": done,
        "failed_steps": list(failed.values()),
        "diff": file_diff(f"/{ZSYNC_CRON}", before, after),
    }
    if failed:
        first = next(iter(failed.values()))
        more = f" {len(failed) - 1} more failed." if len(failed) > 1 else ""
        result |= {"failed": True, "msg": first["message"] + more, "failure": {"kind": first["kind"]}}
    return result


def _carry_out(command: Run, wanted: OffsiteJob, step: JobStep) -> dict[str, str] | None:
    """Return the problem, if there is one."""
    own = ["--source", str(step.vmid), "--name", wanted.name]
    # A failed first copy would remove the job again, with exit code 0. With --skip, the step "copy" makes it.
    orders = {
        "remove": [["pve-zsync", "destroy", *own]],
        "create": [["pve-zsync", "create", *wanted.options(step.vmid), "--skip"], _edit(wanted, step.vmid)],
        "change": [_edit(wanted, step.vmid)],
        "enable": [["pve-zsync", "enable", *own]],
        "copy": [["pve-zsync", "sync", *wanted.options(step.vmid)]],
    }
    for order in orders[step.action]:
        code, output, errors = command(order)
        if code != 0:
            return explain(output + errors, wanted.destination, step.vmid)
    return None


def _edit(wanted: OffsiteJob, vmid: int) -> list[str]:
    """Replace the line of a job, and keep whether it is disabled."""
    mine = rf"--source {vmid} .*--name {re.escape(wanted.name)} "
    return ["sed", "-i", "-E", "-e", rf"s|^(#?).*{mine}.*$|\1{wanted.line(vmid)}|g", f"/{ZSYNC_CRON}"]


def explain(text: str, destination: str, vmid: int) -> dict[str, str]:
    """Return the kind of a failure and one sentence, from what pve-zsync printed."""
    host, _colon, dataset = destination.rpartition(":")
    for kind, pattern, sentence in _CAUSES:
        if match := re.search(pattern, text):
            cause = sentence.format(match[match.lastindex or 0], host=host, dataset=dataset)
            return {"kind": kind, "message": f"Copying {vmid} to {destination} failed: {cause}."}
    cause = " ".join(text.split())[-300:] or "pve-zsync gives no reason"
    return {"kind": "task_failed", "message": f"Copying {vmid} to {destination} failed: {cause}."}
