# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``preflight`` and the audit as users meet them, on a cluster that has something of everything."""

from __future__ import annotations

import json
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.state import PARTS
from pve_lab.node_hosts import write
from tests.helpers.harness import INTEGRATION, Lab, inventory_of, play, running_lab
from tools.area import CHECKOUT

TROUBLED = CHECKOUT / "lab" / "pve_lab" / "clusters" / "troubled.yml"

TROUBLES: list[tuple[int, str]] = [
    (101, "passthrough"),
    (102, "cpu-vendor"),
    (104, "local-media"),
    (105, "guest-locked"),
    (106, "storage-not-on-target"),
    (111, "replica-failing"),
    (111, "replica-stale"),
    (111, "no-backup"),
]

NONSENSE: list[dict[str, Any]] = [
    {"ask": {"accept": ["replica-stael"]}, "words": "Did you mean replica-stale?"},
    {"ask": {"rules": [{"id": "x", "message": "m", "expression": "guests[?"}]}, "words": "x"},
    {"ask": {"rules": [{"id": "pinned", "message": "m", "expression": "guests"}]}, "words": "pinned"},
    {"ask": {}, "facts": {"schema": 99}, "words": "99"},
    {"ask": {}, "facts": {"schema": 1, "guests": [{"vmid": 100}]}, "words": "guests"},
    {"ask": {}, "facts": {"schema": 1, "parts": ["nodes", "guests"]}, "words": "cluster_info and subset: all"},
    {"ask": {}, "facts": {"schema": 1, "parts": list(PARTS), "all_guests": False}, "words": "lacks some guests"},
    {"ask": {"scope": "drain"}, "words": "node"},
    {"ask": {"scope": "drain", "node": "pve9", "guest": "", "mode": "auto"}, "words": "pve9"},
    {"ask": {"scope": "move", "guest": "wbe", "target": "pve2"}, "words": "Did you mean web?"},
    {"ask": {"scope": "move", "guest": "100", "target": "pve7"}, "words": "pve7"},
    {"ask": {"thresholds": {"memory_headroom": -5}}, "words": "memory_headroom is -5"},
    {"ask": {"report": "report.pdf"}, "words": ".html"},
]


class Page(HTMLParser):
    """The text of a page, and what it would load from elsewhere."""

    def __init__(self) -> None:
        super().__init__()
        self.text = ""
        self.loaded: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        found = [value or "" for name, value in attrs if name in ("src", "href")]
        self.loaded += [address for address in found if not address.startswith("#")]

    def handle_data(self, data: str) -> None:
        self.text += data


def broken_files(folder: Path) -> list[dict[str, Any]]:
    """Snapshots that are none, any more or yet."""
    texts = {
        "cut-off.json": ('{"schema": 1, "guests": [{"vmid": 10', "cut off"),
        "newer.json": ('{"schema": 99}', "schema 99, and this release reads schemas up to"),
        "other.json": ("[1]", "not a cluster snapshot"),
    }
    for name, (text, _words) in texts.items():
        (folder / name).write_text(text, encoding="utf-8")
    rows = [{"ask": {}, "facts": str(folder / name), "words": words} for name, (_text, words) in texts.items()]
    return [*rows, {"ask": {}, "facts": str(folder / "nowhere.json"), "words": "cannot be read: No such file"}]


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with running_lab(TROUBLED, speed=1) as running:
        yield running


