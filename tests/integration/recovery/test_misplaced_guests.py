# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA gives a guest of a dead node to a node without its disks."""

from __future__ import annotations

import re
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.execution import status
from ansible_collections.pve.mobility.plugins.module_utils.execution.loans.lender import Lender
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import FEATURES, needs_of
from pve_lab.guests.replication.jobs import jobs
from tests.helpers.as_user import grant
from tests.helpers.inprocess import Killed, LabSession
from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import (
    DISK,
    STORAGES,
    alive,
    bring_back,
    copies,
    datasets,
    job_states,
    kill,
    recover,
    running,
    vm,
)
from tests.integration.recovery.datasets import CONTAINER, FIRST, TWO_DISKS, advice, kept, sh, states, tank, use
from tests.integration.recovery.misplaced_guests import GUESTS, audit, cluster, misplaced, with_shells
from tests.integration.recovery.records import records

THIN = {"lvm": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "1T"}}


def with_one_of_two_disks(seconds=400, on="pve3"):
    lab = cluster(vm(ha=True, disks=TWO_DISKS, replicate=copies(pve2="10m", pve3="2m")))
    sh(lab, "pve3", "zfs destroy -r tank/vm-100-disk-1")
    kill(lab, seconds=seconds)
    assert lab.cluster.guest(100).node == on
    return lab


def service(lab):
    (row,) = (row for row in lab.get("/cluster/ha/status/current", node="pve2") if row["id"].endswith(":100"))
    return row["node"], row["state"]


def stays_on(lab, node):
    lab.advance(900)
    return service(lab) == (node, "started") and (100, node) in running(lab)


def with_token(lab, feature):
    rights = {(need.path.partition("/{")[0], need.privilege) for need in needs_of(FEATURES[feature])}
    return LabSession(lab, node="pve2", auth=grant(lab, rights))


def told(lab, shell=False):
    session = with_token(lab, "audit")
    return status.run(session, (lambda _session, node: LabHost(lab.cluster, node)) if shell else None)


def named(findings):
    return [item for item in findings if item["id"] == "guest-without-disks"]


def as_printed(lab, remedy):
    options = dict(re.findall(r" -e (\w+)=(\S+)", remedy.partition("pve.mobility.recover_node")[2]))
    options["powered_off"] = options.get("powered_off", "").split()
    return recover(lab, session=with_token(lab, "recovery"), **options)


# ---------------------------------------------------------------- while the node is dead


@pytest.mark.main_path
def test_the_guest_starts_from_its_replica_and_comes_home_later():
    lab = misplaced()
    assert service(lab) == ("pve3", "starting")
    before = lab.cluster.fs.version
    assert states(recover(lab, check=True)) == {100: "planned"} and lab.cluster.fs.version == before
    result = recover(lab, powered_off=[])
    assert (states(result), result["held"], result["problems"]) == ({100: "booted"}, ["100-0"], [])
    assert stays_on(lab, "pve2") and job_states(lab) == {"100-0": ("pve1", "disabled")}
    assert not recover(lab)["changed"]
    bring_back(lab)
    assert recover(lab, state="returned")["problems"] == []
    assert stays_on(lab, "pve1") and (kept(lab, "pve1"), records(lab)) == (["vm-100-disk-0"], [])


@pytest.mark.parametrize("kind", GUESTS)
@pytest.mark.parametrize("seconds", [15, 100, 170, 200, 230, 260, 800, 820, 840, 3000])
def test_whatever_ha_is_doing_and_also_if_it_has_not_begun(kind, seconds):
    lab = kill(cluster(GUESTS[kind]), seconds=seconds)
    result = recover(lab)
    assert (states(result), result["problems"], result["held"]) == ({100: "booted"}, [], ["100-0"])
    assert stays_on(lab, "pve2") and job_states(lab) == {"100-0": ("pve1", "disabled")}


@pytest.mark.parametrize("delay", range(0, 40, 7))
def test_a_service_that_keeps_relocating(delay):
    lab = misplaced(CONTAINER | {"ha": {"max_relocate": 1000, "max_restart": 0}}, seconds=400 + delay)
    assert states(recover(lab)) == {100: "booted"} and stays_on(lab, "pve2")


