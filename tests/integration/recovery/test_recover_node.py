# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``recover_node``: the night on which a node dies, and the days after."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Conflict, MobilityError, NoQuorum
from pve_lab.control import execute
from pve_lab.rehearsal import phrases
from pve_lab.rehearsal.record import Record
from pve_lab.snapshot import document
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import (
    DISK,
    STORAGES,
    alive,
    bring_back,
    copies,
    datasets,
    dead,
    half_replicated,
    job_states,
    kill,
    recover,
    running,
    vm,
)
from tests.integration.recovery.records import records

TWO_DISKS = {"scsi0": DISK, "scsi1": DISK}
GUESTS = {
    100: vm(name="web", startup="order=2", replicate=copies(pve2="10m", pve3="2m"), cloudinit="tank"),
    101: vm(name="db", startup="order=1", lock="backup", boot_time="40s"),
    102: vm(name="files", disks={"scsi0": "nas:8G"}, replicate=[]),
    103: vm(name="spare", disks={"scsi0": "tank:8G"}, running=False, onboot=1),
    200: {"node": "pve1", "type": "ct", "name": "dns", "disk": DISK, "replicate": copies(pve3="5m")},
}


def by_id(result, *keys):
    return {row["vmid"]: tuple(row[key] for key in keys) for row in result["guests"]}


def kept(lab, node="pve1"):
    return sorted(name.split("-", 3)[3] for name in datasets(lab, node) if name.startswith("kept-"))


def unchanged(lab, **options):
    before = lab.cluster.fs.version
    result = recover(lab, **options)
    assert lab.cluster.fs.version == before
    assert result["changed"] == bool(options.get("check"))
    return result


@pytest.mark.main_path
def test_guests_start_in_order_and_come_home_without_losing_more():
    lab = dead(GUESTS)
    result = recover(lab)
    assert by_id(result, "state", "target") == {
        101: ("booted", "pve2"), 100: ("booted", "pve3"), 102: ("booted", "pve2"), 103: ("stopped", "pve2"),
        200: ("booted", "pve3"),
    }  # fmt: skip
    nodes = lab.cluster.nodes
    assert nodes["pve3"].running[100].started >= nodes["pve2"].running[101].started + 40
    assert result["held"] == ["100-1", "101-0", "103-0", "200-0"]
    unchanged(lab)

    old = datasets(lab, "pve1")["vm-101-disk-0"]
    bring_back(lab, seconds=2000)
    plan = unchanged(lab, state="returned", check=True)
    assert {row["vmid"]: row["beyond_bytes"] for row in plan["old_disks"]}[101] == pytest.approx(600e6, rel=0.06)
    assert recover(lab, state="returned")["problems"] == []
    assert running(lab) == [(vmid, "pve1") for vmid in (100, 101, 102, 200)]
    assert kept(lab) == ["subvol-200-disk-0", "vm-100-disk-0", "vm-101-disk-0"]
    assert old in datasets(lab, "pve1").values()
    assert {state for _target, state in job_states(lab).values()} == {"enabled"}
    assert records(lab) == []
    unchanged(lab, state="returned")


@pytest.mark.parametrize("later", [0, 3 * 3600])
def test_the_plan_is_the_same_hours_later(later):
    lab = dead(GUESTS)
    lab.advance(later)
    plan = unchanged(lab, check=True, powered_off=[], exclude="dns")
    assert by_id(plan, "name", "start_order") == {
        101: ("db", 1),
        100: ("web", 2),
        102: ("files", 3),
        103: ("spare", None),
    }
    assert 600 <= by_id(plan, "loss_s")[101][0] <= 660
    assert by_id(plan, "loss_s")[102] == (0,)


