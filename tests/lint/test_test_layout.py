# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests are in feature folders, and share code only through helpers."""

from __future__ import annotations

import ast

import pytest

from tests.lint.syntax import nodes_of
from tools.area import CHECKOUT

TESTS = CHECKOUT / "tests"


def imports_a_test(source: str) -> bool:
    """Return whether a file imports a test file or a test."""
    names = [node.name for node in nodes_of(source) if isinstance(node, ast.alias)]
    names += [node.module or "" for node in nodes_of(source) if isinstance(node, ast.ImportFrom)]
    return any(part.startswith("test_") for name in names for part in name.split("."))


def test_no_file_imports_a_test_file() -> None:
    found = [path for path in TESTS.rglob("*.py") if imports_a_test(path.read_text(encoding="utf-8"))]
    assert found == [], "Move what these files import from a test file into a helper beside it."


@pytest.mark.parametrize("line", ["import tests.unit.test_a", "from .test_a import b", "from . import test_a as a"])
def test_the_rule_sees_each_form_of_import(line: str) -> None:
    assert imports_a_test(line)


@pytest.mark.parametrize("folder", ["unit", "integration"])
def test_each_test_is_in_a_feature_folder(folder: str) -> None:
    assert list(TESTS.glob(f"{folder}/test_*.py")) == [], "See Feature folders in docs/testing.md."
