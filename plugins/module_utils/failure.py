# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of a task that has failed: whether it changed anything, and the only place that says so in words.

PRIVATE to the collection: it may change in any release.
"""

from __future__ import annotations

import traceback
from typing import Any

from .api.writes import Writes
from .common.errors import Bug, MobilityError

BUGS = (ArithmeticError, AssertionError, AttributeError, LookupError, NameError, RuntimeError, TypeError, ValueError)
"""The exceptions that point to a mistake in the collection's code."""


def failure_result(error: MobilityError, writes: Writes) -> dict[str, Any]:
    """Return the module's result for an error: its message, its facts and its findings."""
    failure = error.failure()
    findings = failure.pop("findings", [])
    result = {"failed": True, "changed": bool(failure.get("changed")), "msg": error.message, "failure": failure}
    if writes.warnings:
        result["warnings"] = list(dict.fromkeys(writes.warnings))
    return with_changes(result | {"findings": findings}, writes, refusal=error.is_refusal)


def with_changes(result: dict[str, Any], writes: Writes, *, refusal: bool) -> dict[str, Any]:
    """Return a failed result with ``changed`` set according to what was written.

    A refusal without a write also says so in its message.

    :param refusal: whether the failure is a refusal, after which no work continues without this task.
    """
    if writes.made or result.get("changed"):
        if "changed" in result.get("failure", ()):
            result["failure"]["changed"] = True
        return result | {"changed": True}
    if refusal and writes.mention_none:
        # The last of several lines may be a command that users copy.
        gap = "\n" if "\n" in result["msg"] and not result["msg"].endswith(".") else " "
        return result | {"changed": False, "msg": f"{result['msg']}{gap}Nothing was changed."}
    return result | {"changed": False}


def bug_result(bug: Exception, writes: Writes) -> dict[str, Any]:
    """Return the result for a mistake in the collection. Ansible shows ``exception`` as the traceback."""
    what = " ".join(f"{type(bug).__name__}: {bug}".split())[:200]
    error = Bug(
        f"Internal error in pve.mobility ({what}). Check the cluster with the playbook pve.mobility.status, and please"
        " report this with its trace file, or with the traceback (ANSIBLE_DISPLAY_TRACEBACK=error)."
    )
    return failure_result(error, writes) | {"exception": "".join(traceback.format_exception(bug))}
