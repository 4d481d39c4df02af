# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible's modules on a node: each one that may run is listed here, with what keeps it in the node's folder."""

from __future__ import annotations

import ast
import json
import os
import shlex
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from pve_lab.confined.folder import HOME, ROOT, Refused, for_writing, inside, is_below, outside, untried

Arguments = dict[str, Any]
Confine = Callable[[Arguments], "dict[str, Any] | None"]
"""Changes the arguments of a module in place. May return values for its result. Raises :class:`Refused`."""

_API_ONLY = ("ansible_collections.pve.mobility.", "ansible_collections.community.proxmox.")
_SERVICES = ("service", "systemd", "systemd_service", "sysvinit")
_TARGETS = ("path", "dest", "destfile", "name")
_OF_THIS_MACHINE = ("owner", "group", "attributes", "attr", "seuser", "serole", "setype", "selevel")
_APT = {"name", "package", "pkg", "state", "upgrade", "autoremove", "purge", "dpkg_options", "force_apt_get"}


def run(words: list[str]) -> int:
    """Serve as the Python of a node: run the module in the file, or in the input. :raises Refused: it is no module."""
    if words and not os.path.basename(words[0]).startswith("AnsiballZ_"):
        raise Refused("a task with async" if "async_wrapper" in words[0] else "the program python3")
    source = _text(words[0]) if words else sys.stdin.read()
    tree, given = _parse(source)
    name = ast.literal_eval(given["module_fqn"].value)
    params = json.loads(ast.literal_eval(given["params"].value))
    try:
        result = _run_module(name, params, tree, given["params"])
    except Refused as refused:
        result = {"failed": True, "changed": False, "msg": refused.report()}
    print(json.dumps(result))
    return 0


def _text(path: str) -> str:
    """A host with a local connection has its modules outside of its folder."""
    with open(inside(path) if os.path.exists(inside(path)) else path, encoding="utf-8") as file:
        return file.read()


def _parse(source: str) -> tuple[ast.Module, dict[str | None, ast.keyword]]:
    """Return Ansible's wrapper of a module, and the arguments of its one call."""
    tree = ast.parse(source if "_ansiballz_main" in source else "")
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "_ansiballz_main":
            given = {keyword.arg: keyword for keyword in node.keywords}
            if {"module_fqn", "params"} <= given.keys():
                return tree, given
    raise Refused("the program python3", "Nodes run only the modules of ansible-core 2.19 or newer.")


def _run_module(name: str, params: dict[str, Any], tree: ast.Module, keyword: ast.keyword) -> dict[str, Any]:
    arguments = params["ANSIBLE_MODULE_ARGS"]
    short = name.removeprefix("ansible.modules.")
    if short in _SERVICES:
        return _skip_service(arguments)
    if short not in _MODULES and not name.startswith(_API_ONLY):
        raise Refused(f"the module {short.removeprefix('ansible_collections.').replace('.plugins.modules', '')}")
    if arguments.get("_ansible_tmpdir") and os.path.isdir(inside(arguments["_ansible_tmpdir"])):
        arguments["_ansible_tmpdir"] = inside(arguments["_ansible_tmpdir"])
    arguments["_ansible_remote_tmp"] = f"{HOME}/.ansible/tmp"
    known = _MODULES[short](arguments) if short in _MODULES else None
    keyword.value = ast.Constant(json.dumps(params))
    result = _execute(ast.unparse(tree))
    for key, value in (known or {}).items():
        result[key] = result.get(key, {}) | value if isinstance(value, dict) else value
    if result.get("rc") in (126, 127) and result.get("stderr"):
        result["msg"] = result["stderr"]
    return result


def _execute(source: str) -> dict[str, Any]:
    # Without the lab's apt, the module apt would look for the real one.
    apt = os.path.join(os.path.dirname(os.path.dirname(__file__)), "apt")
    libraries = os.pathsep.join(filter(None, [apt, os.environ.get("PYTHONPATH")]))
    environment = {**os.environ, "PATH": os.environ["LAB_PROGRAMS"], "PYTHONPATH": libraries}
    done = subprocess.run([sys.executable], input=source, env=environment, capture_output=True, text=True, check=False)
    try:
        return dict(json.loads(done.stdout.replace(f"{ROOT}/", "/")))
    except ValueError:
        return {"failed": True, "msg": outside(f"The module failed: {done.stderr or done.stdout}")}


def _skip_service(arguments: Arguments) -> dict[str, Any]:
    what = f"the task for the service {arguments.get('name') or arguments.get('unit') or 'manager'}"
    untried(what, "skipped")
    return {"changed": False, "status": {}, "warnings": [f"pve-lab: {what} was skipped: services are not simulated."]}


# ---------------------------------------------------------------- modules that run


