# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Waiting receivers, holds, keys, reservations and full pools: the values are those of OpenZFS 2.4.5."""

from __future__ import annotations

import pytest

from pve_lab.control import Control, execute
from pve_lab.state_dir import load_state, save
from tests.helpers.client import Lab

MIB = 2**20
DISK = "tank/vm-100-disk-0"


def make(disk=None, **storage):
    tank = {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "100G"} | storage
    disk = {"storage": "tank", "size": "8G", "used": "4G", "write_rate": "5M"} | (disk or {})
    guest = {"node": "pve1", "disk": disk, "replicate": {"pve2": {"last_sync": "10m", "schedule": "5:00"}}}
    return Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": {"tank": tank}, "guests": {100: guest}})


def sh(lab, line, node="pve2", rc=0):
    done = execute(lab.cluster, lab.cluster.nodes[node], ["sh", "-c", line])
    assert done["exit"] == rc, done
    return done["output"]


def use(lab, dataset, node="pve2", **how):
    answer = Control(lab.cluster, lab.gateway).handle("POST", "/lab/dataset", {"node": node, "dataset": dataset} | how)
    assert answer[0] == 200, answer


def snapshots(lab, node="pve2"):
    return sh(lab, f"zfs list -H -o name -t snapshot {DISK}", node).split()


def replicate(lab):
    """Return the log of a run."""
    lab.post("/nodes/pve1/replication/100-0/schedule_now")
    lab.advance(120)
    return "\n".join(row["t"] for row in lab.get("/nodes/pve1/replication/100-0/log", {"limit": 500}))


@pytest.mark.parametrize(("killed", "survives"), [((), False), (("recv",), False), (("pvesm", "recv"), True)])
def test_a_receiver_outlives_its_sender_and_its_parent_rolls_back(killed, survives):
    lab = make()
    lab.post("/nodes/pve1/replication/100-0/schedule_now")
    while "zfs recv" not in sh(lab, "ps -e -o args="):
        lab.advance(1)
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(600)
    sh(lab, f"zfs list {DISK}/%recv && zfs snapshot {DISK}@later")
    lines = sh(lab, "ps -e -o pid=,args=").splitlines()
    for word in killed:
        sh(lab, "kill " + next(line.split()[0] for line in lines if word in line))
    lab.advance(5 if killed else 8000)
    assert (f"{DISK}@later" in snapshots(lab)) == survives
    assert sh(lab, "ps -e -o args=").split() == ["/sbin/init"]
    sh(lab, f"zfs list {DISK}/%recv", rc=1)


def test_a_hold_stops_a_rollback_and_replication_until_it_is_released():
    lab = make()
    (base,) = snapshots(lab)
    sh(lab, f"zfs snapshot {DISK}@backup && zfs hold keep {DISK}@backup && zfs snapshot {DISK}@other")
    assert sh(lab, f"zfs rollback -r {base}", rc=1) == f"cannot destroy '{DISK}@backup': dataset is busy\n"
    assert snapshots(lab) == [base, f"{DISK}@backup"]
    assert "cannot receive incremental stream: dataset is busy" in replicate(lab)
    sh(lab, f"zfs release keep {snapshots(lab)[-1]}")
    assert "successfully imported" in replicate(lab)


def test_without_its_key_a_replica_can_be_set_back_but_not_used():
    lab = make(encrypted=True)
    (base,) = snapshots(lab)
    assert "without the raw flag" in sh(lab, f"zfs send -R {base}", rc=1)
    sh(lab, f"zfs unload-key tank && zfs rollback -r {base}")
    assert sh(lab, f"zfs list -H -o keystatus,encryptionroot {DISK}") == "unavailable\ttank\n"
    assert "key must be loaded" in replicate(lab)
    sh(lab, "zfs load-key tank")
    assert "successfully imported" in replicate(lab)


def test_a_thick_volume_with_a_snapshot_takes_its_reservation_and_its_data():
    lab = make({"size": "120M", "used": "10M", "write_rate": 0}, thin=False, size="240M")

    def numbers(name):
        return [round(int(word) / MIB) for word in sh(lab, f"zfs list -Hp -o used,refer,refreserv {name}").split()]

    assert numbers(DISK) == [134, 10, 124]
    sh(lab, f"zfs send {snapshots(lab)[0]} | zfs receive tank/plain")
    assert numbers("tank/plain") == [10, 10, 0]
    said = sh(lab, f"zfs send -R {snapshots(lab)[0]} | zfs receive tank/whole")
    assert said == "cannot receive refreservation property on tank/whole: size is greater than available space\n"
    sh(lab, f"zfs set refreservation=none {DISK}")
    assert numbers(DISK) == [10, 10, 0]


def test_a_full_pool_has_no_room_for_a_snapshot_of_a_thick_volume():
    lab = make({"size": "48M", "used": "30M", "write_rate": "1M"}, thin=False, size="72M")
    assert "cannot create snapshot" in replicate(lab)


def test_a_filesystem_has_a_limit_access_times_and_users(tmp_path):
    lab, name = make(), "tank/subvol-200-disk-0"
    sh(lab, f"zfs create -o acltype=posixacl -o refquota=16M {name}")
    use(lab, name, write=4 * MIB)
    assert "size is less than current used" in sh(lab, f"zfs set refquota=2M {name}", rc=255)
    sh(lab, f"zfs snapshot {name}@a && zfs hold keep {name}@a && zfs clone {name}@a tank/subvol-9-disk-0")
    use(lab, name, read=True, busy=True)
    save(lab.cluster, tmp_path)
    lab.cluster = load_state(tmp_path)
    listed = sh(lab, f"zfs list -Hp -o acltype,refquota,written {name} tank/subvol-9-disk-0")
    assert listed.split() == ["posix", str(16 * MIB), "57344", "off", "0", "0"]
    assert sh(lab, f"zfs diff -H {name}@a") == ""
    assert sh(lab, f"zfs rename {name} tank/kept", rc=1) == f"cannot unmount '/{name}': pool or dataset is busy\n"
