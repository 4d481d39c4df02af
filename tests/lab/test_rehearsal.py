# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rehearsals: what is noticed, which faults are understood, and that a loss is never missed."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import pytest

from pve_lab.__main__ import main
from pve_lab.cluster_file import load
from pve_lab.control import execute
from pve_lab.pve.node import Running
from pve_lab.rehearsal import phrases
from pve_lab.rehearsal.loss import losses, take_stock
from pve_lab.rehearsal.plan import differences
from pve_lab.rehearsal.record import Pause, Record, Story
from tests.helpers.client import Lab

CLUSTER: dict[str, Any] = {
    "nodes": {"pve1": {"boot": "60s"}, "pve2": {}, "pve3": {}},
    "guests": {
        100: {"node": "pve1", "name": "web", "memory": "4G", "memory_used": "2G", "disk": "shared:8G"},
        101: {"node": "pve1", "name": "db", "disk": {"storage": "local-zfs", "size": "20G"}},
        200: {"node": "pve1", "type": "ct", "name": "dns", "memory": "1G", "disk": "shared:4G"},
    },
}


@pytest.fixture
def lab() -> Lab:
    return Lab.from_dict(CLUSTER)


# ---------------------------------------------------------------- what is noticed


ASK = """
import http.client, os, ssl
trust = ssl.create_default_context(cafile=os.environ["PROXMOX_CA_PATH"])
trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
lab = http.client.HTTPSConnection(os.environ["PROXMOX_HOST"], context=trust)
try:
    lab.request("GET", "/lab/time")
    lab.getresponse()
except OSError:
    pass
print("said")
"""


def test_moves_pauses_and_memory_are_recorded(lab: Lab) -> None:
    record = Record(lab.cluster)
    assert lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1})) == "OK"
    assert lab.wait_task(lab.post("/nodes/pve1/lxc/200/migrate", {"target": "pve3", "restart": 1})) == "OK"
    lab.advance(5)
    web, dns = record.stories()
    assert (web.label, web.path, [pause.why for pause in web.pauses]) == (
        "100 web",
        ["pve1", "pve2"],
        ["live migration"],
    )
    assert 0 < web.paused < 1
    assert (dns.path, [pause.why for pause in dns.pauses]) == (["pve1", "pve3"], ["restart migration"])
    assert 1 < dns.paused < 60
    before, after = record.memory["pve2"][0][1], record.memory["pve2"][-1][1]
    assert after - before == 2 * 2**30
    assert not list(record.failures())


@pytest.mark.parametrize("how", ["migrate", "shutdown"])
def test_a_pause_includes_the_shutdown(how):
    lab = Lab.from_dict(CLUSTER | {"guests": {200: CLUSTER["guests"][200] | {"shutdown": "40s"}}})
    record = Record(lab.cluster)
    if how == "migrate":
        lab.wait_task(lab.post("/nodes/pve1/lxc/200/migrate", {"target": "pve3", "restart": 1}))
    else:
        lab.wait_task(lab.post("/nodes/pve1/lxc/200/status/shutdown", {}))
        lab.advance(2)
        lab.wait_task(lab.post("/nodes/pve1/lxc/200/status/start", {}))
    lab.advance(5)
    assert 40 <= record.stories()[0].paused < 50


def test_a_failure_has_its_cause(lab: Lab) -> None:
    record = Record(lab.cluster)
    phrases.apply(record, "migration of 100 fails")
    assert lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1})) != "OK"
    (failure,) = record.failures()
    assert (failure.what, failure.where) == ("Migration of 100 web", "pve1")
    assert "the fault of this rehearsal" in failure.why