def _expanded(path: Any) -> str:
    """Expand a path as the module would, which could lead out of the folder afterwards."""
    return os.path.expanduser(os.path.expandvars(str(path)))


def _move_inside(arguments: Arguments, names: tuple[str, ...], place: Callable[[str], str] = inside) -> None:
    for name in names:
        value = arguments.get(name)
        if isinstance(value, list):
            arguments[name] = [place(_expanded(item)) for item in value]
        elif value:
            arguments[name] = place(_expanded(value))


def _reads(arguments: Arguments) -> None:
    _move_inside(arguments, (*_TARGETS, "src"))


def _finds(arguments: Arguments) -> None:
    for name in ("paths", "path", "name"):
        if isinstance(arguments.get(name), str):
            arguments[name] = arguments[name].split(",")
    _move_inside(arguments, ("paths", "path", "name"))


def _writes(arguments: Arguments) -> None:
    _move_inside(arguments, _TARGETS, for_writing)
    for name in _OF_THIS_MACHINE:
        arguments.pop(name, None)
    if arguments.pop("validate", None):
        untried("the option validate", "skipped")


def _edits(arguments: Arguments) -> None:
    """The folder starts empty, whereas a node has many files."""
    _writes(arguments)
    arguments["create"] = True


def _copies(arguments: Arguments) -> None:
    _writes(arguments)
    temporary = arguments.get("_ansible_tmpdir") or "/nowhere"
    if not is_below(os.path.normpath(str(arguments.get("src"))), temporary.rstrip("/")):
        _move_inside(arguments, ("src",))


def _file(arguments: Arguments) -> None:
    """A link gets an absolute target, so that it stays in the folder wherever it is copied."""
    _writes(arguments)
    if arguments.get("src"):
        link = next((arguments[name] for name in _TARGETS if arguments.get(name)), ROOT)
        arguments["src"] = inside(os.path.join(os.path.dirname(link), _expanded(arguments["src"])))


def _command(arguments: Arguments) -> dict[str, Any]:
    """Hand the command to the node's shell."""
    line = arguments.pop("_raw_params", None) or arguments.get("cmd") or ""
    typed = line
    if not arguments.get("_uses_shell") or not line:
        typed = [str(word) for word in arguments.get("argv") or shlex.split(line)]
        line = shlex.join(map(_expanded, typed) if arguments.get("expand_argument_vars", True) else typed)
    for name in ("cmd", "executable", "_uses_shell"):
        arguments.pop(name, None)
    arguments |= {"argv": [f"{os.environ['LAB_PROGRAMS']}/sh", "-c", line], "expand_argument_vars": False}
    _move_inside(arguments, ("chdir", "creates", "removes"))
    if arguments.get("chdir"):
        os.makedirs(arguments["chdir"], exist_ok=True)
    return {"cmd": typed}


def _apt(arguments: Arguments) -> None:
    """It runs the lab's apt-get. Other options would download or write files by themselves."""
    refreshes = arguments.pop("update_cache", None)
    for name in ("cache_valid_time", "lock_timeout", "install_recommends"):
        arguments.pop(name, None)
    for name in arguments:
        if name not in _APT and not name.startswith("_ansible_"):
            raise Refused(f"the option {name} of the module apt")
    if refreshes and not arguments.get("_ansible_check_mode"):
        subprocess.run([f"{os.environ['LAB_PROGRAMS']}/apt-get", "update"], capture_output=True, check=False)


def _setup(arguments: Arguments) -> dict[str, Any]:
    """Facts that choose tasks are those of a node. Local facts are programs, so none are read."""
    arguments["fact_path"] = inside("/nowhere")
    untried("the gathering of facts", "they are those of this machine, but for the name and the distribution")
    node = os.environ["LAB_NODE"]
    facts = {"distribution": "Debian", "os_family": "Debian", "pkg_mgr": "apt", "service_mgr": "systemd"}
    facts |= {"hostname": node, "nodename": node, "fqdn": node, "system": "Linux"}
    return {"ansible_facts": {f"ansible_{name}": value for name, value in facts.items()}}


def _uri(arguments: Arguments) -> None:
    """A service at localhost would be one of this machine."""
    if not is_below(str(arguments.get("url")), os.environ["LAB_CONTROL"]) or arguments.get("unix_socket"):
        raise Refused("a request of the module uri", "Delegate the task to localhost if it is to be sent.")
    _move_inside(arguments, ("dest", "src", "creates", "removes"))


_MODULES: dict[str, Confine] = {
    "apt": _apt,
    "blockinfile": _edits,
    "command": _command,
    "copy": _copies,
    "file": _file,
    "find": _finds,
    "lineinfile": _edits,
    "ping": _reads,
    "replace": _writes,
    "setup": _setup,
    "slurp": _reads,
    "stat": _reads,
    "uri": _uri,
    "wait_for": _reads,
}
