# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A rolling upgrade as an operator runs it: shown, stopped by a failure in a safe state, gone on with, reported."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.helpers.harness import INTEGRATION, Lab, inventory_of, play, running_lab, webhook
from tests.integration.upgrade.playbook import CLUSTER, QUICK, RUNS, guests, node_states, upgrade

pytestmark = pytest.mark.plain_cluster("names", "versions")

HOOKS = INTEGRATION / "hooks"


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield lab


def tasks(lab: Lab, node: str) -> list[str]:
    return [row["type"] for row in lab.api(f"/nodes/{node}/tasks?limit=500&source=all")]


def versions(lab: Lab) -> dict[str, str]:
    return {name: lab.api(f"/nodes/{name}/version")["version"] for name in CLUSTER["nodes"]}


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({"before": "missing.yml"}, "missing.yml does not exist."),
        ({"rolling_upgrade_after": "missing.yml"}, "missing.yml does not exist."),
        ({"start_until": "dawn"}, "start_until is dawn."),
        ({"goal": "9.9.9"}, "pve1 can only be upgraded to 9.2.11, not to 9.9.9."),
        ({"node_hosts": {"pve1": "pve2"}}, "pve2 is the node pve2, not pve1."),
    ],
)
def test_what_cannot_work_is_refused_first(lab: Lab, tmp_path: Path, given: dict[str, str], words: str) -> None:
    refused = upgrade(lab, tmp_path, "--check", **given)
    assert refused.code != 0
    assert words in refused, refused.text


def test_a_broken_file_of_tasks_is_refused_before_a_guest_moves(lab: Lab, tmp_path: Path) -> None:
    (tmp_path / "after.yml").write_text("- import_tasks: part.yml\n- block:\n  - include_tasks: {file: later.yml}\n")
    (tmp_path / "part.yml").write_text("- debug: {msg: fine}\n")
    (tmp_path / "later.yml").write_text("- debug: {msg: fine}\n- ansible.builtin.comand: ls\n")
    (tmp_path / "cut.yml").write_text("- debug: {msg: fine}\n- debug: {msg: 'cut\n")
    lab.control("DELETE", "/requests")
    refused = upgrade(lab, tmp_path, after=str(tmp_path / "after.yml"))
    assert "later.yml cannot be loaded: couldn't resolve module/action 'ansible.builtin.comand'" in refused, (
        refused.text
    )
    drain = play(
        "pve.mobility.evacuate_node", lab, variables={"node": "pve2", "after_drain": str(tmp_path / "cut.yml")}
    )
    assert "cut.yml cannot be loaded: YAML parsing failed" in drain, drain.text
    assert lab.writes() == []


def test_the_inventory_may_name_the_nodes_with_their_domain(lab: Lab, tmp_path: Path) -> None:
    inventory = inventory_of(lab, tmp_path / "hosts")
    hosts = json.loads(inventory.read_text())["pve_nodes"]["hosts"]
    inventory.write_text(json.dumps({"pve_nodes": {"hosts": {f"{name}.example.org": hosts[name] for name in hosts}}}))
    (tmp_path / "tested.yml").write_text("format: 1\nversions: {pve-manager: 9.2.11, pve-qemu-kvm: 10.1.2-4}\n")
    variables = {"pinned": "stop", "versions": str(tmp_path / "tested.yml")}
    environment = QUICK | {"ANSIBLE_SSH_EXECUTABLE": "/bin/false"}
    shown = play(
        "pve.mobility.rolling_upgrade",
        lab,
        "--check",
        variables=variables,
        inventory=inventory,
        environment=environment,
    )
    assert shown.code == 0 and "Rolling upgrade of 2 nodes" in shown, shown.text
    assert "It keeps pve-qemu-kvm 11.0.0-2, newer than wanted" in shown


