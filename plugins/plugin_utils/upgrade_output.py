# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a rolling upgrade shows and asks: its plan, the confirmation, and its report."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ansible.utils.display import Display

from ..module_utils.common.errors import Invalid
from ..module_utils.common.quantity import format_short_list
from ..module_utils.model.software.hypervisor import Versions
from ..module_utils.model.state import ClusterState
from ..module_utils.planning.placement.plan import Plan
from ..module_utils.planning.placement.plan_findings import limit_of_plan
from ..module_utils.planning.upgrade.policy import UpgradePolicy
from ..module_utils.planning.upgrade.window import WindowForecast
from ..module_utils.work.report import Report
from .reports import maintenance as work_report
from .reports import page
from .reports import plan as plan_page
from .reports.upgrade import describe_missing_moves, of_journal
from .terminal import plan as plan_show
from .terminal.printer import ask_for_yes
from .versions_file import write_versions_file

_AUTO = "To start without being asked, add -e auto=true."
_NOBODY = f"There is no terminal on which to confirm the plan. {_AUTO} --check only shows it."


@dataclass(frozen=True, slots=True)
class UpgradeTerminal:
    """The operator of an upgrade.

    :ivar variables: of the role, without its prefix.
    :ivar check: check mode.
    :ivar left_out: the nodes that the play excludes.
    :ivar stands_for_cluster: the only node that has entered the role, if the plan is for all nodes.
    """

    variables: Mapping[str, Any]
    report: Report
    check: bool
    with_commands: Callable[[Any], Any]
    homing_command: Callable[[], str]
    left_out: Sequence[str] = ()
    stands_for_cluster: str = ""

    def require_somebody_to_ask(self) -> None:
        """:raises Invalid: the plan would have to be confirmed, and nobody could answer."""
        if self.variables["auto"] or self.check or self.variables["state"] == "abandoned":
            return
        if ask_for_yes("") is None:
            raise Invalid(_NOBODY)

    def confirm(self, question: str) -> None:
        if not self.variables["auto"] and not ask_for_yes(question):
            raise Invalid(f"The answer was not yes. {_AUTO}")

    def show_plan(self, plan: Plan, state: ClusterState, policy: UpgradePolicy, forecast: WindowForecast) -> None:
        plain = plan.as_dict()
        self.report.say("")
        for text, colour in plan_show.upgrade_lines(plain | {"limit": limit_of_plan(plan, state, policy)}):
            self.report.say(text, colour)
        self._show_scope(plan)
        if path := self.variables["plan_report"]:
            values = plan_page.values(plain, state, policy.judge.thresholds.memory_headroom, forecast)
            page.write(path, "plan", values, plain)
        if not (plan.nodes or plan.moves or plan.problems or self.check):
            self._write(work_report.of_nodes(plan_show.title(plain), [], work_report.left_by(plain)), plain)

    def _show_scope(self, plan: Plan) -> None:
        """Name the nodes that the play has excluded, or that are planned although they have not entered the role."""
        if self.left_out:
            self.report.say(f"Left out by the play, and not upgraded: {format_short_list(self.left_out, 32)}.")
        others = [node for node in plan.nodes if node != self.stands_for_cluster]
        if self.stands_for_cluster and others:
            self.report.say(
                f"{self.stands_for_cluster} runs the role for the whole cluster, so this plan has the other nodes too:"
                f" {format_short_list(sorted(others), 32)}. To choose the nodes, set rolling_upgrade_nodes.",
                "yellow",
            )

    def save_versions(self, tested: Versions) -> bool:
        return write_versions_file(self.variables["save_versions"], tested)

    def write_report(self, journal: Mapping[str, Any]) -> dict[str, Any]:
        """Write the report of a run, and return its summary, with the ``lines`` and colours for the terminal."""
        report = of_journal(journal, self.homing_command())
        self._write(report, journal["plan"])
        keys = ("title", "answer", "totals", "good", "outstanding", "load", "thin_space")
        return {key: report[key] for key in keys} | {"lines": [list(line) for line in _report_lines(report, journal)]}

    def _write(self, report: Mapping[str, Any], plan: Mapping[str, Any]) -> None:
        for path in self.variables["reports"]:
            try:
                work_report.write(path, self.with_commands(report), plan)
            except Invalid as problem:
                # Good work does not fail because the disk is full now.
                Display().warning(problem.message)


def _report_lines(report: Mapping[str, Any], journal: Mapping[str, Any]) -> Iterator[tuple[str, str | None]]:
    yield "", None
    yield f"{report['title']}: {report['headline']}", None
    for text in describe_missing_moves(journal):
        yield text, "yellow"
    if journal["paused"]:
        yield journal["paused"], None
    # The failed task has printed why the upgrade has stopped.
    for text in work_report.action_lines(report, failures=report["good"]):
        yield text, "yellow"
    for text in report["outstanding"]:
        yield f"  Not in effect: {text}", "yellow"
    for text in (*journal.get("owed", ()), *journal.get("differences", ()), *journal.get("removed", ())):
        yield f"  {text}", "yellow"
    if report["thin_space"]:
        yield f"  {report['thin_space']['text']}", None
    for text in work_report.done_lines(report, guests=report["good"]):
        yield text, None
    for text in report["balance"]:
        yield f"  {text}", None
    for text in report["canary"]:
        yield text, None
