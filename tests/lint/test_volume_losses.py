# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Nothing that can destroy or overwrite a volume passes the gate by."""

import ast
from functools import cache

import pytest

from tools.area import CHECKOUT
from tools.step_search import steps
from tools.volume_losses import GATED, SIGNS, SPARED

CODE = CHECKOUT / "plugins" / "module_utils"
VERDICTS = {f"model/verdicts/unused.py:{name}" for name in ("judge", "judge_source", "judge_entry", "judge_vmid")}


@cache
def parsed(file):
    return ast.parse((CODE / file).read_text(encoding="utf-8"))


@cache
def functions(file):
    return {node.name: node for node in ast.walk(parsed(file)) if isinstance(node, ast.FunctionDef)}


@cache
def reachable_files(file):
    """The file itself, and those that it imports."""
    files = [file]
    for node in (node for node in parsed(file).body if isinstance(node, ast.ImportFrom) and node.level):
        base = (CODE / file).parents[node.level - 1].joinpath(*(node.module or "").split("."))
        paths = [base.with_suffix(".py"), *(base / f"{item.name}.py" for item in node.names)]
        files += [path.relative_to(CODE).as_posix() for path in paths if path.is_file()]
    return files


@cache
def called_by(place):
    file, name = place.split(":")
    used = {getattr(node, "id", "") or getattr(node, "attr", "") for node in ast.walk(functions(file)[name])}
    return [f"{other}:{name}" for other in reachable_files(file) for name in used & functions(other).keys()]


def asks_for_verdict(gate):
    """Whether a function leads to a verdict, by the names that it uses."""
    seen, todo = set(), [gate]
    while todo:
        place = todo.pop()
        if place not in seen:
            seen.add(place)
            todo += called_by(place)
    return bool(seen & VERDICTS)


def test_each_place_that_can_cost_a_volume_has_a_gate_or_a_reason():
    found = {place for place, sign in map(str.split, steps(CHECKOUT)) if sign in SIGNS}
    listed = {place for places in (*GATED.values(), *SPARED.values()) for place in places}
    assert sorted(found - listed) == [], "let these pass execution/volume_gate.py, and list them in volume_losses.py"
    assert sorted(listed - found) == [], "these are in tools/volume_losses.py, but no longer in the code"


@pytest.mark.parametrize("gate", GATED)
def test_each_gate_asks_for_the_verdict(gate):
    assert asks_for_verdict(gate)


def test_a_function_that_only_writes_is_no_gate():
    assert not asks_for_verdict("execution/replication/writes.py:_send")
