# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each option of a core module has a row in ``tests/integration/options/table.py``."""

from importlib import import_module

import pytest
from ansible.plugins.loader import fragment_loader
from ansible.utils.plugin_docs import get_docstring

from tests.helpers.as_user import MODULES
from tests.helpers.worker import load_ansible
from tests.integration.options.table import CONNECTION, TABLE
from tools.area import CHECKOUT

CORE = ("migrate", "move_disk", "replication_job", "preflight")
NAMED_TESTS = [
    (option, row) for rows in (CONNECTION, *TABLE.values()) for option, row in rows.items() if isinstance(row, str)
]


@pytest.mark.parametrize("module", CORE)
def test_each_option_has_a_row(module):
    load_ansible()
    file = import_module(f"{MODULES}.{module}").__file__
    options = set(get_docstring(file, fragment_loader)[0]["options"])
    assert options == TABLE[module].keys() | CONNECTION.keys()


@pytest.mark.parametrize(("option", "name"), NAMED_TESTS)
def test_a_test_that_a_row_names_exists_and_its_file_uses_the_option(option, name):
    file, _colons, test = name.partition("::")
    source = (CHECKOUT / "tests" / file).read_text(encoding="utf-8")
    assert f"def {test}(" in source and option in source
