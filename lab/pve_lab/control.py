# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The control path ``/lab/...``: setting the stage and playing the villain. Not part of Proxmox VE's API.

Other modules add to it: :func:`shell_command` for programs that Proxmox VE has only on the shell, :func:`order` for a
path of their own.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from pve_lab import untried
from pve_lab.errors import ApiFault, Exit
from pve_lab.faults import BadFault
from pve_lab.pve import daemons, twice
from pve_lab.pve.tasks import Signal, Task

if TYPE_CHECKING:
    from pve_lab.http.gateway import Gateway
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node

Order = Callable[["Control", Mapping[str, Any]], Any]
ShellCommand = Callable[["Cluster", "Node", list[str]], str | None]

_ORDERS: dict[tuple[str, str], Order] = {}
_SHELL: dict[str, ShellCommand] = {}
_WRAPPERS = frozenset({"env", "setsid", "sh", "start-stop-daemon", "timeout", "unshare"})
"""Faults apply to the programs that these run."""

MOST_ADVANCE = 366 * 86400.0


class BadOrder(Exception):
    """The order makes no sense; one sentence."""


def order(method: str, path: str) -> Callable[[Order], Order]:
    """Register a control path; the function gets the :class:`Control` and the request's fields, and returns JSON."""

    def register(function: Order) -> Order:
        _ORDERS[method, path] = function
        return function

    return register


def shell_command(program: str) -> Callable[[ShellCommand], ShellCommand]:
    """Register a program: ``(cluster, node, arguments) -> output``; it raises :class:`pve_lab.errors.Die` to fail.

    :param program: one word, or several: the longest match wins (``ha-manager crm-command``).
    """

    def register(function: ShellCommand) -> ShellCommand:
        _SHELL[program] = function
        return function

    return register


class Control:
    """Carries out orders for one lab."""

    def __init__(self, cluster: Cluster, gateway: Gateway) -> None:
        self.cluster = cluster
        self.gateway = gateway

    def handle(self, method: str, path: str, fields: Mapping[str, Any]) -> tuple[int, dict[str, Any]]:
        """``(HTTP status, JSON body)``."""
        path = path.rstrip("/")
        found = _ORDERS.get((method, path))
        if found is None:
            known = sorted(f"{verb} {name}" for verb, name in _ORDERS)
            return 404, {"error": f"There is no '{method} {path}' (there are {', '.join(known)})."}
        try:
            result = found(self, fields)
        except (BadOrder, BadFault) as error:
            return 400, {"error": str(error)}
        except ApiFault as fault:
            return 500, {"error": fault.reason}
        return 200, result if isinstance(result, dict) else {"result": result}

    def node(self, fields: Mapping[str, Any]) -> Node:
        hosts = {**self.cluster.nodes, **self.cluster.others}
        name = fields.get("node")
        if name not in hosts:
            raise BadOrder(f"There is no node {name!r} (there are {', '.join(hosts)}).")
        return hosts[str(name)]


def number(fields: Mapping[str, Any], name: str, least: float, most: float) -> float:
    """A number among the fields."""
    value = fields.get(name)
    try:
        result = float(str(value))
    except ValueError:
        result = float("nan")
    if not least <= result <= most:
        raise BadOrder(f"'{name}' is a number from {least:g} to {most:g}, not {value!r}.")
    return result


# ---------------------------------------------------------------- time


def _clock(control: Control) -> dict[str, Any]:
    engine = control.cluster.engine
    return {"now": engine.now, "elapsed": engine.env.now, "speed": engine.speed or "jump"}


@order("GET", "/lab/time")
def _time(control: Control, _fields: Mapping[str, Any]) -> dict[str, Any]:
    return _clock(control)


