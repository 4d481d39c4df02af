# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal of a playbook, as an operator runs it."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from pve_lab.__main__ import main
from tests.helpers.harness import webhook


@pytest.mark.always
def test_a_playbook_is_rehearsed_and_nobody_is_notified(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    report = tmp_path / "report.json"
    with webhook() as (url, got):
        playbook = ["ansible-playbook", "pve.mobility.evacuate_node", "-e", "node=pve2", "-e", f"pve_notify_url={url}"]
        code = main(["rehearse", "--cluster=small", "--speed=100", f"--report={report}", "--", *playbook])
    printed = capfd.readouterr().out
    assert code == 0, printed
    assert "No guest and no disk was lost" in printed
    assert "Paused" in printed and "paused for" not in printed, "one downtime for a guest"
    assert any(story["path"][0] == "pve2" for story in json.loads(report.read_text(encoding="utf-8"))["stories"])
    assert not got


@pytest.mark.always
def test_our_own_commands_on_nodes_are_not_reported_as_refused(capfd: pytest.CaptureFixture[str]) -> None:
    code = main(["rehearse", "--cluster=small", "--", "ansible", "pve1", "-m", "pve.mobility.node_identity_info"])
    printed = capfd.readouterr().out
    assert code == 0 and "pve1 | SUCCESS" in printed and "Not really tried" not in printed, printed
