# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``layouts``: the entries, one plan for all guests, and their work side by side."""

from unittest import mock

import pytest

from pve_lab.rehearsal.loss import take_stock
from tests.helpers.by_token import failing, fails, succeeds, task
from tests.helpers.ha_rules import places, tasks
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import job_states, kill, running
from tests.helpers.wire import scratch
from tests.integration.layout.many import CT, VM, cluster

pytestmark = pytest.mark.plain_cluster("disks")

LARGE = VM | {"memory": "40G", "memory_used": "38G"}
TWO = {100: VM | {"name": "web", "node": "pve1"}, 101: VM | {"name": "db", "node": "pve2"}}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def storages(lab, vmid):
    config = lab.cluster.config(lab.cluster.guest(vmid)).current
    return {key: config[key].partition(":")[0] for key in ("scsi0", "scsi1", "rootfs", "mp0", "mp1") if key in config}


def failed(result):
    return [name for name, row in result["guests"].items() if row.get("failed")]


# ---------------------------------------------------------------- entries


def test_an_entry_overrides_the_options_beside_it_and_is_spelled_like_them():
    lab = cluster(TWO | {102: VM | {"node": "pve1"}})
    layouts = {"WEB": {"node": "PVE3", "replicas": "pve1"}, 101: {"storage": {"SCSI0": "Fast"}}}
    result = succeeds(lab, "guest_layout", layouts=layouts, storage="tank")
    assert [storages(lab, vmid)["scsi0"] for vmid in (100, 101, 102)] == ["tank", "fast", "nfs"]
    assert places(lab)[100] == "pve3" and job_states(lab) == {"100-0": ("pve1", "enabled")}
    assert [row["node"] for row in result["guests"].values()] == ["pve3", "pve2"]
    assert not succeeds(lab, "guest_layout", layouts=layouts, storage="tank")["changed"]


@pytest.mark.parametrize(
    ("entry", "says"),
    [
        ({"db": {"replicas": None}}, "replicas"),
        ({"db": {"nod": "pve1"}}, "nod"),
        ({"db": {"rate": "fast"}}, "layouts: db"),
        ({"db": {"storage": {"scsi0": None}}}, "scsi0"),
        ({"db": "pve1"}, "db"),
        ({"100": {"node": "pve2"}}, "twice"),
    ],
)
def test_a_wrong_entry_is_refused_before_any_change(entry, says):
    lab = cluster(TWO)
    assert says in fails(lab, "guest_layout", layouts={"web": {"node": "pve3"}} | entry)
    assert places(lab) == {100: "pve1", 101: "pve2"}


ENDLESS = "9" * 5000


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("guest_layout", {"layouts": {ENDLESS: {}}}),
        ("guest_layout", {"guest": ENDLESS}),
        (
            "guest_layout",
            {"guest": "web", "node": "pve2", "placement": [{"name": "a", "guests": [100, ENDLESS], "keep": "apart"}]},
        ),
        ("migrate", {"guest": ENDLESS, "target": "pve2"}),
        ("move_disk", {"guest": ENDLESS, "disk": "scsi0", "storage": "tank"}),
        ("cluster_info", {"guests": {"vmids": [ENDLESS]}}),
    ],
)
def test_an_endless_vmid_is_refused_in_one_sentence(module, options):
    result = task(cluster(TWO), module, **options)
    assert result["failure"]["kind"] == "invalid" and "more than 100 digits" in result["msg"]
    assert len(result["msg"]) < 100


def test_only_the_first_of_many_unknown_names_get_a_suggestion():
    rows = task(cluster(TWO), "guest_layout", layouts={f"web{number}": {} for number in range(25)})["guests"]
    assert all(row["failed"] for row in rows.values())
    assert "Did you mean web?" in rows["web0"]["msg"] and "Did you mean" not in rows["web24"]["msg"]


@pytest.mark.parametrize("check", [True, False])
def test_a_listed_neighbour_that_uses_a_volume_keeps_its_guest_in_place(check):
    lab = cluster({vmid: VM | {"node": "pve1", "disk": "tank:1G"} for vmid in (100, 101)})
    lab.put("/nodes/pve1/qemu/101/config", {"scsi1": "tank:vm-100-disk-0"})
    result = task(lab, "guest_layout", layouts={"100": {"node": "pve2"}, "101": {}}, check=check)
    assert "volume-in-use" in [found["id"] for found in result["guests"]["100"]["findings"]]
    assert places(lab)[100] == "pve1"


