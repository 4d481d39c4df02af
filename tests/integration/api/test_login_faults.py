# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Logins with a user who is not root, with hosts that SSH cannot reach, and with an untrusted certificate."""

import re
import shutil
import sys

import pytest

from tests.helpers.harness import running_lab
from tests.helpers.prerequisites import require
from tests.integration.api.site import Site, ok, reads, refused

pytestmark = pytest.mark.plain_cluster("names")


def cluster(name, network):
    return {"name": name, "node_defaults": {"address": f"127.0.{network}.1<n>"}, "nodes": ["pve1", "pve2"]}


@pytest.fixture(scope="module")
def sites(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sites")
    with running_lab(cluster("prod", 1)) as prod, running_lab(cluster("staging", 2)) as staging:
        yield {"prod": Site(prod, folder / "prod"), "staging": Site(staging, folder / "staging")}


def program(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return str(path)


def shell_in(folder):
    """Return the variables of a host whose commands run on this machine, with the programs of the folder."""
    ssh = program(folder / "ssh", f'for last; do :; done\nPATH={folder}:$PATH exec sh -c "$last"')
    return {"ansible_ssh_executable": ssh, "ansible_pipelining": True}


@pytest.mark.parametrize("evidence", ["certificate", "address"])
@pytest.mark.parametrize("name", ["prod", pytest.param("staging", marks=pytest.mark.always)])
def test_a_node_is_compared_with_the_token_of_the_shell_without_root(sites, tmp_path, name, evidence):
    api, openssl = sites[name].lab.info["nodes"]["pve2"], shutil.which("openssl")
    serves = f"{openssl} s_client -connect {api}" if evidence == "certificate" else "false"
    denied = 'echo "$*: Permission denied" >&2; false'
    program(tmp_path / "openssl", f'case "$*" in */etc/pve*) {denied};; s_client*) {serves};; *) {openssl} "$@";; esac')
    address = {"prod": "127.0.1.12", "staging": "127.0.2.12"}[name]
    host = shell_in(tmp_path) | {"ansible_host": address if evidence == "address" else "127.0.9.9"}
    task = reads("prod") if name == "prod" else refused("conflict")
    prod = sites["prod"]
    ok(
        prod.play(
            task, task | {"delegate_to": "localhost"}, on="pve2", nodes={"pve2": host}, environment=prod.lab.environment
        )
    )


@pytest.mark.parametrize("has_twins", [True, False])
def test_advice_names_no_host_twice(sites, tmp_path, has_twins):
    site = sites["prod"]
    dead = {"ansible_ssh_executable": program(tmp_path / "ssh", "exit 255"), "ansible_host": "127.0.9.9"}
    twins = {f"{name}.example.test": host for name, host in site.hosts.items() if has_twins}
    groups = {"proxmox": {"hosts": twins}, "proxmox_nodes": {"hosts": dict.fromkeys(site.hosts, dead)}}
    command = ["ansible-playbook", "-i", site.write("twins.json", groups), "pve.mobility.status"]
    said = site.type([*command, "-e", "pve_api_host=pve1"])
    said = site.type([*command, "-e", re.search(r"pve_api_host=[\w.]*\w", said.text)[0]])
    assert (said.code == 0, "pve_api_host=" in said) == (has_twins, False), said.text


@pytest.mark.parametrize("place_of_token", ["shell", "play"])
def test_an_untrusted_certificate_is_reported_although_the_node_lacks_proxmoxer(sites, tmp_path, place_of_token):
    site = sites["prod"]
    token = site.lab.environment | {"PROXMOX_CA_PATH": sites["staging"].lab.info["ca"]}
    python = program(tmp_path / "python", f'exec {sys.executable} -IS "$@"')
    host = shell_in(tmp_path) | {"ansible_python_interpreter": python, "ansible_host": "127.0.1.11"}
    task = {"pve.mobility.cluster_info": {}, "environment": token if place_of_token == "play" else {}}
    said = site.play(task, on="pve1", nodes={"pve1": host}, environment=token if place_of_token == "shell" else {})
    assert '"msg": "The certificate of' in said, said.text
    assert "pip install" not in said


@pytest.mark.parametrize(
    ("arguments", "config", "intervals"),
    [
        ("", "", ["15"]),
        ("-o ServerAliveInterval=0", "", ["0"]),
        ("", "ServerAliveInterval 40", []),
        ("", "BatchMode yes", ["15"]),
    ],
)
def test_ssh_gets_a_keepalive_and_a_connection_for_it_unless_the_user_has_one(
    sites, tmp_path, arguments, config, intervals
):
    require("openssh-client")
    site, log = sites["prod"], tmp_path / "log"
    (tmp_path / "config").write_text(config)
    host = site.hosts["pve1"] | {"ansible_ssh_args": "-o ControlMaster=auto -o ControlPersist=60s"}
    ssh = program(tmp_path / "ssh", f'echo "$*" | head -1 >>{log}\nexec {host["ansible_ssh_executable"]} "$@"')
    host = host | {"ansible_ssh_executable": ssh, "ansible_ssh_common_args": f"-F {tmp_path}/config {arguments}"}
    ok(site.play({"raw": "uname -n"}, reads("prod"), on="pve1", nodes={"pve1": host}))
    of_user, ours = log.read_text().splitlines()[:2]
    assert re.findall(r"ServerAliveInterval=(\d+)", ours) == intervals
    assert (re.search(r"ControlPath=\S+", of_user)[0] in ours) == (intervals != ["15"])
