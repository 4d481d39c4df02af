# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""During a layout, HA may only choose nodes that have all disks, and has one as soon as a copy allows that."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.layout.rule import GuestRule
from pve_lab.guests.drives import drives
from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import bring_back, job_states, kill, running
from tests.helpers.wire import scratch
from tests.integration.layout import many

pytestmark = pytest.mark.plain_cluster("disks", "links", "limits", "versions")

LONG = {"size": "200G", "used": "200G"}
BOTH = pytest.mark.parametrize("source", ["nfs", "tank"])
MOVE = {"guest": "100", "disk": ["all"], "storage": "fast"}
WISH = {"guest": "100", "storage": "fast", "replicas": ["pve2"]}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(source, jobs=None, nodes=("pve1", "pve2"), size=LONG, release=9.2, first_size=None):
    """Return an HA-managed VM with two disks. On ZFS, it has replicas, and our rule with these nodes."""
    pool = {"type": "zfspool", "sparse": True, "size": "2T"}
    nfs = {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images", "size": "8T"}
    disk = {"storage": source, **size}
    guest = {"node": "pve1", "memory": "1G", "ha": True, "disks": {"scsi0": disk | (first_size or {}), "scsi1": disk}}
    ha = {"settled": True}
    if source == "tank":
        guest["replicate"] = jobs or {"pve2": {}}
        name = "-".join(["replicas", *(node.partition(":")[0] for node in nodes)])
        if release < 9:
            ha["groups"] = {name: {"nodes": [*nodes], "restricted": True}}
            guest["ha"] = {"group": name}
        else:
            ha["rules"] = {name: {"type": "node-affinity", "resources": ["vm:100"], "nodes": [*nodes], "strict": True}}
    storages = {"tank": pool | {"pool": "tank"}, "fast": pool | {"pool": "fast"}, "nfs": nfs}
    described = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"release": release}, "storages": storages}
    lab = Lab.from_dict(described | {"guests": {100: guest}, "ha": ha})
    lab.advance(90)
    return lab


def volumes(lab):
    return [drive.volid for drive in drives(lab.cluster.config(lab.cluster.guest(100)).current, "qemu")]


def arrived(lab):
    return sum(volid.startswith("fast:") for volid in volumes(lab))


def is_complete_on(lab, node):
    return all(lab.cluster.storages.find(volid, node) for volid in volumes(lab))


def rule(lab):
    (found,) = [row for row in lab.get("/cluster/ha/rules") if "vm:100" in row["resources"]]
    return found["nodes"]


def dies(lab, is_due, after_s=20):
    """Let pve1 lose power some seconds after a condition has become true."""

    def watch():
        while not is_due():
            yield lab.engine.env.timeout(1)
        yield lab.engine.env.timeout(after_s)
        lab.cluster.power_off(lab.cluster.nodes["pve1"])

    lab.engine.spawn(watch())


def killed_at(lab, is_last, module="guest_layout", **options):
    """Run a task on another machine, until it has sent the first request for which a function is true."""
    send = lab.request

    def request(method, path, params=None, **more):
        answer = send(method, path, params, **more)
        if method != "GET" and is_last(path, params or {}):
            raise Killed
        return answer

    elsewhere = mock.patch("socket.gethostname", lambda: "job-1")
    with mock.patch.object(lab, "request", request), elsewhere, scratch(), pytest.raises(Killed):
        task(lab, module, **options)


@BOTH
@pytest.mark.parametrize("disks", [0, 1, 2])
def test_the_guest_fails_over_before_the_first_disk_arrives_and_after_each_copy(source, disks):
    lab = cluster(source)
    dies(lab, lambda: arrived(lab) == disks and is_complete_on(lab, "pve2"))
    task(lab, "guest_layout", **WISH)
    lab.advance(600)
    assert arrived(lab) == disks and [node for _vmid, node in running(lab)] in (["pve2"], ["pve3"])


def test_a_move_says_that_its_guest_has_failed_over():
    lab = cluster("nfs")
    dies(lab, lambda: True)

    def returns():
        yield lab.engine.env.timeout(200)
        lab.cluster.power_on(lab.cluster.nodes["pve1"])

    lab.engine.spawn(returns())
    lab.first_node = "pve2"
    assert "has left pve1, as after a failover" in fails(lab, "guest_layout", **WISH)


@BOTH
@pytest.mark.parametrize("disks", [1, 2])
def test_the_guest_waits_for_its_node_while_no_replica_has_a_disk(source, disks):
    lab = cluster(source)
    dies(lab, lambda: arrived(lab) == disks)
    task(lab, "guest_layout", **WISH)
    lab.advance(600)
    bring_back(lab, seconds=400)
    assert running(lab) == [(100, "pve1")]
    succeeds(lab, "guest_layout", **WISH)
    assert rule(lab) == "pve1,pve2" and is_complete_on(lab, "pve2")


