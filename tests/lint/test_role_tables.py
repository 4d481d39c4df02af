# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each variable of ``zfs_storage`` and ``migration_network``, and each of their keys, has its rows."""

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import zfs_standard
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.datacenter import PROPERTIES
from ansible_collections.pve.mobility.plugins.modules import zfs_storage
from tests.integration.options import migration_network_table, zfs_storage_table
from tools.area import CHECKOUT

ROWS = {"zfs_storage": zfs_storage_table.ROWS, "migration_network": migration_network_table.ROWS}
NEEDED = {"bool": [False, True], "int": [0], "list": [[]], "dict": [{}]}
"""The values that a variable of each type needs a row for. A filter such as ``default(omit, true)`` drops them."""
LIMITS = {"type": "limits", "options": {key: {"type": "int"} for key in PROPERTIES["bwlimit"].subs}}


def specs_of(role):
    """Return the argument spec of a role, with the keys that only the code of its modules knows."""
    file = CHECKOUT / "roles" / role / "meta/argument_specs.yml"
    options = yaml.safe_load(file.read_bytes())["argument_specs"]["main"]["options"]
    specs = {name.removeprefix(f"{role}_"): spec for name, spec in options.items()}
    if role == "migration_network":
        specs["bwlimit"]["options"] = LIMITS["options"]
        return specs
    keys = {key: zfs_storage.SPEC.get(key, {"type": "str"}) for key in zfs_standard._KEYS}
    keys["bwlimit"] = LIMITS
    return specs | {"standard": {"type": "storages", "options": keys}}


def flattened(specs, prefix=""):
    for name, spec in specs.items():
        yield f"{prefix}{name}", spec
        yield from flattened(spec.get("options", {}), f"{prefix}{name}.")


def without_storage_id(name):
    variable, *keys = name.split(".")
    if variable == "standard":
        return ".".join([variable, *keys[1:]])
    return name


def missing_rows(specs, rows):
    """Return each name that has no row, and each value that a name needs and no row gives it."""
    missing = []
    for name, spec in flattened(specs):
        values = [row.value for row in rows if without_storage_id(row.name) == name]
        if "options" not in spec and not any(values):
            missing.append(name)
        needed = NEEDED.get(spec["type"], [])
        if spec["type"] == "str":
            needed = spec.get("choices", [])
        missing += [f"{name}={value}" for value in needed if value not in values]
    return missing


@pytest.mark.parametrize("role", ROWS)
def test_each_variable_and_key_has_its_rows(role):
    assert missing_rows(specs_of(role), ROWS[role]) == []


@pytest.mark.parametrize("role", ROWS)
def test_each_row_is_about_a_variable_or_a_key(role):
    names = dict(flattened(specs_of(role)))
    assert [row.name for row in ROWS[role] if without_storage_id(row.name) not in names] == []


def test_the_rule_sees_a_new_variable_and_a_missing_false():
    specs = specs_of("zfs_storage") | {"new": {"type": "str"}}
    rows = [row for row in ROWS["zfs_storage"] if row.name != "standard.thin.sparse"]
    assert missing_rows(specs, rows) == ["standard.sparse=False", "new"]
