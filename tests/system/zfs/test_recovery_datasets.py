# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a recovery does to datasets, judged by checksums: receivers, space, holds, keys, the return and ``discard``."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import read_zfs
from tests.helpers.as_user import call
from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import alive, bring_back, copies, kill, recover, running
from tests.system.zfs import replication
from tests.system.zfs.pools import SETTLE, Vdev
from tests.system.zfs.recovery_case import DISK, FIRST, SECOND, STORAGES, SUBVOL, cluster, container, guest, kept

MIB = 2**20
ENCRYPTED = Vdev(options="-O encryption=on -O keyformat=raw -O keylocation=file:///tmp/key")
IMPORT = """#!/usr/bin/perl
# What Proxmox VE does with a stream (docs/proxmox-ve.md §13).
my ($dataset, $base) = @ARGV[-2, -1];
system("zfs", "recv", "-F", "-x", "encryption", "--", $dataset) == 0
    or system("zfs", "rollback", "-r", "--", "$dataset\\@$base");
"""


def states(result):
    return {row["vmid"]: row["state"] for row in result["guests"]}


def leave_free(zfs, host, size):
    zfs.sh(host, f"zfs create -o refreservation={zfs.get(host, 'tank', 'available') - size} tank/filler")


def next_snapshot(zfs, disk, host="pve1"):
    """Take the snapshot of the next run. Return its name, and that of the last run."""
    vmid = disk.split("-")[1]
    base = next(name for name in zfs.names(host, "snapshot") if name.startswith(f"{disk}@__replicate"))
    name = f"__replicate_{vmid}-0_{int(zfs.lab.now)}__"
    zfs.sh(host, f"zfs snapshot {disk}@{name}")
    return name, base.partition("@")[2]


def send_only(zfs, disk):
    """The node dies after this disk of a run. Return its checksum."""
    newer = zfs.write("pve1", disk)
    replication.send(zfs.machine, zfs.name("pve1", disk), zfs.name("pve2", disk), *next_snapshot(zfs, disk))
    return newer


def follow_advice(zfs, result):
    for command in re.findall(r"run on pve2: (.*?)\)", " ".join(result["problems"])):
        zfs.sh("pve2", command)


# ---------------------------------------------------------------- waiting receivers


def leave_receiver(zfs, disk, sender="pve1", host="pve2"):
    """Send half a stream, and keep the connection open until ``sleep`` is ended."""
    zfs.write(sender, disk, MIB)
    name, base = next_snapshot(zfs, disk, sender)
    source, target, leaf = zfs.name(sender, disk), zfs.name(host, disk), disk.partition("/")[2]
    zfs.machine.run("cat >/tmp/pvesm; chmod +x /tmp/pvesm", IMPORT)
    receiver = f"perl /tmp/pvesm import tank:{leaf} zfs - {target} {base}"
    zfs.machine.sh(
        f"""
        zfs send -Rp -I {base} {source}@{name} >/tmp/{leaf}
        mkfifo /tmp/{leaf}.tcp
        setsid sh -c 'head -c 600K /tmp/{leaf}; exec sleep 3000' >/tmp/{leaf}.tcp 2>/dev/null </dev/null &
        setsid {receiver} </tmp/{leaf}.tcp >/dev/null 2>&1 &
        until zfs list {target}/%recv; do sleep 0.2; done
        """
    )


def give_up(zfs):
    """As TCP does after a while."""
    zfs.machine.sh("pkill -x sleep || true; while pgrep -x perl; do sleep 0.2; done")


def facts(lab, node):
    def run(words):
        (output,) = LabHost(lab.cluster, node).run(words)
        return output.rc, output.text, ""

    return {node: {"available": True} | read_zfs(run, Path("/none"), [], "all")}


@pytest.mark.long
def test_no_receiver_sets_a_recovered_guest_back(real_pools):
    lab = cluster({100: guest(ha=True), 200: container()}, ha={"settled": True})
    zfs = real_pools(lab)
    zfs.use_real("ps", "kill")
    replicated = zfs.checksum("pve2", SUBVOL)
    try:
        for disk in (FIRST, SUBVOL):
            leave_receiver(zfs, disk)
        kill(lab, seconds=400)
        assert running(lab) == [(100, "pve2")], "HA has started its guest"
        since = [zfs.write("pve2", FIRST)]
        assert recover(lab)["problems"] == []
        assert zfs.checksum("pve2", SUBVOL) == replicated
        since.append(zfs.write("pve2", SUBVOL))
    finally:
        give_up(zfs)
    assert [zfs.checksum("pve2", disk) for disk in (FIRST, SUBVOL)] == since


