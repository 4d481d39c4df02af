# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Roles in a user's play: which nodes they take, whose hooks they run, and what they print."""

import json
import re

import pytest

from tests.helpers.harness import HUNG, controller, running_lab
from tests.helpers.ready import run
from tests.integration.api.site import Site, ok

pytestmark = pytest.mark.plain_cluster("names")

CLUSTER = {
    "node_defaults": {"release": "9.1", "upgrade": "9.2", "boot": "20s"},
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {name: {"type": "zfspool", "pool": name} for name in ("tank", "spare")},
    "guests": {100: {"node": "pve1", "memory": "1G", "disk": "tank:1G", "serial0": "/dev/ttyS0"}},
}
UPGRADE = {"role": "pve.mobility.rolling_upgrade", "rolling_upgrade_auto": True, "rolling_upgrade_pinned": "stop"}
DRAIN = {"role": "pve.mobility.drain_node", "drain_node_name": "pve1"}
NOT_PVE3 = {"when": "inventory_hostname != 'pve3'"}
OBJECTS = [{"fail": {"msg": "{{ 'own hook' | upper }}"}}]
JSON_CALLBACK = """
from ansible.plugins.callback import CallbackBase
class CallbackModule(CallbackBase):
    CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NAME = 2.0, "stdout", "json"
    def v2_playbook_on_stats(self, stats):
        self._display.display("{}")
"""


