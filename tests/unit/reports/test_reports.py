# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Names of guests and images in reports stay text, whatever they hold."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from ansible import context

from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import move_kinds
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster, check_drain
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.policy import UpgradePolicy
from ansible_collections.pve.mobility.plugins.plugin_utils import preflight_result
from ansible_collections.pve.mobility.plugins.plugin_utils.reports import maintenance as work_report
from ansible_collections.pve.mobility.plugins.plugin_utils.reports import page
from ansible_collections.pve.mobility.plugins.plugin_utils.reports import plan as plan_page
from ansible_collections.pve.mobility.plugins.plugin_utils.reports import preflight as report
from ansible_collections.pve.mobility.plugins.plugin_utils.reports.markdown import markdown
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal import plan as plan_show
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.summary import node_line
from tests.unit.checks.made import VM, cluster

EVIL = "<img src=x onerror=alert(1)>|[x](javascript:alert(1))`\n| # *h*"
STATE = cluster(
    replace(VM, name=EVIL),
    {"scsi0": "ceph:vm-104-disk-0,size=32G", "ide2": f"local:iso/{EVIL}.iso,media=cdrom"},
    name=EVIL,
    version=EVIL,
)
STAYED = {"vmid": 105, "name": "app2", "why": "no memory"}


def of_preflight() -> str:
    results = [
        preflight_result.result(STATE, verdict, {"by": EVIL, "note": EVIL})
        for verdict in (check_cluster(STATE), check_drain(STATE, "pve1"))
    ]
    return "".join(page.render("preflight", report.values(result, STATE)) for result in results)


def of_plan() -> str:
    plan = plan_upgrade(STATE, UpgradePolicy(only=("pve1",))).as_dict()
    return page.render("plan", plan_page.values(plan, STATE, 10.0))


def of_work() -> str:
    guest = {"vmid": 104, "name": EVIL, "source": "pve1", "target": "pve2", "state": "failed", "msg": EVIL}
    node = {"name": "pve1", "state": "failed", "why": EVIL, "moves": [guest], "left": [{**guest, "why": EVIL}]}
    made = work_report.of_nodes(EVIL, [node], [{"node": "pve2", "why": EVIL}])
    return page.render("work", work_report.values(made, None, {"name": EVIL, "version": EVIL}))


@pytest.mark.parametrize("made", [of_preflight, of_plan, of_work])
def test_names_stay_text(made: Callable[[], str]) -> None:
    html = made()
    text = markdown(html)
    for form in (text, html):
        assert "onerror" in form, "the name is in it"
        assert "<img" not in form
    assert not re.search(r"(?<!\\)\[x\\?\]", text)
    assert "|---|---|" in text
    width = 0
    for line in text.splitlines():
        cells = len(re.findall(r"(?<!\\)\|", line)) if line.startswith("|") else 0
        assert not width or not cells or cells == width, f"a name has made a cell of its own: {line}"
        width = cells


def test_the_page_of_a_plan_has_pending_changes_and_the_limit_of_ha() -> None:
    plan = plan_upgrade(STATE, UpgradePolicy(only=("pve1",))).as_dict()
    plan["moves"][0] |= {"pending": ["bios"], "killed_after": 180}
    html = page.render("plan", plan_page.values(plan, STATE, 10.0))
    assert "pending changes: bios" in html and "HA kills" in html


def test_the_timeline_compares_plan_and_work() -> None:
    task = "UPID:pve1:00000BB1:0003C646:{:08X}:qmigrate:104:root@pam:"
    moves = [
        {"vmid": vmid, "name": "", "source": "pve1", "target": "pve2", "state": "moved", "task": task.format(at)}
        | {"duration_s": 9.0, "planned_start_s": 0.0, "planned_s": 5.0}
        for vmid, at in ((104, 1000), (105, 1020))
    ]
    drain = work_report.of_nodes("", [{"name": "pve1", "state": "done", "moves": moves}])
    rows = work_report.values(drain, None, None)["timeline"]
    assert [(row["name"], row["planned"], row["actual"]) for row in rows] == [
        ("104", (0.0, 5.0), [(0, 9.0)]),
        ("105", (0.0, 5.0), [(20, 9.0)]),
    ]
    plan = plan_upgrade(STATE, UpgradePolicy()).as_dict()
    first, second = (step["node"] for step in plan["steps"][:2])
    upgrade = work_report.of_nodes("", [{"name": first, "state": "done", "times": {"drain": 60, "reboot": 90}}])
    rows = work_report.values(upgrade, plan, None)["timeline"]
    assert [(row["name"], row["actual"]) for row in rows[:2]] == [(first, [(0, 60), (60, 90)]), (second, [])]
    assert rows[1]["planned"][0] == plan["steps"][1]["start"]


