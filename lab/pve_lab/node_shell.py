# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is typed on the shell of a node to upgrade and restart it: pvesh, pveversion, uname, systemctl …"""

from __future__ import annotations

import json
from typing import cast

from pve_lab import untried
from pve_lab.control import BadOrder, shell_command
from pve_lab.errors import Die, Exit
from pve_lab.ha.shutdown import shut_down
from pve_lab.pve import daemons, parts
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.daemons import UNIT_STARTED, transient_units
from pve_lab.pve.node import Node
from pve_lab.sim.engine import Sim

_DAEMONS = frozenset(
    "chrony corosync cron ksmtuned lxcfs postfix proxmox-firewall pve-cluster pve-firewall pve-ha-crm pve-ha-lrm"
    " pvedaemon pvefw-logger pveproxy pvescheduler pvestatd qmeventd spiceproxy sshd watchdog-mux zfs-zed".split()
)


@shell_command("pvesh get")
def pvesh_get(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``pvesh get <path> [--name value …] --output-format json``: the API as root on this node, without the network."""
    return call_api("GET", cluster, node, words)


@shell_command("pvesh create")
def pvesh_create(cluster: Cluster, node: Node, words: list[str]) -> str:
    return call_api("POST", cluster, node, words)


@shell_command("pvesh set")
def pvesh_set(cluster: Cluster, node: Node, words: list[str]) -> str:
    return call_api("PUT", cluster, node, words)


@shell_command("pvesh delete")
def pvesh_delete(cluster: Cluster, node: Node, words: list[str]) -> str:
    return call_api("DELETE", cluster, node, words)


def call_api(method: str, cluster: Cluster, node: Node, words: list[str]) -> str:
    """Send ``<path> [--name value …]`` as root, and return the answer as JSON. :raises Die: it is refused."""
    return str(run_now(cluster, ask_api(method, cluster, node, words)))


def run_now(cluster: Cluster, activity: Sim) -> object:
    """Let the time pass that an activity takes, and return its value."""
    try:
        while True:
            event = next(activity)
            while not event.processed:
                cluster.engine.env.step()
    except StopIteration as end:
        return end.value


def ask_api(method: str, cluster: Cluster, node: Node, words: list[str]) -> Sim:
    """The activity of :func:`call_api`."""
    # The gateway knows all methods, and some of these register what is typed on a shell.
    from pve_lab.http.gateway import Answer, Gateway, Request

    if not words or len(words) % 2 == 0:
        raise Die("400 not enough arguments\npvesh get <api_path> [OPTIONS] [FORMAT_OPTIONS]")
    values: dict[str, list[str]] = {}
    for name, value in zip(words[1::2], words[2::2], strict=True):
        values.setdefault(name.removeprefix("--"), []).append(value)
    options = {name: given if given[1:] else given[0] for name, given in values.items()}
    if options.pop("output-format", "text") != "json" and method == "GET":
        raise Die("The lab's pvesh speaks JSON only: --output-format json")
    headers = {"cookie": f"PVEAuthCookie={cluster.users.issue_ticket('root@pam')}"}
    headers |= {"csrfpreventiontoken": cluster.users.issue_csrf("root@pam")} if method != "GET" else {}
    request = Request(method, words[0], dict(options), headers, node.name, None)
    process = cluster.engine.spawn(Gateway(cluster).serve(request))
    yield process
    answer = cast(Answer, process.value)
    if answer.status != 200 or answer.body is None:
        raise Die(answer.reason)
    data = answer.body["data"]
    # pvesh prints nothing for null.
    return "" if data is None else json.dumps(data) + "\n"


@shell_command("pveversion")
def pveversion(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    return f"pve-manager/{node.packages['pve-manager']}/{node.repoid} (running kernel: {node.kernel})\n"


@shell_command("uname")
def uname(_cluster: Cluster, node: Node, words: list[str]) -> str:
    return {"-r": node.kernel, "-n": node.name}.get(" ".join(words), "Linux") + "\n"


@shell_command("proxmox-boot-tool kernel list")
def kernel_list(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    """Which kernels can be booted; the pinned one, if there is one, goes first."""
    known = list(dict.fromkeys([node.kernel, *node.kernels]))
    text = "Manually selected kernels:\nNone.\n\nAutomatically selected kernels:\n" + "".join(
        f"{name}\n" for name in known
    )
    return text + (f"\nPinned kernel:\n{node.pinned_kernel}\n" if node.pinned_kernel else "")


@shell_command("systemctl is-active")
def is_active(cluster: Cluster, node: Node, words: list[str]) -> str:
    """All of the units; one that is not active makes it fail, as the program does."""
    down = {name for name, up in (("pveproxy", node.proxy_up), ("pvedaemon", node.daemon_up)) if not up}
    states = []
    for word in (word for word in words if not word.startswith("-")):
        unit = word.removesuffix(".service")
        states.append("active" if unit in _DAEMONS - down else transient_units(cluster, node).get(unit, "inactive"))
    text = "".join(f"{state}\n" for state in states)
    if "inactive" in states:
        raise Die(text.rstrip("\n"))
    if "failed" in states:
        raise Exit(3, text)
    return text


@shell_command("systemctl restart")
def restart_units(cluster: Cluster, node: Node, words: list[str]) -> None:
    """The units then run the code that is installed. Only three of them have other effects here."""
    units = [word.removesuffix(".service") for word in words]
    for unit in units:
        if unit not in {"dbus", "ssh", *_DAEMONS}:
            # A real node may well have that unit.
            untried.note(cluster, node.name, "the program systemctl restart", "refused")
            raise BadOrder(f"The lab has no unit '{unit}', so it was not restarted on {node.name}.")
    for unit in units:
        node.files[UNIT_STARTED.format(unit)] = str(cluster.engine.now)
    if "pvestatd" in units:
        parts.set_state(cluster, node, "pvestatd", "up")
    if "pveproxy" in units:
        daemons.proxy_restart(cluster, node)
    if "pvedaemon" in units:
        daemons.daemon_restart(cluster, node)


@shell_command("systemctl is-system-running")
def is_system_running(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    if node.shutting_down:
        raise Exit(1, "stopping\n")
    return "running\n"


@shell_command("systemctl reboot")
def systemctl_reboot(cluster: Cluster, node: Node, _words: list[str]) -> None:
    shut_down(cluster, node, "reboot")
