# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Summaries and sentences stay readable at 80 columns."""

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.reports.maintenance import of_nodes
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal import summary
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.columns import fit, table_with_reasons

TIMES = {"drain": 81, "upgrade": 344, "reboot": 172, "checks": 128}
NODE = {"name": "pve-fra-prod-01", "state": "done", "before": "9.1.4", "after": "9.2.11", "times": TIMES}
HOMING = {"name": "homing 3", "state": "done", "times": {"home": 34}}


@pytest.mark.parametrize(("width", "time"), [(80, "12 min"), (140, "5 min 44 s")])
def test_a_summary_has_one_line_for_each_node(monkeypatch, width, time):
    monkeypatch.setattr(summary, "WIDTH", width)
    _blank, _heading, node, homing = summary.summary_lines(of_nodes("", [NODE, HOMING]))
    assert len(node) <= width and NODE["name"] in node and time in node
    assert homing.split()[:3] == ["guests", "migrated", "back"]


@pytest.mark.parametrize("subject", ["storage ceph", "the pool zfs", "rbd"])
def test_a_storage_is_not_taken_for_a_command(subject):
    text = f"104 build cannot leave: {subject} is not available on pve2" + " and on another node" * 5
    assert max(map(len, fit(text, 80))) <= 80


def test_a_command_stays_whole():
    command = "zfs destroy " + "tank/vm-100-disk-0@" + "long-" * 15 + " -v"
    assert f"  {command}." in fit(f"To free the space, run on pve1: {command}.", 80)


def test_a_long_reason_gets_the_whole_width_once():
    why = "pve2 has 348 MiB of memory available, and 4.5 GiB are needed"
    rows = [
        ("Guest", "Data", "How", ""),
        ("172 k8s-node-172", "", "shutdown", why),
        ("173 k8s-node-173", "", "shutdown", why),
        ("171 k8s-node-171", "45 GiB", "live", ""),
    ]
    assert list(table_with_reasons(rows, 80)) == [
        ["  Guest             Data    How"],
        ["  172 k8s-node-172          shutdown", f"      {why}"],
        ["  173 k8s-node-173          shutdown: as for 172"],
        ["  171 k8s-node-171  45 GiB  live"],
    ]
