# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""With the inventories that people have, a refusal prints the command that works."""

import json
import os
import re
import shlex

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret

from tests.bench.peers import BUNDLE, fetch
from tests.helpers.harness import running_lab
from tests.helpers.prerequisites import skip_because
from tests.integration.api.site import Site, ok

CLUSTER = {
    "name": "office",
    "node_defaults": {"release": "9.1", "upgrade": "9.2"},
    "nodes": ["pve1", "pve2", "pve3"],
    "guests": {100: {"node": "pve2", "name": "web", "disk": "shared:8G"}},
}


@pytest.fixture
def site(tmp_path):
    with running_lab(CLUSTER, check=False) as lab:
        yield Site(lab, tmp_path)


def stranger(site):
    """Return a host that notes any contact."""
    ssh = site.folder / "stranger"
    ssh.write_text(f"#!/bin/sh\ntouch {site.folder}/contacted\nexit 255\n")
    ssh.chmod(0o755)
    return {"ansible_ssh_executable": str(ssh)}


def group_with_other_hosts(site):
    hosts = {"pbs1": stranger(site), "nas": stranger(site), **site.hosts}
    return ["-i", site.write("hosts.json", {"proxmox": {"hosts": hosts}})], {}


def clusters_as_children(site):
    children = {"office": {"hosts": site.hosts}, "branch": {"hosts": {"pve7": stranger(site), "pve8": stranger(site)}}}
    return ["-i", site.write("hosts.json", {"proxmox": {"children": children}})], {}


def ini_with_aliases(site):
    lines = ["[proxmox]"]
    for alias, host in zip(("left", "middle", "right"), site.hosts.values(), strict=True):
        variables = {name: value for name, value in host.items() if name != "ansible_become"}
        lines.append(shlex.join([alias, *(f"{name}={value}" for name, value in variables.items())]))
    lines += ["[proxmox:vars]", "ansible_port=2222", "ansible_user=ops", "ansible_become_password={{ vault_sudo }}"]
    (site.folder / "hosts.ini").write_text("\n".join(lines))
    (site.folder / "key").write_text("key")
    (site.folder / "group_vars").mkdir()
    vault = VaultLib().encrypt("vault_sudo: sesame", VaultSecret(b"key"))
    (site.folder / "group_vars/proxmox.yml").write_bytes(vault)
    return ["-i", "hosts.ini", "--vault-password-file", "key"], {}


def dynamic(site, source, environment):
    peer = fetch()
    skip_because(f"the package index does not have {BUNDLE}" if peer is None else "")
    (site.folder / "host_vars").mkdir(exist_ok=True)
    for node, variables in site.hosts.items():
        site.write(f"host_vars/{node}.json", variables)
    path = site.write("office.proxmox.yml", {"plugin": "community.proxmox.proxmox", **source})
    collections = f"{os.environ['ANSIBLE_COLLECTIONS_PATH']}:{peer}"
    return ["-i", path], environment | {
        "ANSIBLE_COLLECTIONS_PATH": collections,
        "REQUESTS_CA_BUNDLE": site.lab.info["ca"],
    }


def dynamic_with_password(site):
    return dynamic(
        site, {}, {"PROXMOX_URL": site.lab.info["url"], "PROXMOX_USER": "root@pam", "PROXMOX_PASSWORD": "lab"}
    )


def dynamic_with_token_in_its_file(site):
    user, _mark, token = site.lab.info["token_id"].partition("!")
    account = {"user": user, "token_id": token, "token_secret": site.lab.info["token_secret"]}
    return dynamic(site, {"url": site.lab.info["url"], **account}, {})


def user_of_another_role(site):
    groups = {"proxmox": {"hosts": site.hosts, "vars": {"pve_api_user": "terraform@pve"}}}
    return ["-i", site.write("hosts.json", groups)], {}


def user_of_another_role_for_all(site):
    (site.folder / "group_vars").mkdir()
    site.write("group_vars/all.json", {"pve_api_user": "terraform@pve"})
    return ["-i", site.write("hosts.json", {"proxmox": {"hosts": site.hosts}})], {}


@pytest.mark.parametrize("playbook", ["audit", "rolling_upgrade --check"])
@pytest.mark.parametrize(
    "inventory",
    [
        group_with_other_hosts,
        clusters_as_children,
        ini_with_aliases,
        dynamic_with_password,
        dynamic_with_token_in_its_file,
        user_of_another_role,
        user_of_another_role_for_all,
    ],
)
def test_two_attempts_are_enough(site, inventory, playbook):
    words, environment = inventory(site)
    said = site.type(["ansible-playbook", *words, *f"pve.mobility.{playbook}".split()], environment)
    if said.code:
        assert site.asked == [], "nobody has named a node"
        assert "unset" not in said
        commands = re.findall("Run: (ansible-playbook .*)", said.text)
        assert len(commands) == 1, said.text
        said = site.type(shlex.split(commands[0]), environment)
    assert ("Report: " if playbook == "audit" else "upgrade of 3 nodes") in ok(said)
    assert site.lab.writes() == []
    assert not (site.folder / "contacted").exists()


def test_a_command_with_a_secret_is_not_repeated(site):
    words, _environment = group_with_other_hosts(site)
    said = site.type(["ansible-playbook", *words, "pve.mobility.audit", "-e", json.dumps({"sudo_pw": "hidden"})])
    assert "Add this to your command: -e pve_api_host=pve1" in said
    assert "hidden" not in said