def test_a_service_in_error():
    lab = misplaced(seconds=3000)
    assert service(lab) == ("pve3", "error")
    assert states(recover(lab)) == {100: "booted"} and stays_on(lab, "pve2")


@pytest.mark.parametrize("state", ["stopped", "disabled"])
def test_a_guest_that_ha_is_to_keep_off_is_moved_and_stays_off(state):
    lab = misplaced(seconds=3000)
    sh(lab, "pve2", "ha-manager set vm:100 --state disabled")
    lab.advance(30)
    sh(lab, "pve2", f"ha-manager set vm:100 --state {state}")
    assert states(recover(lab)) == {100: "stopped"}
    lab.advance(60)
    assert service(lab) == ("pve2", state)
    assert states(recover(lab, start="all")) == {100: "booted"} and stays_on(lab, "pve2")


def test_a_guest_that_was_taken_out_of_ha_needs_the_proof():
    lab = misplaced()
    sh(lab, "pve2", "ha-manager remove vm:100")
    lab.advance(30)
    with pytest.raises(Blocked, match="powered_off"):
        recover(lab, powered_off=[])
    (finding,) = named(told(lab)["left_behind"])
    assert states(as_printed(lab, finding["remedy"])) == {100: "booted"}


def test_a_node_with_only_some_disks_is_left_for_one_with_all():
    lab = with_one_of_two_disks()
    assert states(recover(lab)) == {100: "booted"} and stays_on(lab, "pve2")
    assert ("pve1", "disabled") in job_states(lab).values()
    bring_back(lab, seconds=2000)
    assert recover(lab, state="returned")["problems"] == []
    assert stays_on(lab, "pve1") and kept(lab, "pve1") == ["vm-100-disk-0", "vm-100-disk-1"]
    assert sorted(job_states(lab).values()) == [("pve2", "enabled"), ("pve3", "enabled")]


def test_a_disk_that_no_node_has_must_be_given_up():
    lab = misplaced(vm(ha=True, disks={"scsi0": DISK, "scsi1": "tank:4G,replicate=0"}, replicate=copies(pve3="5m")))
    refused = recover(lab)
    assert refused["failed"] and "on pve3, which lacks scsi1" in refused["msg"] and "missing-disk" in refused["msg"]
    assert states(recover(lab, accept=["missing-disk"])) == {100: "booted"} and stays_on(lab, "pve3")
    bring_back(lab)
    lines = str(recover(lab, state="returned")["lines"])
    assert re.search(r"in place of \S+vm-100-disk-1, so that may be the only copy", lines) and "destroy" not in lines


def test_a_node_without_the_storage_or_the_key_is_left_too():
    lab = misplaced(storages=tank(nodes=["pve1", "pve2"]))
    assert states(recover(lab)) == {100: "booted"}
    jobs_at_rest = {node: job | {"disable": True} for node, job in copies(pve2="10m", pve3="2m").items()}
    lab = cluster(vm(ha={"max_relocate": 0}, replicate=jobs_at_rest), storages=tank(encrypted=True))
    sh(lab, "pve3", "zfs unload-key tank")
    assert recover(kill(lab, seconds=400))["problems"] == [] and stays_on(lab, "pve2")


def test_a_guest_whose_own_node_has_newer_data_stays_there():
    lab = alive({100: vm(node="pve3", disks=TWO_DISKS, onboot=1)})
    lab.wait_task(lab.post("/nodes/pve3/qemu/100/status/stop"))
    sh(lab, "pve3", "zfs destroy -r tank/vm-100-disk-1")
    result = recover(kill(lab))
    assert "data of their own" in result["msg"] and lab.cluster.guest(100).node == "pve3"


class Slow(LabHost):
    """Each node looks at its jobs while HA is being told to let go."""

    def __init__(self, lab):
        super().__init__(lab.cluster, "pve2")
        self.lab = lab

    def run(self, *commands):
        if any("ignored" in command for command in commands):
            self.lab.advance(61)
        return super().run(*commands)


