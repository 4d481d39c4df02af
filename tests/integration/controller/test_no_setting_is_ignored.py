# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A setting counts, or the run is refused before its first write, wherever the user has put it."""

import json
import re
import shlex

import pytest

from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok

pytestmark = pytest.mark.plain_cluster("names")

CLUSTER = {
    "node_defaults": {"updates": {"pve-manager": "9.2.12", "libc6": "2.41-13"}, "boot": "20s"},
    "nodes": ["pve1", "pve2", "pve3"],
    "guests": {
        100: {"node": "pve1", "name": "db", "memory": "1G", "disk": "shared:1G"},
        101: {"node": "pve1", "name": "web", "memory": "1G", "disk": "shared:1G"},
    },
}
DRAIN = {"role": "pve.mobility.drain_node", "drain_node_name": "pve1"}
UPGRADE = {"role": "pve.mobility.rolling_upgrade", "rolling_upgrade_auto": True}
EVACUATE = "pve.mobility.evacuate_node -e node=pve1"
MIGRATE = "pve.mobility.migrate -e guest=db -e target=pve2"
EXCLUDE = {"drain_node_exclude": ["db"]}
ROLE, NODE = {"name": DRAIN["role"]}, {"drain_node_name": "pve1"}
RETURNED = {"drain_node_state": "returned"}
MAIN = pytest.mark.main_path


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield Site(lab, tmp_path_factory.mktemp("site"))


def run(site, what, *words, groups=None, **keywords):
    """Run a command line, or a role in a play for localhost. ``groups`` has variables by group or host."""
    inventory = {"pve_nodes": {"hosts": dict(site.hosts)}}
    for name, variables in (groups or {}).items():
        if name in site.hosts:
            inventory["pve_nodes"]["hosts"][name] = site.hosts[name] | variables
        elif "hosts" in variables:
            inventory[name] = variables
        else:
            inventory.setdefault(name, {})["vars"] = variables
    if isinstance(what, dict):
        what = site.write("play.yml", [{"hosts": "localhost", "gather_facts": False, "roles": [what]} | keywords])
    command = ["ansible-playbook", "-i", site.write("inventory.json", inventory), *what.split(), *words]
    return site.type(command, {"XDG_STATE_HOME": str(site.folder)})


@pytest.mark.parametrize(
    ("what", "words", "more", "advice"),
    [
        pytest.param(DRAIN, "", {"vars": {"drain_node_exlude": ["db"]}}, "Set drain_node_exclude", marks=MAIN),
        pytest.param(DRAIN, "-e exclude=db", {}, "Set drain_node_exclude", marks=MAIN),
        pytest.param(EVACUATE, "", {"groups": {"pve_nodes": EXCLUDE}}, "group_vars/all.yml", marks=MAIN),
        (DRAIN | {"vars": {"drain_node_exlude": ["db"]}}, "", {}, "Set drain_node_exclude"),
        (DRAIN | {"drain_node_exclude": ["web"]}, "-e drain_node_exlude=db", {}, "Set drain_node_exclude"),
        (DRAIN | {"drain_node_exclude": ["web"]}, "-e exclude=db", {}, "Set drain_node_exclude"),
        (DRAIN, "-e @limits.yml", {"name": "Drain, and exclude db"}, "Set drain_node_exclude"),
        (DRAIN, "-e exlude=db", {}, "Did you mean drain_node_exclude?"),
        (DRAIN, "-e skip=db", {}, "Did you mean drain_node_exclude?"),
        (DRAIN, "-e dry_run=true", {}, "--check"),
        (DRAIN | {"vars": RETURNED}, "", {}, "tasks_from: restore"),
        (DRAIN, "", {"roles": [], "tasks": [{"include_role": ROLE, "vars": NODE | RETURNED}]}, "tasks_from: restore"),
        (DRAIN, "", {"roles": [], "tasks": [{"import_role": ROLE, "vars": NODE | RETURNED}]}, "tasks_from: restore"),
        (UPGRADE, "-e max_nodes=1", {}, "Set rolling_upgrade_max_nodes"),
        (UPGRADE, "-e state=abandoned", {}, "Set rolling_upgrade_state"),
        (UPGRADE, "-e exclude=db", {}, "no variable exclude"),
        (UPGRADE, "", {"vars": {"rolling_upgrade_node": "pve2"}}, "Set rolling_upgrade_nodes"),
        (UPGRADE, "", {"groups": {"all": {"rolling_upgrade_node": "pve2"}}}, "Set rolling_upgrade_nodes"),
        (DRAIN | {"drain_node_proof": "{{ no_such_port }}"}, "", {}, "no_such_port"),
        (EVACUATE, "", {"groups": {"all": {"drain_node_exlude": ["db"]}}}, "Set drain_node_exclude"),
        (MIGRATE, "", {"groups": {"all": {"migrate_bwlimt": "1M"}}}, "Set migrate_bwlimit"),
        (EVACUATE, "", {"groups": {"all": {"exclude": ["db"]}}}, "only reads drain_node_exclude"),
        (DRAIN, "", {"groups": {"pve_nodes": EXCLUDE}}, "drain_node_exclude is set for pve1"),
        (EVACUATE, "", {"groups": {"pve1": EXCLUDE, "all": {"drain_node_exclude": []}}}, "is set for pve1"),
        (EVACUATE, "-e pve_hosts=pve2", {"groups": {"pve1": EXCLUDE}}, "this play runs for pve2"),
        (UPGRADE, "", {"groups": {"pve_nodes": {"rolling_upgrade_max_nodes": 1}}}, "rolling_upgrade_max_nodes is set"),
        ("pve.mobility.rolling_upgrade", "-e auto=true", {"groups": {"pve3": {"rolling_upgrade_proof": 1}}}, "pve3"),
        (MIGRATE, "", {"groups": {"pve_nodes": {"pve_placement": [{"keep": "home"}]}}}, "pve_placement is set"),
    ],
)
def test_what_would_be_ignored_is_refused(site, what, words, more, advice):
    site.write("limits.yml", {"exclude": ["db"]})
    site.forget()
    said = run(site, what, *words.split(), **more)
    assert said.code and advice in said, said.text
    assert [row for row in site.lab.writes() if row["path"] != "/access/ticket"] == []


