# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``offsite_jobs`` on a lab in the same process: each run repairs what is wrong, and nothing else."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite.jobs import from_options, run
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.other_tools import zsync_jobs
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import read_zfs
from pve_lab.control import execute
from tests.conformance.client import Lab
from tests.integration.as_user import call

OPTIONS: dict[str, Any] = {
    "name": "offsite",
    "destination": "backup1:vault/offsite",
    "schedule": "0 2 * * *",
    "keep": 1,
    "keep_offsite": 3,
    "bwlimit": "50M",
}
DISK = {"storage": "tank", "size": "8G", "used": "2G"}
FIRST = [(104, "create"), (104, "copy")]


class Site:
    """Two nodes and a host for copies, with programs but without jobs."""

    def __init__(self) -> None:
        self.lab = Lab.from_dict(
            {
                "nodes": ["pve1", "pve2", "pve3"],
                "others": {"backup1": {"pools": {"vault": "10G"}}},
                "storages": {
                    "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
                    "local": {"type": "dir", "path": "/srv"},
                },
                "guests": {
                    104: {"node": "pve1", "disk": DISK, "running": False},
                    105: {"node": "pve1", "disk": DISK, "running": False},
                    106: {"node": "pve1", "disk": {**DISK, "used": "8G"}, "running": False},
                    107: {"node": "pve1", "disk": "local:8G", "running": False},
                    108: {"node": "pve1", "disk": DISK, "ha": True, "replicate": ["pve2"]},
                },
                "ha": {"settled": True},
            }
        )
        for node in self.lab.cluster.nodes:
            self.do(node, "apt-get install -y pve-zsync")
        self.do("backup1", "zfs create vault/offsite")

    def do(self, node: str, command: str | Sequence[str]) -> tuple[int, str, str]:
        cluster = self.lab.cluster
        words = command.split() if isinstance(command, str) else list(command)
        done = execute(cluster, {**cluster.nodes, **cluster.others}[node], words)
        return done["exit"], done["output"], ""

    def keep(self, node: str, *vmids: int, check: bool = False, **more: Any) -> dict[str, Any]:
        return run(lambda words: self.do(node, words), from_options(OPTIONS | more), vmids, check=check)

    def steps(self, node: str, *vmids: int, **more: Any) -> list[tuple[int, str]]:
        result = self.keep(node, *vmids, **more)
        assert not result.get("failed"), result["msg"]
        return [(step["vmid"], step["action"]) for step in result["steps"]]

    def copies(self, vmid: int) -> list[str]:
        names = self.do("backup1", "zfs list -H -t snapshot -o name")[1].split()
        return [name for name in names if f"vm-{vmid}-" in name]

    def cron(self, vmid: int) -> None:
        """What cron does at two o'clock, whatever comes of it."""
        row = next(
            row for row in zsync_jobs(self.do("pve1", "cat /etc/cron.d/pve-zsync")[1]) if row["source"] == str(vmid)
        )
        place = f"--dest {row['destination']} --name {row['name']}"
        self.do("pve1", f"pve-zsync sync --source {vmid} {place} --maxsnap 1 --dest-maxsnap {row['dest_maxsnap']}")


@pytest.fixture
def site() -> Site:
    return Site()


def test_a_second_run_does_nothing(site: Site) -> None:
    assert site.steps("pve1", 104) == FIRST
    before = site.copies(104)
    assert len(before) == 1
    assert site.steps("pve1", 104) == []
    assert site.copies(104) == before


def test_check_mode_only_tells(site: Site) -> None:
    result = site.keep("pve1", 104, check=True)
    assert [step["action"] for step in result["steps"]] == ["create", "copy"]
    assert "0 2 * * * root pve-zsync sync --source 104 --dest backup1:vault/offsite" in result["diff"]["after"]
    assert site.do("pve1", "cat /etc/cron.d/pve-zsync")[0] != 0
    assert site.copies(104) == []


def test_the_job_follows_its_guest_and_continues_incrementally(site: Site) -> None:
    site.steps("pve1", 104, 105)
    site.lab.post("/nodes/pve1/qemu/104/migrate", {"target": "pve2"})
    site.lab.advance(300)
    assert site.lab.get("/nodes/pve2/qemu/104/status/current")["vmid"] == 104
    site.cron(104)
    assert site.steps("pve1", 105) == [(104, "remove")], "the other job is fine"
    moved = site.keep("pve2", 104)
    assert [(step["vmid"], step["action"]) for step in moved["steps"]] == FIRST
    assert moved["steps"][1]["why"] == "there was no copy from this node yet"
    assert len(site.copies(104)) == 2, "a full copy would have been refused"


def test_a_live_migration_leaves_the_snapshots_behind(site: Site) -> None:
    site.lab.post("/nodes/pve1/qemu/104/status/start")
    site.steps("pve1", 104)
    site.lab.post("/nodes/pve1/qemu/104/migrate", {"target": "pve2", "online": 1, "with-local-disks": 1})
    site.lab.advance(300)
    result = site.keep("pve2", 104)
    assert result["failure"]["kind"] == "conflict"
    assert "Rename vault/offsite/vm-104-disk-0 on backup1 to copy all data again" in result["msg"]
    site.do("backup1", "zfs destroy -r vault/offsite/vm-104-disk-0")
    assert site.steps("pve2", 104) == [(104, "copy")]


