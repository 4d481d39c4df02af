# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``layouts`` in which guests depend on each other: swaps, templates with their clones, and HA's partners."""

import re
from contextlib import suppress
from unittest import mock

import pytest
import yaml

from pve_lab.rehearsal.loss import take_stock
from tests.helpers.by_token import failing, fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, tasks
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import job_states, kill, running
from tests.helpers.wire import scratch
from tests.integration.layout.many import STORAGES, VM, cluster

pytestmark = pytest.mark.plain_cluster("disks")

LARGE = VM | {"memory": "40G", "memory_used": "38G"}
SWAP = {"100": {"node": "pve2"}, "101": {"node": "pve1"}}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def in_one_run(lab, layouts, **options):
    """Check mode foretells a change, one run makes it, and the next finds nothing to do."""
    results = [succeeds(lab, "guest_layout", layouts=layouts, check=check, **options) for check in (True, False, False)]
    assert [result["changed"] for result in results] == [True, True, False]
    return results[0]


def replicas(lab):
    return {(int(job.partition("-")[0]), target) for job, (target, _state) in job_states(lab).items()}


def storage_of(lab, vmid):
    return lab.cluster.config(lab.cluster.guest(vmid)).current["scsi0"].partition(":")[0]


# ---------------------------------------------------------------- swaps


def with_releases(*releases):
    nodes = {f"pve{number}": {"release": release} for number, release in enumerate(releases, 1)}
    guests = {100: LARGE | {"node": "pve1"}, 101: LARGE | {"node": "pve2"}}
    lab = Lab.from_dict({"nodes": nodes, "node_defaults": {"memory": "64G"}, "storages": STORAGES, "guests": guests})
    lab.advance(90)
    return lab


@pytest.mark.plain_cluster("disks", "versions")
@pytest.mark.parametrize("releases", [("9.1", "9.1", "9.3", "9.1"), ("9.1", "9.1", "9.0", "9.1")])
def test_a_swap_goes_by_way_of_a_node_of_the_same_release(releases):
    lab = with_releases(*releases)
    in_one_run(lab, SWAP)
    assert running(lab) == [(100, "pve2"), (101, "pve1")]
    assert {move.node for move in tasks(lab, "qmigrate")} == {"pve1", "pve2", "pve4"}


@pytest.mark.plain_cluster("disks", "versions")
@pytest.mark.parametrize("check", [True, False])
def test_a_swap_is_refused_if_the_only_free_node_is_newer(check):
    lab = with_releases("9.1", "9.1", "9.3")
    fails(lab, "guest_layout", layouts=SWAP, check=check)
    assert running(lab) == [(100, "pve1"), (101, "pve2")]


def test_one_detour_serves_all_guests_of_two_full_nodes():
    half = VM | {"memory": "28G", "memory_used": "28G"}
    lab = cluster({vmid: half | {"node": f"pve{vmid % 2 + 1}"} for vmid in range(100, 104)})
    in_one_run(lab, {str(vmid): {"node": f"pve{2 - vmid % 2}"} for vmid in range(100, 104)})
    assert len(tasks(lab, "qmigrate")) == 5


def test_two_guests_swap_although_a_third_finds_no_room():
    half = VM | {"memory": "28G", "memory_used": "28G"}
    lab = cluster({vmid: half | {"node": f"pve{vmid % 2 + 1}"} for vmid in range(100, 104)})
    task(lab, "guest_layout", layouts=SWAP | {"102": {"node": "pve2"}})
    assert places(lab) == {100: "pve2", 101: "pve1", 102: "pve1", 103: "pve2"}


@pytest.mark.parametrize("by_ha", [True, False])
def test_guests_that_are_kept_apart_swap_by_a_detour(by_ha):
    lab = cluster({100: VM | {"node": "pve1", "ha": by_ha}, 101: VM | {"node": "pve2", "ha": by_ha}})
    rules = [{"name": "apart", "guests": [100, 101], "keep": "apart", "strict": True}]
    if by_ha:
        rule = {"rule": "apart", "type": "resource-affinity", "affinity": "negative", "resources": "vm:100,vm:101"}
        lab.post("/cluster/ha/rules", rule)
    in_one_run(lab, SWAP, placement=None if by_ha else rules)
    assert running(lab) == [(100, "pve2"), (101, "pve1")]


def test_a_disk_waits_for_the_space_that_a_later_entry_frees():
    small = {"type": "zfspool", "pool": "small", "size": "20G"}
    disks = {100: "nfs:12G", 101: "small:12G"}
    lab = cluster({vmid: VM | {"node": "pve1", "disk": disk} for vmid, disk in disks.items()}, small=small)
    in_one_run(lab, {"100": {"storage": "small"}, "101": {"storage": "nfs"}})
    assert [storage_of(lab, vmid) for vmid in disks] == ["small", "nfs"]


# ---------------------------------------------------------------- a template and its linked clones

ORDERS = pytest.mark.parametrize("names", [("9000", "100", "101"), ("100", "101", "9000")])
FAMILY = (100, 101, 9000)


def family(*, replica=None):
    clone = {"node": "pve1", "clone_of": 9000, "memory": "1G"}
    lab = cluster({9000: {"node": "pve1", "template": True, "disk": "tank:1G"}, 100: clone, 101: clone})
    for vmid in reversed(FAMILY) if replica else ():
        succeeds(lab, "guest_layout", guest=str(vmid), replicas=[replica])
    return lab


