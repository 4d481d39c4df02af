# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Without any credential, a task logs in through a node of the inventory."""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from pve_lab.__main__ import main
from pve_lab.http.ca import Authority
from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok, reads, refused

pytestmark = pytest.mark.plain_cluster("names")

JOB = {"async": 300, "poll": 1}
CLUSTER = {"nodes": ["pve1", "pve2", "pve3"], "guests": {100: {"node": "pve2", "disk": "shared:8G"}}}


@pytest.fixture
def site(tmp_path):
    with running_lab(CLUSTER | {"name": "one"}) as lab:
        yield Site(lab, tmp_path / "one")


@pytest.fixture
def other(tmp_path):
    with running_lab(CLUSTER | {"name": "two"}) as lab:
        yield Site(lab, tmp_path / "two")


@pytest.mark.main_path
def test_each_task_costs_one_command_and_one_login(site):
    said = ok(site.play(reads("one"), reads("one", subset=["all"]) | {"async": 600, "poll": 1}))
    assert said.count("as root@pam") == 1
    assert site.asked == ["pve1", "pve1"]
    assert [row["path"] for row in site.lab.requests()].count("/access/ticket") == 2


def test_no_credential_falls_back_to_root(site):
    api = {"api_host": site.lab.info["hosts"], "ca_path": site.lab.info["ca"]}
    tasks = [
        refused("permission", **api, api_token_id="root@pam!lab", api_token_secret="mistyped"),
        refused("invalid", **api, api_user="root@pam"),
        refused("invalid", **api, api_token_secret=""),
        refused("invalid", **api, api_password=None),
        refused("invalid", **api) | {"vars": {"pve_api_token_secret": None}},
        refused("invalid", **api) | {"environment": {"PROXMOX_TOKEN_SECRET": ""}},
    ]
    ok(site.play(*tasks))
    ok(site.play(refused("invalid"), environment={"PROXMOX_PASSWORD": ""}))
    assert site.asked == []
    misplaced = {name: host | {"pve_api_token_id": "mine"} for name, host in site.hosts.items()}
    ok(site.play(refused("invalid"), nodes=misplaced))


def test_only_hosts_that_are_named_as_nodes_are_asked(site):
    said = site.play(reads("one"), nodes={}, others=site.hosts)
    assert said.code and "pve_nodes" in said and "PROXMOX_TOKEN_ID" in said and "pve_api_host=pve1" in said
    by_address = reads("one", api_host=site.lab.info["nodes"]["pve3"])
    ok(site.play(by_address, reads("one") | {"delegate_to": "pve1"}, nodes={}, others=site.hosts))
    ok(site.play(reads("one"), on="pve2", nodes={}, others=site.hosts))
    assert site.asked == ["pve3", "pve1", "pve2"]


def test_hosts_with_other_names_are_asked_once_in_a_run(site):
    ok(site.play(reads("one"), reads("one"), nodes=dict(zip("abc", site.hosts.values(), strict=True))))
    assert site.asked == ["pve1", "pve2", "pve3", "pve1"]


def test_the_task_has_to_choose_between_clusters(site, other):
    nodes = {"pve1.one": site.hosts["pve1"], "pve2.two": other.hosts["pve2"]}
    address = other.lab.info["nodes"]["pve2"]
    delegated = reads("two") | {"delegate_to": "pve2.two"}
    ok(site.play(refused("conflict"), reads("two", api_host=address), delegated, nodes=nodes))
    other.lab.control("POST", "/node", {"node": "pve2", "action": "power-off"})
    ok(site.play(refused("conflict"), nodes=nodes))
    assert site.play(reads("one", api_host=address), nodes=nodes).code
    assert site.play(reads("one"), on="pve2.two", nodes=nodes).code
    assert site.lab.requests() == []


def test_a_host_that_a_role_delegates_to_does_not_choose_the_cluster(site, other):
    given = json.dumps({"node_hosts": {"pve1": "wrong"}, "restart_only": True})
    said = site.run("pve.mobility.rolling_upgrade", "--check", "-e", given, others={"wrong": other.hosts["pve1"]})
    assert said.code and "wrong is the node pve1 of another cluster" in said, said.text
    assert other.asked == []