@pytest.mark.long
def test_the_remedy_of_failover_info_ends_a_receiver_without_a_rollback(real_pools):
    lab = alive({100: guest(node="pve2", replicate=copies(pve1="10m"))}, storages=STORAGES)
    zfs = real_pools(lab)
    zfs.use_real("ps")
    try:
        leave_receiver(zfs, FIRST, "pve2", "pve1")
        since = zfs.write("pve1", FIRST)
        outlook = call(kill(lab, "pve2"), "failover_info", {"node_facts": facts(lab, "pve1")}).result
        zfs.machine.run("bash", outlook["guests"][0]["warnings"][0].partition("run on pve1: ")[2])
        zfs.machine.sh("timeout 30 sh -c 'while pgrep -x zfs; do sleep 0.2; done'")
    finally:
        give_up(zfs)
    assert zfs.checksum("pve1", FIRST) == since


# ---------------------------------------------------------------- what has to be kept


@pytest.mark.long
def test_a_thick_volume_needs_only_its_data_and_access_times_need_nothing(real_pools):
    lab = cluster({100: guest(DISK | {"size": "16M"}, DISK), 200: container()}, thick=True)
    zfs = real_pools(lab)
    replicated = [zfs.checksum("pve2", disk) for disk in (FIRST, SECOND, SUBVOL)]
    newer = send_only(zfs, FIRST)
    zfs.sh("pve2", f"cat /{SUBVOL}/data >/dev/null; ls /{SUBVOL}")
    assert zfs.get("pve2", SUBVOL, "written") > 0
    leave_free(zfs, "pve2", 10 * MIB)
    assert states(recover(kill(lab))) == {100: "booted", 200: "booted"}
    assert [zfs.checksum("pve2", disk) for disk in (FIRST, SECOND, SUBVOL)] == replicated
    assert kept(zfs, "pve2") == [newer]


@pytest.mark.long
def test_a_linked_clone_needs_the_data_of_its_template_too(real_pools):
    lab = cluster({100: guest(DISK | {"size": "16M", "used": "12M"}, DISK)})
    zfs, template = real_pools(lab), "tank/base-9-disk-0"
    snapshot = zfs.names("pve1", "snapshot")[0].partition("@")[2]
    zfs.sh("pve2", f"zfs destroy -r {FIRST}")
    zfs.sh("pve1", f"zfs rename {FIRST} {template}; zfs rename {template}@{snapshot} @__base__")
    zfs.sh("pve1", f"zfs clone {template}@__base__ {FIRST}; zfs snapshot {FIRST}@{snapshot}")
    for disk, name in ((template, "__base__"), (FIRST, snapshot)):
        replication.send(zfs.machine, zfs.name("pve1", disk), zfs.name("pve2", disk), name)
    replicated, newer = zfs.checksum("pve2", FIRST), send_only(zfs, FIRST)
    leave_free(zfs, "pve2", 6 * MIB)
    kill(lab)
    assert states(recover(lab, check=True)) == states(recover(lab)) == {100: "blocked"}
    zfs.sh("pve2", "zfs destroy tank/filler")
    assert states(recover(lab)) == {100: "booted"}
    assert (zfs.checksum("pve2", FIRST), kept(zfs, "pve2")) == (replicated, [newer])


# ---------------------------------------------------------------- the plan agrees with the run


def test_holds_and_clones_are_in_the_plan_and_leave_no_second_copy(real_pools):
    lab = cluster({100: guest(DISK, DISK)})
    zfs = real_pools(lab)
    replicated, newer = [zfs.checksum("pve2", disk) for disk in (FIRST, SECOND)], send_only(zfs, FIRST)
    zfs.sh("pve2", f"zfs snapshot {FIRST}@backup {SECOND}@backup; zfs hold keep {FIRST}@backup {SECOND}@backup")
    zfs.sh("pve2", f"zfs clone {FIRST}@backup tank/look; {SETTLE}")
    plan = recover(kill(lab), check=True)
    assert states(plan) == states(recover(lab)) == {100: "blocked"}
    follow_advice(zfs, plan)
    lab.cluster.faults.add({"shell": f"^zfs rollback -r {FIRST}", "effect": {"fail": "I/O error"}})
    assert states(recover(lab)) == {100: "failed"}
    lab.cluster.faults.clear(None)
    assert states(recover(lab)) == {100: "booted"}
    assert ([zfs.checksum("pve2", disk) for disk in (FIRST, SECOND)], kept(zfs, "pve2")) == (replicated, [newer])
    assert zfs.get("pve2", f"{SECOND}@backup", "userrefs") == 1, "that hold was not in the way"


def test_an_encrypted_replica_needs_its_key_and_keeps_foreign_snapshots(machine, real_pools):
    machine.sh("head -c 32 /dev/urandom >/tmp/key")
    lab = cluster({100: guest(DISK, DISK)})
    zfs = real_pools(lab, pve1=ENCRYPTED, pve2=ENCRYPTED)
    replicated, hourly = zfs.checksum("pve2", FIRST), zfs.write("pve1", FIRST)
    zfs.sh("pve1", f"zfs snapshot {FIRST}@autosnap")
    newer = send_only(zfs, FIRST)
    zfs.sh("pve2", f"{SETTLE}; zfs unmount tank; zfs unload-key tank")
    plan = recover(kill(lab), check=True)
    assert states(plan) == {100: "blocked"}
    follow_advice(zfs, plan)
    (row,) = recover(lab)["old_disks"]
    assert (zfs.checksum("pve2", FIRST), kept(zfs, "pve2")) == (replicated, [newer])
    zfs.sh("pve2", f"zfs clone {row['kept_as']}@autosnap tank/look")
    assert zfs.checksum("pve2", "tank/look") == hourly