@pytest.fixture
def site(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield Site(lab, tmp_path)


def play(site, role, *words, **keywords):
    content = {"hosts": "localhost", "gather_facts": False, "roles": [role] if role else []} | keywords
    environment = {"XDG_STATE_HOME": str(site.folder), "ANSIBLE_DEPRECATION_WARNINGS": "1"}
    return site.run(site.write("play.yml", [content]), *words, environment=environment)


@pytest.mark.parametrize(
    ("of_role", "of_play", "words", "planned", "note"),
    [
        pytest.param(NOT_PVE3, {}, "", "12", "not upgraded: pve3", marks=pytest.mark.always),
        ({}, {"hosts": "pve_nodes:!pve3"}, "", "12", "not upgraded: pve3"),
        ({"run_once": True}, {"hosts": "pve_nodes:!pve3"}, "", "12", "not upgraded: pve3"),
        ({"run_once": True}, {"hosts": "pve_nodes:!pve3", "serial": 2}, "", "12", "not upgraded: pve3"),
        ({"when": "inventory_hostname == 'pve2'"}, {"hosts": "pve_nodes:!pve3"}, "", "2", "not upgraded: pve1, pve3"),
        (NOT_PVE3, {"serial": [1, 2]}, "", "12", "not upgraded: pve3"),
        (NOT_PVE3, {}, "--limit pve2,pve3", "2", "not upgraded: pve1, pve3"),
        (NOT_PVE3 | {"rolling_upgrade_nodes": ["pve3"]}, {}, "", "3", "of 1 node"),
        ({"run_once": True}, {}, "", "123", "too: pve2, pve3"),
        ({"run_once": True}, {}, "--limit pve2,pve3", "23", "not upgraded: pve1"),
        ({"when": "inventory_hostname == groups.pve_nodes[0]"}, {}, "", "1", "not upgraded: pve2, pve3"),
        pytest.param({"when": "inventory_hostname < 'pve2'"}, {}, "", "1", "ed: pve2, pve3", marks=pytest.mark.always),
        ({}, {"strategy": "free", "serial": 1}, "--limit pve2", "2", "of 1 node"),
        ({}, {"hosts": "pve2"}, "", "2", "not upgraded: pve1, pve3"),
        ({"run_once": True}, {"hosts": "pve2"}, "", "123", "too: pve1, pve3"),
    ],
)
def test_which_nodes_an_upgrade_plans(site, of_role, of_play, words, planned, note):
    said = ok(play(site, UPGRADE | of_role, "--check", *words.split(), **{"hosts": "pve_nodes"} | of_play))
    assert "".join(sorted(re.findall(r"^ +\d\. pve(\d) ", said, re.M))) == planned, said
    assert note in " ".join(said.split())
    assert "WARNING" not in said


def test_a_node_without_a_host_is_named_with_the_variable_that_gives_it_one(site):
    ssh = site.folder / "no_ssh"
    ssh.write_text("#!/bin/sh\necho 'ssh: Could not resolve hostname' >&2\nexit 255\n")
    ssh.chmod(0o755)
    file = site.write("play.yml", [{"hosts": "localhost", "gather_facts": False, "roles": [UPGRADE]}])
    nodes = {name: host for name, host in site.hosts.items() if name != "pve3"}
    said = site.run(file, "--check", nodes=nodes, environment={"ANSIBLE_SSH_EXECUTABLE": str(ssh)})
    assert said.code and re.search("no host of the inventory matches pve3.*rolling_upgrade_hosts", said.text), said.text


def test_an_idle_role_in_a_play_for_the_nodes_prints_no_warning(site):
    role = {"role": "pve.mobility.zfs_storage", "zfs_storage_standard": {"tank": {"pool": "tank"}}}
    assert "WARNING]" not in ok(play(site, role, hosts="pve_nodes"))


LATE = {"pre_tasks": [{"command": "sleep 5", "delegate_to": "localhost", "when": "inventory_hostname == 'pve3'"}]}


@pytest.mark.parametrize(
    ("of_role", "of_play", "forks"),
    [
        ({}, {"strategy": "free"}, 5),
        ({"rolling_upgrade_nodes": ["{{ inventory_hostname }}"]}, {}, 5),
        # The last host only gets its turn when the others have failed.
        ({}, {"strategy": "free"} | LATE, 5),
        ({"rolling_upgrade_nodes": ["{{ inventory_hostname }}"]}, {}, 1),
    ],
)
def test_hosts_never_run_one_upgrade_side_by_side(site, of_role, of_play, forks):
    said = play(site, UPGRADE | of_role, f"--forks={forks}", hosts="pve_nodes", **of_play)
    assert len(re.findall(r"fatal: .*side by side", said.text)) == 3, said.text
    assert site.lab.writes() == []


@pytest.mark.parametrize("order", ["reverse_inventory", "reverse_sorted"])
def test_a_failure_stops_the_batches_that_follow_in_the_order_of_the_play(site, order):
    site.hosts["pve3"]["rolling_upgrade_max_nodes"] = "no number"
    block = {"block": [{"include_role": {"name": UPGRADE["role"]}}], "rescue": [{"debug": {}}]}
    said = ok(play(site, None, "--check", hosts="pve_nodes", serial=1, order=order, tasks=[block]))
    assert len(re.findall(r"fatal: .*has failed in an earlier batch", said)) == 2, said


@pytest.mark.long
def test_a_resumed_run_reports_the_reboot_of_a_node_that_has_not_entered_the_role(site):
    role = UPGRADE | {"rolling_upgrade_nodes": ["pve2"], "run_once": True}
    role["rolling_upgrade_restart"] = "restart.yml"
    site.write("restart.yml", OBJECTS)
    assert "OWN HOOK" in play(site, role, hosts="pve1")
    site.write("restart.yml", [{"include_tasks": "restart.yml"}])
    check = {"assert": {"that": "rolling_upgrade_result is changed"}, "run_once": True}
    ok(play(site, role, hosts="pve1", post_tasks=[check]))
    assert site.lab.api("/nodes/pve2/version")["release"] == "9.2"


@pytest.mark.long
def test_no_reboot_follows_an_ignored_failure_of_the_check_before_it(site):
    timeout = "{{ 'soon' if broken | default(false) and rolling_upgrade_step is undefined else omit }}"
    site.write("break.yml", [{"set_fact": {"broken": True}}])
    role = UPGRADE | {"rolling_upgrade_nodes": ["pve2"], "rolling_upgrade_before": "break.yml"}
    said = play(site, role, ignore_errors=True, module_defaults={"pve.mobility.upgrade_step": {"api_timeout": timeout}})
    assert "installs its updates" in said
    assert "reboots into" not in said
    assert "An earlier task of the role has failed" in said


@pytest.mark.parametrize(
    ("variable", "name"),
    [
        pytest.param("rolling_upgrade_before", "upgrade_round.yml", marks=pytest.mark.always),
        ("rolling_upgrade_install", "install.yml"),
        ("rolling_upgrade_find_needs", "find_needs.yml"),
        ("drain_node_before_drain", "tasks/drain.yml"),
    ],
)
def test_a_hook_with_the_name_of_a_file_of_the_role_runs(site, variable, name):
    (site.folder / "tasks").mkdir()
    site.write("objects.yml", OBJECTS)
    site.write(name, [{"import_tasks": "objects.yml"}])
    role = DRAIN if variable.startswith("drain") else UPGRADE
    said = play(site, role | {variable: name}, vars={"drain_node_pinned": "stop", "rolling_upgrade_nodes": ["pve2"]})
    assert said.code and "OWN HOOK" in said, said.text


def test_a_file_that_the_user_has_not_named_is_no_hook(site):
    site.write("find_needs.yml", OBJECTS)
    site.write("install.yml", {"not": "tasks"})
    included = {"include_role": {"name": UPGRADE["role"]}, "vars": {"rolling_upgrade_nodes": ["pve2"]}}
    ok(play(site, UPGRADE, "--check", tasks=[included]))


@pytest.mark.parametrize(
    ("hook", "words"), [("undo.yml", "does not exist"), ("mine.yml", "Rename"), ("self.yml", "imports itself")]
)
def test_no_file_of_the_role_runs_in_place_of_the_users(site, hook, words):
    site.write("mine.yml", [{"include_tasks": "owe.yml"}])
    site.write("self.yml", [{"import_tasks": "self.yml"}])
    site.write("owe.yml", OBJECTS)
    said = play(site, DRAIN | {"drain_node_pinned": "stop", "drain_node_after_drain": hook})
    assert said.code and words in said, said.text
    assert site.lab.writes() == []


@pytest.mark.parametrize("name", ["restart.yml", "install.yml"])
def test_only_the_hook_that_replaces_a_step_may_mean_the_roles_file(site, name):
    site.write("mine.yml", [{"include_tasks": name}])
    site.write(name, OBJECTS)
    said = play(site, UPGRADE | {"rolling_upgrade_before": "mine.yml"})
    assert said.code and "Rename" in said, said.text
    assert site.lab.writes() == []


def hooks_of(site, role):
    """Return the role with a hook that fails on the node, and one that cleans up on the controller."""
    where = {"command": "hostname", "register": "where"}
    site.write("where.yml", [where, {"fail": {"msg": "{{ pve_node | upper }} HOOK ON {{ where.stdout }}"}}])
    site.write("before.yml", [{"include_tasks": "where.yml"}])
    site.write("after.yml", [{"command": f"touch {site.folder}/cleaned", "delegate_to": "localhost"}])
    prefix = role["role"].rpartition(".")[2]
    return role | {f"{prefix}_before_drain": "before.yml", f"{prefix}_after_drain": "after.yml"}


@pytest.mark.parametrize(
    "role",
    [
        pytest.param(UPGRADE, marks=pytest.mark.always),
        DRAIN | {"drain_node_pinned": "stop"},
    ],
)
def test_a_hook_runs_on_its_node_and_a_fatal_play_cleans_up(site, role):
    # No host may go on to the task after the role.
    keywords = {"order": "reverse_inventory", "any_errors_fatal": True, "max_fail_percentage": 0, "post_tasks": OBJECTS}
    role = hooks_of(site, role) | {"when": "inventory_hostname == 'pve1'"}
    said = play(site, role, hosts="pve_nodes", **keywords)
    assert said.code and "PVE1 HOOK ON pve1" in said, said.text
    assert (site.folder / "cleaned").exists(), said.text
    assert "OWN HOOK" not in said


@pytest.mark.long
def test_a_host_that_stands_for_its_cluster_keeps_the_hooks_and_cleans_up(site):
    role = hooks_of(site, DRAIN) | {"drain_node_pinned": "stop", "run_once": True}
    said = play(site, role, hosts="pve_nodes", order="reverse_inventory", max_fail_percentage=0)
    assert said.code and "PVE1 HOOK ON pve3" in said, said.text
    assert (site.folder / "cleaned").exists(), said.text


@pytest.mark.long
def test_the_last_host_of_a_fatal_play_cleans_up(site):
    role = hooks_of(site, DRAIN) | {"drain_node_pinned": "stop"}
    others_end = {"meta": "end_host", "when": "inventory_hostname != 'pve1'"}
    said = play(site, role, hosts="pve_nodes", any_errors_fatal=True, max_fail_percentage=0, pre_tasks=[others_end])
    assert said.code and (site.folder / "cleaned").exists(), said.text


@pytest.mark.long
def test_a_rescue_reads_the_refusal_of_a_role_that_is_included_once(site):
    task = {"include_role": {"name": DRAIN["role"]}, "run_once": True, "vars": {"drain_node_name": "pve1"}}
    block = {"block": [task], "rescue": [{"debug": {"msg": "KIND {{ ansible_failed_result.failure.kind }}"}}]}
    assert "KIND blocked" in ok(play(site, None, "--check", hosts="pve_nodes", max_fail_percentage=0, tasks=[block]))


@pytest.mark.long
def test_a_loop_over_some_nodes_upgrades_only_those(site):
    task = {"include_role": {"name": UPGRADE["role"]}, "loop": ["pve1", "pve2"], "when": "inventory_hostname == item"}
    variables = {"rolling_upgrade_auto": True, "rolling_upgrade_pinned": "stop"}
    ok(play(site, None, hosts="pve_nodes", tasks=[task], vars=variables))
    assert [site.lab.api(f"/nodes/{node}/version")["release"] for node in CLUSTER["nodes"]] == ["9.2", "9.2", "9.1"]


@pytest.mark.long
def test_a_delegated_role_keeps_its_hooks_on_that_host(site):
    role = hooks_of(site, DRAIN) | {"drain_node_pinned": "stop", "delegate_to": "pve2"}
    assert "PVE1 HOOK ON pve2" in play(site, role, hosts="pve1")


@pytest.mark.long
def test_each_host_gets_the_result_with_run_once_and_max_fail_percentage(site):
    role = DRAIN | {"drain_node_pinned": "stop", "run_once": True}
    check = {"assert": {"that": "drain_node_result is changed"}}
    ok(play(site, role, "--check", hosts="pve_nodes", max_fail_percentage="{{ 0 }}", post_tasks=[check]))


@pytest.mark.parametrize(
    ("role", "task"),
    [
        (UPGRADE, "Tell each host*"),
        ({"role": "pve.mobility.migration_network", "migration_network_network": "10.9.0.0/24"}, "*datacenter.cfg"),
    ],
)
def test_a_start_inside_a_role_fails_and_names_the_task_that_works(site, role, task):
    said = play(site, role, "--check", "--start-at-task", task)
    assert said.code, said.text
    first = re.search(r"--start-at-task '(.*?)'", said.text)[1]
    said = play(site, role | {"rolling_upgrade_targets": ["pve2"]}, "--check", "--start-at-task", first)
    assert "network-no-address" in said or "Set rolling_upgrade_to instead" in said, said.text


@pytest.mark.parametrize("role", [DRAIN, {"role": UPGRADE["role"]}])
def test_the_advice_of_a_refusal_works_as_printed(site, role):
    said = play(site, role, "--check")
    refusal = json.loads(re.search(r"FAILED! => (.*)", said.text)[1])
    assert refusal["failure"]["kind"] == "blocked"
    if role is DRAIN:
        assert refusal["failure"]["plan"]["problems"]
        assert "diff" in refusal["failure"]
    ok(play(site, role, "--check", "-e", re.search(r"\w*pinned=auto", refusal["msg"])[0]))


@pytest.mark.parametrize(
    ("role", "variables"),
    [
        (
            "zfs_storage",
            {"standard": {"new": {"pool": "tank/{{ item }}"}}, "create_datasets": True, "accept": "storage-twice"},
        ),
        ("migration_network", {"network": "10.0.0.0/24", "fail_on": "never", "accept": "network-mtu"}),
        ("rolling_upgrade", {"nodes": ["{{ item }}"]}),
        ("drain_node", {"name": "pve1", "pinned": "stop", "before_drain": "objects.yml"}),
        ("drain_storage", {"storage": "tank", "targets": ["spare"], "allow_stop": True}),
        ("replication", {"rules": [{"guests": [100], "replicas": ["pve1", "pve2"]}]}),
        ("api_access", {"features": ["audit"], "secret_file": "secret"}),
    ],
)
def test_a_role_in_a_loop_with_the_keyword_check_mode_prints_lines_and_changes_nothing(site, role, variables):
    site.write("objects.yml", OBJECTS)
    variables = {f"{role}_{name}": value for name, value in variables.items()}
    task = {"include_role": {"name": f"pve.mobility.{role}"}, "loop": ["pve2"], "vars": variables}
    said = ok(play(site, None, tasks=[task], check_mode=True))
    assert "already in use" not in said
    assert '"msg": [' not in said
    assert site.lab.writes() == []


def test_standard_output_stays_json(site):
    (site.folder / "callback_plugins").mkdir()
    (site.folder / "callback_plugins/json.py").write_text(JSON_CALLBACK)
    file = site.write("play.yml", [{"hosts": "localhost", "gather_facts": False, "roles": [DRAIN]}])
    environment = controller(site.lab) | {"ANSIBLE_STDOUT_CALLBACK": "json"}
    done = run(["ansible-playbook", file, "-e", "drain_node_pinned=stop"], site.folder, environment, HUNG)
    assert json.loads(done.stdout) == {}
    assert "Draining pve1" in done.stderr


@pytest.mark.plain_cluster("backups")
def test_the_standards_do_without_a_node_that_is_off_or_refuse_before_the_first_write(tmp_path):
    storages = {"tank": {"type": "zfspool", "pool": "tank", "nodes": ["pve1", "pve2"]}}
    cluster = CLUSTER | {"storages": storages, "zfs_pools": {"tank": {"size": "1T"}}, "guests": {}}
    network = {"role": "pve.mobility.migration_network", "migration_network_network": "10.0.0.0/24"}
    network |= {"migration_network_accept": ["network-corosync"], "migration_network_nodes": ["pve1", "pve2"]}
    role = {"role": "pve.mobility.zfs_storage", "zfs_storage_create_datasets": True}
    standard = {"tank": {"pool": "tank"}, "new": {"pool": "tank/new"}}
    with running_lab(cluster | {"datacenter": {"migration": "secure,network=10.0.0.0/24"}}, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        lab.control("POST", "/node", {"node": "pve2", "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 200})
        assert "(dataset-unproven)" in play(site, role | {"zfs_storage_standard": standard}).text
        standard["new"]["nodes"] = ["pve1"]
        role["zfs_storage_standard"] = standard
        assert "(release-unproven)" in play(site, role).text
        assert lab.writes() == []
        assert "tank/new" not in [row["pool"] for row in lab.api("/nodes/pve1/scan/zfs")]
        said = ok(play(site, None, roles=[role | {"zfs_storage_accept": ["release-unproven"]}, network]))
        assert "tank was not checked on pve2" in said and "warn   network-unproven" in said
        assert {row["storage"]: row.get("nodes") for row in lab.api("/storage")} == {"tank": None, "new": "pve1"}


@pytest.mark.long
def test_moving_disks_beside_a_node_that_is_off_announces_no_failure(tmp_path):
    storages = {"tank": {"type": "zfspool", "pool": "tank", "nodes": ["pve1", "pve2"]}}
    cluster = CLUSTER | {"storages": storages, "zfs_pools": {"tank": {"size": "1T"}}, "guests": {}}
    role = {"role": "pve.mobility.zfs_storage", "zfs_storage_standard": {"tank": {"pool": "tank"}}}
    role |= {"zfs_storage_move_disks": True, "zfs_storage_accept": ["release-unproven"]}
    with running_lab(cluster, speed=60.0) as lab:
        lab.control("POST", "/node", {"node": "pve2", "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 200})
        said = ok(play(Site(lab, tmp_path), role))
        assert "tank was not checked on pve2" in said and "Trace of the failure" not in said, said
        assert "nodes" not in lab.api("/storage/tank")


@pytest.mark.long
def test_disks_move_to_a_new_dataset_beside_a_node_that_is_off_or_nothing_is_created(tmp_path):
    nodes = ["pve1", "pve3"]
    storages = {name: {"type": "zfspool", "pool": f"tank/{name}", "nodes": nodes} for name in ("old", "twin")}
    cluster = {"storages": storages, "zfs_pools": {"tank": {"size": "1T"}}}
    cluster["guests"] = {100: {"node": "pve1", "memory": "1G", "disk": "old:1G"}}
    standard = {"new": {"pool": "tank/new", "nodes": nodes}, "old": {"state": "absent", "move_to": "new"}}
    standard["renamed"] = {"pool": "tank/twin", "nodes": nodes}
    role = {"role": "pve.mobility.zfs_storage", "zfs_storage_standard": standard}
    role |= {"zfs_storage_move_disks": True, "zfs_storage_create_datasets": True}
    with running_lab(CLUSTER | cluster, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        lab.control("POST", "/node", {"node": "pve2", "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 200})
        assert "(release-unproven)" in play(site, role).text
        assert "tank/new" not in [row["pool"] for row in lab.api("/nodes/pve1/scan/zfs")]
        ok(play(site, role | {"zfs_storage_accept": ["release-unproven"]}))
        assert lab.api("/nodes/pve1/qemu/100/config")["scsi0"].startswith("new:")