@pytest.mark.parametrize(
    ("what", "words", "more"),
    [
        pytest.param(DRAIN | EXCLUDE, "-e ticket=7", {"vars": {"drain_node_ticket_number": 7}}, marks=MAIN),
        (DRAIN | {"drain_node_exclude": "{{ [exclude] }}"}, "-e exclude=db", {}),
        (DRAIN | EXCLUDE, "-e @limits.yml", {"vars": {"drain_node_excludes": ["for another task"]}}),
        (DRAIN | EXCLUDE | {"drain_node_before_drain": "hook.yml"}, "-e bwlimit=1 -e dry_run=1", {}),
        (DRAIN | EXCLUDE, "", {"groups": {"pve_nodes": {"drain_node_exclude": ["web"]}}}),
        (DRAIN | EXCLUDE, "", {"vars": RETURNED}),
        (EVACUATE, "-e exclude=db", {"groups": {"pve_nodes": {"drain_node_exclude": ["web"]}}}),
        (EVACUATE, "-e pve_hosts=pve1", {"groups": {"pve_nodes": EXCLUDE}}),
        (EVACUATE, "", {"groups": {"all": EXCLUDE | {"exclude": "*.tmp"}, "pve2": {"drain_node_exclude": ["web"]}}}),
        (EVACUATE, "", {"groups": {"all": EXCLUDE, "pve_nodes": {"drain_node_name": "a", "exclude": "*.tmp"}}}),
    ],
)
@pytest.mark.many_cases
def test_the_right_name_counts_and_the_users_own_variables_pass(site, what, words, more):
    site.write("limits.yml", {"exclude": ["web"]})
    site.write("hook.yml", [{"debug": {"msg": "{{ bwlimit }}"}, "when": "not dry_run"}])
    said = ok(run(site, what, "--check", *words.split(), **more))
    assert "Draining pve1: 1 guest" in said and re.search(r"101 web +(live +)?pve1 →", said), said


def test_a_setting_of_another_cluster_is_no_obstacle(site):
    other = {"pve_nodes": {"hosts": site.hosts | {"node9": {"rolling_upgrade_max_nodes": 1}}}}
    assert "upgrade of 3 nodes" in ok(run(site, UPGRADE, "--check", "-e", "pve_api_host=pve1", groups=other))


@pytest.mark.parametrize("role", [DRAIN, UPGRADE])
def test_an_option_of_the_policy_works_as_a_variable_of_the_role(site, role):
    prefix = role["role"].rpartition(".")[2]
    assert "11.9 MiB/s" in ok(run(site, role | {f"{prefix}_link_mbit": 100}, "--check"))


@pytest.mark.long
def test_the_commands_that_status_prints_run_beside_the_settings_of_the_nodes(tmp_path):
    groups = {"pve_nodes": {"drain_node_pinned": "auto", "rolling_upgrade_homing": "end"}}
    with running_lab(CLUSTER, speed=60.0) as lab:
        site = Site(lab, tmp_path)

        def type_printed(pattern):
            printed = re.search(f"ansible-playbook .*{pattern}.*", ok(run(site, "pve.mobility.status", groups=groups)))
            return ok(site.type([*shlex.split(printed[0]), "-e", json.dumps({"rolling_upgrade_auto": True})]))

        ok(run(site, DRAIN, hosts="pve1", groups=groups))
        assert run(site, EVACUATE, groups=groups).code
        type_printed("state=returned")
        ok(run(site, UPGRADE | {"rolling_upgrade_max_nodes": 1}, hosts="pve_nodes", groups=groups))
        assert "The unfinished work continues without it" in " ".join(type_printed("rolling_upgrade").split())
        assert {lab.api(f"/nodes/{node}/version")["version"] for node in site.hosts} == {"9.2.12"}
        assert len(lab.api("/nodes/pve1/qemu")) == 2