def test_without_a_terminal_auto_is_required(lab: Lab, tmp_path: Path) -> None:
    refused = upgrade(lab, tmp_path, auto=False)
    assert refused.code != 0
    assert "There is no terminal on which to confirm the plan." in refused, refused.text
    assert "Rolling upgrade of" not in refused, "nothing was downloaded or planned"


def test_shown_stopped_gone_on_with_and_reported(lab: Lab, tmp_path: Path) -> None:
    lab.control("DELETE", "/requests")
    shown = upgrade(lab, tmp_path, "--check")
    assert shown.code == 0, shown.text
    assert "Rolling upgrade of 2 nodes from 9.1.4" in shown
    assert any("120 gpu" in line and "shutdown: " in line for line in shown.text.splitlines())
    assert lab.writes() == [], "check mode sends no write"
    assert {path.name for path in tmp_path.iterdir()} == {"hosts"}, "and writes no file"

    crowded = upgrade(lab, tmp_path, rolling_upgrade_install=str(HOOKS / "crowded.yml"))
    assert crowded.code != 0
    assert "pve1 cannot reboot, because guests are running on it: 120 gpu." in crowded, crowded.text
    assert "pve1 stays out of service: HA maintenance mode stays on" in crowded
    assert "Run this again to resume it" in crowded
    assert versions(lab) == dict.fromkeys(CLUSTER["nodes"], "9.2.11")
    assert lab.api("/nodes/pve1/status")["uptime"] > 86400, "it was not restarted"
    assert "maintenance" in node_states(lab)
    told = json.loads((tmp_path / "report.json").read_text())
    assert [(row["name"], row["state"]) for row in told["nodes"]] == [("pve2", "done"), ("pve1", "failed")]

    (tmp_path / "after.yml").write_text("- fail: {msg: 'the fan of {{ rolling_upgrade_host }} is broken'}")
    with webhook() as (url, messages):
        # restart.yml is the default of the first release.
        checked = upgrade(
            lab,
            tmp_path,
            drop_safeguards="install",
            after=str(tmp_path / "after.yml"),
            rolling_upgrade_restart="restart.yml",
            pve_notify_url=url,
        )
    assert checked.code != 0
    assert "1 of 2 nodes done, failed while rebooting pve1" in checked, checked.text
    assert "the fan of pve1 is broken. pve1 stays out of service" in messages[0]["text"]
    assert "maintenance" in node_states(lab)

    (tmp_path / "after.yml").write_text("[]")
    last = upgrade(lab, tmp_path, after=str(tmp_path / "after.yml"))
    assert last.code == 0, last.text
    assert lab.api("/nodes/pve1/status")["current-kernel"]["release"] == "7.0.2-1-pve"
    assert node_states(lab) == {"online"}
    now = guests(lab)
    assert {vmid for vmid, row in now.items() if row["status"] == "running"} == RUNS
    assert (now[101]["node"], now[110]["node"], now[120]["node"]) == ("pve1", "pve2", "pve1")
    assert lab.api("/cluster/ceph/flags/noout", host=1) == 0
    assert [row["poolid"] for row in lab.api("/pools")] == ["pve-mobility"]
    newest_first = tasks(lab, "pve1")
    assert "qmshutdown" not in newest_first[: newest_first.index("stopall")], "it was not restarted with a guest on it"
    assert tasks(lab, "pve2").count("qmigrate") == 0, "a node that does not restart keeps its guests"
    told = json.loads((tmp_path / "report.json").read_text())
    assert told["good"] is True
    assert told["answer"].startswith("2 of 2 nodes done in ")
    assert told["left"] == [{"node": "pve3", "why": "nothing to install, and its newest kernel is running"}]
    assert told["totals"]["rebooted"] == 1
    by_node = {row["name"]: row for row in told["nodes"]}
    assert (by_node["pve1"]["before"], by_node["pve1"]["after"]) == ("9.1.4", "9.2.11")
    assert [row["vmid"] for row in by_node["pve1"]["stopped"]] == [120]
    state = json.loads((tmp_path / "state/rolling/rolling-upgrade.json").read_text())
    assert (state["finished"], sorted(state["done"])) == (True, [1, 2])
    assert by_node["pve1"]["times"].keys() >= {"drain", "upgrade", "reboot"}
    page = (tmp_path / "report.html").read_text()
    assert "100 web" in page
    assert "<script src" not in page
    assert "http" not in page.replace("http://www.w3.org/2000/svg", "")
    assert "| 100 web | pve1 → " in (tmp_path / "report.md").read_text()