def test_only_the_boot_of_its_guests_takes_time_while_a_node_is_dead(lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("time.monotonic", lambda: 0.0)
    record, engine = Record(lab.cluster), lab.cluster.engine
    phrases.apply(record, "node pve1 is dead")
    paths = [f"/etc/pve/nodes/{node}/qemu-server/100.conf" for node in ("pve1", "pve2")]
    execute(lab.cluster, lab.cluster.nodes["pve2"], ["mv", *paths])
    lab.request("POST", "/nodes/pve2/qemu/100/status/start", {}, node="pve2")
    engine.run_until(engine.env.now + 600)
    assert record.seconds == pytest.approx(lab.cluster.trait(100).boot_seconds, abs=3)


def test_a_guest_whose_node_stays_off_pauses_until_the_end(lab: Lab) -> None:
    record = Record(lab.cluster)
    phrases.apply(record, "node pve1 fails after 2 min")
    lab.advance(100)
    assert not record.stories()
    lab.advance(60)
    assert [(story.vmid, story.pauses) for story in record.stories()] == [
        (vmid, [Pause(None, "pve1 was off")]) for vmid in (100, 101, 200)
    ]


# ---------------------------------------------------------------- losses


def test_nothing_is_lost_by_a_migration_with_its_disks(lab: Lab) -> None:
    before = take_stock(lab.cluster)
    upid = lab.post("/nodes/pve1/qemu/101/migrate", {"target": "pve2", "online": 1, "with-local-disks": 1})
    assert lab.wait_task(upid) == "OK"
    assert not list(losses(before, take_stock(lab.cluster)))


def test_each_kind_of_loss_is_found(lab: Lab) -> None:
    cluster = lab.cluster
    before = take_stock(cluster)
    cluster.fs.delete("nodes/pve1/lxc/200.conf")
    cluster.storages.free(before[101].disks["scsi0"], "pve1")
    cluster.nodes["pve2"].running[100] = Running(100, "qemu", 1, 0.0)
    found = " ".join(losses(before, take_stock(cluster)))
    assert "200 dns is gone" in found
    assert "scsi0 of 101 db is gone" in found
    assert "100 web runs on pve1 and pve2 at the same time" in found
    assert found.count(".") == 5, "nothing else"


# ---------------------------------------------------------------- faults


def test_a_node_that_fails_during_its_restart_stays_away(lab: Lab) -> None:
    phrases.apply(Record(lab.cluster), "node pve1 fails during its restart")
    lab.advance(600)
    assert lab.cluster.nodes["pve1"].up
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    lab.advance(7200)
    assert not lab.cluster.nodes["pve1"].up


def test_a_slow_link_slows_migrations_down(lab: Lab) -> None:
    phrases.apply(Record(lab.cluster), "link of pve2 at 100 Mbit/s")
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1}))
    assert lab.now > 2 * 2**30 / 12.5e6


@pytest.mark.parametrize(
    ("phrase", "part"),
    [
        ("node pve1 explodes", "node NODE fails after TIME"),
        ("node pve9 fails after 5 min", "no node pve9"),
        ("node pve1 fails after lunch", "lunch"),
        ("link of pve1 at speed", "speed"),
        ("migration of 999 fails", "no guest 999"),
    ],
)
def test_a_fault_that_makes_no_sense_is_refused(lab: Lab, phrase: str, part: str) -> None:
    with pytest.raises(phrases.BadPhrase, match=part):
        phrases.apply(Record(lab.cluster), phrase)


def test_random_faults_are_understood_and_can_be_repeated(lab: Lab) -> None:
    drawn = [phrases.draw(lab.cluster, seed, 3600) for seed in range(60)]
    assert drawn == [phrases.draw(load(CLUSTER), seed, 3600) for seed in range(60)]
    matched = {phrase.text for phrase in phrases.PHRASES for sentence in drawn if phrase.match(sentence)}
    assert matched == {phrase.text for phrase in phrases.PHRASES} - {"node NODE is dead"}, "each kind comes up"
    for sentence in drawn:
        phrases.apply(Record(lab.cluster), sentence)


# ---------------------------------------------------------------- the plan