@order("POST", "/lab/advance")
def _advance(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    control.cluster.engine.advance(number(fields, "seconds", 0, MOST_ADVANCE))
    return _clock(control)


@order("POST", "/lab/speed")
def _speed(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    speed = 0.0 if fields.get("speed") == "jump" else number(fields, "speed", 0, 1e6)
    control.cluster.engine.set_speed(speed)
    return _clock(control)


# ---------------------------------------------------------------- requests and faults


@order("GET", "/lab/requests")
def _requests(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    since = int(number({"since": fields.get("since", 0)}, "since", 0, 1e15))
    log = control.gateway.log
    entries = [entry.as_dict() for entry in log.since(since)]
    return {"requests": entries, "count": log.requests, "writes": log.writes}


@order("DELETE", "/lab/requests")
def _forget_requests(control: Control, _fields: Mapping[str, Any]) -> None:
    control.gateway.log.clear()


@order("GET", "/lab/fault")
def _list_faults(control: Control, _fields: Mapping[str, Any]) -> dict[str, Any]:
    return {"faults": [fault.as_dict() for fault in control.cluster.faults]}


@order("POST", "/lab/fault")
def _add_fault(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    return {"id": control.cluster.faults.add(fields).id}


@order("DELETE", "/lab/fault")
def _clear_faults(control: Control, fields: Mapping[str, Any]) -> None:
    control.cluster.faults.clear(int(number(fields, "id", 1, 1e9)) if "id" in fields else None)


# ---------------------------------------------------------------- nodes, tasks, shell


def _power_off(cluster: Cluster, node: Node) -> None:
    if node.powered:
        cluster.power_off(node)


def _halt(cluster: Cluster, node: Node) -> None:
    """Its services end first, and close their connections (timeline 12a)."""
    daemons.proxy_stop(cluster, node)
    _power_off(cluster, node)


def _cut(cluster: Cluster, node: Node) -> None:
    if node.linked:
        cluster.cut_off(node)


def _reconnect(cluster: Cluster, node: Node) -> None:
    if not node.linked:
        cluster.reconnect(node)


_NODE_ACTIONS: dict[str, Callable[[Cluster, Node], None]] = {
    "power-off": _power_off,
    "halt": _halt,
    "cut": _cut,
    "reconnect": _reconnect,
    "corosync-stop": lambda cluster, node: cluster.leave(node),
    "proxy-stop": daemons.proxy_stop,
    "proxy-start": daemons.proxy_start,
    "proxy-restart": daemons.proxy_restart,
    "proxy-reload": daemons.reload,
    "daemon-stop": daemons.daemon_stop,
    "daemon-start": daemons.daemon_start,
    "daemon-restart": daemons.daemon_restart,
    "daemon-reload": daemons.reload,
}


@order("POST", "/lab/node")
def _node(control: Control, fields: Mapping[str, Any]) -> None:
    """``power-on`` takes ``boot_seconds`` (those of the node)."""
    node = control.node(fields)
    action = fields.get("action")
    if action == "power-on":
        if not node.powered:
            seconds = {"boot_seconds": node.boot_seconds, **fields}
            control.cluster.power_on(node, number(seconds, "boot_seconds", 0, 86400))
    elif action in _NODE_ACTIONS:
        _NODE_ACTIONS[action](control.cluster, node)
    else:
        raise BadOrder(f"'action' of a node is power-on, {', '.join(_NODE_ACTIONS)}, not {action!r}.")


@order("POST", "/lab/esxi")
def _esxi(control: Control, fields: Mapping[str, Any]) -> None:
    """Connect the host at address ``server`` or not (``online``), or start and shut down its ``vm`` (``running``)."""
    hosts = {place.name: place for _node, _key, place in control.cluster.storages.backings() if place.kind == "esxi"}
    place = hosts.get(str(fields.get("server")))
    if place is None:
        raise BadOrder(f"There is no ESXi host {fields.get('server')!r} (there are {', '.join(hosts) or 'none'}).")
    if "vm" not in fields:
        place.online = bool(fields.get("online"))
        return
    found = next((item.vm for item in place.volumes.values() if item.name.endswith(f"/{fields['vm']}.vmx")), None)
    if found is None:
        raise BadOrder(f"There is no VM {fields['vm']!r} on {place.name}.")
    found["running"] = bool(fields.get("running"))


@order("POST", "/lab/task")
def _task(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    """``kill`` (-9, cleans nothing up) or ``interrupt`` the running task with ``upid``, or those of guest ``vmid``."""
    tasks = control.cluster.tasks
    if "upid" in fields:
        found = tasks.find(str(fields["upid"]))
        chosen = [found] if found is not None and found.running else []
    else:
        chosen = [task for task in tasks.running() if task.id == str(fields.get("vmid"))]
    wanted: list[Task] = [task for task in chosen if fields.get("type") in {None, task.type}]
    signals = {"kill": Signal.KILL, "interrupt": Signal.TERM}
    action = fields.get("action")
    if action not in signals:
        raise BadOrder(f"'action' of a task is kill or interrupt, not {action!r}.")
    if not wanted:
        raise BadOrder("No such task is running.")
    for task in wanted:
        tasks.signal(task, signals[action])
    return {"tasks": [task.upid for task in wanted]}


@order("POST", "/lab/shell")
def _shell(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    node = control.node(fields)
    argv = fields.get("argv")
    if not isinstance(argv, list) or not argv:
        raise BadOrder("'argv' is a list: the program and its arguments.")
    node.home = str(fields.get("home") or node.home)
    try:
        return execute(control.cluster, node, [str(word) for word in argv])
    except (IndexError, ValueError):
        # Most programs of the lab know only the arguments that the collection uses.
        untried.note(control.cluster, node.name, f"this form of {argv[0]}", "refused")
        raise BadOrder(f"The lab does not know this form of '{argv[0]}', so it was not run on {node.name}.") from None


@order("POST", "/lab/memory")
def _memory(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    node, vmid = control.node(fields), int(number(fields, "vmid", 100, 999_999_999))
    process = node.running.get(vmid)
    if process is None:
        raise BadOrder(f"Guest {vmid} does not run on {node.name}.")
    process.memory = str(fields.get("value") or process.memory)
    return {"value": process.memory}


@order("GET", "/lab/twice")
def _twice(control: Control, _fields: Mapping[str, Any]) -> dict[str, Any]:
    return {"twice": twice.listed(control.cluster)}


@order("POST", "/lab/guest")
def _guest(control: Control, fields: Mapping[str, Any]) -> None:
    """Set the seconds of a guest's ``shutdown``, and the drive whose ISO it has ``mounted``."""
    cluster, vmid = control.cluster, int(number(fields, "vmid", 100, 999_999_999))
    if vmid not in cluster.fs.vmlist:
        raise BadOrder(f"There is no guest {vmid}.")
    traits = cluster.trait(vmid)
    if "shutdown" in fields:
        traits = replace(traits, shutdown_seconds=number(fields, "shutdown", 0, MOST_ADVANCE))
    if "mounted" in fields:
        traits = replace(traits, mounted=str(fields["mounted"]).split())
    cluster.traits[vmid] = traits


@order("POST", "/lab/untried")
def _note_untried(control: Control, fields: Mapping[str, Any]) -> dict[str, Any]:
    untried.note(control.cluster, str(fields.get("node")), str(fields.get("what")), str(fields.get("instead")))
    return {}


@order("GET", "/lab/untried")
def _untried(control: Control, _fields: Mapping[str, Any]) -> dict[str, Any]:
    return {"untried": untried.listed(control.cluster)}


def execute(cluster: Cluster, node: Node, words: list[str], connected: bool = True) -> dict[str, Any]:
    """Run a program on a node: ``exit`` and ``output``.

    :param connected: it is run over the network, not by a script there. :raises BadOrder: the lab has no such program.
    """
    if connected and not node.up:
        return {"exit": 255, "output": f"ssh: connect to host {node.address} port 22: No route to host\n"}
    effect = None if words[0] in _WRAPPERS else cluster.faults.shell(node.name, " ".join(words))
    if effect is not None:
        return {"exit": 100, "output": f"{effect.text}\n"}
    for length in range(len(words), 0, -1):
        command = _SHELL.get(" ".join(words[:length]))
        if command is not None:
            try:
                return {"exit": 0, "output": command(cluster, node, words[length:]) or ""}
            except Exit as end:
                return {"exit": end.code, "output": end.reason} | ({"stdout": end.stdout} if end.stdout else {})
            except ApiFault as fault:
                return {"exit": 255, "output": f"{fault.reason}\n"}
    forms = sorted(name for name in _SHELL if name.partition(" ")[0] == words[0])
    # Other arguments may be secrets.
    program = " ".join(words[:2]) if forms else words[0]
    untried.note(cluster, node.name, f"the program {program}", "refused")
    known = f" It has {', '.join(forms)}." if forms else ""
    raise BadOrder(f"The lab has no program '{program}', so it was not run on {node.name}.{known}")