def test_a_vm_that_is_only_called_running_is_named_before_anything_is_touched(tmp_path: Path) -> None:
    hung = {"node": "pve1", "name": "ha-app", "disk": "shared:8G", "ha": True, "running": {"qmpstatus": "inmigrate"}}
    with running_lab({**CLUSTER, "guests": {130: hung}}, speed=60.0) as lab:
        outcome = upgrade(lab, tmp_path, pinned="fail")
        assert outcome.code != 0 and "130 ha-app cannot leave pve1: it is down" in outcome, outcome.text
        assert "qm start 130" in outcome, outcome.text
        assert not lab.writes(), "nothing was changed"


@pytest.mark.long
def test_a_kernel_that_will_not_boot_needs_no_restart_and_a_busy_apt_is_waited_for(tmp_path: Path) -> None:
    nodes = {"pve1": {"pinned_kernel": "6.17.4-1-pve"}, "pve2": {"kernel": "7.9.1-1-pve"}, "pve3": {"release": "9.2"}}
    busy = {
        "apt-get -q update": "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 15 (apt-get)",
        "dpkg --force": "dpkg: error: dpkg frontend lock was locked by another process with pid 15",
    }
    with running_lab({**CLUSTER, "nodes": nodes, "guests": {100: CLUSTER["guests"][102]}}, speed=60.0) as lab:
        for command, text in busy.items():
            lab.control("POST", "/fault", {"shell": command, "effect": {"fail": text}, "count": 1})
        done = upgrade(lab, tmp_path, rolling_upgrade_needs={})
        assert done.code == 0, done.text
        assert versions(lab) == dict.fromkeys(nodes, "9.2.11")
        for name in ("pve1", "pve2"):
            assert lab.api(f"/nodes/{name}/status")["uptime"] > 86400, "it was not restarted"
        assert guests(lab)[100]["status"] == "running"
        assert "so that they run the new QEMU" in done, "it moves for that, and not for a restart"


@pytest.mark.long
def test_the_role_takes_nodes_together_with_the_hooks_of_its_playbook(tmp_path: Path) -> None:
    (tmp_path / "tasks").mkdir()
    (tmp_path / "tasks/verify.yml").write_text("- debug: {msg: 'checked {{ rolling_upgrade_node }}'}")
    (tmp_path / "boot.yml").write_text("- include_tasks: '{{ role_path }}/tasks/restart.yml'")
    options = {"nodes": ["pve1", "pve2", "pve3"], "parallel_nodes": 2, "auto": "yes", "folder": str(tmp_path)}
    options |= {"after": "verify.yml", "restart": "boot.yml", "bwlimit": 0, "back_timeout": 1200}
    role = {"role": "pve.mobility.rolling_upgrade", **{f"rolling_upgrade_{key}": options[key] for key in options}}
    (tmp_path / "site.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "roles": [role]}]))
    cluster = {"node_defaults": CLUSTER["node_defaults"], "nodes": [f"pve{number}" for number in range(1, 8)]}
    with running_lab(cluster, speed=60.0) as lab:
        done = play(
            tmp_path / "site.yml",
            lab,
            inventory=inventory_of(lab, tmp_path),
            environment=QUICK,
        )
        assert done.code == 0, done.text
        assert "(nodes 2 to 3 of 3)" in done
        for name in options["nodes"]:
            assert done.text.count(f"checked {name}") == 1
            assert lab.api(f"/nodes/{name}/status")["current-kernel"]["release"] == "7.0.2-1-pve"
