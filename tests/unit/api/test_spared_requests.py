# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Requests and logins that a snapshot leaves out, because their answers could not matter."""

from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.migration_network import NodeNetwork
from ansible_collections.pve.mobility.plugins.module_utils.execution.datacenter.network_info import (
    with_address_evidence,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.networks import Care
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.pools import PoolReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.reader import Reader
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.usage import UsageReading
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from tests.unit.api.canned import CannedHost, CannedSession
from tests.unit.checks.made import GIB, TANK, status
from tests.unit.placement.small import vm, world


@pytest.mark.parametrize("dead, logins", [(False, 1), (True, 0)])
def test_a_silent_node_is_not_asked_for_its_reservations(dead, logins):
    session, host = CannedSession(), CannedHost()
    session.host_of = lambda _session, _node: host
    configs = world(vm(101), replicas={101: 2}).guest_configs
    with Reader(session) as reader:
        if dead:
            reader.give_up("pve1", "silent")
        UsageReading(reader, SimpleNamespace(storages=[TANK])).ask_shells(
            session, configs, {"pve2": [status("tank", "pve2", GIB)]}, together=False
        )
    assert len(host.typed) == logins


@pytest.mark.parametrize("named", [True, False])
def test_a_thin_pool_without_a_name_is_not_asked_for(named):
    storage = Storage("thin", "lvmthin", where="pve/data" if named else None)
    assert len(list(PoolReading(None, [storage]).steps({"pve1": [status("thin", "pve1")]}, metadata=True))) == named


def test_a_node_whose_interfaces_are_unknown_is_not_asked_for_its_addresses():
    session, host = CannedSession(), CannedHost()
    session.host_of = lambda _session, _node: host
    nodes = (NodeNetwork("pve1", None, why="it is off", is_offline=True),)
    assert with_address_evidence(session, nodes, ["10.0.0.0/24"], Care.ASK_KERNEL) == nodes
    assert host.typed == []
