# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a rolling upgrade by the names that the role uses."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ...api.errors import Invalid, MobilityError
from ...work.owner import NotOwner
from . import drain_hooks, finish, node, start
from . import round as rounds
from .roles import refuse_to_drop_privileges
from .run import UpgradeRun, UpgradeTask

_ON_NODE: dict[str, Callable[[UpgradeRun, str], None]] = {
    "start_installation": node.start_installation,
    "switch_sources": node.switch_sources,
    "finish_installation": node.finish_installation,
    "restart": node.start_restart,
    "wait": node.wait_until_back,
}
_ON_CLUSTER: dict[str, Callable[[UpgradeRun], None]] = {
    "allow_restarts": rounds.allow_restarts,
    "empty": rounds.empty,
    "release": rounds.release,
    "end_round": rounds.end,
}


def run_step(task: UpgradeTask, operator: start.Operator, options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the result of ``upgrade_step``."""
    step = options["step"]
    if step in ("abandon", "resume"):
        refuse_to_drop_privileges(task)
    match step:
        case "look":
            return start.look(task)
        case "abandon":
            return finish.abandon(task)
        case "resume":
            return start.resume(task, operator)
        case "check" | "checklist" | "plan":
            return _prepare(task, operator, options)
        case "close" if not task.check:
            return finish.close(task, options["began"])
    if task.check or (step == "complete" and not task.owns(task.record())):
        return {}
    # Earlier steps have changed the cluster.
    task.session.written.mention_none = False
    run = task.attach()
    before = run.lease.record.data
    try:
        result = _work(run, options)
    except NotOwner:
        raise
    except MobilityError as error:
        finish.explain_stop(run, error)
        raise
    return {"changed": run.lease.record.data != before, **result}


def _prepare(task: UpgradeTask, operator: start.Operator, options: Mapping[str, Any]) -> dict[str, Any]:
    try:
        if options["step"] == "plan":
            return start.plan(task, operator, options["needs"], options["began"])
        if options["step"] == "checklist":
            start.checklist(task, options["node"], options["needs"])
        else:
            start.check(task)
    except MobilityError as error:
        if task.owns(task.record()):
            finish.explain_stop(task.attach(), error)
        raise
    return {}


def _work(run: UpgradeRun, options: Mapping[str, Any]) -> dict[str, Any]:
    step, name = options["step"], options.get("node")
    if step == "begin_round":
        return rounds.begin(run, options["began"])
    if step == "complete":
        finish.complete(run, options["began"])
        return {}
    if step in _ON_CLUSTER:
        _ON_CLUSTER[step](run)
        return {}
    if name not in run.progress.nodes:
        raise Invalid(f"The step {step} needs a node of the upgrade, not {name}.")
    if step == "end_hook":
        drain_hooks.finish(run, name)
        return {}
    if step == "allow_hook" and options["hook"] in (drain_hooks.BEFORE, drain_hooks.AFTER):
        with run.failing(name):
            return drain_hooks.allow(run, name, options["hook"])
    elif not run.progress.nodes[name].failure:
        with run.failing(name):
            if step == "allow_hook":
                return {"due": node.allow_hook(run, name, options["hook"])}
            if step == "fail_hook":
                run.fail([name], f"your tasks for '{options['hook']}' failed: {options['why']}")
            else:
                _ON_NODE[step](run, name)
                return {"due": True}
    return {"due": False}
