# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which hosts of the inventory stand for the nodes, and how commands reach them."""

from __future__ import annotations

import pytest
from ansible.playbook.play_context import PlayContext
from ansible.plugins.loader import connection_loader

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import MobilityError
from ansible_collections.pve.mobility.plugins.plugin_utils.keepalive import keep_alive
from ansible_collections.pve.mobility.plugins.plugin_utils.node_host import host_of

from .site import TOKEN

SCOPE = {"changed": False, "outside": {}, "outside_limit": {}, "excused": [], "excused_from_shared": [], "batch": []}
AUTO = {"named": ["auto"]}
ALL = {"groups": {"pve_nodes": ["pve1", "pve2", "pve3"]}}
ALIAS = {"a": {"ansible_host": "forwarded"}}
FORWARDED = {"machines": {"forwarded": "pve2"}}
LEFT_OUT = (
    "Checks that need the shell of pve2 were left out. pve2 cannot be reached by SSH (No route to "
    "host): check its address, user and key in the inventory."
)
NO_HOST = "The inventory has no host for pve2, so checks that need a shell leave it out."


def usable(*hosts, offline=(), **more):
    return SCOPE | {"usable": list(hosts), "offline": list(offline), "warnings": [], **more}


def named(*hosts, offline=()):
    return SCOPE | {"usable": list(hosts), "offline": list(offline)}


def pve2(host):
    return SCOPE | {"hosts": {"pve2": host}}


@pytest.mark.parametrize(
    ("args", "given", "expected"),
    [
        (AUTO, {}, named()),
        (AUTO, ALL, usable("pve1", "pve2", "pve3", offline=["pve3"])),
        (AUTO | {"nodes": ["pve2"]}, ALL, usable("pve2")),
        (AUTO, {"hosts": {"pve1": {}, "pve3": {}}}, usable("pve1", warnings=[NO_HOST])),
        (AUTO, {"hosts": {"web": {}}}, usable()),
        (AUTO, {"hosts": {"pve1": {}, "pve2": {}}, "machines": {"pve2": ""}}, usable("pve1", warnings=[LEFT_OUT])),
        (AUTO | {"nodes": ["pve2"]}, {"hosts": {"pve2": {}}, "groups": {"pve_nodes": ["pve2.far"]}}, usable("pve2")),
        (
            AUTO | {"nodes": ["pve3"]},
            {"hosts": {"pve3": {}}, "groups": {"pve_nodes": ["pve3.lan"]}},
            usable("pve3.lan", offline=["pve3.lan"]),
        ),
        ({"named": ["auto", "pve1.lan", "pve3"]}, {}, named("pve1.lan", "pve3", offline=["pve3"])),
        ({"named": ["pve1.lan", "pve3"], "nodes": ["pve1"]}, {}, named("pve1.lan")),
        ({"any_except": ["PVE1"]}, ALL, {"changed": False, "host": "pve2"}),
        ({"any_except": ["pve1"]}, {}, {"changed": False, "host": "localhost"}),
        (
            {"any_except": ["pve1"]},
            FORWARDED | {"hosts": ALIAS | {"b": {"ansible_host": "pve1"}}, "groups": {"pve_nodes": ["pve3", "b", "a"]}},
            {"changed": False, "host": "a"},
        ),
        ({"nodes": ["pve2"]}, {"hosts": {"b": {}, "a": {"ansible_host": "192.0.2.2"}}}, pve2("a")),
        ({"nodes": ["pve2"]}, {"hosts": {"a": {"ansible_host": "pve2.lan"}}}, pve2("a")),
        ({"nodes": ["pve2"]}, FORWARDED | {"hosts": ALIAS, "groups": {"pve_nodes": ["pve1", "a"]}}, pve2("a")),
        ({"nodes": ["pve2"], "api_host": ["pve1", "a"]}, FORWARDED | {"hosts": ALIAS}, pve2("a")),
        ({"nodes": ["pve2"]}, FORWARDED | {"hosts": ALIAS}, pve2("pve2")),
        ({"nodes": ["pve2"]}, {"hosts": {"pve2.a": {}, "pve2.b": {}, "c": {"ansible_host": "192.0.2.2"}}}, pve2("c")),
        ({"nodes": ["pve2"], "given": {"pve2": "mine"}}, ALL, pve2("mine")),
    ],
)
def test_the_hosts_of_nodes(site, args, given, expected):
    assert site.run("node_hosts_info", TOKEN | args, **given) == expected