@pytest.mark.parametrize("check", [True, False])
def test_a_limit_that_ha_ignores_is_said_once_for_its_guests(check):
    lab = cluster({vmid: VM | {"node": "pve1", "ha": vmid != 102} for vmid in (100, 101, 102)})
    layouts = {"100": {}, "101": {}, "102": {}}
    (warning,) = succeeds(lab, "guest_layout", layouts=layouts, node="pve2", bwlimit="50M", check=check)["warnings"]
    assert "100 vm100 without bwlimit" in warning and "101" in warning and "102" not in warning


def test_a_container_restarts_once_for_volumes_on_two_storages():
    volumes = {"rootfs": "nfs:1G", "mp0": "nfs:1G", "mp1": "nfs:1G"}
    lab = cluster({200: {"type": "ct", "node": "pve1", "disks": volumes}})
    succeeds(lab, "guest_layout", guest="200", storage={"rootfs": "fast", "mp0": "tank"}, allow_stop=True)
    assert storages(lab, 200) == {"rootfs": "fast", "mp0": "tank", "mp1": "nfs"}
    assert len(tasks(lab, "vzshutdown")) == 1 and running(lab) == [(200, "pve1")]


# ---------------------------------------------------------------- one plan


def test_of_two_guests_that_each_fit_alone_the_plan_and_the_run_refuse_the_second():
    lab = cluster({100: LARGE | {"node": "pve1"}, 101: LARGE | {"node": "pve2"}})
    before, wish = take_stock(lab.cluster), {"layouts": {"100": {}, "101": {}}, "node": "pve3"}
    assert failed(task(lab, "guest_layout", **wish, check=True)) == ["101"]
    assert take_stock(lab.cluster) == before
    assert failed(task(lab, "guest_layout", **wish)) == ["101"]
    assert places(lab) == {100: "pve3", 101: "pve2"}


def test_a_guest_goes_after_the_one_whose_room_it_needs():
    lab = cluster({100: LARGE | {"node": "pve1"}, 101: LARGE | {"node": "pve2"}})
    succeeds(lab, "guest_layout", layouts={"100": {"node": "pve2"}, "101": {"node": "pve3"}})
    assert running(lab) == [(100, "pve2"), (101, "pve3")]


@pytest.mark.parametrize(("guest", "then"), [(LARGE, ["pve2", "pve1"]), (LARGE | CT, ["pve1", "pve2"])])
def test_for_a_swap_only_a_guest_that_migrates_live_waits_on_a_third_node(guest, then):
    lab = cluster({100: guest | {"node": "pve1"}, 101: guest | {"node": "pve2"}})
    task(lab, "guest_layout", layouts={"100": {"node": "pve2"}, "101": {"node": "pve1"}})
    assert [node for _vmid, node in running(lab)] == then


def test_a_refusal_names_the_refused_guest_that_was_to_make_room():
    replicated = LARGE | {"node": "pve2", "disk": "tank:1G", "replicate": ["pve1"]}
    lab = cluster({100: LARGE | {"node": "pve1"}, 101: replicated})
    result = task(lab, "guest_layout", layouts={"100": {"node": "pve2"}, "101": {"node": "pve1", "replicas": ["pve1"]}})
    assert "take 101 vm101 off pve2, but that is refused too" in result["guests"]["100"]["msg"]


def test_a_guest_that_is_not_listed_is_not_taken_along():
    lab = cluster({100: VM | {"node": "pve1", "ha": True}, 101: VM | {"node": "pve1", "ha": True}})
    pair = {"rule": "pair", "type": "resource-affinity", "affinity": "positive", "resources": "vm:100,vm:101"}
    lab.post("/cluster/ha/rules", pair)
    assert "together with 101" in fails(lab, "guest_layout", layouts={"100": {}}, node="pve2")
    assert set(places(lab).values()) == {"pve1"}
    succeeds(lab, "guest_layout", layouts={"100": {}, "101": {}}, node="pve2")
    assert set(places(lab).values()) == {"pve2"}


