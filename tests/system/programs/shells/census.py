# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the commands in the source of the collection: each text or list of words that starts with a program.

The programs are those of the lab, which has to learn each one that the collection sends.
"""

from __future__ import annotations

import ast
import re
from dataclasses import dataclass
from functools import cache

from pve_lab import control
from tests.helpers.client import Lab
from tools.area import CHECKOUT

SOURCE = CHECKOUT / "plugins/module_utils"
GAP = "…"
"""Stands for what is only known when the command is sent."""
ADVICE = {
    "execution/guest/full_pool.py": ("qm resume",),
    "execution/move/ha_attempts.py": ("ha-manager migrate",),
    "execution/node/health.py": ("corosync-cfgtool -s", "ip link"),
    "execution/node/keys.py": ("zfs get keystatus",),
    "execution/node/provided.py": ("pvesm status", "systemctl status"),
    "execution/packages/checklist.py": ("apt-get install systemd-boot-efi",),
    "execution/packages/run.py": ("apt-mark unhold",),
    "execution/power/reboot.py": ("systemctl stop",),
    "execution/recovery/backups.py": ("mv ", "pct restore", "qmrestore", "pvesr disable"),
    "execution/recovery/retired.py": ("sed -i", "rm -r"),
    "execution/upgrade/effect.py": ("systemctl restart",),
    "planning/loans/kinds.py": ("ceph osd unset", "sleep ", "ha-manager ", "pvesh set", "pvesr "),
    "model/zfs/datasets.py": ("zfs release",),
    "model/records/left_behind.py": ("ha-manager ",),
    "model/cluster/move_failure.py": ("mv ",),
    "model/replication/replica_failure.py": ("zfs load-key",),
    "model/guests/start_command.py": ("ha-manager set", "qm "),
    "model/zfs/streams.py": ("pkill ",),
    "model/cluster/unknown.py": ("pvesm status",),
    "model/verdicts/unused.py": ("pvesm free",),
    "planning/recovery/leftovers.py": ("ceph ", "ha-manager ", "pvecm ", "pvesh ", "pvesr ", "pveum "),
}
"""By file, the beginnings of commands that are only printed, for the operator to type."""
_SHELL_SYNTAX = re.compile(r"\S (?:&&|\|\|) \S|2>|\$\(")
_FORMAT_FIELD = re.compile(r"(?<!\$)\{\w*\}")
_ENGLISH = re.compile(r"find out|hostname \w|shutdown (?:CT|VM|$)|\S+ (?:is|gives|warns:) |\^|.*\(accepted\)|ceph rep")
_NO_COMMAND = re.compile(r"ip ip6$|\[\]\[|zfs error:")
"""The keys of a network device, a class of characters, and the error of a job."""


@dataclass(frozen=True, order=True)
class Command:
    file: str
    text: str

    def is_among(self, logged: set[str]) -> bool:
        parts = (re.escape(part.strip()) for part in unquoted(self.text).split(GAP))
        pattern = re.compile(".*".join(parts))
        return any(map(pattern.search, logged))


def unquoted(text: str) -> str:
    """Each shell on the way adds its own quotes."""
    return " ".join(re.sub(r"['\"\\]", "", text).split())


@cache
def programs() -> frozenset[str]:
    Lab.from_dict({"nodes": ["pve1"]})
    return frozenset(name.split()[0] for name in control._SHELL) - {"echo", "export"}


def commands(source=SOURCE) -> list[Command]:
    found = set()
    for path in source.rglob("*.py"):
        name = str(path.relative_to(source))
        if not name.startswith(("api/", "checks/", "inputs/")):
            found |= {Command(name, text) for text in _texts(ast.parse(path.read_text(encoding="utf-8")))}
    return sorted(item for item in found if not _NO_COMMAND.match(item.text))


def _texts(node):
    if isinstance(node, ast.Raise) or (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
        return
    words = _words(node)
    if words and _text(words[0]) in programs() and not _ENGLISH.match(" ".join(map(_text, words))):
        yield " ".join(map(_text, words))
    elif isinstance(node, ast.Constant | ast.JoinedStr):
        text = _text(node)
        first, blank, _rest = text.partition(" ")
        if ((blank and first in programs()) or _SHELL_SYNTAX.search(text)) and not _ENGLISH.match(text):
            yield text
    else:
        for child in ast.iter_child_nodes(node):
            yield from _texts(child)


def _words(node):
    if isinstance(node, ast.Tuple | ast.List):
        return node.elts if len(node.elts) > 1 else []
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in ("run", "read"):
        return node.args
    return []


def _text(node):
    if isinstance(node, ast.JoinedStr):
        return "".join(map(_text, node.values))
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return _FORMAT_FIELD.sub(GAP, node.value)
    return GAP
