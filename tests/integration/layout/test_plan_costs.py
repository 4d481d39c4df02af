# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a plan for many guests costs: the lists of the whole cluster that it reads, and its dry runs."""

from collections import Counter
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.layout.dry_run import DryRun
from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.layout.many import cluster

LISTS = ("/cluster/ha/status/manager_status", "/cluster/replication", "/storage", "/nodes/pve1/storage/tank/content")
STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
    "nfs": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images"},
}


def lists_read(count):
    guests = {100 + number: {"node": "pve1", "memory": "1G", "disk": "nfs:1G", "ha": True} for number in range(count)}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": STORAGES, "ha": {"settled": True}, "guests": guests})
    wish = {"layouts": {str(vmid): {} for vmid in guests}, "node": "pve2", "storage": "tank", "replicas": ["pve1"]}
    with scratch(), mock.patch.object(lab, "request", wraps=lab.request) as request:
        assert succeeds(lab, "guest_layout", **wish, check=True)["changed"]
    asked = (call.args[1:] for call in request.call_args_list)
    return Counter(path for path, params in asked if path in LISTS and "vmid" not in params)


@pytest.mark.plain_cluster("disks")
def test_more_guests_cost_no_more_lists():
    assert lists_read(5) == lists_read(2) != {}


COUNT = 24
EXCHANGE = {str(vmid): {"node": "pve2" if vmid < 100 + COUNT // 2 else "pve1"} for vmid in range(100, 100 + COUNT)}


def two_nodes(guest, third=None):
    """Return a cluster with half of the guests on pve1, and half on pve2."""
    guests = {
        int(name): guest | {"node": "pve1" if wish["node"] == "pve2" else "pve2"} for name, wish in EXCHANGE.items()
    }
    return cluster(guests | ({999: third | {"node": "pve3"}} if third else {}))


def planned(lab, layouts, **options):
    """Return the number of refused guests, and the dry runs for each entry."""
    with scratch(), mock.patch.object(DryRun, "judge", autospec=True, side_effect=DryRun.judge) as judge:
        result = task(lab, "guest_layout", layouts=layouts, check=True, shells=False, **options)
    return sum(bool(row.get("failed")) for row in result["guests"].values()), judge.call_count / len(layouts)


def using(memory):
    return {"memory": memory, "memory_used": memory, "disk": "nfs:1G"}


@pytest.mark.plain_cluster("disks")
def test_a_refusal_that_no_other_guest_can_end_is_judged_once():
    assert planned(two_nodes({"memory": "1G", "disk": "tank:1G"}), EXCHANGE, storage="nfs") == (COUNT, 1)


@pytest.mark.plain_cluster("disks")
def test_guests_that_find_no_room_on_any_node_are_judged_once():
    assert planned(two_nodes(using("5G"), third=using("60G")), EXCHANGE) == (COUNT, 1)


@pytest.mark.plain_cluster("disks")
@pytest.mark.parametrize("memory", ["4700M", "5G"])
def test_guests_that_take_turns_on_two_full_nodes_are_judged_a_few_times(memory):
    refused, dry_runs = planned(two_nodes(using(memory)), EXCHANGE)
    assert not refused and dry_runs < 3


@pytest.mark.plain_cluster("disks")
def test_a_refusal_behind_a_lack_of_memory_is_found_once():
    lab = two_nodes(using("5G"))
    refused, dry_runs = planned(lab, EXCHANGE, storage="tank", replicas=["pve3"], schedule="never")
    assert refused == COUNT and dry_runs < 5


@pytest.mark.plain_cluster("disks")
def test_pairs_that_are_kept_apart_swap_with_a_few_dry_runs_each():
    pairs = [[vmid, vmid + COUNT // 2] for vmid in range(100, 100 + COUNT // 2)]
    rules = [{"name": f"pair{pair[0]}", "guests": pair, "keep": "apart", "strict": True} for pair in pairs]
    refused, dry_runs = planned(two_nodes(using("1G")), EXCHANGE, placement=rules)
    assert not refused and dry_runs < 4
