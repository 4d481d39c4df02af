# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is printed about nodes, HA, upgrades and recoveries is typed, and cures that."""

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.execution.node import noout
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import NOOUT
from ansible_collections.pve.mobility.plugins.module_utils.planning.loans.kinds import Noout
from ansible_collections.pve.mobility.plugins.module_utils.planning.loans.loan import Loan
from ansible_collections.pve.mobility.plugins.module_utils.work import parent_pool as resting
from tests.helpers.by_token import fails, sh, succeeds
from tests.helpers.inprocess import Killed, LabSession
from tests.helpers.recovery_case import STORAGES, alive, bring_back, kill, recover, running, vm
from tests.helpers.upgrade_job import Job, operator_state
from tests.integration.advice import paste, printed, typed_what_the_census_says, variables_of, works
from tests.integration.drain import relaxed_rules
from tests.integration.packages import updates
from tests.integration.recovery import misplaced_guests
from tests.integration.recovery.datasets import states
from tests.integration.replication.replicas import control
from tests.integration.upgrade import old_code
from tests.integration.upgrade.steps import CLUSTER, VM, job, killed, start

__all__ = ["start", "typed_what_the_census_says"]
SETTLED = {"settled": True}


# ---------------------------------------------------------------- upgrades


@pytest.mark.many_cases
def test_services_that_run_old_code(start):
    lab = old_code.cluster(start, {"libssl3t64": "3.5.9"}, packages={"needrestart": "3.6"})
    (sentence,) = job(lab).succeed().report["outstanding"]
    paste(lab, "pve1", printed(sentence, "systemctl restart"))
    assert "old code" not in job(lab).succeed().text


@pytest.mark.parametrize("lock", [None, "suspended"], ids=["off", "hibernated"])
@pytest.mark.many_cases
def test_all_that_an_abandoned_upgrade_still_holds(start, lock):
    resting = CLUSTER["guests"][101] | ({"lock": lock} if lock else {})
    pinned = VM | {"type": "ct", "mp0": "/mnt/media,mp=/media"}
    lab = start(guests=CLUSTER["guests"] | {101: resting, 201: pinned, 202: pinned | {"running": False, "onboot": 1}})
    before = operator_state(lab)
    killed(lab, "wait")
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(300)
    text = Job(lab, state="abandoned", take_over=True).succeed().text
    bring_back(lab)
    assert operator_state(lab) != before
    for line in re.findall(r"run there: (.*)", text):
        paste(lab, "pve1", line)
    assert operator_state(lab) == before


def test_a_backup_lock_that_keeps_a_guest_from_staying_off(start):
    lab = start(guests={101: CLUSTER["guests"][101] | {"lock": "backup"}}, ceph=None)
    paste(lab, "pve1", printed(job(lab, check=True).run().error, "qm unlock"))
    job(lab, check=True).succeed()


def test_cards_that_9_may_rename():
    lab = updates.start({"release": "8.4", "packages": {"libpve-common-perl": "8.3.8"}})
    note = updates.packages(lab, "checked", major=True)["notes"][0]
    paste(lab, "pve2", printed(note, "pve-network-interface-pinning"))
    assert "and reboot the node" in note
    paste(lab, "pve2", "reboot")
    lab.advance(400)
    assert "may rename" not in str(updates.packages(lab, "checked", major=True)["notes"])


@pytest.mark.parametrize(
    "daemons", [{"monitors": ["pve1", "pve2"]}, {"metadata_servers": ["pve1"]}], ids=["monitor", "metadata"]
)
def test_ceph_that_cannot_spare_a_daemon(start, daemons):
    lab = start(ceph=daemons)
    paste(lab, "pve3", printed(fails(lab, "cluster_ready"), "pveceph"))
    succeeds(lab, "cluster_ready")


def test_a_node_that_does_not_report_its_state(start):
    lab = start(ceph=None)
    control(lab, "POST", "/lab/part", node="pve3", part="pvestatd", state="down")
    lab.advance(400)
    paste(lab, "pve3", printed(fails(lab, "migrate", guest="app", target="pve3"), "systemctl restart"))
    assert succeeds(lab, "migrate", guest="app", target="pve3")["moved"]


def test_noout_that_is_left_set(start):
    lab = start()
    sh(lab, "pve1", "ceph osd set noout && ceph osd set-group noout osd.0")
    with pytest.raises(MobilityError) as refusal:
        noout.clear_noout(LabSession(lab), ["osd.0"], None)
    paste(lab, "pve1", printed(refusal.value.message, "ceph osd"))
    (command,) = Noout().advice([Loan(NOOUT, noout.CLUSTER)], None).values()
    paste(lab, "pve1", command)
    assert operator_state(lab)["flags"] == ([], {})


