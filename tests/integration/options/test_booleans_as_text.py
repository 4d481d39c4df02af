# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""With ``-e name=false``, a role gets text, which is true in Jinja. Ansible checks it, but does not convert it."""

import importlib
import re

import pytest
import yaml

from tests.integration.options.role_plays import Play, played
from tests.integration.options.zfs_storage_table import EMPTIED, STEPS, UNLISTED
from tools.area import CHECKOUT

pytestmark = pytest.mark.main_path

ROLES = sorted(path.name for path in (CHECKOUT / "roles").iterdir())
CONDITIONS = ("when", "that", "failed_when", "changed_when", "until")
EXPRESSION = re.compile(r"{{.*?}}|{%.*?%}", re.DOTALL)
MODULES = "ansible_collections.pve.mobility.plugins.modules"

ROOT_FILE_SYSTEM = UNLISTED | {"guests": {200: {"node": "pve1", "type": "ct", "disk": "old:1G"}}}
NO_SHUTDOWN = [
    Play("zfs_storage", ROOT_FILE_SYSTEM, {"standard": EMPTIED, "move_disks": "true", "allow_stop": "false"}, STEPS),
    Play(
        "drain_storage",
        ROOT_FILE_SYSTEM,
        {"storage": "old", "targets": ["tank"], "allow_stop": "false", "require_empty": "false"},
    ),
]


@pytest.mark.parametrize("wanted", NO_SHUTDOWN, ids=lambda wanted: wanted.role)
def test_the_text_false_allows_no_shutdown(wanted):
    run = played(wanted)
    assert (run.shutdowns, run.disks) == ([], {200: ["old"]})
    assert run.refused_by == wanted.refused_by, run.text


def booleans(options):
    return {name for name, option in options.items() if option.get("type") == "bool"}


def options_that_convert():
    """Return the names of the modules' boolean options."""
    names = (path.stem for path in (CHECKOUT / "plugins/modules").glob("*.py"))
    specs = [getattr(importlib.import_module(f"{MODULES}.{name}"), "SPEC", {}) for name in names]
    return set().union(*map(booleans, specs))


def texts(value, key=""):
    """Yield each text of a YAML document with its key."""
    if isinstance(value, dict):
        for name, item in value.items():
            yield from texts(item, name)
    elif isinstance(value, list):
        for item in value:
            yield from texts(item, key)
    elif isinstance(value, str):
        yield key, value


def expressions(folder):
    """Yield the expressions of a role, except those that hand a variable to a boolean option as it is."""
    converting = options_that_convert()
    for file in folder.glob("templates/*"):
        yield from EXPRESSION.findall(file.read_text(encoding="utf-8"))
    for file in [*folder.glob("tasks/*"), *folder.glob("vars/*"), *folder.glob("defaults/*")]:
        for key, text in texts(yaml.safe_load(file.read_bytes())):
            if key in CONDITIONS:
                yield text
            elif key not in converting or not re.fullmatch(r"{{ \w+ }}", text):
                yield from EXPRESSION.findall(text)


@pytest.mark.parametrize("role", ROLES)
def test_a_role_converts_each_boolean_that_it_reads_itself(role):
    folder = CHECKOUT / "roles" / role
    entries = yaml.safe_load((folder / "meta/argument_specs.yml").read_bytes())["argument_specs"]
    names = set().union(*(booleans(entry["options"]) for entry in entries.values()))
    unconverted = [
        (name, expression)
        for expression in expressions(folder)
        for name in names
        if re.search(rf"\b{name}\b(?! \| bool)", expression)
    ]
    assert unconverted == []
