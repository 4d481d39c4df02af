# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hooks of ``docs/examples/alertmanager``, with Debian's Alertmanager."""

from __future__ import annotations

import json
import shutil
import subprocess
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from itertools import pairwise, takewhile

import pytest
import requests
import yaml

from tests.helpers.examples import pieces
from tests.helpers.harness import controller, running_lab
from tests.helpers.prerequisites import require
from tests.integration.api.site import Site, ok
from tests.integration.upgrade.playbook import guests
from tests.system.programs.waiting import TIED, free_port, until
from tools.area import CHECKOUT

pytestmark = pytest.mark.own_lab

AUTHOR = "pve.mobility"
HOMES = {101: "pve1", 102: "pve2"}
CLUSTER = {
    "node_defaults": {"updates": {"pve-manager": "9.2.12", "libc6": "2.41-13"}, "boot": "20s"},
    "nodes": ["pve1", "pve2"],
    "qdevice": True,
    "guests": {vmid: {"node": node, "memory": "1G", "disk": "shared:1G"} for vmid, node in HOMES.items()},
}
INSTANCES = ("pve1", "pve1:9100", "pve1.example.org:9100", "pve10:9100", "pve2:9100")


class Alertmanager:
    def __init__(self, url):
        self.url = url

    def call(self, path, body=None):
        answer = requests.request("GET" if body is None else "POST", f"{self.url}/api/v2/{path}", json=body, timeout=60)
        answer.raise_for_status()
        return answer.json() if answer.content else None

    def answers(self):
        with suppress(requests.ConnectionError):
            return self.call("status")

    def silences(self):
        return {row["id"]: row for row in self.call("silences") if row["status"]["state"] != "expired"}

    def silence(self, author, name, value):
        now = datetime.now(UTC)
        times = {"startsAt": now.isoformat(), "endsAt": (now + timedelta(days=1)).isoformat()}
        matchers = [{"name": name, "value": value, "isRegex": True, "isEqual": True}]
        self.call("silences", {"createdBy": author, "comment": "{{ text }}", "matchers": matchers, **times})

    def silenced(self):
        """Return the instances whose alerts are silenced now."""
        self.call("alerts", [{"labels": {"alertname": "Down", "instance": name}} for name in INSTANCES])
        return {row["labels"]["instance"] for row in self.call("alerts") if row["status"]["silencedBy"]}


@pytest.fixture
def alertmanager(tmp_path):
    require("prometheus-alertmanager")
    config = tmp_path / "alertmanager.json"
    config.write_text(json.dumps({"route": {"receiver": "nobody"}, "receivers": [{"name": "nobody"}]}))
    address = f"127.0.0.1:{free_port()}"
    options = [f"--config.file={config}", f"--storage.path={tmp_path}/data", f"--web.listen-address={address}"]
    with subprocess.Popen([*TIED, "/usr/bin/prometheus-alertmanager", *options, "--cluster.listen-address="]) as server:
        try:
            found = Alertmanager(f"http://{address}")
            until(lambda: server.poll() is not None or found.answers(), "Alertmanager")
            assert found.answers()["cluster"]["status"] == "disabled"
            yield found
        finally:
            server.kill()


@pytest.fixture
def site(tmp_path):
    shutil.copytree(CHECKOUT / "docs/examples/alertmanager", tmp_path, dirs_exist_ok=True)
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield Site(lab, tmp_path)


def run_hook(site, alertmanager, name, *words, environment=None, **variables):
    variables = {"pve_node": "pve1", "alertmanager_url": alertmanager.url} | variables
    play = {"hosts": "localhost", "gather_facts": False, "vars": variables, "tasks": [{"include_tasks": name}]}
    ok(site.run(site.write("play.yml", [play]), *words, environment=environment))


def minutes_left(silence):
    return (datetime.fromisoformat(silence["endsAt"]) - datetime.now(UTC)) / timedelta(minutes=1)