def test_a_node_that_is_in_maintenance_mode(start):
    lab = start(ceph=None)
    paste(lab, "pve2", "ha-manager crm-command node-maintenance enable pve3")
    paste(lab, "pve1", printed(fails(lab, "cluster_ready"), "ha-manager crm-command"))
    succeeds(lab, "cluster_ready")


# ---------------------------------------------------------------- HA


def test_a_rule_that_an_abandoned_drain_leaves_disabled(start):
    lab = start(guests=relaxed_rules.GUESTS, ha=SETTLED | {"rules": {"etcd": relaxed_rules.RULE}})
    relaxed_rules.done(lab, **relaxed_rules.RELAX)
    (warning,) = relaxed_rules.done(lab, node="pve1", state="abandoned")["warnings"]
    paste(lab, "pve1", printed(warning, "ha-manager rules"))
    assert not relaxed_rules.disabled(lab)


def test_ha_that_is_disarmed(start):
    lab = start(node_defaults={"release": "9.3"}, nodes=["pve1", "pve2", "pve3"], guests={100: VM | {"ha": True}})
    paste(lab, "pve1", "ha-manager crm-command disarm-ha freeze")
    options = {"node": "pve3", "state": "active"}
    paste(lab, "pve1", printed(fails(lab, "node_maintenance", **options), "ha-manager crm-command arm"))
    assert succeeds(lab, "node_maintenance", **options, check=True)["changed"]


def test_a_guest_that_a_disarmed_ha_cannot_recover():
    lab = alive({100: vm(ha=True)}, ha=SETTLED)
    paste(lab, "pve1", "ha-manager crm-command disarm-ha freeze")
    paste(lab, "pve2", printed(recover(kill(lab))["msg"], "ha-manager remove"))
    recover(lab)
    assert running(lab) == [(100, "pve2")]


# ---------------------------------------------------------------- recoveries


def test_a_guest_without_disks_while_ha_is_disarmed():
    lab = misplaced_guests.misplaced()
    paste(lab, "pve2", "ha-manager crm-command disarm-ha freeze")
    paste(lab, "pve2", printed(recover(lab)["msg"], "ha-manager crm-command"))
    assert states(recover(lab)) == {100: "booted"}


def test_a_guest_that_an_abandoned_recovery_has_taken_from_ha():
    lab = misplaced_guests.misplaced()

    def kill_when_ignored(_number):
        if lab.cluster.ha.resources()["vm:100"].values.get("state") == "ignored":
            raise Killed

    with pytest.raises(Killed):
        recover(lab, session=LabSession(lab, kill_when_ignored, node="pve2"))
    said = "\n".join(recover(lab, state="abandoned", take_over=True)["lines"])
    paste(lab, "pve2", printed(said, "ha-manager set"))
    assert lab.cluster.ha.resources()["vm:100"].values["state"] == "started"


def test_two_nodes_that_remain_get_a_qdevice():
    lab = kill(alive({}))
    result = recover(lab, state="retired")
    paste(lab, "pve2", "pvecm delnode pve1")
    paste(lab, "pve2", printed(result["warnings"][-1], "pvecm qdevice").replace("ADDRESS", "10.0.0.99"))
    kill(lab, "pve3")
    assert lab.cluster.quorate(lab.cluster.nodes["pve2"])


def test_one_of_two_nodes_cannot_restart_without_a_qdevice(start):
    lab = start(nodes={"pve1": {}, "pve2": {}}, guests={100: VM}, ceph=None)
    refusal = job(lab, check=True).run()
    paste(lab, "pve1", printed(refusal.text + refusal.error, "pvecm qdevice").replace("ADDRESS", "10.0.0.99"))
    job(lab, check=True).succeed()


@pytest.mark.many_cases
def test_one_of_two_nodes_stays_down(start):
    lab = start(nodes={"pve1": {}, "pve2": {}}, guests={100: VM | {"running": False}}, ceph=None)
    refusal = job(lab).run().error
    job(lab, accept_checks=re.findall(r"accept_checks=(\w+)", refusal), homing="end").succeed()
    kill(lab, "pve2")
    paste(lab, "pve1", printed(refusal, "pvecm expected"))
    paste(lab, "pve1", "qm start 100")
    assert works(lab, 100)


