# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which problems keep a cluster from being ready, or a node from being back."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.node import provided, ready
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.ready import (
    ReadyRequest,
)
from tests.unit.api.canned import outcome
from tests.unit.move.canned import Canned


def only(*checks, **more):
    return ReadyRequest(checks=checks, **more)


@pytest.mark.parametrize(
    ("options", "wanted"),
    [
        ({}, ReadyRequest()),
        ({"timeout": -1}, "Invalid: timeout must be at least 0 seconds (0 checks once)."),
        ({"checks": [], "node": "", "version": "9.2"}, only(version="9.2")),
        ({"checks": ["quorum"], "accept": ["quorum"]}, only("fencing")),
        (
            {
                "checks": ["ceph"],
                "accept": ["osd_down", "storages", "nodes:pve3"],
                "ignored": ["a"],
                "without": ["pve2"],
            },
            only(
                "ceph",
                accept_ceph=("OSD_DOWN",),
                ignored=frozenset({"a", "storages"}),
                spare=frozenset({"pve3"}),
                without=frozenset({"pve2"}),
            ),
        ),
    ],
)
def test_the_options_become_a_request(options, wanted):
    assert outcome(ready.from_options, options) == wanted


def test_faults_are_essential_services_and_enabled_storages():
    services = [
        {"service": name, "state": state, "unit-state": unit}
        for name, state, unit in (
            ("pvestatd", "dead", "enabled"),
            ("corosync", "dead", "disabled"),
            ("pveproxy", "running", "enabled"),
            ("cron", "dead", "enabled"),
        )
    ]
    storages = [{"storage": "dead"}, {"storage": "other", "enabled": 0}, {"storage": "good", "active": 1}]
    defined = [
        {"storage": name, "type": "dir", "nodes": node}
        for name, node in (("good", "pve1"), ("skipped", "pve1"), ("far", "pve2"))
    ]
    session = Canned({"/nodes/pve1/services": services, "/nodes/pve1/storage": storages, "/storage": defined})
    assert ready.faults_of(session, "pve1") == ["services:pvestatd", "storages:dead", "storages:skipped"]
    assert list(provided.read_provided(session, "pve1")) == ["storages:dead", "storages:good", "services:pveproxy"]