def test_a_repeated_hook_extends_the_one_silence_and_only_that_is_ended(site, alertmanager):
    run_hook(site, alertmanager, "silence-alerts.yml")
    [(number, first)] = alertmanager.silences().items()
    assert 100 < minutes_left(first) <= 120
    assert alertmanager.silenced() == {"pve1", "pve1:9100", "pve1.example.org:9100"}

    ours = first["matchers"][0]["value"]
    alertmanager.silence("alice", "instance", ours)
    alertmanager.silence(AUTHOR, "instance", ours.replace("pve1", "pve2"))
    alertmanager.silence(AUTHOR, "host", ours)
    others = alertmanager.silences()
    del others[number]
    run_hook(site, alertmanager, "silence-alerts.yml", alertmanager_minutes="300")
    now = alertmanager.silences()
    assert 280 < minutes_left(now.pop(number)) <= 300
    assert now == others

    for _repeated in range(2):
        run_hook(site, alertmanager, "end-silence.yml")
        assert alertmanager.silences() == others


def test_the_label_can_be_chosen_and_neither_check_mode_nor_a_rehearsal_writes(site, alertmanager):
    for hook, labels in (("silence-alerts.yml", ["host"]), ("end-silence.yml", [])):
        before = alertmanager.silences()
        run_hook(site, alertmanager, hook, "--check", alertmanager_label="host")
        run_hook(site, alertmanager, hook, environment={"PVE_MOBILITY_REHEARSAL": "1"}, alertmanager_label="host")
        assert alertmanager.silences() == before
        run_hook(site, alertmanager, hook, alertmanager_label="host")
        assert [row["matchers"][0]["name"] for row in alertmanager.silences().values()] == labels


def write_runbook(site, alertmanager):
    """Write the runbook of the guide with the two hooks. Its hook ``after`` notes each silence that is active."""
    guide = pairwise(pieces(CHECKOUT / "docs/docsite/rst/rolling_upgrade.rst"))
    [play] = yaml.safe_load(
        next(block.text for name, block in guide if (name.kind, name.text) == ("file", "upgrade.yml"))
    )
    play["roles"][0] |= {
        "rolling_upgrade_before_drain": "silence-alerts.yml",
        "rolling_upgrade_after_drain": "end-silence.yml",
    }
    play["vars"] = {"alertmanager_url": alertmanager.url}
    site.write("upgrade.yml", [play])
    read = {"uri": {"url": f"{alertmanager.url}/api/v2/silences"}, "register": "listed"}
    active = "listed.json | selectattr('status.state', 'eq', 'active') | map(attribute='matchers.0.value') | sort"
    note = {"copy": {"content": f"{{{{ {active} | to_json }}}}", "dest": f"{site.folder}/{{{{ pve_node }}}}.json"}}
    site.write("check.yml", [read, note])


@pytest.mark.always
def test_the_runbook_silences_each_node_and_leaves_no_silence_although_it_is_killed(
    site, alertmanager, tmp_path_factory
):
    alertmanager.silence("alice", "instance", "nas")
    before = alertmanager.silences()
    write_runbook(site, alertmanager)
    site.write("nodes.yml", {"pve_nodes": {"hosts": site.hosts}})
    command = ["ansible-playbook", "-i", "nodes.yml", "upgrade.yml"]
    environment = controller(site.lab) | {"XDG_STATE_HOME": str(site.folder)}
    pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(command, cwd=site.folder, env=environment, text=True, **pipes) as killed:
        printed = "".join(takewhile(lambda line: "  installs" not in line, killed.stdout))
        killed.kill()
    assert alertmanager.silenced() and "PLAY RECAP" not in printed, printed

    fresh = tmp_path_factory.mktemp("fresh")
    for file in site.folder.glob("*.yml"):
        shutil.copy(file, fresh)
    said = ok(Site(site.lab, fresh).type(command, {"XDG_STATE_HOME": str(fresh)}))
    for node in HOMES.values():
        assert json.loads((site.folder / f"{node}.json").read_text()) == ["nas", f"{node}([.:].*)?"], said
    assert alertmanager.silences() == before
    site.lab.control("POST", "/advance", {"seconds": 20})
    assert {vmid: row["node"] for vmid, row in guests(site.lab).items()} == HOMES
