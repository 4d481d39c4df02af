# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""-vvv shows what a task does, and a file keeps it after an unexpected failure."""

from __future__ import annotations

import json
import logging
import os
import re
import stat
from pathlib import Path

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.module_utils.api import trace
from ansible_collections.pve.mobility.plugins.module_utils.common.ignoring import ignoring
from ansible_collections.pve.mobility.plugins.module_utils.work import trace_file
from tests.helpers.harness import inventory_of, play, running_lab
from tools.area import CHECKOUT

CLUSTER = {
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "shared": {"type": "rbd", "pool": "vms", "content": "images", "size": "1T"},
        "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
    },
    "guests": {
        100: {"node": "pve1", "name": "web", "memory": "256M", "disk": "shared:1G"},
        101: {"node": "pve2", "name": "db", "memory": "256M", "disk": "tank:1G"},
    },
    "faults": [
        {"task": "qmigrate", "vmid": 100, "phase": "memory", "effect": {"fail": "migration status error: failed"}},
        {"shell": "zfs list -H -o name,encryption", "effect": {"fail": "internal error: out of memory"}},
    ],
}
FAILED = {"failed": True, "changed": True, "msg": "It has failed.", "failure": {"kind": "task_failed"}}
log = logging.getLogger(trace.__name__)


def traces():
    return sorted(Path(os.environ["XDG_STATE_HOME"], "pve.mobility/traces").glob("*"))


def run_tasks(lab, folder, *tasks, arguments=(), **keywords):
    playbook = folder / "play.yml"
    playbook.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks, **keywords}]))
    return play(playbook, lab, *arguments, inventory=inventory_of(lab, folder / "nodes"))


@pytest.mark.main_path
def test_a_failed_move_leaves_a_private_file_and_a_refusal_leaves_none(tmp_path):
    with running_lab(CLUSTER) as lab:
        refused = {"pve.mobility.migrate": {"guest": "web", "target": "pve9"}, "ignore_errors": True}
        said = run_tasks(lab, tmp_path, refused, {"pve.mobility.migrate": {"guest": "web", "target": "pve2"}})
    (file,) = traces()
    assert f"Trace of the failure: {file}" in said, said.text
    assert "GET /" not in said.text.partition("fatal")[0], "without -vvv"
    assert (stat.S_IMODE(file.stat().st_mode), stat.S_IMODE(file.parent.stat().st_mode)) == (0o600, 0o700)
    text = file.read_text()
    for line in (
        r"^ansible-core 2\.\d+",
        r"/version says: version=9\.\d",
        r"/nodes/pve2/apt/versions says: .*qemu-server=9",
        r"migrate with .*guest=web",
        r"POST /nodes/pve1/qemu/100/migrate target=pve2 .*: 200 UPID:pve1:.*, \d+ ms$",
        r"log of qmigrate on pve1: .*migration status error: failed",
    ):
        assert re.search(line, text, re.MULTILINE), f"{line}\n{text}"


def test_a_failure_that_the_play_expects_is_not_announced(tmp_path):
    move = {"pve.mobility.migrate": {"guest": "web", "target": "pve2"}, "failed_when": False}
    with running_lab(CLUSTER) as lab:
        said = run_tasks(lab, tmp_path, move)
    assert len(traces()) == 1
    assert "Trace of the failure" not in said, said.text


@pytest.mark.plain_cluster("names")
def test_vvv_shows_failed_commands_and_the_choice_of_a_target(tmp_path):
    disk = {"pve.mobility.move_disk": {"guest": "db", "disk": "all", "storage": "shared"}}
    drain = {"pve.mobility.drain": {"node": "pve1"}}
    move = {"pve.mobility.migrate": {"guest": "db", "target": ["pve1", "pve3"]}}
    with running_lab(CLUSTER) as lab:
        said = run_tasks(lab, tmp_path, disk, drain, move, arguments=["-vvv", "--check"])
    assert said.code == 0, said.text
    assert re.search(r"on pve2: exit status 100 \(internal error: out of memory\) of .*zfs list", said.text), said.text
    assert re.search(r"100 web goes to pve\d, because ", said.text)
    assert re.search(r"101 db goes to pve\d, because ", said.text)