@ORDERS
def test_a_template_and_its_clones_get_a_new_storage(names):
    lab = family()
    in_one_run(lab, {name: {} for name in names}, storage="nfs")
    assert {storage_of(lab, vmid) for vmid in FAMILY} == {"nfs"}


@ORDERS
def test_a_template_and_its_clones_get_a_replica(names):
    lab = family()
    assert not in_one_run(lab, {name: {} for name in names}, replicas=["pve2"])["warnings"]
    assert replicas(lab) == {(vmid, "pve2") for vmid in FAMILY}


@ORDERS
def test_a_replica_of_a_clone_is_never_without_that_of_its_template(names):
    lab = family(replica="pve2")
    advance, orphans = lab.advance, set()

    def watch(seconds):
        advance(seconds)
        orphans.update(node for _vmid, node in replicas(lab) if (9000, node) not in replicas(lab))

    with mock.patch.object(lab, "advance", watch):
        in_one_run(lab, {name: {} for name in names}, replicas=["pve3"])
    assert replicas(lab) == {(vmid, "pve3") for vmid in FAMILY} and not orphans


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.parametrize(("wish", "found"), [({"storage": "nfs"}, "disk-has-clones"), ({"node": "pve2"}, "has-clones")])
def test_a_clone_that_is_not_listed_still_holds_its_template(wish, found, check):
    lab = family()
    result = task(lab, "guest_layout", layouts={"9000": wish, "100": {"storage": "nfs"}}, check=check)
    assert found in [item["id"] for item in result["guests"]["9000"]["findings"]]
    assert not result["guests"]["100"].get("failed") and storage_of(lab, 9000) == "tank"


# ---------------------------------------------------------------- partners that share our HA rule


def partners(vmids=(100, 101), **job):
    replicated = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "replicate": {"pve2": job}, "ha": True}
    lab = cluster(dict.fromkeys(vmids, replicated))
    sids = {"resources": ",".join(f"vm:{vmid}" for vmid in vmids)}
    ours = {"rule": "replicas-pve1-pve2", "type": "node-affinity", "nodes": "pve1,pve2", "strict": 1}
    lab.post("/cluster/ha/rules", ours | sids)
    lab.post("/cluster/ha/rules", {"rule": "pair", "type": "resource-affinity", "affinity": "positive"} | sids)
    lab.advance(60)
    return lab


@pytest.mark.parametrize("vmids", [(100, 101), (100, 101, 102)])
def test_partners_replace_their_only_replica(vmids):
    lab = partners(vmids, schedule="*/5", rate=50)
    in_one_run(lab, {str(vmid): {} for vmid in vmids}, replicas=["pve3"])
    assert replicas(lab) == {(vmid, "pve3") for vmid in vmids}
    assert {(job["schedule"], job["rate"]) for job in lab.get("/cluster/replication")} == {("*/5", 50)}
    assert running(kill(lab, seconds=600)) == [(vmid, "pve3") for vmid in vmids]


def test_partners_replace_the_replica_on_a_dead_node():
    lab = kill(partners(), "pve2")
    in_one_run(lab, {"100": {}, "101": {}}, replicas=["pve3"])
    assert replicas(lab) >= {(100, "pve3"), (101, "pve3")}


@pytest.mark.parametrize("writes", range(1, 12))
@pytest.mark.many_cases
def test_partners_have_their_failover_after_each_write(writes):
    lab = partners()
    request, left = lab.request, [writes]

    def dying(method, *given, **named):
        if left[0] <= 0:
            raise Killed
        left[0] -= method != "GET"
        return request(method, *given, **named)

    with mock.patch.object(lab, "request", dying), suppress(Killed):
        task(lab, "guest_layout", layouts={"100": {}, "101": {}}, replicas=["pve3"])
    (_first, node), second = running(kill(lab, seconds=600))
    assert second == (101, node)


def test_if_the_copy_of_one_partner_fails_both_keep_their_old_replica():
    lab = partners()
    second_job = {"path": "^/cluster/replication$", "method": "POST", "nth": 2}
    with failing(lab, {"match": second_job, "effect": {"status": 500}}):
        fails(lab, "guest_layout", layouts={"100": {}, "101": {}}, replicas=["pve3"])
    assert running(kill(lab, seconds=600)) == [(100, "pve2"), (101, "pve2")]


@pytest.mark.parametrize(
    ("options", "node", "replica"),
    [
        ({"layouts": {"100": {}}, "replicas": ["pve3"]}, "pve1", "pve3"),
        ({"guest": "100", "replicas": ["pve3"]}, "pve1", "pve3"),
        ({"guest": "100", "node": "pve3", "replicas": ["pve1"]}, "pve3", "pve1"),
    ],
)
def test_the_advice_for_a_partner_alone_works(options, node, replica):
    lab = partners()
    before = take_stock(lab.cluster)
    advice = re.search(r"layouts: \{.*\}", fails(lab, "guest_layout", **options))[0]
    assert take_stock(lab.cluster) == before and replicas(lab) == {(100, "pve2"), (101, "pve2")}
    succeeds(lab, "guest_layout", **yaml.safe_load(advice))
    assert running(lab) == [(100, node), (101, node)] and replicas(lab) == {(100, replica), (101, replica)}
