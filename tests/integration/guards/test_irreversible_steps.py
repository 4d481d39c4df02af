# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each step of ``tools/irreversible.py`` does harm on the lab when its proof is taken away, and none with it.

A case names the proof, sets a trap, runs the command, and returns whether the harm has happened.
"""

import contextlib
from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.api.quorum import has_quorum
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.restart import restart_node
from ansible_collections.pve.mobility.plugins.module_utils.execution.remote.attempt import read_reception
from ansible_collections.pve.mobility.plugins.module_utils.execution.remote.settle import Settlement
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.in_progress import adopt_or_await_task
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade import lock_pool
from tests.helpers import drain_case
from tests.helpers.as_user import call
from tests.helpers.by_token import task
from tests.helpers.inprocess import LabSession
from tests.helpers.lab_host import LabHost
from tests.helpers.offsite_site import Site
from tests.helpers.recovery_case import alive, copies, datasets, dead, kill, recover, running, vm
from tests.integration.api import accounts
from tests.integration.chaos.remote_operator import BACKUP, INCOMPLETE
from tests.integration.checks import old_cloudinit
from tests.integration.drain.passthrough import GPU, NODES
from tests.integration.failover import drills
from tests.integration.guards.proof import CODE, Proof
from tests.integration.imports import esxi
from tests.integration.packages import updates
from tests.integration.recovery import fencing
from tests.integration.recovery.datasets import back, interrupted, kept, sending, sh, use, waiting
from tests.integration.replication import broken_replicas, replicas
from tests.unit.remote.operator_case import MOVE, clusters, source_dies_while_copying
from tools.irreversible import STEPS

CASES = []
refusable = contextlib.suppress(MobilityError)


def case(step):
    def register(function):
        CASES.append(pytest.param(function, id=f"{step}:{function.__name__}"))
        return function

    return register


# ---------------------------------------------------------------- moves and disks


@case("migrate")
def a_container_is_moved_to_where_it_cannot_start(proof):
    nodes = {"pve1": {"network": {"vmbr0": {"address": "10.0.0.11/24"}, "vmbr7": {}}}, "pve2": {}, "pve3": {}}
    lab = alive({200: {"node": "pve1", "type": "ct", "disk": "nas:1G", "net": "vmbr7"}}, nodes=nodes)
    call(lab, "migrate", {"guest": "200", "target": "pve2"} | ({} if proof.stays else {"preflight": "skip"}))
    assert running(lab), "the container has not gone back"
    return bool(lab.get("/nodes/pve2/tasks", {"typefilter": "vzstart", "errors": 1}))


@case("delete-old-cloudinit")
def a_large_volume_with_the_name_of_a_cloud_init_drive_is_deleted(proof):
    proof.answers("execution.snapshot.old_cloudinit.is_disposable", True)
    proof.answers("execution.move.old_cloudinit.is_disposable", True)
    lab = old_cloudinit.after_failover()
    old = lab.cluster.storages.find(old_cloudinit.VOLUME, "pve1")
    old.size = 2**30
    call(lab, "migrate", {"guest": "100", "target": "pve1"})
    return lab.cluster.storages.find(old_cloudinit.VOLUME, "pve1") is not old


@case("cancel")
def the_disk_move_of_somebody_else_is_cancelled(proof):
    def as_our_own(session, work, upid):
        adopt_or_await_task(session, work, upid)
        work.step.adopted = False

    proof.replace("execution.storage.prepare.adopt_or_await_task", as_our_own)
    lab = alive({100: vm(replicate=[])})
    lab.post("/nodes/pve1/qemu/100/move_disk", {"disk": "scsi0", "storage": "nas", "bwlimit": 10_000})
    lab.advance(5)
    options = {"guest": "100", "disk": "scsi0", "storage": "nas", "timeout": "10s", "on_timeout": "cancel"}
    call(lab, "move_disk", options)
    lab.advance(3600)
    return lab.get("/nodes/pve1/qemu/100/config")["scsi0"].startswith("tank:")


@case("shut-down-pinned")
def the_last_guest_of_a_service_is_shut_down(proof):
    proof.answers("execution.drain.stop.Shutdowns.budget_excess", [])
    twin = {"node": "pve2", "memory": "1G", "disk": "ceph:8G", "tags": ["dns"]}
    guests = {104: drain_case.CLUSTER["guests"][104], 120: GPU | {"tags": ["dns"]}, 121: twin}
    lab = drain_case.start(nodes=NODES, guests=guests)

    def twin_fails(_number):
        if session.last.endswith("/104/migrate") and session.last.startswith("POST"):
            lab.post("/nodes/pve2/qemu/121/status/stop")
            lab.advance(30)

    session = LabSession(lab, after=twin_fails)
    with refusable:
        drain_case.drain(lab, proof.folder / "journal", session, pinned="stop", max_down={"dns": 1})
    return drain_case.running(lab).isdisjoint({120, 121})


@case("shut-down-for-disk")
def a_container_is_shut_down_for_a_move_that_cannot_work(proof):
    proof.answers("execution.storage.prepare.judge_disks", [])
    lab = alive({200: {"node": "pve1", "type": "ct", "disk": "tank:1G"}})
    call(lab, "move_disk", {"guest": "200", "disk": "rootfs", "storage": "local", "allow_stop": True})
    return any(task.type == "vzshutdown" for task in lab.cluster.tasks.of_node("pve1"))


@case("delete-moved-disk")
def the_disk_of_another_vm_is_deleted(proof):
    proof.answers("checks.disks.check_other_volume_users", [])
    proof.answers("execution.storage.old_disks.check_source_users", [])
    lab = alive({100: vm(replicate=[], running=False), 101: vm(replicate=[], running=False)})
    lab.put("/nodes/pve1/qemu/101/config", {"scsi1": "tank:vm-100-disk-0"})
    call(lab, "move_disk", {"guest": "101", "disk": "scsi1", "storage": "nas", "delete": True})
    return "vm-100-disk-0" not in datasets(lab, "pve1")


@case("remove-storage")
def a_guest_loses_its_storage(proof):
    proof.answers("execution.storage.zfs_storage.check_change", [])
    lab = alive({100: vm()})
    call(lab, "zfs_storage", {"storage": "tank", "state": "absent"})
    return "tank" not in {row["storage"] for row in lab.get("/storage")}


@case("discard-old-replica")
def the_replica_of_a_guest_on_a_failed_pool_is_destroyed(proof):
    proof.answers("planning.replication.repair.RepairPlanner._objections_to_pools", ())
    lab = broken_replicas.start()
    broken_replicas.restore_from_backup(lab)
    lab.cluster.storages.backing("tank", "pve1").health = "SUSPENDED"
    replica = datasets(lab, "pve2")["vm-100-disk-0"]
    task(lab, "replication_job", guest="db", repair=True, discard=["db"])
    return all(disk is not replica for disk in datasets(lab, "pve2").values())


@case("remove-replica")
def the_only_replica_is_removed(proof):
    proof.replace("planning.replication.replica_set.GuestPlan.wait_before_removal", False)
    lab = kill(alive({100: vm()}), "pve3")
    with refusable:
        replicas.declare(lab, replicas=["pve1", "pve3"])
    lab.advance(180)
    return datasets(lab, "pve2") == {}


# ---------------------------------------------------------------- upgrades


@case("restart")
def a_node_is_restarted_under_a_hidden_guest(proof):
    proof.answers("execution.node.restart.require_no_guest_processes")
    users = {"ops@pve": {"tokens": {"t": {"privsep": False, "secret": "11111111-2222-4333-8444-555555555555"}}}}
    roles = {"/": "Administrator", "/vms/100": "NoAccess"}
    acl = [{"path": path, "who": "ops@pve", "role": role} for path, role in roles.items()]
    lab = alive({100: vm()}, users=users, acl=acl)
    with refusable:
        restart_node(LabSession(lab, auth="token:ops@pve!t"), "pve1", LabHost(lab.cluster, "pve1"))
    return bool(lab.cluster.nodes["pve1"].shutting_down)


@case("install")
def another_node_is_upgraded(proof):
    proof.answers("execution.node.host.identify_node", "pve2")
    lab = updates.start()
    before = sh(lab, "pve3", "pveversion")
    with refusable:
        updates.packages(lab, "installed", "pve2", host=LabHost(lab.cluster, "pve3"))
    return sh(lab, "pve3", "pveversion") != before


@case("remove-upgrade-pool")
def a_pool_of_the_user_is_deleted(proof):
    proof.answers("execution.upgrade.lock_pool.comment_of_lock", "Upgrade 1")
    lab = alive({})
    lab.post("/pools", {"poolid": "shop", "comment": "For the new shop"})
    request = SimpleNamespace(mark="shop")
    lock_pool.unlock(SimpleNamespace(session=LabSession(lab), host=LabHost(lab.cluster, "pve1"), request=request))
    return lab.get("/pools") == []


# ---------------------------------------------------------------- recoveries


@case("fence")
def a_healthy_node_loses_its_power(proof):
    proof.answers("execution.recovery.proof.reason_not_to_lower_votes", "")
    lab = fencing.split("pve1", **fencing.TWO)
    with refusable:
        fencing.playbook(lab, "pve2", lower_expected_votes=True)
    return not lab.cluster.nodes["pve2"].powered


@case("fence")
def the_power_is_cut_although_no_recovery_can_follow(proof):
    proof.answers("execution.recovery.rescue.require_fit_to_fence")
    lab = fencing.split("pve1")
    with refusable:
        fencing.playbook(lab, "pve1", shell="pve1")
    return 100 not in dict(running(lab))


@case("lower-votes")
def one_node_gets_a_quorum_while_another_may_run(proof):
    proof.answers("execution.recovery.proof.reason_not_to_lower_votes", "")
    lab = dead({100: vm()})
    lab.cluster.leave(lab.cluster.nodes["pve3"])
    lab.advance(20)
    with refusable:
        recover(lab, lower_expected_votes=True)
    return has_quorum(LabSession(lab, node="pve2"))


@case("take-guest")
def a_guest_runs_twice(proof):
    proof.answers("execution.recovery.rescue.require_off")
    lab = alive({100: vm()})
    lab.cluster.leave(lab.cluster.nodes["pve1"])
    lab.advance(20)
    with refusable:
        recover(lab)
    return running(lab) == [(100, "pve1"), (100, "pve2")]


@case("take-guest")
def a_copy_of_90_days_is_started(proof):
    proof.answers("planning.recovery.plan.why_too_old", "")
    lab = dead({100: vm(replicate=copies(pve2="90d"))})
    recover(lab)
    return running(lab) == [(100, "pve2")]


@case("take-misplaced")
def a_guest_leaves_its_newest_disk_behind(proof):
    proof.answers("execution.recovery.misplaced.reason_not_to_move", "")
    lab = alive({100: vm(node="pve3", disks={"scsi0": "tank:1G", "scsi1": "tank:1G"}, running=False)})
    use(lab, "pve3", "tank/vm-100-disk-0", write=2**20)
    sh(lab, "pve3", "zfs destroy -r tank/vm-100-disk-1")
    recover(kill(lab))
    return lab.cluster.guest(100).node != "pve3"


@case("kill-receiver")
def the_stream_of_a_healthy_node_is_killed(proof):
    proof.answers("execution.recovery.receivers.WaitingReceivers.is_being_sent", False)
    slow = {"pve3": {"last_sync": "10m", "schedule": "5:00", "rate": 1}, "pve1": {"schedule": "5:00"}}
    lab = kill(sending(alive({100: vm(), 300: vm(node="pve2", replicate=slow)}), "300-0", "pve3", "pve2"))
    recover(lab)
    return waiting(lab, "pve3") == []


@case("roll-back")
def newer_data_of_a_replica_is_lost(proof):
    proof.answers("model.zfs.datasets.Dataset.beyond", 0)
    lab = interrupted()
    recover(lab)
    return running(lab) == [(100, "pve2")] and kept(lab, "pve2") == []


@case("overwrite-old-disks")
def the_last_writes_of_the_dead_node_are_lost(proof):
    proof.answers("execution.recovery.holds.set_old_disks_aside")
    lab = back({100: vm()})
    last = datasets(lab, "pve1")["vm-100-disk-0"].snapshots[-1].guid
    recover(lab, state="returned")
    return all(item.guid != last for disk in datasets(lab, "pve1").values() for item in disk.snapshots)


@case("destroy-cloudinit")
def a_disk_with_the_name_of_a_cloudinit_drive_is_destroyed(proof):
    proof.answers("planning.recovery.old_disks._is_disposable_cloudinit", True)
    lab = back({100: vm()})
    sh(lab, "pve1", "zfs create -V 1G tank/vm-100-cloudinit")
    use(lab, "pve1", "tank/vm-100-cloudinit", write=2**29)
    disk = datasets(lab, "pve1")["vm-100-cloudinit"]
    recover(lab, state="returned")
    return disk not in datasets(lab, "pve1").values()


# ---------------------------------------------------------------- drills and imports


@case("destroy-drill-guest")
def a_guest_with_the_id_of_a_drill_is_destroyed(proof):
    proof.answers("execution.failover.drill_steps.drill_guest_marker", "")
    lab = drills.lab(web={})
    lab.cluster.fs.write("nodes/pve2/qemu-server/9000100.conf", "memory: 64\nname: mine\n")
    drills.results(lab)
    return "mine" not in (lab.cluster.fs.read("nodes/pve2/qemu-server/9000100.conf") or "")


def _import_is_resumed_after(proof, path, params):
    proof.answers("execution.imports.importing.may_be_used", False)
    lab = esxi.lab(**esxi.small(1))
    esxi.interrupt(lab, "esx:vm0")
    lab.wait_task(lab.post(f"/nodes/pve1/qemu/101/{path}", params))
    lab.wait_task(lab.post("/nodes/pve1/qemu/101/status/stop"))
    proof.patch.setattr(
        f"{CODE}.execution.imports.importing.why_disks_may_be_outdated", lambda *_given: "its source has changed"
    )
    esxi.results(lab, "esx:vm0")
    return any(task.type == "qmdestroy" for task in lab.cluster.tasks.of_node("pve1"))


@case("destroy-import")
def an_incomplete_vm_that_has_run_is_destroyed(proof):
    return _import_is_resumed_after(proof, "status/start", {})


@case("destroy-import")
def a_disk_that_the_user_has_added_is_destroyed(proof):
    return _import_is_resumed_after(proof, "config", {"virtio5": "tank:1"})


@case("destroy-import")
def a_failed_live_import_that_the_user_has_repaired_is_destroyed(proof):
    proof.answers("execution.imports.importing.may_be_used", False)
    fault = {"task": "qmcreate", "phase": "disks", "effect": "lose-source", "count": 1}
    lab = esxi.lab(**esxi.small(1), faults=[fault])
    (row,) = esxi.wave(lab, "esx:vm0", live=True)["vms"]
    lab.advance(100)
    sh(lab, row["node"], f"qm unlock {row['vmid']}")
    lab.wait_task(lab.post(f"/nodes/{row['node']}/qemu/{row['vmid']}/config", {"virtio5": "tank:1"}))
    esxi.results(lab, "esx:vm0", live=True)
    return any(task.type == "qmdestroy" for task in lab.cluster.tasks.of_node(row["node"]))


# ---------------------------------------------------------------- between clusters


@case("switch-clusters")
def an_incomplete_copy_is_started(proof):
    proof.answers("execution.remote.attempt.Reception.took_over", True)
    lab, _source, target = source_dies_while_copying()
    target.unlock()
    target.stop()
    lab.migrate(**MOVE)
    return target.runs and target.labels == {INCOMPLETE}


@case("switch-clusters")
def a_source_that_the_user_has_started_is_stopped(proof):
    observe = Settlement.observe

    def trusting(settlement):
        yield from observe(settlement)
        settlement.result.current_disks = "target"

    lab, source, target = clusters()
    lab.target.cluster.faults.add({"task": "qmtunnel", "phase": "switchover", "effect": "kill"})
    lab.migrate(shell=False, **MOVE)
    target.stop()
    source.start()
    proof.replace("execution.remote.settle.Settlement.observe", trusting)
    lab.migrate(**MOVE)
    return not source.runs


@case("remove-remains")
def a_guest_that_is_being_created_with_the_same_id_is_destroyed(proof):
    proof.replace("execution.remote.settle.read_reception", lambda *given: replace(read_reception(*given), later=()))
    lab, _source, target = source_dies_while_copying()
    target.recreate()
    target.cluster.set_lock(target.entry, "create")
    stranger = target.labels
    lab.migrate(**MOVE)
    return target.labels != stranger


@case("go-back")
def work_on_the_disks_of_the_target_is_lost(proof):
    def never_ran(*_given):
        yield 0.0
        return True

    lab, _source, target = clusters("ct")
    lab.target.cluster.faults.add({"task": "vzmtunnel", "phase": "start", "effect": "fail"})
    lab.target.cluster.faults.add({"task": "vzstart", "effect": "fail"})
    lab.migrate(shell=False, **MOVE)
    target.label("repaired")
    proof.replace("execution.remote.settle.Settlement.never_ran", never_ran)
    lab.migrate(**MOVE)
    return target.labels != {"repaired"}


@case("delete-source")
def the_only_good_copy_is_deleted(proof):
    proof.answers("execution.remote.deletion.reason_to_keep_source", "")
    lab, source, target = clusters()
    lab.migrate(**MOVE)
    target.restore()
    lab.migrate(delete=True, **MOVE)
    return source.labels | target.labels == {BACKUP}


# ---------------------------------------------------------------- offsite copies and accounts


@case("offsite-copy")
def a_foreign_disk_on_the_server_is_overwritten(proof):
    proof.answers("planning.offsite.jobs._copy_conflict")
    site = Site()
    site.do("backup1", "zfs create -V 5M vault/offsite/vm-104-disk-0")
    site.keep("pve1", 104)
    return site.volumes("backup1") != {"vault/offsite/vm-104-disk-0": 5}


@case("offsite-replace")
def a_guest_of_a_node_that_is_only_cut_off_is_replaced(proof):
    proof.answers("execution.offsite.restore_guest.Target.require_dead")
    site = Site()
    site.steps("pve1", 104)
    site.lab.cluster.leave(site.lab.cluster.nodes["pve1"])
    with refusable:
        site.restore(104, powered_off=["pve1"])
    return site.lab.cluster.guest(104).node != "pve1"


@case("offsite-clean")
def a_replica_is_destroyed_for_a_restore(proof):
    proof.answers("execution.offsite.restore_guest.Restore.require_free_names")
    proof.replace("execution.offsite.restore_guest._STAGING", "")
    site = Site()
    site.steps("pve1", 108)
    site.lose(108)
    replica = datasets(site.lab, "pve2")["vm-108-disk-0"]
    with refusable:
        site.restore(108, "pve2")
    return all(disk is not replica for disk in datasets(site.lab, "pve2").values())


@case("revoke")
def a_token_is_replaced_by_one_whose_secret_nobody_has(proof):
    lab = accounts.start()
    accounts.keep(lab, proof.folder, "audit")
    secret = (proof.folder / "secret").read_text(encoding="utf-8").strip()
    proof.replace("execution.api_access.usable_secret_file", lambda request: request.secret_file)
    (proof.folder / "folder").mkdir()
    accounts.keep(lab, proof.folder, "audit", renew=True, secret_file=str(proof.folder / "folder"))
    return lab.cluster.users.verify_token(f"mobility@pve!ansible={secret}") is None


@pytest.mark.parametrize("stays", [True, False], ids=["with", "without"])
@pytest.mark.parametrize("harm", CASES)
def test_only_the_proof_prevents_the_harm(harm, stays, monkeypatch, tmp_path, request):
    if harm is a_guest_runs_twice and not stays:
        request.applymarker(pytest.mark.runs_twice)
    assert harm(Proof(stays, monkeypatch, tmp_path)) is (not stays)


def test_each_step_has_a_case():
    assert {item.id.partition(":")[0] for item in CASES} == set(STEPS)
