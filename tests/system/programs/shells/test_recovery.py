# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node dies and returns."""

from pve_lab import control
from tests.helpers.recovery_case import (
    DISK,
    alive,
    bring_back,
    copies,
    dead,
    half_replicated,
    job_states,
    kill,
    running,
    vm,
)
from tests.integration.recovery.datasets import CONTAINER, FIRST, SUBVOL, TWO_DISKS, kept, sh, use
from tests.integration.recovery.misplaced_guests import misplaced
from tests.system.programs.waiting import until

RECEIVER = """#!/bin/bash
(exec -a 'zfs recv -F -- tank/vm-100-disk-0' /usr/bin/cat <>/run/stream) &
exec -a 'perl /usr/sbin/pvesm import tank:vm-100-disk-0 zfs -' /usr/bin/cat
"""


def test_guests_are_recovered_and_come_home(start):
    guests = {
        100: vm(disks=TWO_DISKS),
        101: vm(
            replicate=copies(pve3="10m"), disks={"scsi0": DISK, "scsi1": DISK | {"replicate": 0}}, cloudinit="tank"
        ),
        200: CONTAINER,
    }
    storages = {"tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T", "thin": False}}
    lab = kill(half_replicated(alive(guests, storages=storages), "100-0", "pve2"))
    use(lab, "pve2", SUBVOL, read=True)
    use(lab, "pve3", "tank/vm-101-disk-0", write=4096)
    sh(lab, "pve2", f"zfs snapshot {SUBVOL}@held && zfs hold mine {SUBVOL}@held")
    cluster = start(lab)
    second = cluster.roots["pve2"]
    second.write("/opt/receiver", RECEIVER)
    second.sh("mkfifo /run/stream; setsid -f /opt/receiver <>/run/stream >/dev/null 2>&1")
    until(lambda: not second.run("pgrep -f '^zfs recv'").rc, "the receiver")

    said = cluster.play("recover_node", node="pve1", powered_off="pve1", accept="missing-disk")
    assert "Ended 1 receiver on pve2" in said and second.run("pgrep -f '^zfs recv'").rc == 1
    assert running(lab) == [(100, "pve2"), (101, "pve3"), (200, "pve2")]
    assert kept(lab, "pve2") == ["vm-100-disk-0"]
    assert "#recover_node removed scsi1" in lab.cluster.fs.read("nodes/pve3/qemu-server/101.conf")

    cluster.power("pve1", on=True)
    cluster.play("recover_node", node="pve1", state="returned")
    assert {node for _vmid, node in running(lab)} == {"pve1"}
    assert FIRST.removeprefix("tank/") in kept(lab, "pve1")
    assert "kept-" in cluster.play("status")


def test_ansible_shows_no_configuration_that_a_recovery_reads(start, tmp_path):
    guests = {100: vm(cipassword="hunter2"), 200: CONTAINER | {"lxc.environment.runtime": "PASSWORD=hunter2"}}
    lab = dead(guests)
    everything = {"ANSIBLE_DEBUG": "1", "ANSIBLE_LOG_PATH": str(tmp_path / "log")}
    said = start(lab).play("recover_node", "-vvv", environment=everything, node="pve1", powered_off="pve1")
    assert running(lab) == [(100, "pve2"), (200, "pve2")]
    assert "cat /etc/pve/nodes/pve1/lxc/200.conf" in said
    assert "hunter2" not in said.text + (tmp_path / "log").read_text()


def test_one_of_two_nodes_goes_on_alone_and_the_other_is_retired(start):
    lab = alive({100: vm(memory="16G")}, nodes=["pve1", "pve2"])
    lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1, "with-local-disks": 1})
    while 100 not in lab.cluster.nodes["pve2"].running:
        lab.advance(1)
    cluster = start(kill(lab))
    cluster.plug_in("pve1")
    variables = {"node": "pve1", "powered_off": "pve1", "lower_expected_votes": True}
    assert "answers pings" in cluster.play("recover_node", fails=True, **variables)
    cluster.plug_in("pve1", "del")
    cluster.play("recover_node", **variables)
    assert running(lab) == [(100, "pve2")]
    cluster.roots["pve2"].sh("pvecm delnode pve1")
    assert "pve1 is not a member" in cluster.play("recover_node", node="pve1", state="retired")


def test_a_node_that_starts_its_guest_first_gets_it_back(start, monkeypatch):
    lab = dead({100: vm(onboot=1)})
    cluster, rollback = start(lab), control._SHELL["zfs rollback"]

    cluster.roots["pve1"].sh("setsid -f bash -c 'exec -a \"kvm -id 100\" /usr/bin/sleep infinity' >/dev/null 2>&1")

    def just_too_late(*arguments):
        cluster.plug_in("pve1")
        bring_back(lab)
        return rollback(*arguments)

    monkeypatch.setitem(control._SHELL, "zfs rollback", just_too_late)
    assert "is back on pve1" in cluster.play("recover_node", node="pve1", powered_off="pve1")
    assert (running(lab), lab.cluster.guest(100).node) == ([(100, "pve1")], "pve1")


def test_a_guest_that_ha_has_put_on_a_node_without_its_disks(start, monkeypatch):
    # The recovery has to cancel HA's start. On a busy machine, the lab's five minutes would be over before that.
    monkeypatch.setattr("pve_lab.guests.power.ZVOL_SECONDS", 86400)
    lab = misplaced()
    cluster = start(lab)
    assert "its node pve3 lacks scsi0" in cluster.play("status")
    cluster.play("recover_node", node="pve1", guests=100)
    assert running(lab) == [(100, "pve2"), (130, "pve2")]
    assert (lab.cluster.ha.resources()["vm:100"].state, job_states(lab)) == ("started", {"100-0": ("pve1", "disabled")})
