# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each option of a core module changes what its row in the table says, and both runs end as it says."""

import copy
from dataclasses import dataclass
from pathlib import Path
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.inventory_shell import InventoryShell
from tests.helpers.client import Lab
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import ACCESS, connected, scratch
from tests.helpers.worker import run_task
from tests.integration.options.table import CLUSTER, OK, TABLE, USUAL, Row

ROWS = [(module, option) for module, rows in TABLE.items() for option, row in rows.items() if isinstance(row, Row)]


@dataclass
class Run:
    """:ivar writes: the parameters of each request that changes a guest or a job."""

    lab: Lab
    result: dict
    writes: list
    seconds: float
    folder: Path


def look_at_run(module, row, given):
    cluster = copy.deepcopy(CLUSTER | row.cluster)
    cluster["guests"][100] |= copy.deepcopy(row.guest)
    lab = Lab.from_dict(cluster)
    lab.advance(240)
    with scratch() as folder:
        row.before(lab)
        given = {name: value(lab) if callable(value) else value for name, value in given.items()}
        options = {
            name: value for name, value in (ACCESS | USUAL[module] | row.options | given).items() if value is not None
        }
        began, writes, send = lab.now, [], lab.request

        def as_root(method, path, params=None, **more):
            if method != "GET" and path.startswith("/nodes/"):
                writes.append(dict(params or {}))
            return send(method, path, params, **more | {"auth": "root-ticket"})

        with (
            mock.patch.object(lab, "request", as_root),
            mock.patch.object(InventoryShell, "host", lambda _shell, _session, node: LabHost(lab.cluster, node)),
            connected(lab),
        ):
            result = run_task(module, options | {"api_host": "pve1"}, check=row.check)
        assert "exception" not in result, result["exception"]
        end = result["failure"]["kind"] if result.get("failed") else OK
        return end, row.look(Run(lab, result, writes, lab.now - began, folder)), result.get("msg")


@pytest.mark.parametrize(("module", "option"), ROWS)
def test_an_option_makes_its_difference(module, option):
    row = TABLE[module][option]
    assert row.usual != row.changed
    runs = ({}, {option: row.value})
    for given, wanted_end, expected in zip(runs, row.ends, (row.usual, row.changed), strict=True):
        end, seen, message = look_at_run(module, row, given)
        assert (end, seen) == (wanted_end, expected), f"with {list(given)}: {message}"
