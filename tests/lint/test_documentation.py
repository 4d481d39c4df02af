# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``ansible-doc`` and the site say is complete: returned values, units, kinds of failures, pages."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import yaml

from tools.area import CHECKOUT
from tools.contents import CORE_ROLES
from tools.docs import navigation_title
from tools.links import for_sphinx, labels, targets

MODULES = sorted((CHECKOUT / "plugins" / "modules").glob("*.py"))
FRAGMENTS = CHECKOUT / "plugins" / "doc_fragments"
SITE = CHECKOUT / "docs" / "docsite"
PAGES = sorted((SITE / "rst").glob("*.rst"))
LABELS = labels()
# Words in the name of an option that say that it is a quantity, and those that say in what.
QUANTITY = re.compile(r"(?<!on_)timeout|bwlimit|^rate$|max_age|_after$|start_for|^rpo$")
LEANING = re.compile(r"^\W*(Its|Their|The same|Likewise)\b|\b(keys|options|values|see) (above|below)\b")
UNIT = re.compile(r"seconds?|Unix time|KiB/s|MB/s|MiB|per cent|minutes", re.IGNORECASE)


@cache
def documented(module: Path) -> dict[str, Any]:
    """DOCUMENTATION and RETURN of a module file."""
    texts = {
        statement.targets[0].id: yaml.safe_load(statement.value.value)
        for statement in ast.parse(module.read_text(encoding="utf-8")).body
        if isinstance(statement, ast.Assign)
        and isinstance(statement.targets[0], ast.Name)
        and isinstance(statement.value, ast.Constant)
        and statement.targets[0].id in ("DOCUMENTATION", "RETURN")
    }
    return {"RETURN": {}, **texts}


def entries(values: dict[str, Any], above: str = "") -> Iterator[tuple[str, dict[str, Any]]]:
    for name, value in values.items():
        yield f"{above}{name}", value
        yield from entries(value.get("contains") or value.get("suboptions") or {}, f"{above}{name}.")


@pytest.mark.parametrize("module", MODULES, ids=lambda path: path.stem)
def test_each_returned_value_says_what_and_when_and_shows_one(module: Path) -> None:
    wrong = []
    for name, value in entries(documented(module)["RETURN"]):
        needed = {"description", "type"}
        if "." not in name:
            needed.add("returned")
        if value.get("type") != "bool" and "contains" not in value:
            needed.add("sample")
        wrong += [f"{name} has no {key}" for key in sorted(needed - set(value))]
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize("module", MODULES, ids=lambda path: path.stem)
def test_each_option_says_what_it_is_and_in_which_unit(module: Path) -> None:
    wrong = []
    for name, value in entries(documented(module)["DOCUMENTATION"].get("options") or {}):
        text = str(value.get("description", ""))
        if not text or "type" not in value:
            wrong.append(f"{name} has no description or no type")
        if QUANTITY.search(name.rpartition(".")[2]) and not UNIT.search(text):
            wrong.append(f"{name}: in which unit?")
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize("module", MODULES, ids=lambda path: path.stem)
def test_no_description_leans_on_its_neighbour(module: Path) -> None:
    """``ansible-doc`` sorts options and return values by name."""
    texts = documented(module)
    described = (*entries(texts["DOCUMENTATION"].get("options") or {}), *entries(texts["RETURN"]))
    assert [name for name, value in described if LEANING.search(str(value.get("description")))] == []


def kinds() -> set[str]:
    """Kinds of failures that the code knows."""
    files = (CHECKOUT / "plugins" / "module_utils" / layer / "errors.py" for layer in ("api", "common"))
    text = "".join(file.read_text(encoding="utf-8") for file in files)
    return set(re.findall(r'^    kind = "(\w+)"$', text, re.MULTILINE))


