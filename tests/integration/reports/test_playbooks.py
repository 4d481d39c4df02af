# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Playbooks as an administrator types them: what they do, what they print, and whom they tell."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.helpers.clusters import cluster
from tests.helpers.harness import Lab, play, running_lab, webhook

pytestmark = pytest.mark.plain_cluster("disks")

HEADINGS = ("TASK [", "PLAY [", "ok: [", "skipping: [", "changed: [", "included: ", '"msg"')
"""What only Ansible's own output has."""


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with running_lab(cluster()) as running:
        yield running


def nodes(lab: Lab) -> dict[int, str]:
    return {row["vmid"]: row["node"] for row in lab.api("/cluster/resources?type=vm")}


@pytest.mark.main_path
def test_guests_move_and_only_that_is_printed(lab: Lab) -> None:
    given = {"guests": "web,dns", "target": "pve3"}
    foretold = play("pve.mobility.migrate", lab, "--check", variables=given)
    assert "100 web would migrate from pve1 to pve3" in foretold, foretold.text
    outcome = play("pve.mobility.migrate", lab, variables=given)
    assert outcome.code == 0, outcome.text
    assert len(re.findall(r"^  (?:100 web|200 dns)  pve1 → pve3  done in ", outcome.text, re.MULTILINE)) == 2
    assert not [heading for heading in HEADINGS if heading in outcome], outcome.text
    assert {nodes(lab)[100], nodes(lab)[200]} == {"pve3"}
    again = play("pve.mobility.migrate", lab, variables=given)
    assert "100 web is already on pve3\n200 dns is already on pve3\n" in again, again.text


def test_a_failure_is_one_sentence(lab: Lab) -> None:
    outcome = play("pve.mobility.migrate", lab, variables={"guest": "pinned", "target": "pve3"})
    assert outcome.code == 2
    assert "fatal: [localhost]: FAILED! => 103 pinned cannot migrate from pve1 to pve3" in outcome, outcome.text
    assert "{" not in outcome.text.partition("FAILED! => ")[2].partition(" (storage-not-on-target)")[0]


def test_disks_move(lab: Lab) -> None:
    given = {"guest": "stopped", "storage": "tank", "delete": "true"}
    assert "FAILED! => timeout: " in play("pve.mobility.move_disk", lab, variables={**given, "move_timeout": "x"})
    assert "leave, cancel" in play("pve.mobility.move_disk", lab, variables={**given, "on_timeout": "x"})
    outcome = play("pve.mobility.move_disk", lab, variables={**given, "move_timeout": "1h", "on_timeout": "cancel"})
    assert "reserved name" not in outcome
    assert "\n101 stopped: scsi0 is on tank\n" in outcome, outcome.text
    assert lab.api("/nodes/pve1/qemu/101/config")["scsi0"].startswith("tank:")


def test_a_guest_is_replicated() -> None:
    tank = {"type": "zfspool", "pool": "tank", "content": "images"}
    guests = {100: {"node": "pve1", "name": "db", "disk": "tank:1G"}}
    with running_lab({"nodes": ["pve1", "pve2", "pve3"], "storages": {"tank": tank}, "guests": guests}) as own:
        typed = ("-e", "guest=db", "-e", "replicas=pve1,pve2")
        assert "100 db is on pve1, and would be replicated to" in play("pve.mobility.replicate", own, *typed, "--check")
        assert own.api("/cluster/replication") == []
        first, again = (play("pve.mobility.replicate", own, *typed) for _run in "12")
        assert "pve2  */15  the copy is " in first, first.text
        assert "changed=1" in first and "changed=0" in again
        moved = play("pve.mobility.replicate", own, "-e", "guest=db replicas=pve1,pve3 rate=0 schedule=*/5")
        assert "Job 100-0 is removed\n" in moved.text and "still on pve2" not in moved, moved.text
        assert [(job["target"], job["schedule"]) for job in own.api("/cluster/replication")] == [("pve3", "*/5")]


def test_the_name_of_a_time_of_day_is_not_reserved(lab: Lab) -> None:
    old, new = ({"storage": "tank", name: "x"} for name in ("until", "start_until"))
    assert "start_until" in play("pve.mobility.drain_storage", lab, variables=old)
    outcome = play("pve.mobility.drain_storage", lab, variables=new)
    assert "FAILED! => drain_storage_until is x:" in outcome and "reserved name" not in outcome, outcome.text


def test_somebodys_own_playbook_keeps_its_output(lab: Lab, tmp_path: Path) -> None:
    own = tmp_path / "site.yml"
    own.write_text("- import_playbook: pve.mobility.migrate\n", encoding="utf-8")
    assert "TASK [Read the variables]" in play(own, lab, variables={"guest": "stopped", "target": "pve1"})


def test_guests_leave_and_return_and_a_webhook_is_told(lab: Lab, tmp_path: Path) -> None:
    before = nodes(lab)
    given = {"node": "pve2", "journal": str(tmp_path / "pve2.jsonl")}
    with webhook() as (url, got):
        told = {"pve_notify_url": url, "pve_notify_fields": {"topic": "ops"}}
        gone = play("pve.mobility.evacuate_node", lab, "-v", variables={**given, **told})
        assert gone.code == 0, gone.text
        text = f"OK: Cluster {lab.api('/cluster/status')[0]['name']}: pve2: 2 of 2 guests migrated"
        assert got == [{"topic": "ops", "text": text, "message": text}]
        assert "secret-token" not in gone and "TASK [Read the variables]" in gone
        assert "pve2" not in nodes(lab).values()

        told = {"pve_notify_url": f"{url}/gone"}
        back = play("pve.mobility.evacuate_node", lab, variables={**given, **told, "state": "returned"})
        assert back.code == 0, back.text
        assert "The notification was not sent (HTTP status 404)." in back
        assert "secret-token" not in back
    assert nodes(lab) == before