@pytest.mark.parametrize(
    ("fate", "options", "message"),
    [
        ("power_off", {"powered_off": []}, "not certain that pve1 is off"),
        ("cut_off", {"powered_off": []}, "not certain that pve1 is off"),
        ("power_off", {"powered_off": ["true"]}, "set powered_off=pve1"),
        ("power_off", {"powered_off": ["pve1", "pve3"]}, "pve3 is not off: it is a member"),
        ("leave", {}, "pve1 is not off: 10.0.0.11 answers pings"),
        ("changed", {}, "pve1 is online"),
        ("power_off", {"guests": "wbe"}, "wbe selects no guest"),
        ("power_off", {"guests": []}, "guests is empty"),
        ("power_off", {"state": "returned"}, "not back yet"),
    ],
)
def test_refusals_change_nothing(fate, options, message):
    lab = alive(GUESTS)
    getattr(lab.cluster, fate)(lab.cluster.nodes["pve1"])
    lab.advance(20)
    before = lab.cluster.fs.version
    with pytest.raises(MobilityError, match=message):
        recover(lab, **options)
    assert lab.cluster.fs.version == before


def test_ssh_shows_life_behind_a_firewall_that_drops_pings():
    lab = alive(GUESTS, faults=[{"shell": "^ping", "effect": {"fail": "100% packet loss"}}])
    lab.cluster.leave(lab.cluster.nodes["pve1"])
    with pytest.raises(Blocked, match="answers on the port of SSH"):
        recover(lab)


def test_the_shell_of_another_cluster_is_refused():
    with pytest.raises(Conflict, match="of another cluster"):
        recover(dead(GUESTS), host=LabHost(dead(GUESTS, name="other", seed=2).cluster, "pve2"))


def test_two_nodes_need_their_own_option_unless_a_qdevice_votes():
    two = {"nodes": ["pve1", "pve2"]}
    lab = dead({100: vm()}, **two)
    assert "lower_expected_votes=true" in unchanged(lab, check=True, powered_off=[])["problems"][0]
    with pytest.raises(NoQuorum, match="lower_expected_votes=true"):
        recover(lab)
    recover(lab, lower_expected_votes=True)
    assert running(lab) == [(100, "pve2")]
    assert by_id(recover(dead({100: vm()}, qdevice=True, **two)), "state") == {100: ("booted",)}
    with pytest.raises(NoQuorum, match="Bring the QDevice back"):
        recover(dead({100: vm()}, qdevice={"connected": False}, **two), lower_expected_votes=True)


def test_votes_are_not_lowered_while_another_node_may_run():
    with pytest.raises(NoQuorum, match="pve3 is missing too"):
        recover(kill(dead({100: vm()}), "pve3"), lower_expected_votes=True)


@pytest.mark.parametrize(("discard", "saved"), [(None, ["vm-100-disk-0"]), ("100", [])])
def test_disks_of_an_interrupted_replication_are_set_back_to_one_time(discard, saved):
    lab = alive({100: vm(disks=TWO_DISKS)})
    complete = datasets(lab, "pve2")["vm-100-disk-0"].snapshots[-1].name
    recover(kill(half_replicated(lab, "100-0", "pve2")), discard=discard)
    assert [datasets(lab, "pve2")[f"vm-100-disk-{n}"].snapshots[-1].name for n in (0, 1)] == [complete] * 2
    assert (running(lab), kept(lab, "pve2")) == ([(100, "pve2")], saved)


def test_a_newer_copy_on_a_full_node_is_not_overwritten():
    guests = {
        100: vm(memory="8G", replicate=copies(pve2="10m", pve3="1m")),
        300: vm(node="pve3", memory="60G", memory_used="60G", replicate=[]),
    }
    lab = dead(guests)
    newer = datasets(lab, "pve3")["vm-100-disk-0"]
    assert by_id(recover(lab), "target") == {100: ("pve2",)}
    lab.advance(600)
    assert recover(lab, state="retired")["problems"] == []
    assert newer in datasets(lab, "pve3").values()
    assert job_states(lab) == {"100-1": ("pve3", "enabled")}