@pytest.mark.parametrize("module", MODULES, ids=lambda path: path.stem)
def test_each_module_says_how_it_fails(module: Path) -> None:
    failure = documented(module)["RETURN"].get("failure", {})
    if "C(kind)" in str(failure) and "docsite.errors)" in str(failure):
        return
    text = str(failure.get("contains", {}).get("kind", {}).get("description"))
    said = set(re.findall(r"V\((\w+)\)", text))
    assert said, "RETURN has no failure.kind with its values, or with the page that lists them"
    assert said <= kinds(), said - kinds()
    if "pve.mobility.api" in str(documented(module)["DOCUMENTATION"].get("extends_documentation_fragment")):
        assert said >= {"permission", "node_unreachable", "invalid"}, (
            "whatever speaks to the API can fail in these ways"
        )


def test_each_kind_of_failure_is_explained() -> None:
    page = (SITE / "rst" / "errors.rst").read_text(encoding="utf-8")
    explained = set(re.findall(r"^``(\w+)``\n  ", page, re.MULTILINE))
    assert explained == kinds()


def test_the_site_lists_each_page() -> None:
    sections = yaml.safe_load((SITE / "extra-docs.yml").read_text(encoding="utf-8"))["sections"]
    entries = [entry for section in sections for entry in section["toctree"]]
    listed = [entry["ref"] if isinstance(entry, dict) else entry for entry in entries]
    assert sorted(listed) == [page.stem for page in PAGES]


@pytest.mark.parametrize("page", PAGES, ids=lambda path: path.stem)
def test_each_link_works_in_the_repository_and_on_the_site(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    assert re.findall(r":(?:ref|doc|ans\w+):`.*", text) == [], "only Sphinx knows these: see CONTRIBUTING.md"
    assert [target for target in targets(text) if not (page.parent / target.partition("#")[0]).is_file()] == []
    assert list(targets(for_sphinx(text, LABELS))) == []


def test_links_become_references() -> None:
    text = "`keys <security.rst#the-offsite-server>`__, `drain <../../../plugins/modules/drain.py>`__"
    assert for_sphinx(text, LABELS) == (
        ":ref:`keys <ansible_collections.pve.mobility.docsite.security.offsite>`,"
        " :ansplugin:`drain <pve.mobility.drain#module>`"
    )
    with pytest.raises(KeyError):
        for_sphinx("`gone <security.rst#no-such-heading>`__", LABELS)


@pytest.mark.parametrize("module", MODULES, ids=lambda path: path.stem)
def test_the_examples_of_a_module_fit_its_options(module: Path) -> None:
    known = set(_options(module))
    text = re.search(r'EXAMPLES = r"""\n(.*?)"""', module.read_text(encoding="utf-8"), re.DOTALL)
    assert text, "no EXAMPLES"
    tasks = [task for task in yaml.safe_load(text[1]) if f"pve.mobility.{module.stem}" in task]
    assert tasks, "no example of the module itself"
    for task in tasks:
        unknown = set(task[f"pve.mobility.{module.stem}"] or {}) - known
        assert not unknown, f"{task['name']}: {unknown}"


@pytest.mark.parametrize("role", CORE_ROLES)
def test_ansible_doc_shows_the_example_that_the_tests_run(role: str) -> None:
    folder = CHECKOUT / "roles" / role
    example = yaml.safe_load((folder / "meta/argument_specs.yml").read_bytes())["argument_specs"]["main"]["examples"]
    assert f"```yaml\n{example}```" in (folder / "README.md").read_text(encoding="utf-8")


def test_the_navigation_marks_internal_modules() -> None:
    assert navigation_title("role_turn_module") == "role_turn (internal)"
    assert navigation_title("move_disk_module") == "move_disk"
    assert navigation_title("rolling_upgrade_role") == "rolling_upgrade"


def _options(module: Path) -> Iterator[str]:
    documentation = documented(module)["DOCUMENTATION"]
    yield from documentation.get("options") or {}
    for name in documentation["extends_documentation_fragment"]:
        text = (FRAGMENTS / f"{name.split('.')[2]}.py").read_text(encoding="utf-8")
        yield from re.findall(r"^  (\w+):$", text, re.MULTILINE)