def test_no_log_silences_the_trace_the_file_and_the_judgements(tmp_path):
    tasks = [
        {"pve.mobility.preflight": {"guest": "web", "target": "pve2"}},
        {"pve.mobility.upgrade_plan": {}},
        {"pve.mobility.migrate": {"guest": "web", "target": "pve2"}},
        {"pve.mobility.migrate": {"guest": "web", "target": "pve2"}, "vars": {"pve_run_on_host": True}},
    ]
    with running_lab(CLUSTER) as lab:
        said = run_tasks(lab, tmp_path, *tasks, arguments=["-vvv"], no_log=True, ignore_errors=True)
        assert len(lab.writes()) == 2
    assert "ignored=2" in said, said.text
    # Ansible itself prints the message of a failure.
    ours = [line for line in said.text.splitlines() if not line.startswith("[ERROR]")]
    assert not re.search(r"GET /|100 web|on pve2|out of memory", "\n".join(ours)), said.text
    assert traces() == []


def test_a_folder_that_cannot_be_written_changes_no_result(tmp_path, monkeypatch):
    (tmp_path / "file").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "file"))
    assert trace_file.with_trace_file(dict(FAILED), trace.Trace(), "migrate") == FAILED


def test_a_full_disk_changes_no_result_and_leaves_no_file(monkeypatch):
    def full(handle, *arguments, **options):
        os.close(handle)
        return open("/dev/full", *arguments, **options)

    monkeypatch.setattr(os, "fdopen", full)
    assert trace_file.with_trace_file(dict(FAILED), trace.Trace(), "migrate") == FAILED
    assert traces() == []


@pytest.mark.many_cases
def test_files_and_lines_are_limited_and_reads_displace_no_write():
    with trace.tracing() as kept:
        log.info("POST /first")
        for number in range(3000):
            log.debug("GET /%d %s", number, "x" * 2000)
    paths = [trace_file.with_trace_file(dict(FAILED), kept, "migrate")["trace"] for _ in range(25)]
    assert len(traces()) == 20 and Path(paths[-1]) in traces()
    text = Path(paths[-1]).read_text()
    assert "POST /first\n(2000 lines left out)\n" in text and "GET /2999 " in text
    assert len(text) < 1_100_000


def test_secrets_are_masked_also_if_they_become_known_later(monkeypatch):
    monkeypatch.setattr(trace, "_secrets", set())
    shown = []
    with trace.tracing(shown.append) as kept:
        log.info("apt at http://me:sesame@proxy, apitoken=PVEAPIToken=a@pve!b=123, PVE:a@pve:65A1B2C3::c2ln")
        with ignoring(ValueError):
            raise ValueError("no guest is called late-secret")
        trace.register_secrets("late-secret\n")
        log.info("PUT /x%s", trace.describe_parameters("PUT", {"target": "pve2", "password": "hunter2"}))
    assert not re.search("sesame|=123|c2ln|hunter2", "\n".join(shown))
    assert "late-secret" not in "\n".join(kept.lines())
    assert kept.lines()[-1].endswith("PUT /x target=pve2 password=…")
    assert re.search(r"test_trace:\d+  went on after ValueError", kept.lines()[1])


@pytest.mark.parametrize(
    ("result", "needed"),
    [
        ({"changed": True}, False),
        ({"failed": True, "failure": {"kind": "blocked"}}, False),
        ({"failed": True, "failure": {"kind": "invalid"}}, False),
        ({"failed": True, "failure": {"kind": "invalid"}, "msg": "Proxmox VE reported an error: disk full"}, True),
        ({"failed": True, "failure": {"kind": "blocked"}, "changed": True}, True),
        ({"failed": True, "failure": {"kind": "internal"}}, True),
        ({"failed": True, "failure": {"kind": "node_unreachable"}}, True),
    ],
)
def test_which_results_need_a_file(result, needed):
    assert trace_file.needs_trace(result) == needed


def test_the_file_names_the_version_of_the_collection():
    assert yaml.safe_load((CHECKOUT / "galaxy.yml").read_text())["version"] == trace_file.COLLECTION_VERSION
