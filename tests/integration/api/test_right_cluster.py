# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two clusters have the same node names, VMIDs and token. Which one gets the write, and from whom?"""

import sys
from itertools import count, product
from pathlib import Path

import pytest

from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok, reads, refused

pytestmark = pytest.mark.plain_cluster("names")

SECRET = "11111111-2222-4333-8444-555555555555"
TOKEN = "team@pve!ci"
NAMING = {
    # What names a cluster: the cluster that is changed without a credential, and with a token.
    "nothing": (None, None),
    "group": ("staging", None),
    "other_group": (None, None),
    "play": ("staging", None),
    "play_delegated": ("staging", None),
    "play_local": ("staging", None),
    "guest": ("staging", None),
    "variable": ("staging", "staging"),
    "shell": ("prod", "prod"),
    "shell+play": ("staging", None),
    "shell+play_delegated": ("staging", None),
    "shell+guest": ("staging", None),
    "url": ("staging", "staging"),
    "url+play": ("staging", "staging"),
}
CREDENTIALS = {
    "none": ({}, {}),
    "token_in_shell": ({"PROXMOX_TOKEN_ID": TOKEN, "PROXMOX_TOKEN_SECRET": SECRET}, {}),
    "token_in_play": ({}, {"pve_api_token_id": TOKEN, "pve_api_token_secret": SECRET}),
    "empty_secret": ({"PROXMOX_TOKEN_ID": TOKEN, "PROXMOX_TOKEN_SECRET": ""}, {}),
}
FOUND = [
    ("prod_node", "group", "none"),
    ("prod_node", "group", "empty_secret"),
    ("prod_node", "play_local", "none"),
    ("workstation", "guest", "none"),
    ("workstation", "shell+play", "none"),
    ("workstation", "shell+play", "token_in_shell"),
    ("workstation", "shell+play_delegated", "token_in_shell"),
    ("workstation", "url+play", "token_in_shell"),
]
ROWS = list(product(["workstation", "prod_node"], NAMING, CREDENTIALS))
VMIDS = count(100)


def cluster(name, network):
    return {
        "name": name,
        "node_defaults": {"address": f"127.0.{network}.1<n>"},
        "nodes": ["pve1", "pve2"],
        "guests": {100 + row: {"node": "pve1", "disk": "shared:1G", "running": False} for row in range(len(ROWS))},
        "users": {"team@pve": {"tokens": {"ci": {"privsep": False, "secret": SECRET}}}},
        "acl": [{"path": "/", "who": "team@pve", "role": "Administrator"}],
    }


