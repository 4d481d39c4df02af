# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Many findings of one kind take a few rows of the terminal."""

from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.findings import lines


def printed(messages):
    row = {"severity": "warn", "id": "stale", "remedy": "run the job"}
    findings = [row | {"guest": vmid, "message": text} for vmid, text in enumerate(messages, 100)]
    summary = {"block": 0, "warn": len(findings), "accepted": 0}
    result = {
        "title": "Cluster",
        "summary": summary,
        "estimate": {"seconds": 0},
        "node_failures": [],
        "repair": [],
        "names": {},
    }
    return [" ".join(text.split()) for text, _colour in lines(result | {"findings": findings}, 140) if text]


def test_guests_with_the_same_finding_share_a_row():
    assert printed(["too old"] * 3) == ["Cluster, 3 warnings", "warn 100, 101, 102 stale too old run the job"]


def test_a_remedy_is_given_once_and_the_rest_is_named():
    assert printed("abcde")[1:] == [
        "warn 100 stale a run the job",
        "warn 101 stale b as above",
        "warn 102 stale c as above",
        "warn 2 more stale also found for 103, 104 a report lists each of them",
    ]
