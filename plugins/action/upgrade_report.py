# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``upgrade_report``: records an upgrade over several runs, and writes its report."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ..module_utils.common.errors import Invalid
from ..module_utils.execution.upgrade.journal import add_facts, read_journal, write_journal
from ..module_utils.execution.upgrade.journal_lock import lock_journal, run_identity
from ..plugin_utils.action import Action
from ..plugin_utils.reports import maintenance as work_report
from ..plugin_utils.reports import page
from ..plugin_utils.terminal import plan as plan_show
from ..plugin_utils.terminal.summary import node_line

try:
    from ansible.module_utils.secrets import mask_secrets
except ImportError:  # ansible-core before 2.22 knows no secrets but those of a module
    mask_secrets = str


class ActionModule(Action):
    """Works on the controller alone."""

    _requires_connection = False
    _supports_async = False

    def act(self) -> dict[str, Any]:
        options = self.options()
        for path in options["dest"] or ():
            page.ready(path)
        try:
            return {"changed": False} | self._reported(options)
        except (KeyError, TypeError) as problem:
            raise Invalid(f"nodes: {problem} is missing or invalid. See the documentation of upgrade_report.") from None

    def _reported(self, options: Mapping[str, Any]) -> dict[str, Any]:
        nodes, plan = [_with_drain(node) for node in options["nodes"]], options["plan"]
        result: dict[str, Any] = {}
        if options["journal"]:
            path = Path(options["journal"])
            journal = read_journal(path) if self._task.check_mode else _update(path, nodes, plan)
            result = {"journal": journal, "run": _run_id()}
            if options["dest"] is None:
                for node in work_report.of_nodes("", nodes)["nodes"]:
                    if node["state"] == "done":
                        known = work_report.of_nodes("", [journal["nodes"][node["name"]]])["nodes"][0]
                        self._report().say(node_line(known))
                return result
            nodes, plan = list(journal["nodes"].values()), journal["plan"]
        title = options["title"] or (plan_show.title(plan) if plan else "Rolling upgrade")
        report = work_report.of_nodes(title, nodes, [*options["left"], *work_report.left_by(plan or {})])
        # What the plan leaves out was shown with it.
        for text in work_report.lines(report) if report["nodes"] or options["left"] else ():
            self._report().say(text)
        if not self._task.check_mode:
            for path in options["dest"] or ():
                work_report.write(path, report, plan)
        return result | {key: report[key] for key in ("answer", "totals", "good")}


def without_secrets(message: str) -> str:
    """Mask the secrets that Ansible knows in the message of any module, perhaps one of the user's own."""
    return str(mask_secrets(message))


def _run_id() -> str:
    return "-".join(map(str, run_identity().values()))


def _update(path: Path, nodes: list[dict[str, Any]], plan: Mapping[str, Any] | None) -> dict[str, Any]:
    """Add nodes and return the whole journal. A plan starts a new one. :raises Conflict: another run works with it."""
    lock_journal(path)
    journal = read_journal(path)
    if plan is not None:
        journal = {"version": 1, "id": _run_id(), "plan": dict(plan), "nodes": {}}
    elif not nodes:
        return journal
    for node in nodes:
        add_facts(journal, node)
    done = {name for name, node in journal["nodes"].items() if node.get("state") == "done"}
    steps = [step for step in journal["plan"]["steps"] if not step["skipped"]]
    journal["done"] = [step["number"] for step in steps if (step["node"] or f"homing {step['number']}") in done]
    journal["finished"] = len(journal["done"]) == len(steps)
    write_journal(path, journal)
    return journal


def _with_drain(node: Mapping[str, Any]) -> dict[str, Any]:
    """Add what the result of a drain says, unless it is about another node. One that brings guests home has none."""
    rest = dict(node)
    drain = rest.pop("drain", None) or {}
    drain = drain.get("failure", drain)
    if "why" in rest:
        rest["why"] = without_secrets(rest["why"])
    return work_report.drained(drain) | rest if drain.get("node") in ("", node["name"]) else rest