@pytest.mark.parametrize(
    ("risk", "guest", "missing"),
    [
        ("missing-disk", vm(disks={"scsi0": DISK, "scsi1": "tank:8G,replicate=0"}), ["scsi1"]),
        ("missing-device", vm(hostpci0="0000:01:00.0", iso="local:iso/a.iso"), ["hostpci0", "ide2"]),
        ("mixed-times", vm(disks={"scsi0": DISK, "scsi1": "nas:8G"}), []),
        ("no-room", vm(memory="16G"), []),
    ],
)
def test_a_risk_blocks_one_guest_until_it_is_accepted(risk, guest, missing):
    lab = dead({100: guest, 101: vm(), 300: vm(node="pve2", memory="56G", memory_used="56G", replicate=[])})
    result = recover(lab)
    assert result["failed"] and f"accept={risk}" in result["msg"]
    assert running(lab) == [(101, "pve2"), (300, "pve2")]
    assert by_id(recover(lab, accept=[risk]), "state", "missing") == {100: ("booted", missing)}
    text = lab.cluster.fs.read("nodes/pve2/qemu-server/100.conf")
    assert all(f"#recover_node removed {key}" in text for key in missing)
    bring_back(lab)
    assert recover(lab, state="returned", discard="all")["problems"] == []
    assert kept(lab) == ["vm-100-disk-1"] * (risk == "missing-disk")


def test_a_guest_without_a_replica_gets_its_newest_backup():
    names = [f"backup/vzdump-qemu-100-2026_11_{day}-01_00_00.vma.zst" for day in (21, 22)]
    lab = dead(
        {100: vm(replicate=[])},
        volumes=[
            {"storage": "nas", "volume": name, "size": "1G", "age": age}
            for name, age in zip(names, ("2d", "1d"), strict=True)
        ],
    )
    (row,) = recover(lab)["guests"]
    assert row["state"] == "no_copy"
    assert row["restore"].endswith(f"qmrestore nas:{names[1]} 100 --storage tank")


@pytest.mark.parametrize("later", [0, 400])
def test_guests_of_ha_are_left_to_it_but_their_old_disks_are_kept(later):
    lab = dead({100: vm(ha=True)}, ha={"settled": True})
    lab.advance(later)
    assert recover(lab)["held"] == ["100-0"]
    lab.advance(400)
    bring_back(lab, seconds=2000)
    recover(lab, state="returned")
    assert (running(lab), kept(lab), records(lab)) == ([(100, "pve2")], ["vm-100-disk-0"], [])


def test_a_guest_that_hangs_is_not_called_booted():
    result = recover(dead({100: vm(boot_time="never")}), boot_timeout=30)
    assert result["failed"] and by_id(result, "state") == {100: ("started",)}


def test_a_node_that_died_in_a_migration_leaves_no_process_behind():
    lab = alive({100: vm(memory="16G")})
    lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1, "with-local-disks": 1})
    while 100 not in lab.cluster.nodes["pve2"].running:
        lab.advance(1)
    assert by_id(recover(kill(lab)), "state") == {100: ("booted",)}


def test_a_job_that_the_operator_has_disabled_stays_so():
    lab = dead({100: vm(replicate={"pve2": {"disable": True}})})
    assert recover(lab)["held"] == []
    bring_back(lab)
    recover(lab, state="returned", move_home=False)
    assert (job_states(lab), kept(lab), records(lab)) == ({"100-0": ("pve1", "disabled")}, ["vm-100-disk-0"], [])


@pytest.mark.runs_twice
def test_a_false_statement_is_found_out_when_the_node_returns():
    lab = alive({100: vm()})
    lab.cluster.cut_off(lab.cluster.nodes["pve1"])
    lab.advance(20)
    recover(lab)
    lab.cluster.reconnect(lab.cluster.nodes["pve1"])
    lab.advance(20)
    assert "belongs to pve2, but runs on pve1" in recover(lab)["msg"]
    with pytest.raises(Blocked, match="100 still runs on pve1"):
        recover(lab, state="returned")


class Paused(LabHost):
    """Something happens just before the first guest is taken."""

    def __init__(self, lab, meanwhile):
        super().__init__(lab.cluster, "pve2")
        self.meanwhile = [meanwhile]

    def run(self, *commands):
        if "zfs rollback" in commands[0][-1] and self.meanwhile:
            self.meanwhile.pop()()
        return super().run(*commands)


@pytest.mark.parametrize("ran", [True, False])
def test_a_node_that_starts_its_guest_first_keeps_it(ran):
    lab = dead({100: vm(onboot=1, running=ran)})
    assert by_id(recover(lab, host=Paused(lab, lambda: bring_back(lab))), "state") == {100: ("home",)}
    assert (running(lab), lab.cluster.guest(100).node) == ([(100, "pve1")], "pve1")