def test_the_first_of_two_new_replicas_joins_at_once():
    lab = cluster("nfs")
    dies(lab, lambda: arrived(lab) == 1 and is_complete_on(lab, "pve2"))
    task(lab, "guest_layout", **WISH | {"replicas": ["pve2", "pve3"]})
    lab.advance(600)
    assert not is_complete_on(lab, "pve3") and running(lab) == [(100, "pve2")]


@pytest.mark.parametrize("module", ["guest_layout", "move_disk"])
def test_a_slow_weekly_job_does_not_hold_up_the_good_copy(module):
    lab = cluster("tank", {"pve3": {"schedule": "sat 03:00", "last_sync": "2d", "rate": 50}, "pve2": {}})
    dies(lab, lambda: arrived(lab) == 1, after_s=900)
    options = {"replicas": ["pve2", "pve3"]} if module == "guest_layout" else {"disk": ["all"], "delete": True}
    task(lab, module, guest="100", storage="fast", **options)
    lab.advance(600)
    assert running(lab) == [(100, "pve2")]


def with_slow_frequent_job():
    """Return a lab with a fast weekly job to pve3, whose VM's node dies ten minutes after its first disk has moved."""
    weekly = {"schedule": "sat 03:00", "last_sync": "2d"}
    lab = cluster("tank", {"pve3": weekly, "pve2": {"schedule": "*/30", "rate": 50}}, nodes=("pve1", "pve2", "pve3"))
    dies(lab, lambda: arrived(lab) == 1, after_s=600)
    return lab


def test_the_fast_copy_goes_first_where_ha_may_choose_either_node():
    lab = with_slow_frequent_job()
    task(lab, "move_disk", guest="100", storage="fast", disk=["all"], delete=True)
    assert is_complete_on(lab, "pve3")


def test_an_interrupted_layout_does_not_leave_ha_with_the_weekly_replica_alone():
    lab = with_slow_frequent_job()
    task(lab, "guest_layout", **WISH | {"replicas": ["pve2", "pve3"]})
    lab.first_node = "pve2"
    assert rule(lab) == "pve1"


def test_a_second_run_that_only_moves_the_cloud_init_drive_has_the_other_disks_copied():
    lab = cluster("tank", {"pve2": {"schedule": "sat 03:00"}}, size={"size": "4G"})
    lab.post("/nodes/pve1/qemu/100/config", {"ide2": "tank:cloudinit"})
    lab.advance(10)
    options = {"guest": "100", "disk": ["all"], "storage": "fast", "allow_stop": True}
    killed_at(lab, lambda _path, params: params.get("disk") == "scsi1", "move_disk", **options)
    lab.advance(20)
    succeeds(lab, "move_disk", **options)
    assert all(lab.cluster.storages.find(volid, "pve2") for volid in volumes(lab) if "cloudinit" not in volid)


def test_a_move_of_disks_without_replica_awaits_no_job():
    lab = cluster("tank", {"pve2": {"rate": 1, "last_sync": "never"}})
    lab.post("/nodes/pve1/qemu/100/config", {"scsi2": "nfs:1", "scsi3": "fast:1,replicate=0"})
    lab.advance(10)
    began = lab.now
    succeeds(lab, "move_disk", guest="100", disk=["scsi2", "scsi3"], storage="nfs", delete=True)
    assert lab.now - began < 60


def test_a_job_that_has_never_run_does_not_send_a_disk_before_and_after_its_move():
    job = {"rate": 100, "last_sync": "never", "disable": True}
    lab = cluster("tank", {"pve2": job}, first_size={"size": "4G", "used": "4G"})
    lab.put("/cluster/replication/100-0", {"delete": "disable"})
    began = lab.now
    succeeds(lab, "move_disk", guest="100", disk=["all"], storage="fast", delete=True)
    both_disks_s = 204 * 2**30 / 100e6
    assert is_complete_on(lab, "pve2") and lab.now - began < 1.4 * both_disks_s


@pytest.mark.parametrize("others", [{}, {"pve2": {}}], ids=["starts during a long move", "beside a replica"])
def test_a_new_job_does_not_cost_the_copy_between_two_moves(others):
    new = "pve3" if others else "pve2"
    first_size = {"size": "4G", "used": "4G"} if others else None
    lab = cluster("tank", others | {new: {"last_sync": "never", "disable": True}}, first_size=first_size)
    lab.put(f"/cluster/replication/100-{len(others)}", {"delete": "disable"})
    killed_at(lab, lambda _path, params: params.get("disk") == "scsi1", "move_disk", **MOVE | {"delete": True})
    assert arrived(lab) == 1 and is_complete_on(lab, "pve2")


