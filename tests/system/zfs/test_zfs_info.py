# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is read from real OpenZFS, and the shell parts of the role zfs_storage."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.zfs_standard import create_command
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import read_zfs
from tests.system.zfs.pools import Vdev, create_pool

DISK = "tank/vm/vm-100-disk-0"
SNAPSHOTS = {
    "__replicate_100-0_1795402800__": "replication",
    "autosnap_2026-11-23_03:00:00_hourly": "sanoid",
    "before-upgrade": "unknown",
}


def facts(machine, root, *pools):
    def command(words):
        done = machine.run(shlex.join(words))
        return done.returncode, done.stdout, done.stderr

    return read_zfs(command, root, list(pools), "all")


def test_pools_datasets_snapshots_and_tools(machine, tmp_path):
    create_pool(machine, "tank", Vdev("mirror", 2, "128M"))
    machine.sh(
        f"zfs create -p -V 8M {DISK}; zfs create tank/vm/subvol-101-disk-0;"
        + "".join(f"zfs snapshot {DISK}@{name};" for name in SNAPSHOTS)
        + f"zfs hold keep-me {DISK}@before-upgrade; zfs set com.sun:auto-snapshot=true tank/vm"
    )
    found = facts(machine, tmp_path)

    (pool,) = found["pools"]
    assert (pool["name"], pool["health"], pool["healthy"]) == ("tank", "ONLINE", True)
    assert 100 * 2**20 < pool["size"] == pool["allocated"] + pool["free"] < 128 * 2**20
    datasets = {item["name"]: item for item in found["datasets"]}
    disk, subvol = datasets[DISK], datasets["tank/vm/subvol-101-disk-0"]
    assert (disk["type"], disk["vmid"], disk["kind"], disk["volsize"]) == ("volume", 100, "vm", 8 * 2**20)
    assert disk["refreservation"] > disk["volsize"]
    assert disk["snapshots"] == {"replication": 1, "sanoid": 1, "unknown": 1}
    assert (subvol["type"], subvol["vmid"], subvol["mountpoint"]) == ("filesystem", 101, "/tank/vm/subvol-101-disk-0")
    assert {item["name"]: item["owner"] for item in found["snapshots"]} == SNAPSHOTS
    assert [(item["name"], item["holds"]) for item in found["snapshots"] if item["held"]] == [
        ("before-upgrade", ["keep-me"])
    ]
    assert [(mark["tool"], mark["where"]) for mark in found["tools"]] == [("zfs-auto-snapshot", "tank/vm")]

    machine.sh("zpool offline tank /vdev/tank-1")
    (pool,) = facts(machine, tmp_path)["pools"]
    assert (pool["health"], pool["healthy"]) == ("DEGRADED", False)
    assert "offline" in pool["status"]
    with pytest.raises(Invalid, match="no such pool"):
        facts(machine, tmp_path, "gone")


def test_the_module_and_the_role_as_a_user_runs_them(machine, tmp_path):
    create_pool(machine, "tank")
    machine.sh("zfs create tank/vm")
    for program in ("zfs", "zpool"):
        script = f'#!/bin/bash\nexec {shlex.join(machine.ssh)} "/usr/sbin/{program} ${{*@Q}}" </dev/null\n'
        (tmp_path / program).write_text(script, encoding="utf-8")
        (tmp_path / program).chmod(0o755)
    given = json.dumps({"create_command": create_command("tank/deep/vm", {"compression": "on", "atime": False})})
    done = subprocess.run(
        ["ansible-playbook", "-i", "localhost,", "-c", "local", "-e", given, Path(__file__).with_name("create.yml")],
        env=os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}", "ANSIBLE_PYTHON_INTERPRETER": sys.executable},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert machine.sh("zfs get -H -o value compression,atime tank/deep/vm").split() == ["on", "off"]