def test_a_paused_run_sets_no_disk_back_that_another_run_has_started():
    lab = dead({100: vm()})

    def other_run():
        with pytest.raises(Conflict, match="take_over"):
            recover(lab)
        recover(lab, take_over=True)
        datasets(lab, "pve2")["vm-100-disk-0"].dirty = 12345

    with pytest.raises(Conflict, match="taken over"):
        recover(lab, host=Paused(lab, other_run))
    assert datasets(lab, "pve2")["vm-100-disk-0"].dirty == 12345


def test_redundancy_is_restored_if_asked():
    lab = dead({100: vm(), 300: vm(node="pve3", replicate=copies(pve1="5m"))})
    unchanged(lab, check=True, restore_redundancy=True)
    recover(lab, restore_redundancy=True)
    assert "vm-100-disk-0" in datasets(lab, "pve3") and "vm-300-disk-0" in datasets(lab, "pve2")
    assert job_states(lab)["100-0"] == ("pve1", "disabled")
    unchanged(lab, restore_redundancy=True)


def test_retiring_moves_the_replicas_and_lists_the_rest():
    storages = STORAGES | {"tank": STORAGES["tank"] | {"nodes": ["pve1", "pve2", "pve3"]}}
    guests = {100: vm(), 101: vm(name="lost", replicate=[]), 300: vm(node="pve3", ha=True, replicate=copies(pve1="5m"))}
    lab = dead(guests, storages=storages, ceph={}, ha={"settled": True})
    rule = {"rule": "near", "type": "node-affinity", "resources": "vm:300", "nodes": "pve1"}
    lab.post("/cluster/ha/rules", rule, node="pve2")
    recover(lab)
    result = recover(lab, state="retired")
    assert job_states(lab) == {"100-1": ("pve3", "enabled"), "300-1": ("pve2", "enabled")}
    commands = {row["command"] for row in result["leftovers"]}
    assert commands >= {
        "ha-manager rules set node-affinity near --nodes pve2,pve3",
        "pvesh set /storage/tank --nodes pve2,pve3",
        "ceph mon remove pve1",
        "pvecm delnode pve1",
    }
    assert not any(command.startswith("rm ") for command in commands), "the folder still has the configuration of 101"
    assert [debt.vmid for debt in records(lab)[0].stopped] == [101]
    assert not recover(lab, state="retired")["changed"]
    run_as_printed(lab, "pvesh set /storage/tank --nodes pve2,pve3")
    assert "storage tank" not in str(recover(lab, state="retired")["leftovers"])


def test_abandoning_enables_nothing():
    lab = dead({100: vm()})
    recover(lab)
    assert "stay disabled: 100-0" in recover(lab, state="abandoned")["lines"][1]
    assert (records(lab), job_states(lab)["100-0"][1]) == ([], "disabled")


@pytest.mark.parametrize("replicas", [["pve1", "pve2"], ["pve2"]])
def test_declared_replication_leaves_a_held_job_alone(replicas):
    lab = dead({100: vm(replicate={"pve2": {"comment": "billing"}})})
    recover(lab)
    bring_back(lab)
    policy = {"rules": [{"guests": {"vmids": [100]}, "replicas": ["pve1", "pve2"]}]}
    for module, options in (
        ("replication_job", {"guest": "100", "replicas": replicas}),
        ("replication_policy", policy),
    ):
        outcome = call(lab, module, options)
        assert outcome.writes == [] and "The recovery of pve1 keeps replication disabled" in outcome.said
    assert call(lab, "migrate", {"guest": "100", "target": "pve1"}).result["failure"]["kind"] == "blocked"
    recover(lab, state="returned")
    assert lab.get("/cluster/replication/100-0")["comment"] == "billing"


@pytest.mark.parametrize("ha", [False, True])
def test_failover_info_counts_the_loss_until_the_node_died(ha):
    lab = alive({100: vm(node="pve3"), 101: vm(ha=ha)}, ha={"settled": True})
    options = {"node": "pve3", "previous": call(lab, "replication_info", {}).result}
    kill(lab, "pve3", 3 * 3600)
    (row,) = call(lab, "failover_info", options).result["guests"]
    assert 590 <= row["expected_loss_s"] <= 660