def test_two_nodes_with_ha_are_not_offered_a_consent(start):
    lab = start(nodes={"pve1": {}, "pve2": {}}, guests={100: VM | {"ha": True}}, ceph=None, ha=SETTLED)
    refusal = job(lab).run().error
    assert "QDevice" in refusal and "accept_checks" not in refusal
    assert "HA would reset" in job(lab, accept_checks=["quorum"]).run().error
    assert lab.cluster.guest(100).node == "pve1"


def test_the_qdevice_of_a_retired_node_goes_after_it():
    lab = kill(alive({}, nodes=["pve1", "pve2", "pve3", "pve4"], qdevice=True))
    for row in recover(lab, state="retired")["leftovers"]:
        if row["command"].startswith("pvecm"):
            paste(lab, "pve2", row["command"])
    assert "pvecm" not in str(recover(lab, state="retired")["leftovers"])


def test_the_lock_of_a_run_that_was_killed_while_it_wrote_its_record(monkeypatch):
    # It ran on another controller.
    monkeypatch.setattr(resting, "is_dead", lambda _owner: False)
    lab = kill(alive({100: vm()}))

    def kill_when_locked(_number):
        if any(pool.startswith("pve-mobility/lock.") for pool in lab.cluster.users.cfg.pools):
            raise Killed

    with pytest.raises(Killed):
        recover(lab, session=LabSession(lab, kill_when_locked, node="pve2"))
    lab.advance(30)
    paste(lab, "pve2", printed("\n".join(succeeds(lab, "status_info")["lines"]), "pvesh delete"))
    assert not any("/lock." in pool for pool in lab.cluster.users.cfg.pools)


def test_a_move_from_a_dead_node():
    lab = kill(alive({100: vm()}))
    variables = variables_of(fails(lab, "migrate", guest="100", target="pve2"), "recover_node")
    (row,) = recover(lab, check=True, powered_off=[], **variables)["guests"]
    assert (row["vmid"], row["target"]) == (100, "pve2")


@pytest.mark.parametrize("release", ["8.4", "9.2"])
@pytest.mark.many_cases
def test_all_that_names_a_retired_node(release):
    only_there = STORAGES["tank"] | {"pool": "own", "nodes": ["pve1"]}
    storages = STORAGES | {"tank": STORAGES["tank"] | {"nodes": ["pve1", "pve2", "pve3"]}, "own": only_there}
    shared = {"node": "pve3", "ha": True, "replicate": [], "disks": {"scsi0": {"storage": "nas", "size": "1G"}}}
    lab = alive(
        {100: vm(), 300: vm(**shared), 301: vm(**shared), 302: vm(**shared | {"node": "pve4"})},
        storages=storages,
        nodes=["pve1", "pve2", "pve3", "pve4"],
        ceph={},
        ha=SETTLED,
        node_defaults={"release": release},
        users={"ann@pve": {}},
        acl=[{"path": "/nodes/pve1", "who": "ann@pve", "role": "PVEAuditor"}],
    )
    lab.post("/cluster/backup", {"id": "nightly", "all": 1, "node": "pve1", "storage": "nas", "schedule": "2:00"})
    lab.put("/nodes/pve1/qemu/100/config", {"onboot": 1})
    kill(lab, seconds=400)
    recover(lab)
    for name, sid, nodes in (("both", "vm:300", "pve1,pve3"), ("one", "vm:301,vm:302", "pve1")):
        if release == "8.4":
            lab.post("/cluster/ha/groups", {"group": name, "nodes": nodes}, node="pve2")
        else:
            rule = {"rule": name, "type": "node-affinity", "resources": sid, "nodes": nodes}
            lab.post("/cluster/ha/rules", rule, node="pve2")
    job_of_nobody = "local: 999-0\n\ttarget pve1\n\tsource pve3\n\tdisable 1\n\n"
    lab.cluster.fs.write("replication.cfg", job_of_nobody + lab.cluster.fs.read("replication.cfg"))
    lab.cluster.fs.write("nodes/pve1/config", "#in the cellar\n")
    lab.cluster.fs.write("priv/authorized_keys", "ssh-rsa AAAA root@pve1\nssh-rsa BBBB root@pve2\n")
    for row in recover(lab, state="retired")["leftovers"]:
        paste(lab, "pve2", row["command"])
    assert recover(lab, state="retired")["leftovers"] == []
    assert sh(lab, "pve2", "cat /etc/pve/priv/authorized_keys") == "ssh-rsa BBBB root@pve2\n"
    assert all(works(lab, vmid) for vmid in (100, 300, 301))
