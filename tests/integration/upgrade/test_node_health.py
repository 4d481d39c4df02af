# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node is back when it has the links, ports, paths and disks that it had, and its kernel has its modules."""

from __future__ import annotations

import json
import re
from contextlib import nullcontext
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.node.own_parts import HealthReading
from pve_lab.pve.parts import set_state
from tests.helpers.by_token import sh
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job, outdated
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import CLUSTER, VM, job, killed

start = steps.start
REDUNDANT = {
    "links": ["10.0.0.1<n>", "10.1.0.1<n>"],
    "network": {
        "eno1": {},
        "eno2": {},
        "eno3": {},
        "bond0": {"slaves": ["eno1", "eno2"]},
        "vmbr0": {"address": "10.0.0.1<n>/24", "ports": "bond0"},
        "vmbr1": {"address": "10.1.0.1<n>/24", "ports": "eno3"},
    },
    "multipath": {"3600a0980": 4},
    "dkms": ["nvidia", "r8125"],
}
LOSSES = {
    "link:1": ("corosync's link 1 is down to pve2, pve3", "links:1"),
    "port:eno2": ("bond0 has 1 of its 2 ports, without eno2", "ports:bond0"),
    "port:eno3": ("vmbr1 has 0 of its 1 port, without eno3", "ports:vmbr1"),
    "path:3600a0980": ("the multipath device 3600a0980 has 3 of its 4 paths", "multipath:3600a0980"),
    "pool:tank": ("the ZFS pool tank is not online", "pools:tank"),
}


def cluster(start, **first):
    return start(
        node_defaults=CLUSTER["node_defaults"] | REDUNDANT,
        nodes=CLUSTER["nodes"] | {"pve1": first},
        storages=CLUSTER["storages"] | {"tank": {"type": "zfspool", "pool": "tank", "size": "1T"}},
        guests={100: VM},
        ceph=None,
        ha=None,
    )


@pytest.mark.many_cases
@pytest.mark.parametrize("part", LOSSES)
def test_no_round_starts_after_a_node_has_come_back_worse(start, part):
    lab, (words, name) = cluster(start, down_after_boot=[part]), LOSSES[part]
    error = job(lab).run().error
    assert f"pve1 is worse than before its upgrade: {words}. Fix that" in error
    assert f"accept_checks={name}." in error and "pve1 stays out of service" in error
    assert words in job(lab, accept_checks=["ports:bond9"], back_timeout="10s").run().error
    assert outdated(lab) == ["pve2"]
    job(lab, accept_checks=[name]).succeed()
    assert outdated(lab) == []


@pytest.mark.many_cases
def test_what_was_down_before_or_comes_up_late_stops_nothing(start):
    lab = cluster(start, down=["port:eno2", "link:1", "pool:tank"], down_after_boot=["path:3600a0980"])
    node = lab.cluster.nodes["pve1"]

    def log_in():
        boot = node.boot_time
        while node.boot_time == boot:
            yield lab.engine.sleep(5)
        yield lab.engine.sleep(90)
        set_state(lab.cluster, node, "path:3600a0980", "up")

    lab.engine.spawn(log_in())
    job(lab).succeed()


def links(lab):
    rows = json.loads(LabHost(lab.cluster, "pve1").read("ip", "-details", "-json", "link", "show"))
    return {row["ifname"]: row.get("master") for row in rows}


def with_tagged_guest(start, network, **first):
    node = {"address": "10.0.0.11", "network": {"eno1": {}, "vmbr0": {"address": "10.0.0.11/24", "ports": "eno1"}}}
    node["network"] |= network
    guests = {100: VM | {"net": "vmbr0,tag=20,firewall=1"}}
    return start(nodes=CLUSTER["nodes"] | {"pve1": node | first}, guests=guests, ceph=None, ha=None)


@pytest.mark.many_cases
@pytest.mark.parametrize("ifupdown2", [True, False])
def test_the_bridge_of_a_vlan_tag_goes_with_the_boot_and_is_not_missed(start, ifupdown2):
    lab = with_tagged_guest(start, {})
    if not ifupdown2:
        lab.cluster.faults.add({"shell": "ifquery", "effect": {"fail": "ifquery: unrecognized option"}})
    made = {"eno1.20": "vmbr0v20", "fwpr100p0": "vmbr0v20", "fwln100i0": "fwbr100i0", "tap100i0": "fwbr100i0"}
    assert made.items() <= links(lab).items()
    seen = []
    job(lab, max_nodes=1, homing="never", before=lambda _node: seen.append(links(lab))).succeed()
    assert seen == [{"eno1": "vmbr0", "vmbr0": None, "vmbr0v20": None, "eno1.20": "vmbr0v20"}]
    assert links(lab) == {"eno1": "vmbr0", "vmbr0": None}


@pytest.mark.many_cases
@pytest.mark.parametrize("as_of_1_1_0", [False, True])
def test_a_configured_bridge_of_such_a_name_is_missed_also_by_a_resumed_upgrade(start, as_of_1_1_0):
    network = {"eno1.5": {}, "vmbr0v5": {"ports": "eno1.5"}}
    lab = with_tagged_guest(start, network, down_after_boot=["port:eno1.5"])
    all_ports = {"ports:vmbr0": ("eno1",), "ports:vmbr0v5": ("eno1.5",), "ports:vmbr0v20": ("eno1.20",)}
    with mock.patch.object(HealthReading, "baseline", return_value=all_ports) if as_of_1_1_0 else nullcontext():
        killed(lab, "finish_installation")
    assert "accept_checks=ports:vmbr0v5." in job(lab, take_over=True).run().error
    set_state(lab.cluster, lab.cluster.nodes["pve1"], "port:eno1.5", "up")
    job(lab, take_over=True, max_nodes=1).succeed()


