# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the commands in the texts of the collection. ``advice.yml`` says which test runs each of them.

A command is known by its file and its form: the program, its subcommands, and the names of its long options.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import yaml

from tests.system.programs.shells import census as shells
from tools.area import CHECKOUT

EITHER = "qm|pct"
"""Stands for the program that the type of a guest decides."""
_PROGRAMS = r"""
    qm\|pct qm pct qmrestore vzdump pvesm pvesr pvesh pvecm pveum pvenode pveceph pveversion pve-zsync ha-manager
    pve-network-interface-pinning proxmox-boot-tool zfs zpool ceph rbd lvremove systemctl journalctl chronyc dkms
    apt apt-get apt-mark apt-cache dpkg ifreload corosync-cfgtool ifup pkill ansible-playbook
    dmsetup lvextend
""".split()
_GROUPS = "crm-command|rules|osd|mon|auth|qdevice|kernel|acl|disk"
_COMMAND = re.compile(
    rf"(?<![\w./|-])(?P<program>{'|'.join(_PROGRAMS)}) (?P<verb>(?:(?:{_GROUPS}) )?[a-z…-][\w.…-]*)"
    r"(?P<rest>(?: (?:--?[\w-]+|[^ ,;()`]*[…=/][^ ,;()`]*|\d+|disabled|started|stopped|ignored|disable))*)"
)
_ENGLISH = frozenset(
    "and are did does error error: failed gives has is on or refuses warns would could skips reports".split()
)
_TOOL = re.compile(r"\b(_cli)?_?tool\b|'qm'|^program$")
_MANUALS = ("DOCUMENTATION", "EXAMPLES", "RETURN")


@cache
def table() -> dict[str, dict[str, str]]:
    return dict(yaml.safe_load(Path(__file__).with_name("advice.yml").read_text(encoding="utf-8")))


def census(root: Path = CHECKOUT) -> set[tuple[str, str]]:
    """Return the file and the form of each command."""
    found = set()
    for folder in ("plugins", "playbooks", "roles"):
        for path in (root / folder).rglob("*"):
            name = str(path.relative_to(root)).removeprefix("plugins/module_utils/")
            found |= {(name, form) for text in texts_of_file(path) for form in forms(text)}
    return found


def printed_word_lists() -> set[tuple[str, str]]:
    """Return the commands that the census of the shells passes over as advice. Some are lists of words, not texts."""
    found = set()
    for item in shells.commands():
        if item.text.startswith(shells.ADVICE.get(item.file, ())):
            found |= {(item.file, form) for form in forms(item.text)} or {(item.file, item.text.split()[0])}
    return found


def forms(text: str) -> Iterator[str]:
    for match in _COMMAND.finditer(text):
        verb = match["verb"].rstrip(".")
        if match["program"] == "qmrestore":
            yield "qmrestore"
        elif verb not in _ENGLISH:
            options = re.findall(r"--[\w-]+(?: (?:disabled|started|stopped|ignored))?", match["rest"])
            yield " ".join([match["program"], verb, *options])


def is_form_of(form: str, command: str) -> bool:
    """Return whether a typed command has that form."""
    pattern = ".*".join(re.escape(word) for word in form.split())
    return re.search(pattern.replace(re.escape(EITHER), "(qm|pct)").replace("…", ""), command) is not None


def texts_of_file(path: Path) -> Iterator[str]:
    if path.suffix == ".py" and path.parent.name not in ("doc_fragments", "files") and path.name != "anonymize.py":
        yield from _texts(ast.parse(path.read_text(encoding="utf-8")))
    elif path.suffix in (".yml", ".j2") and path.parent.name != "meta" and "plugins" not in path.parts[-3:]:
        for line in path.read_text(encoding="utf-8").splitlines():
            if not line.lstrip().startswith(("#", "- name:")):
                yield re.sub(r"\{\{(.*?)\}\}", lambda match: _gap(match[1]), line)


def _texts(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return
    if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) in _MANUALS:
        return
    if isinstance(node, ast.Constant):
        yield re.sub(r"\{\w*\}", "…", str(node.value))
        return
    if isinstance(node, ast.JoinedStr):
        parts = [part.value for part in node.values if isinstance(part, ast.Constant | ast.FormattedValue)]
        yield "".join(part if isinstance(part, str) else _gap(ast.unparse(part)) for part in parts)
        children = [part for part in parts if isinstance(part, ast.AST)]
    else:
        children = list(ast.iter_child_nodes(node))
    for child in children:
        yield from _texts(child)


def _gap(expression: str) -> str:
    return EITHER if _TOOL.search(expression) else "…"