def test_other_paths_than_planned_are_found() -> None:
    moves = [
        {"guest": 100, "name": "web", "source": "pve1", "target": "pve2"},
        {"guest": 101, "name": "db", "source": "pve1", "target": "pve2"},
        {"guest": 102, "name": "mail", "source": "pve1", "target": "pve2"},
    ]
    stories = [
        Story(100, "web", ["pve1", "pve2"]),
        Story(101, "db", ["pve1", "pve3"]),
        Story(103, "ci", ["pve3", "pve1"]),
    ]
    assert list(differences({"moves": moves}, stories)) == [
        ("101 db", "planned pve1 → pve2", "went pve1 → pve3"),
        ("102 mail", "planned pve1 → pve2", "stayed"),
        ("103 ci", "planned to stay", "went pve3 → pve1"),
    ]


# ---------------------------------------------------------------- the command

MOVE = """
import json, os, ssl, sys, time, urllib.request
def ask(path, data=None):
    token = "PVEAPIToken={PROXMOX_USER}!{PROXMOX_TOKEN_ID}={PROXMOX_TOKEN_SECRET}".format(**os.environ)
    address = f"https://{os.environ['PROXMOX_HOST']}/api2/json{path}"
    request = urllib.request.Request(address, data, {"Authorization": token})
    context = ssl.create_default_context(cafile=os.environ["PROXMOX_CA_PATH"])
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return json.load(urllib.request.urlopen(request, context=context))["data"]
upid = ask("/nodes/pve1/qemu/100/migrate", b"target=pve2&online=1")
while ask(f"/nodes/pve1/tasks/{upid}/status")["status"] == "running":
    pass
assert "pve_nodes" in open(os.environ["ANSIBLE_INVENTORY"]).read()
sys.exit(int(sys.argv[1]))
"""


def test_a_command_is_run_and_reported(tmp_path: Path, capfd: pytest.CaptureFixture[str], monkeypatch: Any) -> None:
    monkeypatch.setenv("PROXMOX_PASSWORD", "of the real cluster")
    cluster = tmp_path / "cluster.json"
    cluster.write_text(json.dumps({**CLUSTER, "guests": {str(k): v for k, v in CLUSTER["guests"].items()}}))
    reports = [tmp_path / f"report.{suffix}" for suffix in ("html", "md", "json")]
    options = ["--cluster", str(cluster), "--speed", "200", *(f"--report={path}" for path in reports)]
    code = main(["rehearse", *options, "--", sys.executable, "-c", MOVE, "3"])
    printed = capfd.readouterr().out
    assert code == 3, printed
    assert "failed with exit status 3" in printed and "No guest and no disk was lost" in printed
    assert "pve1 → pve2" in printed
    page, text, facts = (path.read_text(encoding="utf-8") for path in reports)
    assert "pve1 → pve2" in page and "pve1 → pve2" in text and "http" not in page
    assert json.loads(facts)["stories"][0]["path"] == ["pve1", "pve2"]


def test_random_faults_have_a_table(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    options = [
        "--cluster",
        "small",
        "--speed",
        "1000",
        "--folder",
        str(tmp_path),
        "--random-faults",
        "2",
        "--seed",
        "5",
    ]
    assert main(["rehearse", *options, "--", sys.executable, "-c", ASK]) == 0
    printed = capfd.readouterr().out
    assert "With random faults" in printed and printed.count("nothing lost, succeeded") == 4
    assert (tmp_path / "rehearsal-6.txt").read_text() == "said\n"


@pytest.mark.parametrize(
    ("words", "part"),
    [
        (["--group=pve", "--", "ansible-playbook", "-i", "production.yml", "site.yml"], "which -i replaces"),
        (["--", "no-such-program"], "cannot run no-such-program"),
        (["--fault", "rain", "--", "true"], "Known faults"),
        (["--report", "x.txt", "--", "true"], "Unknown report type"),
    ],
)
def test_what_makes_no_sense_is_refused_first(capfd: pytest.CaptureFixture[str], words: list[str], part: str) -> None:
    assert main(["rehearse", "--cluster", "small", *words]) == 2
    assert part in capfd.readouterr().err
