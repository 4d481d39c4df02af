# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The page of findings describes each finding that the code reports, and no other."""

from __future__ import annotations

import ast
import importlib
import re
from collections.abc import Iterator
from typing import Any

from tests.integration.predictions.causes import refuses
from tests.lint.syntax import nodes_of
from tools.area import CHECKOUT

PAGE = CHECKOUT / "docs" / "docsite" / "rst" / "findings.rst"
CODE = CHECKOUT / "plugins" / "module_utils"
JUDGE = "ansible_collections.pve.mobility.plugins.module_utils.checks.judge"
ID = re.compile(r"[a-z0-9]+(?:-[a-z0-9]+)+")
SECTION = re.compile(
    r"^\.\. _ansible_collections\.pve\.mobility\.docsite\.findings\.(\S+):\n\n``\1``\n~+\n", re.MULTILINE
)


def sections() -> dict[str, str]:
    """The text about each finding, by its id."""
    _head, *parts = SECTION.split(PAGE.read_text(encoding="utf-8"))
    return dict(zip(parts[::2], parts[1::2], strict=True))


def kinds() -> dict[str, Any]:
    judge = importlib.import_module(JUDGE)
    remote = importlib.import_module(".remote", judge.__package__)
    return {**judge.move_kinds(), **judge.disk_kinds(), **judge.import_kinds(), **remote.KINDS}


def ids() -> Iterator[str]:
    """Every id that the code gives a finding outside of the kinds of the checks."""
    for path in CODE.rglob("*.py"):
        module, *nodes = nodes_of(path.read_text(encoding="utf-8"))
        constants = {
            statement.targets[0].id: statement.value.value
            for statement in module.body
            if isinstance(statement, ast.Assign)
            and isinstance(statement.targets[0], ast.Name)
            and isinstance(statement.value, ast.Constant)
        }
        for call in nodes:
            reports = ("Finding", "finding", "block", "warn", "check_node")
            if isinstance(call, ast.Call) and ast.unparse(call.func) in reports:
                for node in (node for argument in call.args for node in ast.walk(argument)):
                    value = constants.get(node.id) if isinstance(node, ast.Name) else getattr(node, "value", None)
                    if isinstance(value, str) and ID.fullmatch(value):
                        yield value


def test_the_page_describes_each_finding_and_no_other() -> None:
    assert set(sections()) == {*ids(), *kinds()}


def test_the_page_and_the_checks_agree() -> None:
    described = sections()
    for kind in kinds().values():
        line = rf"^\* Severity: (block; )?{kind.severity.value}( \(refused\)| in .*)?$"
        assert re.search(line, described[kind.id], re.M), kind.id


def test_the_page_names_what_proxmox_refuses_as_the_agreement_with_the_lab_does() -> None:
    described = sections()
    for name in importlib.import_module(JUDGE).move_kinds():
        assert ("(refused)\n" in described[name]) == refuses(name), name


def test_the_page_has_the_reasons_of_the_planner() -> None:
    named = re.findall(r'"([a-z]+(?:-[a-z]+)+)"', (CODE / "planning/placement/explain.py").read_text(encoding="utf-8"))
    page = PAGE.read_text(encoding="utf-8")
    assert [name for name in named if f"``{name}``" not in page] == []


def test_the_page_has_the_ids_that_other_modules_import_from_the_checks() -> None:
    """``ids`` only resolves the constants of the module that reports the finding."""
    constant = re.compile(rf'^([A-Z][A-Z_]*) = "({ID.pattern})"$', re.MULTILINE)
    checks = "\n".join(path.read_text(encoding="utf-8") for path in (CODE / "checks").glob("*.py"))
    planner = "\n".join(path.read_text(encoding="utf-8") for path in (CODE / "planning").rglob("*.py"))
    reported = set(re.findall(r"\b(?:block|warn|finding|Finding)\(\s*(?:\w+\.)?([A-Z][A-Z_]*)\b", planner))
    named = {value for name, value in constant.findall(checks) if name in reported}
    entries = re.findall(r"^``(\S+)``(?:$|, )", PAGE.read_text(encoding="utf-8"), re.MULTILINE)
    assert "staying-is-shorter" in named
    assert named - set(entries) == set()