@pytest.mark.long
def test_what_a_rollback_writes_is_not_kept_but_one_sector_is(real_pools):
    lab = cluster({100: guest(DISK, DISK, node="pve2", replicate=copies(pve1="10m"))})
    zfs = real_pools(lab)
    # The guest has moved, so the snapshots of its replica were taken there.
    config = lab.cluster.fs.read("nodes/pve2/qemu-server/100.conf")
    lab.cluster.fs.delete("nodes/pve2/qemu-server/100.conf")
    lab.cluster.fs.write("nodes/pve1/qemu-server/100.conf", config)
    lab.cluster.nodes["pve2"].running.clear()
    zfs.sh("pve2", f"zfs rollback {zfs.names('pve2', 'snapshot')[0]}")
    assert zfs.get("pve2", FIRST, "written") > 0
    zfs.sh("pve2", f"dd if=/dev/urandom of=/dev/zvol/{SECOND} count=1 conv=fsync; zpool sync")
    newer = zfs.checksum("pve2", SECOND)
    assert states(recover(kill(lab), start="all")) == {100: "booted"}
    assert kept(zfs, "pve2") == [newer]


# ---------------------------------------------------------------- the return


def die_and_return(zfs, *disks):
    """Return the checksums of what pve1 wrote last, and of what the guests have written on pve2 since."""
    last = [zfs.write("pve1", disk) for disk in disks]
    assert recover(kill(zfs.lab))["problems"] == []
    since = [zfs.write("pve2", disk) for disk in disks]
    bring_back(zfs.lab)
    return last, since


@pytest.mark.long
def test_a_thick_volume_returns_beside_its_kept_data_and_a_busy_container_waits_alone(real_pools):
    lab = cluster({100: guest(DISK | {"size": "16M"}), 200: container()}, thick=True)
    zfs = real_pools(lab)
    leave_free(zfs, "pve1", 10 * MIB)
    last, since = die_and_return(zfs, FIRST, SUBVOL)
    zfs.sh("pve1", f"cd /{SUBVOL}; setsid sleep 3000 >/dev/null 2>&1 </dev/null &")
    assert states(recover(lab, state="returned")) == {100: "home", 200: "away"}
    assert [zfs.checksum("pve1", disk) for disk in (FIRST, SUBVOL)] == [since[0], last[1]]
    assert (kept(zfs, "pve1"), zfs.get("pve1", FIRST, "refreservation")) == (last[:1], 18 * MIB)


@pytest.mark.long
def test_without_space_the_old_disk_keeps_its_name_and_can_still_be_discarded(real_pools):
    lab = cluster({100: guest(DISK | {"size": "16M", "used": "12M"})})
    zfs = real_pools(lab)
    leave_free(zfs, "pve1", 8 * MIB)
    last, since = die_and_return(zfs, FIRST)
    assert "lacks" in recover(lab, state="returned", move_home=False)["msg"]
    assert FIRST in zfs.names("pve1") and [zfs.checksum("pve1", FIRST)] == last
    assert recover(lab, state="returned", move_home=False, discard="100")["problems"] == []
    assert [zfs.checksum("pve1", FIRST)] == since


@pytest.mark.long
def test_an_old_disk_with_a_hold_is_set_aside(real_pools):
    lab = cluster({100: guest()})
    zfs = real_pools(lab)
    last, since = die_and_return(zfs, FIRST)
    zfs.sh("pve1", f"zfs snapshot {FIRST}@mine; zfs hold keep {FIRST}@mine")
    assert recover(lab, state="returned", move_home=False, discard="all")["problems"] == []
    assert ([zfs.checksum("pve1", FIRST)], kept(zfs, "pve1")) == (since, last)


def test_discard_keeps_a_disk_that_was_never_replicated(real_pools):
    lab = cluster({100: guest(DISK, DISK | {"replicate": 0})})
    zfs = real_pools(lab)
    only = zfs.checksum("pve1", SECOND)
    zfs.write("pve1", FIRST)
    recover(kill(lab), accept=["missing-disk"])
    # The new disk gets the first free name.
    lab.wait_task(lab.post("/nodes/pve2/qemu/100/config", {"scsi1": "tank:1,replicate=0"}, node="pve2"))
    zfs.sh("pve2", f"zfs create -s -V 4M {SECOND}")
    since = zfs.write("pve2", FIRST)
    bring_back(lab)
    assert recover(lab, state="returned", move_home=False, discard="all")["problems"] == []
    assert (kept(zfs, "pve1"), zfs.checksum("pve1", FIRST)) == ([only], since)