@pytest.fixture(scope="module")
def sites(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sites")
    with running_lab(cluster("prod", 1)) as prod, running_lab(cluster("staging", 2)) as staging:
        (folder / "ca.pem").write_text("".join(Path(lab.info["ca"]).read_text() for lab in (prod, staging)))
        yield {"prod": Site(prod, folder / "prod"), "staging": Site(staging, folder / "staging")}


def set_up(where, naming, prod, staging):
    """Return the groups of the inventory, the keywords of the play and of the task, and the environment."""
    hosts_of_prod = {f"{name}.prod": host for name, host in prod.hosts.items()}
    groups = {"pve_nodes": hosts_of_prod, "others": staging.hosts}
    play, task, environment = {"hosts": "localhost", "vars": {}}, {}, {}
    for part in naming.split("+"):
        if part == "nothing":
            groups = {}
        elif part == "group":
            groups = {"pve_nodes": staging.hosts}
        elif part == "other_group":
            groups = {"proxmox": staging.hosts}
        elif part.startswith("play"):
            play["hosts"] = "pve1"
            if part == "play_delegated":
                task["delegate_to"] = "localhost"
        elif part == "guest":
            groups["proxmox_all_qemu"] = {"web": {"proxmox_vmid": 100, "proxmox_node": "pve1"}}
            play["hosts"], task["delegate_to"] = "web", "localhost"
        elif part == "variable":
            play["vars"]["pve_api_host"] = staging.lab.info["nodes"]["pve2"]
        elif part == "shell":
            environment["PROXMOX_HOST"] = prod.lab.info["nodes"]["pve1"]
        elif part == "url":
            groups = {"others": staging.hosts}
            environment["PROXMOX_URL"] = f"https://{staging.lab.info['nodes']['pve1']}"
    node = {name: prod.hosts["pve1"][name] for name in ("ansible_python_interpreter", "pve_api_port")}
    if where == "prod_node":
        # With the Python of a lab's node, a local shell is that node's.
        groups["controller"] = {"localhost": node | {"ansible_connection": "local"}}
    if naming == "play_local":
        play["vars"]["ansible_connection"] = "local"
        if where == "prod_node":
            play["vars"]["ansible_python_interpreter"] = node["ansible_python_interpreter"]
        else:
            play["vars"]["ansible_python_interpreter"] = sys.executable
    return {name: {"hosts": hosts} for name, hosts in groups.items()}, play, task, environment


def expected(where, naming, credential):
    as_root, with_token = NAMING[naming]
    if credential == "none":
        as_root = "prod" if (where, naming) == ("prod_node", "nothing") else as_root
        return {as_root: "root@pam"} if as_root else {}
    return {with_token: TOKEN} if with_token and credential != "empty_secret" else {}


@pytest.mark.parametrize(
    ("where", "naming", "credential"),
    [pytest.param(*row, marks=[pytest.mark.always] if row in FOUND else []) for row in ROWS],
)
def test_only_the_named_cluster_is_changed_and_only_by_the_named_user(sites, where, naming, credential):
    prod, vmid = sites["prod"], next(VMIDS)
    groups, play, task, environment = set_up(where, naming, prod, sites["staging"])
    of_shell, of_play = CREDENTIALS[credential]
    play["vars"] |= of_play
    play |= {"gather_facts": False, "tasks": [task | {"pve.mobility.migrate": {"guest": vmid, "target": "pve2"}}]}
    for site in sites.values():
        site.forget()
    command = ["ansible-playbook", "-i", prod.write("hosts.json", groups), prod.write("play.yml", [play])]
    said = prod.type(command, environment | of_shell | {"PROXMOX_CA_PATH": str(prod.folder.with_name("ca.pem"))})

    changed = {}
    for name, site in sites.items():
        if site.lab.writes():
            [migration] = site.lab.api(f"/nodes/pve1/tasks?vmid={vmid}")
            changed[name] = migration["upid"].split(":")[7]
    assert changed == expected(where, naming, credential), said.text
    assert bool(said.code) == (not changed), said.text
    assert "Internal error" not in said
    if credential != "none":
        assert [site.asked for site in sites.values()] == [[], []]


@pytest.fixture
def silent(tmp_path):
    """The variables of a host that SSH does not reach."""
    ssh = tmp_path / "ssh"
    ssh.write_text("#!/bin/sh\necho No route to host >&2\nexit 255\n")
    ssh.chmod(0o755)
    return {"ansible_ssh_executable": str(ssh)}


def shell_with_token(site):
    token = {"PROXMOX_TOKEN_ID": TOKEN, "PROXMOX_TOKEN_SECRET": SECRET}
    return token | {"PROXMOX_HOST": site.lab.info["nodes"]["pve1"], "PROXMOX_CA_PATH": site.lab.info["ca"]}


@pytest.mark.parametrize(("owner", "task"), [("prod", reads("prod")), ("staging", refused("node_unreachable"))])
def test_the_silent_node_of_a_guest_is_recognized_by_its_address(sites, silent, owner, task):
    prod = sites["prod"]
    others = {"pve1": sites[owner].hosts["pve1"] | silent, "web": {"proxmox_vmid": 100, "proxmox_node": "pve1"}}
    nodes = {"pve1.prod": prod.hosts["pve1"]}
    ok(prod.play(task | {"delegate_to": "localhost"}, on="web", nodes=nodes, others=others))


@pytest.mark.parametrize("on", ["pve1", "localhost"])
@pytest.mark.parametrize(
    ("variables", "is_prod"),
    [
        ({"ansible_host": "127.0.1.11"}, True),
        ({"ansible_host": "127.0.1.11", "ansible_ssh_common_args": "-J staging"}, False),
        ({"ansible_host": "no..address"}, False),
    ],
)
def test_a_controller_stands_in_only_for_a_silent_node_of_its_cluster(sites, silent, on, variables, is_prod):
    prod = sites["prod"]
    node = {name: prod.hosts["pve1"][name] for name in ("ansible_python_interpreter", "pve_api_port")}
    others = {"localhost": node | {"ansible_connection": "local"}}
    task = reads("prod") | {"delegate_to": "localhost"}
    said = prod.play(task, on=on, nodes={"pve1": silent | variables}, others=others)
    assert (said.code == 0) == is_prod, said.text
    assert is_prod or "-e pve_api_host=localhost" in said


def test_the_shell_does_not_overrule_a_node_outside_the_group(sites, silent):
    prod, node = sites["prod"], sites["staging"].hosts["pve1"]
    task = refused("conflict") | {"delegate_to": "localhost"}
    ok(prod.play(task, on="pve7", others={"pve7": node}, environment=shell_with_token(prod)))
    shell = {"PROXMOX_HOST": prod.lab.info["nodes"]["pve1"]}
    ok(prod.play(refused("node_unreachable"), on="pve7", others={"pve7": node | silent}, environment=shell))


def test_a_node_keeps_its_own_token_while_the_shell_names_another_cluster(sites, tmp_path):
    prod, node = sites["prod"], sites["staging"].hosts["pve1"]
    own = " ".join(f"{name}='{value}'" for name, value in shell_with_token(sites["staging"]).items())
    ssh = tmp_path / "ssh"
    ssh.write_text(Path(node["ansible_ssh_executable"]).read_text().replace("export ", f"export {own} "))
    ssh.chmod(0o755)
    nodes = {"pve1": node | {"ansible_ssh_executable": str(ssh)}}
    ok(prod.play(reads("staging"), on="pve1", nodes=nodes, environment=shell_with_token(prod)))


def test_root_on_the_command_line_does_not_overrule_the_token_of_a_node(sites):
    prod = sites["prod"]
    nodes = {"pve1": prod.hosts["pve1"] | {"pve_api_token_id": "ci", "pve_api_token_secret": SECRET}}
    prod.forget()
    said = prod.run("pve.mobility.status", "-e", "pve_api_user=root@pam", nodes=nodes)
    assert said.code and "pve_hosts=pve1" in said
    assert prod.lab.requests() == []
