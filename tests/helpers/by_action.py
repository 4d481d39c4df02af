# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a task through its action plugin on a lab in the same process, with a token, and with or without shells."""

from contextlib import ExitStack
from functools import partial
from unittest import mock

from ansible_collections.pve.mobility.plugins.plugin_utils.inventory_shell import InventoryShell
from tests.helpers.by_token import token_for
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import ACCESS, connected
from tests.helpers.worker import run_task


def action(lab, name, *, features=(), shells=True, check=False, **options):
    """Return the result of the task, also that of a failure. :param features: those of its token; none for root."""
    nodes = [node for node in lab.cluster.nodes.values() if node.up]
    host = next(filter(lab.cluster.quorate, nodes), nodes[0]).name
    with ExitStack() as stack:
        if features:
            stack.enter_context(mock.patch.object(lab, "request", partial(lab.request, auth=token_for(lab, *features))))
        if shells:
            stack.enter_context(
                mock.patch.object(InventoryShell, "host", lambda _shell, _session, node: LabHost(lab.cluster, node))
            )
        stack.enter_context(connected(lab))
        result = run_task(name, {**ACCESS, "api_host": host, **options}, check=check)
    assert "exception" not in result, result["exception"]
    return result
