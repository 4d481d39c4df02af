# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Many findings of one kind take a few rows of the terminal."""

import pytest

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


def pinned(vmid, remedy, *causes):
    message = f"{vmid} cannot leave pve1: {'a long reason ' * 9}"
    row = {"id": "pinned", "severity": "warn", "guest": vmid, "message": message, "remedy": remedy}
    return row | {"evidence": {"blocked_by": {"pve2": list(causes)}}}


def audit(findings, width):
    down = {
        "node": "pve1",
        "quorate": True,
        "cannot_start": 12,
        "no_room": 3,
        "others_hang": 4,
        "others_unknown": 0,
        "unknown": 1,
        "by_hand": 2,
        "loss_s": 900,
    }
    result = {
        "title": "Cluster",
        "summary": {"block": 0, "warn": len(findings), "accepted": 0},
        "estimate": {"seconds": 0},
        "node_failures": [down | {"guests": [{"state": "starts", "target": f"pve{number}"} for number in (2, 3, 4)]}],
        "repair": [],
        "names": {},
        "not_checked": ["Something was not checked. " * 9],
        "findings": findings,
    }
    return [text for text, _colour in lines(result, width)]


PINNED = [
    *(pinned(vmid, "remove the device", "local-media", "passthrough") for vmid in range(100, 106)),
    pinned(110, "delete snapshot old", "snapshot-live"),
    pinned(111, "delete snapshot other", "snapshot-live"),
    *(pinned(vmid, f"eject it (ide{vmid % 3}: none)", "local-media") for vmid in range(120, 125)),
]


@pytest.mark.parametrize("width", [60, 80, 100, 120, 140])
def test_all_lines_fit_the_terminal(width):
    assert max(map(len, audit(PINNED, width))) <= width


def test_guests_are_grouped_by_their_cure_and_the_one_that_frees_most_comes_first():
    heads = [text.split(None, 1)[1].removesuffix("  pinned") for text in audit(PINNED, 80) if text.startswith(" warn")]
    assert heads == ["120, 121, 122, 123, 124", "110, 111", "100, 101, 102, 103, 104, 105"]


def test_a_reason_that_names_each_guest_is_printed_once():
    assert printed([f"{vmid} is too old" for vmid in range(100, 107)])[1:3] == [
        "warn 100, 101, 102, 103, 104, stale each of them is too old run the job",
        "105, 106",
    ]
