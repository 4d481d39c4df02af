# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The login through the inventory, with OpenSSH, sudo, Perl and grep. No certificate names its node's address."""

import json
import re

import pytest

from tests.helpers.client import Lab

# A stand-in with the name that the command loads. It asks the lab for the ticket.
ACCESS_CONTROL = r"""
package PVE::AccessControl;
sub assemble_ticket {
    die "only root can read the key\n" if $>;
    warn "a warning about rotating the key comes first\n";
    return `lab perl -MPVE::AccessControl -e "print PVE::AccessControl::assemble_ticket('$_[0]')"`;
}
1;
"""


def with_logins(cluster, folder):
    (folder / "host_vars").mkdir()
    api_hosts = cluster.lab.info["nodes"] | cluster.lab.info.get("remote", {}).get("nodes", {})
    for name, root in cluster.roots.items():
        root.write("/etc/perl/PVE/AccessControl.pm", ACCESS_CONTROL)
        (folder / f"host_vars/{name}.yml").write_text(f"pve_api_port: {api_hosts[name].rpartition(':')[2]}\n")
    return cluster


@pytest.fixture
def cluster(start, tmp_path):
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "guests": {100: {"node": "pve1", "disk": "shared:1G"}}})
    return with_logins(start(lab), tmp_path)


def test_root_and_a_user_with_sudo_log_in_and_no_ticket_is_shown(cluster, tmp_path):
    bare = {name: None for name in cluster.lab.environment if name != "PVE_MOBILITY_SPEED"}
    bare |= {"no_proxy": "*", "ANSIBLE_LOG_PATH": str(tmp_path / "log")}
    playbook = tmp_path / "play.yml"
    for play_host, giver, target in (("localhost", "pve1", "pve2"), ("pve2", "pve2", "pve1")):
        task = {"pve.mobility.migrate": {"guest": 100, "target": target}}
        playbook.write_text(json.dumps([{"hosts": play_host, "gather_facts": False, "tasks": [task]}]))
        said = cluster.play(playbook, "-vvvv", environment=bare | {"ANSIBLE_DEBUG": "1"})
        assert f"as root@pam, through {giver}" in said
        assert 100 in cluster.lab.cluster.nodes[target].running
        assert "(output not shown)" in said, "Ansible would have shown the output of the command"
        assert not re.search("PVE(:|%3A)root", said.text + (tmp_path / "log").read_text())
    assert "assemble_ticket" in cluster.roots["pve2"].sh("cat /run/sudo.log")

    said = cluster.play(playbook, environment=bare, fails=True, ansible_become=False, ansible_user="admin")
    assert "check that Ansible is root there" in said


def test_a_refusal_prints_the_command_for_an_inventory_with_aliases_and_sudo(cluster, tmp_path):
    inventory = tmp_path / "inventory.json"
    login = json.loads(inventory.read_bytes())["pve_nodes"]["hosts"]["pve2"]
    del login["ansible_become"]
    login["pve_api_port"] = cluster.lab.info["nodes"]["pve2"].rpartition(":")[2]
    inventory.write_text(json.dumps({"proxmox": {"hosts": {"rack7": login}}}))
    bare = {name: None for name in cluster.lab.environment if name != "PVE_MOBILITY_SPEED"} | {"no_proxy": "*"}
    assert "-e pve_api_host=rack7 -b pve.mobility.status" in cluster.play("status", environment=bare, fails=True)
    assert "through rack7" in cluster.play("status", "-e", "pve_api_host=rack7", "-b", environment=bare)


def test_a_play_for_a_node_changes_its_cluster_whatever_the_group_and_the_shell_name(start, tmp_path):
    guests = {100: {"node": "pve1", "disk": "shared:1G"}}
    remote = {
        "name": "staging",
        "node_defaults": {"address": "10.0.1.1<n>"},
        "nodes": ["new1", "new2"],
        "guests": {100: guests[100] | {"node": "new1"}},
    }
    lab = Lab.from_dict({"nodes": ["pve1"], "guests": guests, "remote": remote})
    cluster = with_logins(start(lab), tmp_path)
    task = {"pve.mobility.migrate": {"guest": 100, "target": "new2"}}
    playbook = tmp_path / "play.yml"
    playbook.write_text(json.dumps([{"hosts": "new2", "gather_facts": False, "tasks": [task]}]))

    said = cluster.play(playbook, environment={"no_proxy": "*"}, fails=True)
    assert "new2 is a node of another cluster than PVE_MOBILITY_HOSTS names" in said
    assert not any("assemble_ticket" in command for command in cluster.commands())

    without_token = {name: None for name in cluster.lab.environment if name != "PVE_MOBILITY_SPEED"}
    said = cluster.play(playbook, environment=without_token | {"no_proxy": "*", "PROXMOX_HOST": "pve1"})
    assert "working on staging as root@pam" in said
    assert 100 in lab.cluster.remote.nodes["new2"].running
    assert cluster.lab.writes() == []