def test_a_host_with_another_certificate_gets_no_request(site, other):
    ok(site.play(refused("node_unreachable", api_host=other.lab.info["hosts"], validate_certs=False)))
    assert other.lab.requests() == []


def test_only_the_first_certificate_of_a_custom_chain_is_trusted(site, tmp_path):
    served = Authority(Path(site.lab.info["ca"]).parent).certificate("pve1")
    foreign = Authority(tmp_path / "acme").ca_file.read_text()

    def install(name, text):
        site.lab.control("POST", "/shell", {"node": "pve1", "argv": ["tee", f"/etc/pve/nodes/pve1/{name}", text]})

    install("pve-ssl.pem", foreign)
    for chain, task in ((served + foreign, reads("one")), (foreign + served, refused("node_unreachable"))):
        install("pveproxy-ssl.pem", chain)
        ok(site.play(task, nodes={"pve1": site.hosts["pve1"]}))


def test_a_closed_port_names_a_tunnel_which_works(site):
    nodes = {"pve1": site.hosts["pve1"]}
    site.lab.control("POST", "/node", {"node": "pve1", "action": "proxy-stop"})
    assert "pve_api_host=localhost:" in site.play(reads("one"), nodes=nodes)
    tunnel = {"pve_api_host": f"localhost:{site.hosts['pve2']['pve_api_port']}"}
    ok(site.play(reads("one") | {"vars": tunnel}, nodes=nodes))


def test_a_task_outlasts_its_ticket_and_the_node_that_gave_it(site):
    slow = {"pve.mobility.migrate": {"guest": 100, "target": "pve3", "timeout": "9h"}}
    site.lab.control("POST", "/speed", {"speed": 0.1})
    with ThreadPoolExecutor() as pool:
        running = pool.submit(site.play, slow, reads("one"))
        while not running.done() and not any(row["path"].endswith("/migrate") for row in site.lab.writes()):
            time.sleep(0.1)
        site.lab.control("POST", "/node", {"node": "pve1", "action": "power-off"})
        site.lab.control("POST", "/advance", {"seconds": 7600})
        site.lab.control("POST", "/speed", {"speed": site.lab.speed})
        ok(running.result())
    assert site.asked == ["pve1", "pve1", "pve2", "pve1", "pve2"]


def test_a_task_that_begins_while_no_node_answers_logs_in_later(site):
    ssh = Path(site.hosts["pve1"]["ansible_ssh_executable"])
    second_fails = f'[ "$(wc -l <{site.folder}/asked)" -ne 2 ] || exit 255'
    ssh.write_text(ssh.read_text().replace("esac\n", f"esac\n{second_fails}\n"))
    ok(site.play(reads("one"), reads("one"), nodes={"pve1": site.hosts["pve1"]}))
    assert site.asked == ["pve1"] * 3


def test_a_host_with_its_own_way_to_the_api_keeps_it(site):
    ssh = Path(site.hosts["pve1"]["ansible_ssh_executable"])
    token = " ".join(f"{name}='{value}'" for name, value in site.lab.environment.items())
    ssh.write_text(ssh.read_text().replace("export ", f"export {token} "))
    by_pvesh = {"pve.mobility.node_maintenance": {"node": "pve2"}, "delegate_to": "pve2", "check_mode": True}
    assert "root@pam" not in ok(site.play(reads("one"), by_pvesh, on="pve1"))


@pytest.mark.always
def test_node_maintenance_logs_in_to_give_back_what_a_drain_has_borrowed(tmp_path):
    rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve2"]}
    guests = {100: CLUSTER["guests"][100] | {"ha": True}}
    with running_lab(CLUSTER | {"guests": guests, "ha": {"settled": True, "rules": {"home": rule}}}) as lab:
        variables = {"drain_node_name": "pve2", "drain_node_pinned": "auto", "drain_node_maintenance": True}
        drain = {"ansible.builtin.include_role": {"name": "pve.mobility.drain_node"}, "vars": variables}
        end = {"pve.mobility.node_maintenance": {"state": "inactive"}, "register": "ended"}
        proof = {"ansible.builtin.assert": {"that": "ended.moves | map(attribute='target') | list == ['pve2']"}}
        ok(Site(lab, tmp_path).play(drain, end, proof, on="pve2"))
        assert lab.api("/cluster/ha/resources/vm:100").get("failback", 1) == 1