def test_small_disks_share_one_copy():
    lab = cluster("tank", size={"size": "4G"})
    began = lab.now
    succeeds(lab, "guest_layout", **WISH)
    assert lab.now - began < 100


@BOTH
def test_the_plan_foretells_the_time_without_a_failover(source):
    lab, exposed = cluster(source, {"pve2": {"rate": 100}}), []

    def watch():
        while True:
            exposed.append(not is_complete_on(lab, "pve2"))
            yield lab.engine.env.timeout(1)

    foretold = sum(
        step["no_failover_s"] for step in succeeds(lab, "guest_layout", check=True, rate=100, **WISH)["steps"]
    )
    lab.engine.spawn(watch())
    succeeds(lab, "guest_layout", rate=100, **WISH)
    assert sum(exposed) == pytest.approx(foretold, rel=0.1)


@pytest.mark.parametrize("finisher", ["guest_layout", "replication_policy"])
def test_priorities_and_a_narrowed_rule_survive_a_kill_while_the_guest_is_on_one_node(finisher):
    lab = cluster("tank", {"pve2": {}, "pve3": {}}, nodes=("pve1", "pve2", "pve3"), size={"size": "4G"})
    lab.put("/cluster/ha/rules/replicas-pve1-pve2-pve3", {"type": "node-affinity", "nodes": "pve1:2,pve2:1"})
    wish = WISH | {"replicas": ["pve2", "pve3"]}
    killed_at(lab, lambda path, _params: path.endswith("schedule_now"), **wish)
    assert rule(lab) == "pve1:2"
    assert "which widens the rule" in fails(lab, "drain", node="pve1")
    assert [found["id"] for found in succeeds(lab, "status_info")["left_behind"]] == ["ha-failover-lost"]
    options = (
        wish if finisher == "guest_layout" else {"rules": [{"replicas": ["pve1", "pve2", "pve3"]}], "ha": "create"}
    )
    for _run in range(2):
        succeeds(lab, finisher, **options)
        assert rule(lab) == "pve1:2,pve2:1" and is_complete_on(lab, "pve2")
        lab.advance(1000)


def test_a_group_of_8_4_gets_its_guest_back():
    lab = cluster("tank", size={"size": "4G"}, release=8.4)
    succeeds(lab, "guest_layout", **WISH)
    assert [row["group"] for row in lab.get("/cluster/ha/groups")] == ["replicas-pve1-pve2"]
    assert lab.get("/cluster/ha/resources/vm:100")["group"] == "replicas-pve1-pve2"


def test_a_token_that_may_not_write_rules_still_changes_pools():
    lab = cluster("tank")
    succeeds(lab, "guest_layout", features=["everyday"], **WISH)
    assert arrived(lab) == 2 and rule(lab) == "pve1,pve2"


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("guest_layout", WISH),
        ("move_disk", {"guest": "100", "disk": ["all"], "storage": "fast", "delete": True}),
        ("drain_storage", {"storage": "tank", "targets": ["fast"]}),
    ],
)
def test_a_task_that_is_launched_again_at_once_ends_the_pause(module, options):
    lab = cluster("tank", size={"size": "8G", "used": "8G"})
    killed_at(lab, lambda _path, params: params.get("disk") == "scsi1", module, **options)
    assert job_states(lab) == {"100-0": ("pve2", "disabled")}
    began = lab.now
    succeeds(lab, module, **options)
    assert job_states(lab) == {"100-0": ("pve2", "enabled")} and is_complete_on(lab, "pve2")
    assert lab.now - began < 300


def test_no_rule_is_written_that_excludes_the_node_to_which_the_guest_has_gone():
    lab = cluster("tank", size={"size": "4G"})
    send = lab.request

    def request(method, path, params=None, **more):
        if (method, path) == ("POST", "/cluster/replication"):
            send("POST", "/cluster/ha/resources/vm:100/migrate", {"node": "pve2"})
        return send(method, path, params, **more)

    with mock.patch.object(lab, "request", request):
        fails(lab, "guest_layout", guest="100", node="pve1", replicas=["pve3"])
    lab.advance(300)
    assert running(lab) == [(100, "pve2")]


def test_a_rule_that_names_a_node_without_a_new_disk_loses_it_until_the_copy():
    lab = cluster("tank", {"pve2": {"schedule": "sat 03:00", "rate": 1}}, size={"size": "4G"})
    lab.post("/nodes/pve1/qemu/100/config", {"scsi2": "tank:4"})
    lab.advance(10)
    killed_at(lab, lambda path, _params: path.endswith("schedule_now"), guest="100", replicas=["pve2"])
    bring_back(kill(lab, seconds=600), seconds=400)
    assert running(lab) == [(100, "pve1")]


