# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a message says to set is set, on the cluster that the first run has left, and then the task succeeds."""

from unittest import mock

import pytest

from tests.helpers.wire import scratch
from tests.integration.options.runs import run, start
from tests.integration.options.table import OK
from tests.integration.options.ways_table import WAYS

ROWS = {
    f"{file}-{option}-{number}": way
    for file, options in WAYS.items()
    for option, ways in options.items()
    for number, way in enumerate(ways)
}


@pytest.mark.parametrize("way", ROWS.values(), ids=ROWS)
@pytest.mark.many_cases
def test_a_way_out_works(way):
    lab = start(way)
    # Each service of a guest answers.
    with scratch() as folder, mock.patch("socket.create_connection"):
        first = run(lab, way.module, way.options, folder)
        assert way.says in str([first.result.get(key) for key in ("msg", "warnings", "findings")])
        for module, options in way.first:
            done = run(lab, module, options, folder)
            assert done.end == OK, done.result["msg"]
        second = run(lab, way.module, way.options | way.change, folder)
        assert second.end == OK, second.result["msg"]
        assert way.look(second) == way.then
