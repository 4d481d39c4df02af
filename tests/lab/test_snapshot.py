# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster file from a snapshot: what is assumed is reported, and what is no snapshot is refused in one sentence."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from pve_lab.cluster_file import load
from pve_lab.cluster_file.__main__ import main
from pve_lab.snapshot import ClusterFileError, document

SNAPSHOT: dict[str, Any] = {
    "schema": 1,
    "parts": ["nodes", "guests", "history"],
    "unknown": [],
    "nodes": [{"name": "pve1", "status": "online"}, {"name": "pve2", "status": "online"}],
    "guests": [
        {"vmid": 100, "type": "qemu", "node": "pve1", "name": "web", "status": "running", "mem": 2**30, "maxmem": 2**31}
    ],
    "history": [],
}
"""As little as a snapshot can have."""


def moved(**more: Any) -> dict[str, Any]:
    """A live migration."""
    usual = {"vmid": 100, "type": "qmigrate", "source": "pve1", "target": "pve2", "start": 1000, "seconds": 10}
    return {**usual, "bytes": 2**30, "downtime_ms": 50, "rate": 1e8, **more}


def test_nodes_and_guests_are_enough() -> None:
    description, assumed = document(SNAPSHOT)
    cluster = load(description)
    assert list(cluster.nodes) == ["pve1", "pve2"]
    assert cluster.nodes["pve1"].running[100].qmpstatus == "running"
    text = " ".join(assumed)
    assert "storages" in text and "configurations of guests 100" in text and "10 Gbit/s" in text


@pytest.mark.parametrize(
    ("moves", "gbit"),
    [
        ([moved(rate=1.1e8)], 1),
        ([moved(rate=1.3e8)], 2.5),
        # Two at the same time had to share the link.
        ([moved(rate=1e8), moved(rate=1e8, vmid=101)], 2.5),
        ([moved(rate=1e8), moved(rate=1e8, vmid=101, start=2000)], 1),
    ],
)
def test_a_link_is_as_fast_as_migrations_show(moves: list[dict[str, Any]], gbit: float) -> None:
    cluster = load(document({**SNAPSHOT, "history": moves})[0])
    assert {nic.speed for node in cluster.nodes.values() for nic in node.nics} == {gbit * 1.25e8}


def test_memory_changes_as_fast_as_migrations_show() -> None:
    """Of 1.25 GiB, 0.25 GiB had changed while they were sent with 100 MB/s."""
    description, _assumed = document({**SNAPSHOT, "history": [moved(bytes=5 * 2**28)]})
    assert load(description).trait(100).dirty_rate == pytest.approx(2e7)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ('{"schema": 1, "parts": ["nod', "cut off"),
        ("[1, 2]", "not a snapshot"),
        ('{"nodes": ["pve1"]}', "not the result of cluster_info"),
        (json.dumps({**SNAPSHOT, "schema": 99}), "install a newer pve-lab"),
        (json.dumps({**SNAPSHOT, "nodes": []}), "has no nodes"),
        (json.dumps({**SNAPSHOT, "guests": [{"vmid": "web"}]}), "guests[0].vmid: expected a whole number"),
    ],
)
def test_what_is_no_snapshot_is_refused(
    text: str, words: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "cluster.json"
    path.write_text(text, encoding="utf-8")
    assert main(["copy", str(path)]) == 2
    said = capsys.readouterr().err
    assert words in said
    assert said.count("\n") == 1


def test_the_copy_can_be_kept_as_a_file(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "cluster.json"
    path.write_text(json.dumps(SNAPSHOT), encoding="utf-8")
    assert main(["copy", str(path)]) == 0
    text = capsys.readouterr().out
    assert text.startswith("# The snapshot was taken without")
    assert yaml.safe_load(text) == document(SNAPSHOT)[0]


def test_a_wrong_value_is_named() -> None:
    with pytest.raises(ClusterFileError, match=r"snapshot\.nodes\[0\]\.maxmem: expected a size"):
        document({**SNAPSHOT, "nodes": [{"name": "pve1", "maxmem": "much"}]})