def test_a_rehearsal_and_a_scenario_do_not_reach_the_real_cluster(site, monkeypatch):
    for name in ("MOLECULE_SCENARIO_DIRECTORY", "PVE_MOBILITY_REHEARSAL"):
        ok(site.play(refused("invalid"), environment={name: "1"}))
    monkeypatch.chdir(site.folder)
    site.write("play.yml", [{"hosts": "localhost,pve1", "gather_facts": False, "tasks": [reads("copy")]}])
    copy = site.write("copy.json", CLUSTER | {"name": "copy"})
    bare = [f"-u{name}" for name in site.lab.environment]
    command = ["env", *bare, "ansible-playbook", "-i", "inventory.json", "play.yml"]
    assert main(["rehearse", f"--cluster={copy}", "--", *command]) == 0
    assert site.asked == [] and site.lab.requests() == []


@pytest.mark.long
def test_an_upgrade_reboots_each_node(tmp_path):
    with running_lab(CLUSTER | {"node_defaults": {"release": "9.1", "upgrade": "9.2", "boot": "20s"}}) as lab:
        said = ok(Site(lab, tmp_path).run("pve.mobility.rolling_upgrade", "-e", "auto=true pinned=auto homing=end"))
        assert {lab.api(f"/nodes/{node}/version")["release"] for node in CLUSTER["nodes"]} == {"9.2"}
    assert said.count("as root@pam") == 1


def test_the_group_does_not_stand_in_for_another_cluster_or_a_token(site):
    staging = {"ansible_connection": "local"}
    ok(site.play(refused("invalid") | {"vars": {"pve_hosts": "staging"}}, on="staging", others={"staging": staging}))
    ok(site.play(refused("invalid", api_host="")))
    with_token = {"staging": staging | {"pve_api_token_id": "mine"}}
    ok(site.play(refused("invalid"), reads("one") | {"delegate_to": "pve1"}, others=with_token))


def test_a_loop_logs_in_once_and_keeps_its_ticket_out_of_files(site):
    search = {"ansible.builtin.shell": f"! grep -rs 'PVE:root@pa[m]:' $ANSIBLE_HOME/tmp {site.folder} >&2"}
    ok(site.play(reads("one") | {"loop": [1, 2, 3]}, search))
    assert site.asked == ["pve1"]
    assert [row["path"] for row in site.lab.requests()].count("/access/ticket") == 1


def test_each_item_of_a_loop_gets_its_own_cluster(site, other):
    nodes = {"one": site.hosts["pve1"], "two": other.hosts["pve1"]}
    loop = {"loop": ["one", "two", "one"], "failed_when": "got.name != item"}
    ok(
        site.play(
            reads("", api_host="{{ item }}") | loop, reads("") | loop | {"delegate_to": "{{ item }}"}, nodes=nodes
        )
    )


def test_a_job_ends_although_it_prints_its_requests(site):
    play = [{"hosts": "localhost", "gather_facts": False, "tasks": [reads("one", subset=["all"]) | JOB]}]
    ok(site.run(site.write("play.yml", play), "-vvv"))


def test_the_login_works_wherever_a_delegated_task_does(site):
    variables = {
        "ansible_become_password": "{{ of_the_play }}",
        "ansible_ssh_private_key_file": "{{ own_key | default(omit) }}",
        "ansible_sudo_flags": "{{ never_defined }}",
    }
    host = site.hosts["pve1"] | variables
    host["ansible_ssh_host"] = host.pop("ansible_host")
    ok(site.play(reads("one") | {"vars": {"of_the_play": "sesame"}}, nodes={"alias.invalid": host}))


def test_a_credential_of_the_shell_does_not_turn_into_root_on_a_node(site):
    ssh = Path(site.hosts["pve1"]["ansible_ssh_executable"])
    # As real SSH does.
    ssh.write_text(ssh.read_text().replace("export ", f"unset {' '.join(site.lab.environment)}; export "))
    task = refused("invalid") | {"vars": {"pve_run_on_host": True}}
    shown = {"ansible.builtin.debug": {"var": "got.msg"}}
    assert "PROXMOX_TOKEN_ID" in ok(site.play(task, shown, on="pve1", environment=site.lab.environment))
