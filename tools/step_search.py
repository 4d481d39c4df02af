# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find what looks like a step that cannot be undone. It is a net for oversights, not for code that hides one."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

SIGNS = {
    "DELETE": r"^DELETE\b|^CALL .*(?i:session|api)\.delete$|pvesh delete",
    "delete=": r"^KEY (delete|force|purge|remove_job)$",
    "migrate": r"\{\}/(remote_)?migrate$|/ha/resources/\{\}/(\{\}|relocate)$",
    "cancel": r"^CALL tasks\.cancel$",
    "stop": r"/status/(stop|shutdown|reboot|reset|suspend|\{\})|/stopall"
    r"|(qm|pct|systemctl|\{\}) (stop|shutdown|reset)\b(?! [a-z])",
    "destroy": r"(zfs|zpool|qm|pct|pve-zsync|\{\}) (destroy|delsnapshot)\b|pvesm (free|remove)|pvesr delete"
    r"|(qm|pct|\{\}) set \S+ --delete (unused|\{\})"
    r"|\b(lvremove|wipefs|mkfs|qmrestore \S|pct restore)\b|^CALL .*\.removal$",
    "replicate": r"/schedule_now$|pvesr (run|create-local-job)\b",
    "rollback": r"(zfs|qm|pct|\{\}) rollback|/rollback|zfs (recv|receive) .*-\w*F|pve-zsync (sync|create)",
    "unlock": r"(qm|pct|\{\}) unlock|--skiplock|^KEY skiplock$|\^lock:",
    "kill": r"\b(p?kill|killall) [-{]|^CALL os\.kill(pg)?$",
    "votes": r"pvecm (expected|delnode)",
    "restart": r"^command (reboot|shutdown)$|(systemctl|program\") (reboot|poweroff|restart)|builtin\.reboot",
    "install": r"(dist|full)-upgrade|apt(-get)? (.* )?(install|remove|purge)\b|dpkg (.* )?--(configure|install)"
    r"|builtin\.(apt|package):",
    "rm": r"(^|[;&|] )(rm|mv) |^CALL .*\.(unlink|rmtree)$|^CALL os\.remove$|^ +state: absent",
    "fence": r"include_tasks: .*fence \|",
}
"""By the word that the table uses. In Python, they are looked for in what :func:`_texts` returns."""


@cache
def steps(root: Path) -> frozenset[str]:
    """Return ``FILE:FUNCTION SIGN`` for each find in Python, and ``FILE SIGN`` in YAML."""
    found = set()
    for file in sorted(root.glob("plugins/**/*.py")):
        name = file.relative_to(root).as_posix().removeprefix("plugins/").removeprefix("module_utils/")
        for function, text in _walk(ast.parse(file.read_text(encoding="utf-8")), ""):
            found |= {f"{name}:{function} {sign}" for sign in _signs(text)}
    for file in [*root.glob("playbooks/**/*.yml"), *root.glob("roles/*/[th]*/**/*.yml")]:
        for line in file.read_text(encoding="utf-8").splitlines():
            words = re.sub(r"[\[\],]+ ?", " ", line.partition("#")[0])
            command = re.sub(r"^.*(command|shell|cmd|argv): +", "", words)
            found |= {f"{file.relative_to(root).as_posix()} {sign}" for sign in _signs(command)}
    return frozenset(found)


def texts_of(source: str) -> Iterator[str]:
    """Return the requests and commands that some Python code may send, without its documentation."""
    return (text for _function, text in _walk(ast.parse(source), ""))


@cache
def _signs(text: str) -> list[str]:
    return [sign for sign, pattern in SIGNS.items() if re.search(pattern, text)]


def _walk(parent: ast.AST, place: str) -> Iterator[tuple[str, str]]:
    """Return texts with the function, or the constant of the module, in which they stand."""
    for node in ast.iter_child_nodes(parent):
        here = place or _name(node)
        is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
        if not is_docstring and here not in ("DOCUMENTATION", "EXAMPLES", "RETURN"):
            yield from ((here, text) for text in _texts(node))
            yield from _walk(node, here)


def _name(node: ast.AST) -> str:
    if isinstance(node, ast.FunctionDef):
        return node.name
    return ast.unparse(node.targets[0]) if isinstance(node, ast.Assign) else ""


def _texts(node: ast.AST) -> Iterator[str]:
    """Return a node as a command line, with ``{}`` for what is only known at run time."""
    if isinstance(node, ast.Constant | ast.JoinedStr):
        yield _word(node)
    elif isinstance(node, ast.List | ast.Tuple):
        yield " ".join(map(_word, node.elts))
    elif isinstance(node, ast.Call):
        yield " ".join(map(_word, node.args))
    elif isinstance(node, ast.Attribute):
        owner = getattr(node.value, "attr", "") or getattr(node.value, "id", "")
        yield f"CALL {owner}.{node.attr}"
    elif isinstance(node, ast.Subscript) and isinstance(node.ctx, ast.Store):
        yield f"KEY {_word(node.slice)}"
    elif isinstance(node, ast.Dict):
        for key, value in zip(node.keys, node.values, strict=True):
            yield f"KEY {_word(key)}"
            if _word(key) == "command":
                yield f"command {_word(value)}"


def _word(node: ast.AST | None) -> str:
    if isinstance(node, ast.JoinedStr):
        return "".join(map(_word, node.values))
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else "{}"