@pytest.mark.parametrize("partial", [False, True])
def test_the_held_job_leads_to_the_dead_node_although_the_wrong_one_claims_it_late(partial):
    lab = with_one_of_two_disks(seconds=15, on="pve1") if partial else kill(cluster(), seconds=15)
    result = recover(lab, host=Slow(lab))
    assert states(result) == {100: "booted"} and stays_on(lab, "pve2")
    # The one disk on pve3 is newer than the complete copy.
    assert ("pve3 may have newer data" in str(result["lines"])) == partial
    assert sorted(job_states(lab).values()) == [("pve1", "disabled"), *[("pve3", "disabled")] * partial]


class Mortal(LabHost):
    """The controller is killed before or after a command."""

    def __init__(self, lab, words, after):
        super().__init__(lab.cluster, "pve2")
        self.words, self.after = words, after

    def run(self, *commands):
        if not any(self.words in " ".join(command) for command in commands):
            return super().run(*commands)
        if self.after:
            super().run(*commands)
        raise Killed


@pytest.mark.parametrize("after", [False, True])
@pytest.mark.parametrize("words", ["state disabled", "state ignored", "--source", "zfs rollback", "state started"])
@pytest.mark.parametrize("returns", [False, True])
def test_the_command_that_status_prints_finishes_an_interrupted_run(words, after, returns):
    lab = misplaced(seconds=3000)
    put = Lender.put

    def dying_put(lender, path, parameters, **options):
        is_fatal = words == f"state {parameters.get('state')}"
        if after or not is_fatal:
            put(lender, path, parameters, **options)
        if is_fatal:
            raise Killed

    with pytest.raises(Killed), mock.patch.object(Lender, "put", dying_put):
        recover(lab, host=Mortal(lab, words, after))
    lab.advance(60)
    if returns:
        bring_back(lab)
    (work,) = told(lab)["work"]
    options = {"state": "returned"} if "state=returned" in work["command"] else {}
    assert recover(lab, take_over=True, **options)["problems"] == []
    assert stays_on(lab, "pve1" if returns else "pve2")
    assert job_states(lab) == {"100-0": ("pve2", "enabled") if returns else ("pve1", "disabled")}


# ---------------------------------------------------------------- when the node is back


@pytest.mark.parametrize("kind", GUESTS)
@pytest.mark.parametrize("options", [{"state": "returned"}, {}, {"node": "pve3", "powered_off": []}])
def test_the_guest_returns_to_its_newest_disks(kind, options):
    lab = misplaced(GUESTS[kind])
    bring_back(lab)
    disks = datasets(lab, "pve1")
    assert states(recover(lab, check=True, **options)) == {100: "planned"}
    result = recover(lab, **options)
    assert (states(result), result["problems"], records(lab)) == ({100: "booted"}, [], [])
    assert stays_on(lab, "pve1") and datasets(lab, "pve1") == disks
    assert [(job.source, job.target) for job in jobs(lab.cluster).values()] == [("pve1", "pve2")]


@pytest.mark.parametrize("disk", ["lvm:8G", "tank:8G"])
def test_so_does_one_without_a_replica(disk):
    lab = misplaced(vm(ha=True, disks={"scsi0": disk}, replicate=[]), storages=STORAGES | THIN)
    assert "on pve3, which lacks scsi0, and it has no replica" in recover(lab)["msg"]
    bring_back(lab)
    assert states(recover(lab, state="returned")) == {100: "booted"} and stays_on(lab, "pve1")


def test_old_disks_without_a_successor_are_not_set_aside_and_the_record_stays():
    lab = misplaced(vm(ha=True, disks={"scsi0": DISK, "scsi1": "tank:4G,replicate=0"}, replicate=copies(pve3="5m")))
    assert recover(lab)["held"] == ["100-0"]
    bring_back(lab)
    result = recover(lab, state="returned", exclude="100", discard="all")
    assert "may be the only current ones" in result["msg"] and "destroy" not in str(result["lines"])
    assert (kept(lab, "pve1"), result["held"], len(records(lab))) == ([], ["100-0"], 1)
    (finding,) = named(told(lab, shell=True)["left_behind"])
    assert as_printed(lab, finding["remedy"])["problems"] == []
    assert stays_on(lab, "pve1") and (kept(lab, "pve1"), records(lab)) == ([], [])
    assert job_states(lab) == {"100-0": ("pve3", "enabled")}