def test_a_missing_bridge_is_found_before_the_guest_is_taken():
    nodes = {"pve1": {"network": {"vmbr0": {"address": "10.0.0.11/24"}, "vmbr7": {}}}, "pve2": {}, "pve3": {}}
    lab = dead({100: vm(net="vmbr7")}, nodes=nodes)
    assert "vmbr7" in recover(lab)["msg"]
    assert lab.cluster.guest(100).node == "pve1"


@pytest.mark.parametrize(
    ("module", "options"), [("migrate", {"guest": "100", "target": "pve2"}), ("drain", {"node": "pve3"})]
)
def test_moves_from_a_dead_node_point_here(module, options):
    said = call(kill(alive({100: vm(node="pve3")}), "pve3"), module, options, check=True).result["msg"]
    assert said.endswith("(ansible-playbook pve.mobility.recover_node -e node=pve3 --check). Nothing was changed.")


def test_a_copy_of_the_cluster_recovers_like_the_original():
    lab = alive(GUESTS)
    copy = Lab.from_dict(document(call(lab, "cluster_info", {"subset": ["all"]}).result)[0])
    phrases.apply(Record(copy.cluster), "node pve1 is dead")
    facts = ("state", "target", "start_order", "data_time")
    assert by_id(recover(copy), *facts) == by_id(recover(kill(lab)), *facts)


def run_as_printed(lab, line):
    done = execute(lab.cluster, lab.cluster.nodes["pve2"], ["sh", "-c", line])
    assert done["exit"] == 0, (line, done)


def test_the_plan_for_the_way_home_agrees_with_the_run():
    nodes = {"pve1": {}, "pve2": {"network": {"vmbr0": {"address": "10.0.0.12/24"}, "vmbr7": {}}}, "pve3": {}}
    lab = dead({100: vm(), 101: vm(cloudinit="tank")}, nodes=nodes)
    recover(lab)
    path = "nodes/pve2/qemu-server/100.conf"
    lab.cluster.fs.write(path, lab.cluster.fs.read(path).replace("vmbr0", "vmbr7"))
    bring_back(lab)
    plan = unchanged(lab, state="returned", check=True)
    assert by_id(plan, "state") == {100: ("away",), 101: ("returning",)}
    (problem,) = recover(lab, state="returned")["problems"]
    assert plan["problems"] == [problem]
    assert "vmbr7" in problem and "Nothing was changed" not in problem


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("migrate", {"guest": "100", "target": "pve1", "preflight": "skip"}),
        ("migrate", {"guest": "100", "target": "pve1", "accept": ["node-cordoned"]}),
        ("drain", {"node": "pve2"}),
    ],
)
def test_no_move_reaches_the_old_disks(module, options):
    lab = dead({100: vm()})
    recover(lab)
    bring_back(lab)
    assert call(lab, module, options).result["failure"]["kind"] == "blocked"
    assert datasets(lab, "pve1")["vm-100-disk-0"].dirty


def test_a_restore_takes_no_backup_of_a_container_and_lets_no_job_turn_round():
    names = {"qemu-100-2026_11_21-01_00_00.vma": "2d", "lxc-100-2026_11_22-01_00_00.tar": "1d"}
    volumes = [{"storage": "nas", "volume": f"backup/vzdump-{n}", "size": "1G", "age": age} for n, age in names.items()]
    lab = dead({100: vm()}, volumes=volumes)
    run_as_printed(lab, "zfs destroy -r tank/vm-100-disk-0")
    disable, free, restore = recover(lab)["guests"][0]["restore"].split(" && ")
    assert disable == "pvesr disable 100-0" and "vzdump-qemu" in restore
    run_as_printed(lab, free)
    assert lab.cluster.guest(100) is None


def test_the_qdevice_goes_after_a_dead_node_and_jobs_stay_for_its_guests():
    lab = dead({100: vm()}, nodes=["pve1", "pve2"], qdevice=True)
    commands = [row["command"] for row in recover(lab, state="retired")["leftovers"]]
    assert [line for line in commands if line.startswith("pve")] == ["pvecm delnode pve1", "pvecm qdevice remove"]