@pytest.mark.parametrize(("args", "keys"), [({}, []), ({"zfs": True}, ["zfs"]), ({"old_code": True}, ["old_code"])])
def test_a_node_is_only_asked_for_what_is_wanted(site, args, keys):
    result = site.run("node_identity_info", TOKEN | args, on="pve2", hosts={"pve2": {}})
    assert (result["node"], list(result)) == ("pve2", ["changed", "node", *keys])


UNKNOWN = "no host of the inventory matches far, so only that name was tried. Add the node to the inventory"


@pytest.mark.parametrize(
    ("given", "remedy"),
    [
        ({"on": "far", "hosts": {"far": {}}}, "check its address, user and key in the inventory"),
        ({"task": {"delegate_to": "far"}, "hosts": {"far": {}}}, "check its address, user and key in the inventory"),
        ({"task": {"delegate_to": "far"}}, UNKNOWN),
        (
            {"task": {"delegate_to": "far", "vars": {"role_name": "drain_node"}}},
            f"{UNKNOWN}, or name its host in drain_node_host",
        ),
    ],
)
def test_the_remedy_for_a_failed_login_depends_on_the_inventory(site, given, remedy):
    with pytest.raises(MobilityError) as caught:
        host_of(site.action(**given)).run_line("true")
    assert caught.value.message == f"far cannot be reached by SSH (No route to host): {remedy}."


@pytest.mark.parametrize(
    ("variables", "start"),
    [
        ({"ansible_python_interpreter": "/opt/python"}, "/bin/sh -c"),
        ({"ansible_connection": "local", "ansible_python_interpreter": "/opt/python"}, "/opt/python -ESc"),
        ({"ansible_connection": "local", "ansible_python_interpreter": "auto"}, "/bin/sh -c"),
    ],
)
def test_a_command_has_the_environment_without_credentials(site, variables, start):
    environment = [{"PROXMOX_TOKEN_SECRET": "secret", "http_proxy": "proxy"}]
    host_of(site.action(on="pve1", hosts={"pve1": variables}, task={"environment": environment})).run_line("true")
    ((_address, command),) = site.asked
    assert command.startswith(f"http_proxy=proxy {start} ")


SSH = '#!/bin/sh\ncase "$*" in -G*"-l ops "* | -G*"-- kept") s=30 ;; *) s=0 ;; esac\necho serveraliveinterval $s\n'
"""Stands for ``ssh -G`` with an interval configured for the user ``ops`` and for the host ``kept``."""


@pytest.mark.parametrize(
    ("variables", "arguments"),
    [
        ({}, " -o ServerAliveInterval=15"),
        ({"ansible_ssh_common_args": "-C"}, "-C -o ServerAliveInterval=15"),
        ({"ansible_user": "ops"}, ""),
        ({"ansible_host": "kept"}, ""),
        ({"ansible_ssh_common_args": "-o ServerAliveInterval=0"}, "-o ServerAliveInterval=0"),
    ],
)
def test_ssh_is_kept_alive_unless_the_user_has_an_interval(tmp_path, monkeypatch, variables, arguments):
    (program := tmp_path / "ssh").write_text(SSH)
    program.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    connection = connection_loader.get("ssh", PlayContext())
    connection.set_options(var_options={"ansible_host": "pve1", "ansible_ssh_args": f"-F {tmp_path}", **variables})
    keep_alive(connection)
    assert connection.get_option("ssh_common_args") == arguments
    assert bool(connection.get_option("control_path")) is arguments.endswith("=15")
