# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pve-zsync`` of the lab says and does what the genuine one did, in the order of the recordings."""

from __future__ import annotations

import json
import re
import shlex
from pathlib import Path

from pve_lab.control import execute
from tests.helpers.client import Lab

RECORDED = Path(__file__).parent / "shell"
ORDER = """
    create-no-parent-dataset create cron-file list status create-twice create-no-zfs-disk create-no-such-vm
    create-bad-destination sync-1 sync-2 sync-without-name disable sync-disabled list-after-sync-disabled enable
    foreign-snapshot-on-target list-after-error sync-after-removing-it target-has-no-network create-9301
    after-guest-moved
""".split()
"""Scenes of one story; the guest 9301 moves to pve3 before the last one."""
CLUSTER = {
    "nodes": {f"pve{n}": {"address": f"10.77.0.{n}", "packages": {"pve-zsync": "2.3.1"}} for n in (1, 2, 3)},
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "8G"},
        "shared": {"type": "dir", "path": "/mnt/shared", "shared": 1, "content": "images"},
    },
    "guests": {
        100: {"node": "pve1", "running": False, "disk": {"storage": "shared", "size": "64M", "format": "raw"}},
        110: {"node": "pve1", "running": False, "disk": "tank:64M"},
        200: {"node": "pve1", "running": False, "type": "ct", "disk": "tank:64M"},
        9301: {"node": "pve1", "running": False, "disk": "tank:64M"},
    },
}


def run(lab: Lab, node: str, line: str) -> tuple[int, str]:
    """Run a line of commands as a shell does, with ``echo rc=$?``. Returns the last exit code and all output."""
    code, said = 0, ""
    for command in line.split("; "):
        if command == "echo rc=$?":
            said += f"rc={code}\n"
            code = 0
        else:
            done = execute(lab.cluster, lab.cluster.nodes[node], shlex.split(command))
            code, said = done["exit"], f"{said}{done['output']}\n"
    return code, said


def lines(text: str) -> set[str]:
    """What is said, whatever the time, blanks, the order of keys, and the snapshot given as an example."""
    text = re.sub(r"\(eg\. [^)]*\)", "", text)
    text = re.sub(r"\d{4}-\d\d-\d\d_\d\d:\d\d:\d\d", "TIME", text)
    found = {" ".join(line.split()) for line in text.splitlines() if line.strip()}
    return {json.dumps(json.loads(line), sort_keys=True) if line.startswith("{") else line for line in found}


def compare(lab: Lab, name: str) -> None:
    scene = json.loads((RECORDED / f"zsync-{name}.json").read_text(encoding="utf-8"))
    code, said = run(lab, scene["node"], scene["command"])
    assert (name, code) == (name, scene["rc"]), said
    assert (name, lines(said)) == (name, lines(scene["stdout"] + scene["stderr"]))


def test_the_story_of_the_recordings() -> None:
    lab = Lab.from_dict(CLUSTER)
    run(lab, "pve3", "zfs create tank/offsite")
    for name in ORDER:
        if name == "after-guest-moved":
            lab.post("/nodes/pve1/qemu/9301/migrate", {"target": "pve3"})
            lab.advance(120)
        compare(lab, name)


def test_a_job_that_is_not_there() -> None:
    lab = Lab.from_dict(CLUSTER)
    run(lab, "pve1", "pve-zsync list")
    compare(lab, "destroy-again")
    compare(lab, "destroy-without-name")


def test_a_first_copy_that_fails_leaves_no_job() -> None:
    lab = Lab.from_dict(CLUSTER)
    for command in ("zfs create tank/offsite", "zfs snapshot tank/vm-110-disk-0@other"):
        run(lab, "pve3", command)
    run(lab, "pve1", "pve-zsync sync --source 110 --dest 10.77.0.3:tank/offsite")
    (copied,) = run(lab, "pve3", "zfs list -H -t snapshot -o name")[1].split()
    run(lab, "pve3", f"zfs destroy {copied}; zfs snapshot tank/offsite/vm-110-disk-0@other")
    compare(lab, "create-first-sync-fails")