@pytest.mark.parametrize("node", ["pve1", "pve2"])
def test_a_replica_returns_to_the_rule_although_its_copy_was_already_running(node):
    lab = cluster("tank", {"pve2": {"rate": 50, "last_sync": "never"}}, size={"size": "20G", "used": "20G"})
    assert lab.get("/nodes/pve1/replication")[0]["pid"]
    succeeds(lab, "guest_layout", guest="100", node=node, replicas=["pve1", "pve2"])
    assert rule(lab) == "pve1,pve2" and running(lab) == [(100, node)]


@pytest.mark.parametrize("wish", [WISH, {"guest": "100", "storage": "fast"}])
def test_a_rule_that_a_person_has_narrowed_to_one_node_stays_so_and_stops_waiting(wish):
    lab = cluster("tank", size={"size": "4G"})
    narrowed = {"type": "node-affinity", "nodes": "pve1", "comment": "nodes that hold the replicas: pve1, pve2"}
    lab.put("/cluster/ha/rules/replicas-pve1-pve2", narrowed)
    succeeds(lab, "guest_layout", **wish)
    assert not succeeds(lab, "status_info")["left_behind"]
    succeeds(lab, "replication_policy", rules=[{"replicas": ["pve1", "pve2"]}], ha="create")
    assert rule(lab) == "pve1"


def test_a_move_pauses_its_job_again_if_another_task_has_taken_it_for_dead():
    disks = {"rootfs": "tank:8G", "mp0": "tank:60G,mp=/a", "mp1": "tank:60G,mp=/b"}
    lab = many.cluster({100: {"node": "pve1", "type": "ct", "replicate": {"pve2": {"schedule": "*/1"}}, **disks}})
    send = lab.request

    def request(method, path, params=None, **more):
        answer = send(method, path, params, **more)
        if path.endswith("/shutdown"):
            with scratch(), mock.patch("socket.gethostname", lambda: "job-2"):
                assert succeeds(lab, "drain_storage", storage="nfs", targets=["fast"])["changed"]
        return answer

    with mock.patch.object(lab, "request", request):
        succeeds(lab, "move_disk", guest="100", disk=["all"], storage="fast", delete=True, allow_stop=True)
    lab.advance(3600)
    assert job_states(lab) == {"100-0": ("pve2", "enabled")} and len(lab.cluster.storages.volumes("fast", "pve2")) == 3


def test_the_advice_after_a_failover_is_not_repeated_by_the_task_that_follows_it():
    lab = kill(cluster("tank", size={"size": "4G"}), seconds=400)
    job = {"guest": "100", "target": "pve1", "features": ["everyday"], "shells": False}
    assert "enabled=false" in str(succeeds(lab, "replication_job", **job)["warnings"])
    assert "enabled=false" not in str(succeeds(lab, "replication_job", **job, enabled=False)["warnings"])
    assert job_states(lab) == {"100-0": ("pve1", "disabled")}


@pytest.mark.parametrize("module", ["replication_policy", "apply"])
def test_a_rule_gains_no_node_while_the_state_of_its_job_is_unknown(module):
    lab = cluster("tank", {"pve2": {"rate": 1, "last_sync": "never"}}, nodes=("pve1",))
    kill(lab, seconds=60).first_node = "pve2"
    rules = [{"replicas": ["pve1", "pve2"], "rate": 1}]
    options = {"rules": rules, "ha": "create"}
    task(
        lab,
        module,
        **{"wanted": {"replication_rules": rules, "replication_ha": "create"}} if module == "apply" else options,
    )
    assert rule(lab) == "pve1"


def test_a_copy_that_does_not_start_after_the_time_in_the_rule_is_made_again():
    lab = cluster("tank", size={"size": "4G"})
    read_time = GuestRule._read_time
    with mock.patch.object(GuestRule, "_read_time", lambda *given: read_time(*given) + 60):
        succeeds(lab, "guest_layout", **WISH)
    assert rule(lab) == "pve1,pve2"


def whose_replica_dies_soon():
    lab = cluster("tank", size={"size": "40G", "used": "40G"})

    def dies_soon():
        yield lab.engine.env.timeout(10)
        lab.cluster.power_off(lab.cluster.nodes["pve2"])

    lab.engine.spawn(dies_soon())
    return lab


def test_a_layout_says_that_a_wanted_replica_is_offline():
    message = fails(whose_replica_dies_soon(), "guest_layout", **WISH)
    assert "when pve2 is back online" in message and "HA cannot recover 100 vm100" in message


def test_a_layout_goes_on_if_the_replica_that_is_to_go_dies_during_the_move():
    lab = whose_replica_dies_soon()
    succeeds(lab, "guest_layout", **WISH | {"replicas": ["pve3"]})
    assert rule(lab) == "pve1,pve3" and is_complete_on(lab, "pve3")