@pytest.mark.main_path
def test_moves_drains_and_the_cluster_are_judged(lab: Lab, tmp_path: Path) -> None:
    outcome = play(
        INTEGRATION / "playbooks" / "preflight.yml",
        lab,
        variables={
            "folder": str(tmp_path),
            "source": "pve1",
            "target": "pve3",
            "safe": "pve2",
            "apart": 120,
            "shared": 107,
            "movable": [100, 103, 107, 110, 111, 120, 200],
            "troubles": TROUBLES,
            "nonsense": [*NONSENSE, *broken_files(tmp_path)],
        },
    )
    assert outcome.code == 0, outcome.text
    assert lab.writes() == []
    # The table, before the result.
    assert " BLOCK   101 gpu " in outcome
    assert "remove hostpci0, or map the device" in outcome

    page = Page()
    page.feed((tmp_path / "drain.html").read_text(encoding="utf-8"))
    assert page.loaded == []
    for text in ("Draining pve1: 12 guests", "101 gpu", "passthrough", "would arrive", "AMD EPYC 7543"):
        assert text in page.text
    judged = json.loads((tmp_path / "cluster.json").read_text(encoding="utf-8"))
    assert judged["ok"] and judged["accepted"][0]["note"] == "the new switch comes in May"
    assert lab.info["token_secret"] not in (tmp_path / "cluster.json").read_text(encoding="utf-8")
    assert "107 archive" in (tmp_path / "move.md").read_text(encoding="utf-8")


def test_the_example_runs(lab: Lab, tmp_path: Path) -> None:
    """From the file that it keeps, with rules of the house."""
    example = CHECKOUT / "docs" / "examples" / "look_before.yml"
    outcome = play(example, lab, variables={"node": "pve1", "folder": str(tmp_path)})
    assert outcome.code == 0, outcome.text
    assert " warn    100 web " in outcome and "not-at-boot" in outcome and "small-cluster" in outcome
    assert '"msg": "gpu, fast' in outcome
    text = (tmp_path / "drain-pve1.html").read_text(encoding="utf-8")
    assert "the storage team saves replicated guests" in text
    assert lab.writes() == []


def test_the_audit_writes_its_report_and_fails_only_when_told(lab: Lab, tmp_path: Path) -> None:
    report = tmp_path / "audit.html"
    audit = CHECKOUT / "playbooks" / "audit.yml"
    outcome = play(audit, lab, variables={"report": str(report)})
    assert outcome.code == 0, outcome.text
    assert "Cluster troubled: 4 nodes, 13 guests" in report.read_text(encoding="utf-8")
    outcome = play(audit, lab, "--check", variables={"report": str(report), "fail_on": "block"})
    assert outcome.code == 2, outcome.text
    assert "network-corosync" in outcome
    assert "Traceback" not in outcome
    assert lab.writes() == []


def test_the_audit_says_what_it_could_not_check(lab: Lab, tmp_path: Path) -> None:
    """pve4 is offline, but still in the group ``pve_nodes``."""
    inventory = write(tmp_path, lab.info["control"], ["pve1", "pve4"])
    report = tmp_path / "audit.json"
    outcome = play("pve.mobility.audit", lab, variables={"report": str(report)}, inventory=inventory)
    assert outcome.code == 0, outcome.text
    found = [
        row for row in json.loads(report.read_text("utf-8"))["findings"] if "zfs" in row["evidence"].get("parts", ())
    ]
    assert [(row["id"], row["node"]) for row in found] == [("not-judged", "pve4")]


def test_a_node_without_guests_is_drained_whatever_the_network_is_like(lab: Lab) -> None:
    """Nothing moves, so it does not matter that migrations would use the network of corosync."""
    outcome = play("pve.mobility.evacuate_node", lab, variables={"node": "pve2"})
    assert outcome.code == 0, outcome.text


def test_an_upgrade_does_not_begin_where_the_audit_blocks(tmp_path: Path) -> None:
    """What is wrong with the cluster itself, and not with a guest, stops it before anything is planned."""
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "datacenter": {"migration": {"network": "192.0.2.0/24"}}}
    with running_lab(cluster) as lab:
        inventory = inventory_of(lab, tmp_path / "hosts")
        outcome = play(CHECKOUT / "playbooks" / "rolling_upgrade.yml", lab, "--check", inventory=inventory)
        assert outcome.code == 2, outcome.text
        assert "The audit found" in outcome and "network-no-address" in outcome, outcome.text
        assert lab.writes() == []
