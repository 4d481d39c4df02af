# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role in a play for the nodes: the second example of its README, with the login through the inventory."""

import re
import subprocess
from contextlib import contextmanager

import pytest
import yaml

from tests.helpers.harness import controller, running_lab
from tests.integration.api.site import Site, ok
from tests.integration.upgrade.playbook import guests
from tests.integration.upgrade.steps import DPKG_FAILS
from tools.area import CHECKOUT

pytestmark = [pytest.mark.own_lab, pytest.mark.plain_cluster("names")]

NODES = ["pve1", "pve2", "pve3"]
HOMES = dict(enumerate(NODES, 101))
CLUSTER = {
    "node_defaults": {"release": "9.1", "upgrade": "9.2", "boot": "20s"},
    "nodes": NODES,
    "guests": {vmid: {"node": node, "memory": "1G", "disk": "shared:1G"} for vmid, node in HOMES.items()},
}
README = (CHECKOUT / "roles/rolling_upgrade/README.md").read_text()
(PLAY,) = yaml.safe_load(README.split("```")[-2].removeprefix("yaml"))
WHOLE_TURN = ("is next", "reboots", "was upgraded", "is back, rebooted: True")


@contextmanager
def site_in(folder, **cluster):
    with running_lab(CLUSTER | cluster, speed=60.0) as lab:
        yield Site(lab, folder)


def run(site, *words, **keywords):
    play = site.write("play.yml", [PLAY | keywords])
    return site.run(play, *words, environment={"XDG_STATE_HOME": str(site.folder)})


def events(text):
    return re.findall(r"(pve\d) +(is next|reboots(?= into)|was upgraded|is back, rebooted: \w+)", text)


def notified(text):
    return sorted(node for node, event in events(text) if event == "was upgraded")


def upgraded(site):
    return [node for node in NODES if site.lab.api(f"/nodes/{node}/version")["release"] == "9.2"]


def assert_finished(site):
    site.lab.control("POST", "/advance", {"seconds": 20})
    assert upgraded(site) == NODES
    assert {vmid: row["node"] for vmid, row in guests(site.lab).items() if row["status"] == "running"} == HOMES


@pytest.mark.always
def test_each_node_reboots_between_its_own_tasks_and_a_second_run_changes_nothing(tmp_path):
    with site_in(tmp_path) as site:
        said = ok(run(site))
        assert events(said) == [(node, event) for node in NODES for event in WHOLE_TURN]
        assert said.count("the versions that earlier batches have got") == 2
        assert_finished(site)
        for node in NODES:
            assert f"<h3>{node} " in (tmp_path / f"upgrade-{node}.html").read_text()
        site.forget()
        assert ok(run(site)).count("changed=0") == 3
        assert site.lab.writes() == []


@pytest.mark.long
def test_a_limit_and_then_growing_batches(tmp_path):
    with site_in(tmp_path) as site:
        assert notified(ok(run(site, "--limit", "pve2"))) == upgraded(site) == ["pve2"]
        assert (tmp_path / "upgrade.html").exists()
        # With one fork, pve2 does the work of the second batch, and needs nothing itself.
        said = ok(run(site, "--forks=1", serial=[1, 2]))
        assert notified(said) == ["pve1", "pve3"]
        assert re.search(r"pve2 +: ok=\d+ +changed=0", said)
        assert_finished(site)


@pytest.mark.long
@pytest.mark.parametrize(
    ("words", "keywords", "planned"),
    [
        ("", {"serial": 2}, [2, 2]),
        ("-e rolling_upgrade_max_nodes=1", {}, [1]),
        ("", {"hosts": "pve1"}, [1]),
        ("--limit pve1", {"hosts": "pve1"}, [1]),
        ("--limit pve1 -e rolling_upgrade_nodes=pve2,pve3", {}, [2]),
    ],
)
def test_how_many_nodes_each_batch_plans(tmp_path, words, keywords, planned):
    with site_in(tmp_path, nodes=[*NODES, "pve4"]) as site:
        said = ok(run(site, "--check", *words.split(), **keywords))
        assert list(map(int, re.findall(r"Rolling upgrade of (\d)", said))) == planned
        assert site.lab.writes() == []


