# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each option of a core module, and each value with a meaning of its own, changes what its row says."""

import pytest

from tests.helpers.wire import scratch
from tests.integration.options.runs import run, start
from tests.integration.options.values_table import all_rows

ROWS = [
    pytest.param(module, option, row, id=f"{module}-{option}-{number}")
    for module, options in all_rows().items()
    for option, rows in options.items()
    for number, row in enumerate(rows)
]


@pytest.mark.parametrize(("module", "option", "row"), ROWS)
def test_an_option_makes_its_difference(module, option, row):
    expected = list(zip(row.ends, (row.usual, row.changed), strict=True))
    assert expected[0] != expected[1]
    for given, wanted in zip(({}, {option: row.value}), expected, strict=True):
        with scratch() as folder:
            done = run(start(row), module, row.options | given, folder, row.check)
            assert (done.end, row.look(done)) == wanted, f"with {list(given)}: {done.result.get('msg')}"
