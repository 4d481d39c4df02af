# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tables in ``tests/integration/options`` have each option of a core module, each value, and each way out."""

import pytest

from tests.integration.options.census import CORE, named_options, options_of, special_values
from tests.integration.options.table import CONNECTION, TABLE
from tests.integration.options.values_table import all_rows
from tests.integration.options.ways_table import WAYS
from tools.area import CHECKOUT

NAMED_TESTS = [
    (option, row)
    for rows in (CONNECTION, *TABLE.values(), *WAYS.values())
    for option, row in rows.items()
    if isinstance(row, str) and "::" in row
]


@pytest.mark.parametrize("module", CORE)
def test_each_option_has_a_row(module):
    assert options_of(module).keys() == TABLE[module].keys() | CONNECTION.keys()


@pytest.mark.parametrize("module", CORE)
def test_each_value_with_a_meaning_of_its_own_has_a_row(module):
    for option, rows in all_rows()[module].items():
        if not isinstance(rows[0], str):
            wanted = set(map(repr, special_values(options_of(module)[option])))
            assert wanted <= {repr(row.value) for row in rows}, f"Add a row for {option} to values_table.py."


def test_each_option_that_a_message_names_has_a_row():
    rows = {(file, option) for file, keys in WAYS.items() for key in keys for option in key.split()}
    assert named_options() == rows


@pytest.mark.parametrize(("option", "name"), NAMED_TESTS)
def test_a_test_that_a_row_names_exists_and_its_file_uses_the_option(option, name):
    file, _colons, test = name.partition("::")
    source = (CHECKOUT / "tests" / file).read_text(encoding="utf-8")
    assert f"def {test}(" in source and option in source