@pytest.mark.long
def test_in_check_mode_the_summary_agrees_with_upgraded(tmp_path):
    show = {"debug": {"msg": "{{ rolling_upgrade_result.upgraded }}: {{ rolling_upgrade_result.summary }}"}}
    with site_in(tmp_path) as site:
        said = ok(run(site, "--check", "--limit", "pve2", post_tasks=[show]))
        assert "True: Check mode: pve2 would be upgraded." in said


@pytest.mark.long
def test_an_earlier_play_names_the_limit_that_finishes_a_later_one(tmp_path):
    check = {"assert": {"that": "pve_node != 'pve2' or (playbook_dir ~ '/fixed') is file"}}
    with site_in(tmp_path) as site:
        wave = PLAY | {"vars": {"rolling_upgrade_after": site.write("check.yml", [check])}}
        waves = site.write("waves.yml", [wave | {"hosts": "pve1"}, wave | {"hosts": "pve2,pve3"}])
        state = {"XDG_STATE_HOME": str(tmp_path)}
        assert site.run(waves, environment=state).code
        (tmp_path / "fixed").touch()
        refused = site.run(waves, environment=state)
        assert refused.code and "--limit for pve2" in refused, refused.text
        ok(site.run(waves, "--limit", "pve2", environment=state))
        ok(site.run(waves, environment=state))
        assert_finished(site)


@pytest.mark.long
def test_a_play_that_is_killed_in_its_second_batch_is_finished_there(tmp_path):
    with site_in(tmp_path) as site:
        ok(run(site, "--syntax-check"))
        command = ["ansible-playbook", "-i", "inventory.json", "play.yml"]
        environment = controller(site.lab) | {"XDG_STATE_HOME": str(tmp_path)}
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen(command, cwd=tmp_path, env=environment, text=True, **pipes) as first:
            assert any("pve2  installs" in line for line in first.stdout)
            first.kill()
        report = (tmp_path / "upgrade-pve1.html").read_text()
        assert run(site, "--limit", "pve3").code
        turns = [(node, event) for node in NODES[1:] for event in WHOLE_TURN]
        assert events(ok(run(site))) == [("pve1", "is next"), ("pve1", "is back, rebooted: False"), *turns]
        assert (tmp_path / "upgrade-pve1.html").read_text() == report
        assert_finished(site)


@pytest.mark.long
def test_no_batch_follows_a_failure_that_the_play_rescues(tmp_path):
    role = {"include_role": {"name": "pve.mobility.rolling_upgrade"}, "vars": {"rolling_upgrade_auto": True}}
    rescue = {"debug": {"msg": "{{ rolling_upgrade_cluster.name }}: {{ inventory_hostname }} rescued"}}
    with site_in(tmp_path, guests={101: CLUSTER["guests"][101] | {"lock": "migrate"}}) as site:
        said = ok(run(site, serial=[2, 1], post_tasks=[], tasks=[{"block": [role], "rescue": [rescue]}]))
        assert sorted(re.findall(r'(pve\d) rescued"', said)) == NODES
        assert site.lab.writes() == []


@pytest.mark.long
def test_a_failed_batch_writes_its_report_and_ends_the_play(tmp_path):
    with site_in(tmp_path, faults=[DPKG_FAILS]) as site:
        said = run(site, serial=2)
        assert said.code
        assert sorted(events(said.text)) == [("pve1", "is next"), ("pve2", "is next")]
        assert "no luck" in (tmp_path / "upgrade-pve1.html").read_text()


@pytest.mark.long
@pytest.mark.plain_cluster("versions")
def test_without_serial_each_upgraded_node_is_changed_and_the_summary_comes_last(tmp_path):
    with site_in(tmp_path, nodes={"pve1": {"release": "9.2"}, "pve2": {}, "pve3": {}}) as site:
        said = ok(run(site, serial=0, pre_tasks=[], post_tasks=[]))
        assert notified(said) == ["pve2", "pve3"]
        assert "2 of 2 nodes done" in said.rpartition("TASK [")[2]


@pytest.mark.long
def test_hooks_import_other_files_and_run_around_the_way_home(tmp_path):
    with site_in(tmp_path) as site:
        site.write("say.yml", [{"debug": {"msg": "hook for {{ pve_node }}"}}])
        hooks = {
            "rolling_upgrade_after_drain": site.write("after.yml", [{"import_tasks": "say.yml"}]),
            "rolling_upgrade_install": site.write("mine.yml", [{"import_tasks": "install.yml"}]),
        }
        assert ok(run(site, "--limit", "pve2", vars=hooks)).count('"hook for pve2"') == 2
        assert (upgraded(site), guests(site.lab)[102]["node"]) == (["pve2"], "pve2")


