# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start the cluster of a row, and run a core module on it as a task would."""

import copy
from dataclasses import dataclass
from pathlib import Path
from unittest import mock

from ansible_collections.pve.mobility.plugins.plugin_utils.inventory_shell import InventoryShell
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import ACCESS, connected
from tests.helpers.worker import run_task
from tests.integration.options.table import CLUSTER, OK, USUAL


@dataclass
class Run:
    """:ivar writes: the parameters of each request that changes a guest or a job.

    :ivar ran: the guests that ran before.
    """

    lab: Lab
    result: dict
    writes: list
    seconds: float
    folder: Path
    ran: set

    @property
    def end(self):
        return self.result["failure"]["kind"] if self.result.get("failed") else OK


def start(row):
    cluster = copy.deepcopy(CLUSTER | row.cluster)
    cluster["guests"][100] |= copy.deepcopy(row.guest)
    lab = Lab.from_dict(cluster)
    lab.advance(240)
    row.before(lab)
    return lab


def run(lab, module, given, folder, check=False):
    """:param given: options besides ``USUAL``. None takes one out, and a function gets the lab."""
    given = {name: value(lab) if callable(value) else value for name, value in given.items()}
    options = {name: value for name, value in (ACCESS | USUAL[module] | given).items() if value is not None}
    began, writes, send, ran = lab.now, [], lab.request, set(places(lab))

    def as_root(method, path, params=None, **more):
        if method != "GET" and path.startswith("/nodes/"):
            writes.append(dict(params or {}))
        return send(method, path, params, **more | {"auth": "root-ticket"})

    with (
        mock.patch.object(lab, "request", as_root),
        mock.patch.object(InventoryShell, "host", lambda _shell, _session, node: LabHost(lab.cluster, node)),
        connected(lab),
    ):
        result = run_task(module, options | {"api_host": "pve1"}, check=check)
    assert "exception" not in result, result["exception"]
    return Run(lab, result, writes, lab.now - began, folder, ran)