def test_after_its_node_has_failed_the_copies_continue_from_the_replica(site: Site) -> None:
    site.steps("pve1", 105, 108)
    site.lab.advance(1000)  # one run of its replication job
    failed = site.lab.cluster.nodes["pve1"]
    site.lab.cluster.power_off(failed)
    site.lab.advance(400)
    assert site.lab.cluster.guest(108).node == "pve2", "the HA manager has recovered it"
    assert site.steps("pve2", 108) == [(108, "create"), (108, "copy")]
    assert len(site.copies(108)) == 2, "a full copy would have been refused"
    site.lab.cluster.power_on(failed)
    site.lab.advance(300)
    assert site.steps("pve1", 105) == [(108, "remove")], "nothing else is wrong there"


def test_only_a_failed_copy_is_repeated(site: Site) -> None:
    site.steps("pve1", 104, 105)
    site.lab.cluster.others["backup1"].powered = False
    site.cron(104)
    gone = site.keep("pve1", 104, 105)
    assert gone["failure"]["kind"] == "node_unreachable"
    site.lab.cluster.others["backup1"].powered = True
    assert site.steps("pve1", 104, 105) == [(104, "copy")]


def test_a_copy_in_progress_is_left_alone(site: Site) -> None:
    site.steps("pve1", 104)
    files, state = site.lab.cluster.nodes["pve1"].files, "/var/lib/pve-zsync/sync_state"
    files[state] = files[state].replace('"ok"', '"syncing"')
    assert site.steps("pve1", 104) == []
    assert len(site.copies(104)) == 1


def test_a_disabled_job_is_enabled(site: Site) -> None:
    site.steps("pve1", 104)
    site.do("pve1", "pve-zsync disable --source 104 --name offsite")
    assert site.steps("pve1", 104) == [(104, "enable"), (104, "copy")]
    assert site.steps("pve1", 104) == []


def test_new_settings_change_the_job_alone(site: Site) -> None:
    site.steps("pve1", 104)
    assert site.steps("pve1", 104, schedule="30 3 * * *", keep_offsite=2) == [(104, "change")]
    assert site.steps("pve1", 104, schedule="30 3 * * *", keep_offsite=2) == []
    for _night in range(4):
        site.cron(104)
    assert len(site.copies(104)) == 2


def test_jobs_with_other_names_are_left_alone(site: Site) -> None:
    site.steps("pve1", 104, name="hourly")
    assert site.steps("pve1", 104) == FIRST
    assert site.steps("pve1") == [(104, "remove")]
    assert site.steps("pve1", 104, name="hourly") == []


@pytest.mark.parametrize(
    ("prepare", "vmid", "kind", "words"),
    [
        ("zfs snapshot vault/offsite/vm-104-disk-0@by-hand", 104, "conflict", "vault/offsite/vm-104-disk-0@by-hand"),
        ("zfs list", 106, "task_failed", "the pool on backup1 is full"),
        ("zfs list", 107, "unsupported", "none of its disks is on a ZFS storage"),
    ],
)
def test_a_failure_names_its_cause_and_the_others_are_copied(
    site: Site, prepare: str, vmid: int, kind: str, words: str
) -> None:
    site.steps("pve1", 104, 105)
    site.do("backup1", prepare)
    site.cron(104)
    site.do("pve1", "pve-zsync disable --source 105 --name offsite")
    result = site.keep("pve1", 104, 105, vmid)
    assert (result["failure"]["kind"], result["failed_steps"][0]["vmid"]) == (kind, vmid)
    assert words in result["msg"]
    assert (105, "copy") in [(step["vmid"], step["action"]) for step in result["steps"]]
    assert site.copies(106) == []


def test_a_first_copy_that_fails_is_no_success(site: Site) -> None:
    """pve-zsync itself ends with exit code 0 then, and removes the job."""
    site.do("backup1", "zfs destroy vault/offsite/vm-104-disk-0")
    site.steps("pve1", 104)
    site.do("pve1", "pve-zsync destroy --source 104 --name offsite")
    site.do("backup1", "zfs snapshot vault/offsite/vm-104-disk-0@by-hand")
    place = "--source 104 --dest backup1:vault/offsite --name offsite"
    assert site.do("pve1", f"pve-zsync create {place}")[0] == 0
    assert "--source 104" not in site.do("pve1", "cat /etc/cron.d/pve-zsync")[1]
    result = site.keep("pve1", 104)
    assert (result["failed"], result["failure"]["kind"]) == (True, "conflict")
    site.do("backup1", "zfs destroy vault/offsite/vm-104-disk-0@by-hand")
    assert site.steps("pve1", 104) == [(104, "copy")]


def test_audits_know_the_copies(site: Site) -> None:
    site.steps("pve1", 104)
    facts = read_zfs(lambda words: site.do("backup1", words), Path("/none"), [], "all")
    for module in ("replication_info", "failover_info"):
        result = call(site.lab, module, {"offsite": {"backup1": facts, "backup2": {"failed": True}}}).result
        found = [(row["label"], row["dataset"], row["copies"], row["state"]) for row in result["offsite"]]
        assert found == [("104 vm104", "vault/offsite", 1, "ok")], result
        assert "backup2: its offsite copies could not be read" in result["unread"]


@pytest.mark.parametrize(
    ("option", "value"),
    [
        ("schedule", "daily"),
        ("schedule", "* * * * * reboot"),
        ("schedule", "0 2 * * %x"),
        ("destination", "vault/offsite"),
        ("destination", "backup1:vault; reboot"),
        ("name", "of site"),
        ("keep", 0),
        ("bwlimit", "fast"),
    ],
)
def test_what_cron_or_a_shell_would_misunderstand_is_refused(option: str, value: object) -> None:
    with pytest.raises(Invalid, match=option):
        from_options(OPTIONS | {option: value})