@pytest.mark.long
def test_a_role_works_for_a_host_that_has_failed(tmp_path):
    role = {"include_role": {"name": "pve.mobility.rolling_upgrade"}, "vars": {"rolling_upgrade_state": "abandoned"}}
    block = {"block": [{"fail": {}}], "always": [role, {"debug": {"msg": "cleaned up"}}]}
    with site_in(tmp_path) as site:
        said = site.play(block, on="pve1")
        assert '"msg": "cleaned up"' in said, said.text


@pytest.mark.long
def test_a_limit_holds_for_a_host_with_neither_the_name_nor_the_address_of_its_node(tmp_path):
    with site_in(tmp_path) as site:
        play = site.write("play.yml", [PLAY | {"hosts": "others"}])
        aliases = {f"rack-{node}": host | {"ansible_host": f"rack-{node}"} for node, host in site.hosts.items()}
        said = ok(site.run(play, "--check", "--limit", "rack-pve2", others=aliases))
        assert re.findall(r"Rolling upgrade of (\d)", said) == ["1"]
        assert notified(said) == ["pve2"]


@pytest.mark.long
def test_two_calls_in_a_batch_reach_their_own_goals(tmp_path):
    variables = {"rolling_upgrade_auto": True, "rolling_upgrade_max_nodes": 1}
    role = {"include_role": {"name": "pve.mobility.rolling_upgrade"}}
    tasks = [role | {"vars": variables | {"rolling_upgrade_major": major}} for major in (False, True)]
    node = {"release": "8.4", "updates": {"proxmox-kernel-6.8.12-17-pve-signed": "6.8.12-17"}, "boot": "20s"}
    with site_in(tmp_path, node_defaults=node, guests={}) as site:
        said = ok(run(site, "--limit", "pve2", tasks=tasks))
        assert re.findall(r"pve2 +is in service with (\d)", said) == ["8", "9"]


@pytest.mark.long
def test_two_nodes_with_four_hooks_end_with_the_summary(tmp_path):
    with site_in(tmp_path) as site:
        variables = {"rolling_upgrade_auto": True, "rolling_upgrade_nodes": NODES[:2]}
        hooks = ["before_drain", "before", "after", "after_drain"]
        for hook in hooks:
            variables[f"rolling_upgrade_{hook}"] = site.write(f"{hook}.yml", [{"debug": {"msg": hook}}])
        role = {"role": "pve.mobility.rolling_upgrade", "run_once": True}
        play = {"hosts": "pve_nodes", "gather_facts": False, "roles": [role]}
        file = site.write("play.yml", [play | {"vars": variables}])
        said = ok(site.run(file, environment={"XDG_STATE_HOME": str(tmp_path)}))
        assert re.findall(r'"msg": "(\w+)"', said) == hooks * 2
        assert "2 of 2 nodes done" in said.rpartition("TASK [")[2]


@pytest.mark.long
def test_an_ignored_failure_to_find_the_hosts_plans_no_node(tmp_path):
    defaults = {
        "pve.mobility.node_hosts_info": {"api_timeout": "{{ 'soon' if inventory_hostname == 'pve1' else omit }}"}
    }
    with site_in(tmp_path) as site:
        said = ok(run(site, "--limit", "pve1,pve2", ignore_errors=True, module_defaults=defaults))
        assert "unknown which nodes" in said
        assert "pve1 has failed in an earlier batch" in said
        assert site.lab.writes() == []


@pytest.mark.long
@pytest.mark.parametrize("variable", ["pve_api_timeout", "rolling_upgrade_max_nodes"])
def test_no_batch_follows_a_rescued_failure_of_the_first_tasks(tmp_path, variable):
    role = {"include_role": {"name": "pve.mobility.rolling_upgrade"}, "vars": {"rolling_upgrade_auto": True}}
    block = {"block": [role], "rescue": [{"debug": {}}]}
    with site_in(tmp_path) as site:
        site.hosts["pve1"][variable] = "no number"
        said = ok(run(site, "--limit", "pve1,pve2", post_tasks=[], tasks=[block]))
        assert "pve1 has failed in an earlier batch" in said
        assert site.lab.writes() == []