def test_a_dead_node_is_said_once_and_the_other_guests_go_on():
    lab = kill(cluster({vmid: VM | {"node": "pve2" if vmid == 103 else "pve1"} for vmid in range(100, 104)}))
    result = task(lab, "guest_layout", layouts={str(vmid): {} for vmid in range(100, 104)}, node="pve3")
    _head, cause = result["msg"].splitlines()
    assert failed(result) == ["100", "101", "102"] and all(vmid in cause for vmid in failed(result))
    assert running(lab) == [(103, "pve3")]


def test_guests_that_are_off_and_in_place_stay_off():
    lab = cluster({vmid: VM | {"node": "pve1", "running": False} for vmid in (100, 101)})
    assert not succeeds(lab, "guest_layout", layouts={"100": {}, "101": {}}, node="pve1")["changed"]
    assert not running(lab)


# ---------------------------------------------------------------- side by side

FOUR = {100 + number: VM | {"node": f"pve{number + 1}", "ha": True} for number in range(4)}
TO_ZFS = {"layouts": {str(100 + number): {"replicas": [f"pve{(number + 1) % 4 + 1}"]} for number in range(4)}}


@pytest.mark.many_cases
def test_guests_of_different_nodes_overlap_and_the_plan_knows_their_data():
    lab = cluster(FOUR, nodes=4)
    plan = succeeds(lab, "guest_layout", **TO_ZFS, storage="tank", check=True)
    succeeds(lab, "guest_layout", **TO_ZFS, storage="tank")
    first, second, *_others = sorted(tasks(lab, "qmmove"), key=lambda move: move.starttime)
    assert second.starttime < first.endtime and len(job_states(lab)) == 4
    assert plan["total"]["bytes"] == sum(step["bytes"] for row in plan["guests"].values() for step in row["steps"]) > 0


@pytest.mark.parametrize("writes", range(1, 16, 2))
@pytest.mark.many_cases
def test_after_a_kill_the_same_task_finishes_all(writes):
    lab = cluster(FOUR, nodes=4)
    request, left = lab.request, [writes]

    def dying(method, *given, **named):
        if left[0] <= 0:
            raise Killed
        left[0] -= method != "GET"
        return request(method, *given, **named)

    with mock.patch.object(lab, "request", dying), pytest.raises(Killed):
        task(lab, "guest_layout", **TO_ZFS, storage="tank")
    succeeds(lab, "guest_layout", **TO_ZFS, storage="tank")
    assert running(kill(lab, seconds=600)) == [(100, "pve2"), (101, "pve2"), (102, "pve3"), (103, "pve4")]


def test_after_a_guest_has_stayed_off_no_other_is_shut_down():
    lab = cluster({200: CT | {"node": "pve1"}, 201: CT | {"node": "pve2"}})
    with failing(lab, {"task": "vzstart", "effect": {"fail": "no such device"}}):
        result = task(lab, "guest_layout", layouts={"200": {}, "201": {}}, storage="fast", allow_stop=True)
    assert failed(result) == ["200", "201"] and running(lab) == [(201, "pve2")]


def test_after_a_guest_has_lost_its_failover_no_other_gives_up_its_own():
    lab = cluster({vmid: VM | {"node": "pve1", "ha": True} for vmid in (100, 101)})
    with failing(lab, {"task": "replicate", "phase": "disks", "effect": {"fail": "out of space"}}):
        fails(lab, "guest_layout", layouts={"100": {}, "101": {}}, storage="tank", replicas=["pve2"])
    assert storages(lab, 101) == {"scsi0": "nfs"}


def test_a_command_at_the_end_of_a_refusal_stays_alone_on_its_line():
    lab = cluster(TWO)
    succeeds(lab, "drain", node="pve1")
    *_lines, command, last = fails(lab, "guest_layout", layouts={"web": {"node": "pve1"}}).splitlines()
    assert "ansible-playbook" in command and last == "Nothing was changed."


def test_a_node_that_does_not_answer_is_said_once():
    lab = cluster({vmid: VM | {"node": "pve2"} for vmid in (100, 101)})
    with failing(lab, {"match": {"path": "/config$"}, "effect": {"status": 595, "reason": "Connection refused"}}):
        _head, cause = fails(lab, "guest_layout", layouts={"100": {}, "101": {}}).splitlines()
    assert "The same holds for 101" in cause