def test_the_record_stays_until_replication_has_made_its_copy():
    lab = kill(cluster(vm(ha=True, replicate=copies(pve3="5m"))), seconds=400)
    recover(lab)
    bring_back(lab)
    lab.cluster.faults.add({"task": "replicate", "vmid": 100, "phase": "prepare", "effect": {"fail": "no"}, "count": 9})
    assert recover(lab, state="returned")["failed"]
    assert "have not made their new copy: 100-0" in str(told(lab)["lines"])
    lab.cluster.faults.clear(None)
    assert (recover(lab, state="returned")["problems"], records(lab)) == ([], [])
    assert "vm-100-disk-0" in datasets(lab, "pve1")


def test_a_replica_has_to_be_accepted_and_disks_that_were_set_aside_are_not_to_be_destroyed():
    lab = misplaced()
    bring_back(lab)
    sh(lab, "pve1", f"zfs rename {FIRST} tank/kept-20260101-000000-vm-100-disk-0")
    result = recover(lab, state="returned")
    assert "pve2 only has a copy" in result["msg"] and "accept_old_copy=100" in result["msg"]
    lines = str(told(lab, shell=True)["lines"])
    assert "may be its only current data" in lines and "destroy" not in lines
    assert recover(lab, state="returned", accept_old_copy="100", check=True)["guests"][0]["target"] == "pve2"
    sh(lab, "pve1", advice(result["guests"][0]["notes"][0], "pve1"))
    assert states(recover(lab, state="returned")) == {100: "booted"} and stays_on(lab, "pve1")


def test_the_death_of_another_node_does_not_start_it_from_an_older_copy():
    lab = misplaced(nodes=["pve1", "pve2", "pve3", "pve4", "pve5"])
    bring_back(lab)
    kill(lab, "pve5")
    (finding,) = named(told(lab)["left_behind"])
    assert states(as_printed(lab, finding["remedy"])) == {100: "booted"} and stays_on(lab, "pve1")


def test_a_reinstalled_node_leaves_only_the_replica():
    lab = misplaced()
    bring_back(lab)
    sh(lab, "pve1", f"zfs destroy -r {FIRST}")
    assert states(recover(lab, state="returned", accept_old_copy="100")) == {100: "booted"} and stays_on(lab, "pve2")


def test_the_copy_that_keeps_newer_data_of_a_replica_is_predicted_and_the_lease_outlasts_it(monkeypatch):
    lab = misplaced(vm(ha=True, disks=TWO_DISKS))
    bring_back(lab)
    sh(lab, "pve1", f"zfs destroy -r {FIRST}")
    # An interrupted run has only brought the first disk.
    use(lab, "pve2", FIRST, write=2**20)
    sh(lab, "pve2", f"zfs snapshot {FIRST}@__replicate_100-0_{int(lab.now)}__")
    (predicted,) = recover(lab, state="returned", accept_old_copy="100", check=True)["old_disks"]
    assert (predicted["node"], predicted["dataset"]) == ("pve2", FIRST) and predicted["kept_as"]
    run, leases_s = LabHost.run, []

    def note_lease(host, *commands):
        if "zfs rollback" in str(commands):
            leases_s.extend(row["lease_s"] for row in told(lab)["work"])
        return run(host, *commands)

    monkeypatch.setattr(LabHost, "run", note_lease)
    assert states(recover(lab, state="returned", accept_old_copy="100")) == {100: "booted"}
    assert kept(lab, "pve2") and leases_s[0] > 5 * 3600


# ---------------------------------------------------------------- status and the audit


@pytest.mark.parametrize("kind", GUESTS)
@pytest.mark.parametrize("back", [False, True])
@pytest.mark.parametrize("look", [lambda lab: told(lab)["left_behind"], audit])
def test_the_guest_is_named_with_a_cure_that_works(kind, back, look, monkeypatch):
    lab = misplaced(GUESTS[kind])
    with_shells(lab, monkeypatch)
    if back:
        bring_back(lab)
    (finding,) = named(look(lab))
    assert (finding["guest"], finding["node"], finding["evidence"]["certain"]) == (100, "pve3", True)
    assert as_printed(lab, finding["remedy"])["problems"] == []
    assert stays_on(lab, "pve1" if back else "pve2") and named(look(lab)) == []
