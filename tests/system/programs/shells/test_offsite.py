# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Offsite copies, and their way back."""

from tests.helpers.recovery_case import STORAGES, alive, running

SERVER = {"host": "backup1", "dataset": "vault/offsite"}
GUESTS = {
    100: {"node": "pve1", "agent": 1, "disk": {"storage": "tank", "size": "1G", "used": "200M"}, "cloudinit": "tank"},
    200: {"node": "pve1", "type": "ct", "disk": "tank:1G"},
    300: {"node": "pve1", "disk": "tank:1G", "running": False},
}


def test_guests_are_copied_and_restored(start):
    storages = STORAGES | {
        "tank": STORAGES["tank"] | {"sparse": 0},
        "fast": {"type": "zfspool", "pool": "fast", "content": "images"},
    }
    lab = alive(GUESTS, storages=storages, others={"backup1": {"pools": {"vault": "1T"}}})
    cluster = start(lab)
    for root in map(cluster.roots.get, ("pve1", "pve2")):
        root.mirror.publish("trixie", ("pve-zsync", "2.3.1"))
        root.write("/etc/apt/sources.list", root.source("trixie"))
        root.sh("apt-get update && apt-get install pve-zsync && lab apt-get install -y pve-zsync")
    copied = SERVER | {"guests": "100,200"}
    assert "2 of 2 guests have copies" in cluster.play("offsite_copies", "--limit=pve1,backup1", **copied)
    assert "0 2 * * * root pve-zsync sync --source 100" in lab.cluster.nodes["pve1"].files["/etc/cron.d/pve-zsync"]

    cluster.roots["pve1"].sh("pve-zsync create --source 300 --dest backup1:vault/offsite --name offsite --skip")
    cluster.roots["pve1"].sh("pve-zsync disable --source 200 --name offsite")
    cluster.lab.do(lambda: lab.post("/nodes/pve1/qemu/100/config", {"scsi1": "fast:1"}))
    cluster.lab.control("POST", "/advance", {"seconds": 60})
    said = cluster.play("offsite_copies", "--limit=pve1,backup1", **copied)
    assert "move its copies" in said and "enable the job" in said and "remove the job" not in said
    said = cluster.play("offsite_copies", "--limit=pve1,backup1", **SERVER, guests="300", state="absent")
    assert "done for 300: remove the job" in said

    cluster.power("pve1", on=False)
    restore = SERVER | {"guest": "all", "node": "pve2", "storage": "tank", "start": "all", "powered_off": "pve1"}
    second, dd = cluster.roots["pve2"], cluster.roots["pve2"].path / "usr/local/bin/dd"
    working = dd.read_text()
    second.write("/usr/local/bin/dd", "#!/bin/sh\necho 'dd: No space left on device' >&2; exit 1\n")
    assert "No space left" in cluster.play("offsite_restore", fails=True, **restore | {"guest": 200})
    assert lab.cluster.guest(200).node == "pve1"
    second.write("/usr/local/bin/dd", working)
    cluster.play("offsite_restore", **restore)
    assert running(lab) == [(100, "pve2"), (200, "pve2")]
