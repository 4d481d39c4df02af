# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Outputs that tests/system/programs cannot get from the real programs, which need drivers of the kernel."""

from __future__ import annotations

import json

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.node import health
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.own_parts import HealthReading
from ansible_collections.pve.mobility.plugins.module_utils.execution.packages import dkms
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage

POOL = """  pool: tank
 state: ONLINE
config:

\tNAME          STATE     READ WRITE CKSUM
\ttank          ONLINE       0     0     0
\t  mirror-0    ONLINE       0     0     0
\t    sda       ONLINE       0     0     0
\t    sdb       ONLINE       0     0     0
\tcache
\t  nvme0n1     ONLINE       0     0     0
\tspares
\t  sdg         AVAIL

errors: No known data errors
"""
REPLACING = POOL.replace("\t    sdb ", "\t    replacing-1 ONLINE 0 0 0\n\t      sdx ONLINE 0 0 0\n\t      sdb ")
PATHS = "3600a0980 sdb active ready\n3600a0980 sdc active ghost\n3600b0000 sda undef undef\n"


def bond(status="UP", aggregator=1):
    def port(name, **state):
        return {"ifname": name, "master": "bond0", "flags": ["LOWER_UP"], "linkinfo": {"info_slave_data": state}}

    master = {"ifname": "bond0", "linkinfo": {"info_data": {"ad_info": {"aggregator": 1}}}}
    first = port("eno1", mii_status="UP", ad_aggregator_id=1)
    return json.dumps([master, first, port("eno2", mii_status=status, ad_aggregator_id=aggregator)])


@pytest.mark.parametrize(
    ("check", "before", "after", "lost"),
    [
        ("pools", POOL, POOL.replace("sdb ", "sdc "), None),
        ("pools", POOL, POOL.replace("nvme0n1     ONLINE", "nvme0n1     UNAVAIL"), "pools:tank"),
        ("pools", REPLACING, POOL, None),
        ("pools", REPLACING, POOL.replace("sda       ONLINE", "sda       FAULTED"), "pools:tank"),
        ("pools", POOL, "no pools available\n", "pools:tank"),
        ("multipath", PATHS, PATHS.replace("sdb", "sdf").replace("ghost", "ready"), None),
        ("multipath", PATHS, PATHS.replace("active ghost", "failed faulty"), "multipath:3600a0980"),
        ("ports", bond(), bond(status="DOWN"), "ports:bond0"),
        ("ports", bond(), bond(aggregator=2), "ports:bond0"),
    ],
)
def test_what_counts_as_a_loss(check, before, after, lost):
    def read(text):
        return health.parse_health([Output(0, text if name == check else "") for name in health.COMMANDS])

    assert [part.part for part in health.find_lost_parts(read(before), read(after), {})] == ([lost] if lost else [])
    assert health.find_lost_parts(read(before), read(after), {}, accept=[check]) == []


def reading(**texts):
    return HealthReading([Output(0, texts.get(name, "")) for name in (*health.COMMANDS, "interfaces")])


def test_ports_of_open_vswitch_and_those_that_are_configured_by_another_name_count():
    masters = {"eno1": "ovs-system", "tap100i0": "ovs-system", "fwln101o0": "ovs-system", "eno2": "vmbr1"}
    rows = [{"ifname": name, "master": master, "flags": ["LOWER_UP"]} for name, master in masters.items()]
    rows[-1]["altnames"] = ["enx0a"]
    baseline = reading(ports=json.dumps(rows), interfaces="vmbr0 : ['bond0']\nvmbr1 : ['enx0a']\n").baseline()
    assert baseline == {"ports:ovs-system": ("eno1",), "ports:vmbr1": ("eno2",), "own": ()}


@pytest.mark.parametrize(
    ("storage", "paths", "expected"),
    [
        (Storage("san", "iscsi"), "", False),
        (Storage("san", "iscsi", disabled=True), "", True),
        (Storage("san", "purestorage"), "", True),
        (Storage("san", "purestorage", nodes=("pve2",)), "", False),
        (Storage("san", "purestorage"), "3600a0980 sdb failed faulty\n", False),
    ],
)
def test_a_multipath_device_may_be_absent_if_a_storage_attaches_on_demand(storage, paths, expected):
    assert reading(multipath=paths).not_attached("multipath:3600a0980", [storage], "pve1") == expected


def test_the_status_of_dkms_2_and_its_warnings_are_read():
    text = (
        "zfs, 2.1.5, 6.8.12-15-pve, x86_64: installed\nnvidia/550.1, 6.8.12-15-pve, x86_64: installed (WARNING! Diff)\n"
    )
    assert dkms.modules_for("6.8.12-15-pve", Output(0, text), "pve1") == ["nvidia", "zfs"]