def test_moving_guests_back_is_no_node() -> None:
    nodes = [{"name": "pve1", "state": "done"}, {"name": "homing 2", "state": "done"}]
    made = work_report.of_nodes("Upgrade", nodes)
    assert [" ".join(line.split()) for line in work_report.lines(made)] == [
        "Upgrade: 1 of 1 node done.",
        "",
        "Node Result",
        "pve1 done",
        "guests migrated back done",
    ]
    nodes[1]["state"] = "open"
    made = work_report.of_nodes("Upgrade", nodes)
    assert (made["good"], made["answer"]) == (False, "1 of 1 node done, but not all guests migrated back.")


def test_a_title_lists_versions() -> None:
    steps = [{"before": version, "skipped": False} for version in ("9.0.11", "8.4.14", "9.1.4")]
    for count, words in enumerate(("9.0.11", "8.4.14 and 9.0.11", "8.4.14, 9.0.11 and 9.1.4"), 1):
        plan = {"steps": steps[:count], "nodes": ["pve1"], "goal": None}
        assert plan_show.title(plan) == f"Rolling upgrade of 1 node from {words}"
    plan = {"steps": steps[:1], "nodes": ["pve1"], "goal": "9.0.11"}
    assert plan_show.title(plan) == "Rolling upgrade of 1 node on 9.0.11"


@pytest.mark.parametrize(
    ("more", "title", "answer"),
    [
        ({"empty": True}, "Drain of pve1", "pve1 is empty in 30 s: 1 migration"),
        ({"state": "returned", "empty": True}, "Guests migrated back to pve1", "All guests are back on pve1 in 30 s"),
        ({"state": "returned", "left": [STAYED]}, "Guests migrated back to pve1", "Not all guests are back on pve1"),
        ({"state": "restored"}, "Guests started again on pve1", "All guests run on pve1 again"),
        ({"state": "nonsense", "failed": True, "msg": "No."}, "Drain of pve1", "pve1 is not empty"),
    ],
)
def test_the_report_of_a_drain_says_what_was_done(
    tmp_path: Path, more: dict[str, Any], title: str, answer: str
) -> None:
    move = {"vmid": 104, "name": "app1", "source": "pve3", "target": "pve1", "state": "moved"}
    result = {"node": "pve1", "moves": [move], "duration_s": 30.0, "cluster": {"name": "lab", "version": "9"}}
    work_report.write_drain(str(tmp_path / "drain.md"), result | more)
    text = (tmp_path / "drain.md").read_text(encoding="utf-8")
    assert text.startswith(f"# {title}\n") and answer in text
    assert ("| 105 app2 |  | no memory" in text) == ("left" in more), "it stayed on another node"


def test_a_page_names_its_command_without_secrets(monkeypatch: pytest.MonkeyPatch) -> None:
    given = ("node=pve1", "pve_api_token_secret=5ecret", '{"password": "node=5ecret"}', "report=a.html token=5ecret")
    monkeypatch.setattr(context, "CLIARGS", {"args": ("pve.mobility.audit",), "extra_vars": given})
    html = of_preflight()
    assert "ansible-playbook pve.mobility.audit -e node=pve1 -e pve_api_token_secret=… -e … -e report=…" in html
    assert "5ecret" not in html


def test_findings_link_to_their_explanation_in_the_page() -> None:
    state = cluster(VM, {"scsi0": "ceph:vm-104-disk-0,size=32G", "hostpci0": "0000:01:00.0"})
    result = preflight_result.result(state, check_drain(state, "pve1"), {"by": "", "note": ""})
    html = page.render("preflight", report.values(result, state))
    links = re.findall(r'<a href="#(.+?)">', html)
    assert "passthrough" in links
    for finding in links:
        assert re.search(rf'<li id="{finding}"><code>{finding}</code>: \w.+\.</li>', html)


def test_every_finding_is_explained() -> None:
    assert page.explanations().keys() >= move_kinds().keys()


def test_a_finished_node_has_a_line_of_its_own():
    node = {"name": "pve1", "state": "done", "before": "9.1.4", "after": "9.2.11", "times": {"drain": 120}}
    (row,) = work_report.of_nodes("", [node])["nodes"]
    assert node_line(row) == "pve1  done  9.1.4 → 9.2.11  drain 2 min"