@pytest.mark.many_cases
def test_a_bridge_that_has_left_the_configuration_during_the_upgrade_is_missed(start):
    lab = cluster(start)
    error = job(lab, before=lambda _node: lab.cluster.nodes["pve1"].nics.pop()).run().error
    assert "vmbr1 has 0 of its 1 port" in error


@pytest.mark.many_cases
@pytest.mark.parametrize("disabled", [True, False])
def test_only_the_pool_of_a_disabled_storage_need_not_be_imported_again(start, disabled):
    lab = cluster(start)
    lab.put("/storage/tank", {"disable": int(disabled)})

    def forget_pool(_node):
        lab.cluster.storages.local("pve1", "tank").online = False

    done = job(lab, max_nodes=1, before=forget_pool, accept_checks=["storages"]).run()
    assert ("accept_checks=pools:tank" in done.error) != disabled
    assert ("the ZFS pool tank is not online. That is expected" in done.text) == disabled


@pytest.mark.many_cases
def test_what_the_tasks_before_break_counts_and_giving_up_does_not_hide_it(start):
    lab = cluster(start)
    node = lab.cluster.nodes["pve1"]
    assert (
        "without eno2" in job(lab, before=lambda _node: set_state(lab.cluster, node, "port:eno2", "down")).run().error
    )
    assert "pve1 was not returned to service. pve1 is worse" in Job(lab, state="abandoned").succeed().text


@pytest.mark.many_cases
@pytest.mark.parametrize("remedy", ["build", "pin", "accept"])
def test_no_restart_into_a_kernel_without_a_module(start, remedy):
    lab = cluster(start, down=["dkms:r8125"])
    node = lab.cluster.nodes["pve1"]
    error = job(lab).run().error
    assert "accept_checks=dkms:r8125." in error
    assert node.daemon_starts == 1
    if remedy == "build":
        set_state(lab.cluster, node, "dkms:r8125", "up")
    if remedy == "pin":
        node.pinned_kernel = node.kernel
    done = job(lab, accept_checks=["dkms:r8125"] if remedy == "accept" else []).succeed()
    assert ("It has not tried kernel 7.0.2-1-pve" in done.text) == (remedy == "pin")
    assert node.kernel == ("6.17.4-1-pve" if remedy == "pin" else "7.0.2-1-pve")


@pytest.mark.many_cases
@pytest.mark.parametrize("options", [{}, {"check": True}, {"reboot": "never"}])
def test_modules_without_headers_refuse_before_a_guest_leaves(start, options):
    lab = cluster(start, down=["dkms:r8125"])
    del lab.cluster.nodes["pve1"].packages_pending["proxmox-headers-7.0.2-1-pve"]
    error = job(lab, **options).run().error
    assert "would stop halfway" in error and lab.cluster.guest(100).node == "pve1"
    assert outdated(lab) == ["pve1", "pve2"]
    job(lab, accept_checks=re.search(r"accept_checks=(\S+)\.", error)[1].split(","), **options).succeed()


@pytest.mark.many_cases
def test_a_node_is_not_back_before_it_has_the_keys_that_it_had(start):
    encrypted = {name: {"type": "zfspool", "pool": f"{name}/safe", "encrypted": True} for name in ("tank", "spare")}
    lab = start(storages=CLUSTER["storages"] | encrypted, guests={100: VM}, ceph=None, ha=None)
    node = lab.cluster.nodes["pve1"]
    sh(lab, "pve1", "zfs unload-key spare/safe")

    def lose_key_at_boot():
        boot = node.boot_time
        while node.boot_time == boot:
            yield lab.engine.sleep(1)
        lab.cluster.storages.backing("tank", "pve1").key_loaded = False

    lab.engine.spawn(lose_key_at_boot())
    error = job(lab).run().error
    assert "the key of tank/safe is not loaded" in error and "spare" not in error
    assert "pve1 stays out of service" in error and "accept_checks=keys:tank_safe" in error
    sh(lab, "pve1", re.search(r"run there: ([^)]+)", error)[1])
    job(lab).succeed()
    assert outdated(lab) == []


@pytest.mark.many_cases
def test_a_node_that_does_not_join_after_its_reboot_is_not_taken_for_a_lost_quorum(start):
    guest = {"memory": "1G", "disk": "shared:8G"}
    lab = start(guests={100: guest | {"node": "pve1", "ha": True}, 110: guest | {"node": "pve2"}}, ceph=None)
    cluster, set_member = lab.cluster, lab.cluster._set_member
    cluster._set_member = lambda node, is_member: set_member(node, is_member and node.name != "pve2")
    first, second = (job(lab, nodes=["pve2"], order=["pve2"]).run().error for _run in range(2))
    assert cluster.nodes["pve2"].up and cluster.quorate(cluster.nodes["pve1"])
    assert "pve2 is up, but has no quorum, because it has not joined the other nodes" in first
    assert "corosync" in second and "the cluster has no quorum" not in first + second
