# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an operator reads while moves run."""

from __future__ import annotations

import re
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common import quantity
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal import columns, progress
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal import printer as terminal
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.guests import guest_lines

TASK = "UPID:pve1:00000BB1:0003C646:6B03ABA2:qmigrate:104:root@pam:"
MOVE = {"vmid": 104, "name": "billing-db", "source": "pve1", "target": "pve3", "ha": False, "task": TASK}
GIB = 2**30
TOTAL = {"vmid": 0, "name": "pve1", "state": "total", "guests": 41, "done": 12, "moving": 3, "syncing": 0, "failed": 0}
TOTAL |= {"held_by": [], "bytes": 318 * GIB, "sent": 96 * GIB, "eta_s": 420}


def going(**values: Any) -> dict[str, Any]:
    shown = {"phase": "disks", "percent": None, "done_bytes": 0, "total_bytes": 0, "rate_bytes_s": 0, "eta_s": None}
    return {**MOVE, "state": "running", "progress": {**shown, **values}}


@pytest.mark.parametrize(
    ("row", "line"),
    [
        (
            going(
                percent=37,
                done_bytes=int(41.2 * GIB),
                total_bytes=110 * GIB,
                rate_bytes_s=212 * 2**20,
                eta_s=300,
            ),
            "  104 billing-db  pve1 → pve3  disks 37 %  41.2 of 110 GiB  212 MiB/s  5 min left",
        ),
        (going(done_bytes=3 * GIB), "  104 billing-db  pve1 → pve3  disks  3 GiB"),
        (going(phase="finishing", rate_bytes_s=1000), "  104 billing-db  pve1 → pve3  finishing"),
        (
            {**MOVE, "state": "done", "duration_s": 552.0, "downtime_ms": 64, "elapsed_s": 560.0},
            "  104 billing-db  pve1 → pve3  done in 9 min 12 s, paused for 64 ms",
        ),
        (
            {**MOVE, "type": "lxc", "state": "done", "duration_s": 7.0, "downtime_ms": 6000},
            "  104 billing-db  pve1 → pve3  done in 7 s, down for 6 s",
        ),
        (
            {**MOVE, "name": "", "state": "done", "duration_s": 3.0, "elapsed_s": 4.0},
            "  104  pve1 → pve3  done in 3 s",
        ),
        ({**MOVE, "state": "failed", "msg": "no space"}, "  104 billing-db  pve1 → pve3  failed: no space"),
        (
            {**MOVE, "state": "running", "waiting_for_ha": True},
            "  104 billing-db  pve1 → pve3  waiting for the HA manager, which acts every 10 s …",
        ),
        (
            TOTAL,
            "  pve1: 12 of 41 guests, 96 of 318 GiB, 3 migrating, about 7 min left",
        ),
    ],
)
def test_lines(row: dict[str, Any], line: str) -> None:
    assert progress.line(row) == line


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(0, "0 s"), (59.6, "1 min"), (61, "1 min 1 s"), (552, "9 min 12 s"), (3599, "59 min"), (7320, "2 h 2 min")],
)
def test_durations(seconds: float, text: str) -> None:
    assert quantity.format_duration(seconds) == text


@pytest.fixture
def lines(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """What is printed."""
    printed: list[str] = []
    monkeypatch.setattr(terminal, "print_line", lambda text, _colour=None: printed.append(text.strip()))
    return printed


def test_a_short_move_has_one_line(lines: list[str]) -> None:
    waiting = {**MOVE, "ha": True, "task": None, "state": "running", "waiting_for_ha": True}
    shown = terminal.Terminal()
    for row in (waiting, waiting, {**going(), "ha": True}, {**MOVE, "ha": True, "state": "done", "duration_s": 8.0}):
        shown.show([row])
    assert lines == ["104 billing-db  pve1 → pve3  done in 8 s"]
    assert shown.moving == []


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The time, which only the test changes."""
    now = [100.0]
    monkeypatch.setattr(terminal.Clock, "monotonic", lambda _clock: now[0])
    return now


def test_progress_is_reported_every_few_seconds_only(lines: list[str], clock: list[float]) -> None:
    shown = terminal.Terminal()
    for second in range(9):
        clock[0] = 100.0 + second
        shown.show([going(done_bytes=(second + 1) * GIB)])
    assert [line.split()[-2] for line in lines] == ["5", "9"]
    assert [row["vmid"] for row in shown.moving] == [104]


@pytest.mark.parametrize(("done", "said"), [(0, 1), (3, 0)])
def test_a_total_is_for_guests_that_wait(done: int, said: int, lines: list[str], clock: list[float]) -> None:
    shown = terminal.Terminal()
    for clock[0] in (100.0, 105.0):
        shown.show([{**TOTAL, "guests": 5, "done": done, "moving": 2}])
    assert len(lines) == said


def test_many_warnings_of_one_kind_share_a_line(monkeypatch):
    report, said = terminal.Terminal(), []
    monkeypatch.setattr(report, "say", lambda text, _colour: said.append(text))
    rows = [{"id": "no-backup", "severity": "warn", "message": f"{n} has none", "remedy": "add one"} for n in range(7)]
    report.findings(rows)
    report.findings(rows[3:4])
    assert said == ["  Warning: 0 has none (and 6 more) (no-backup); add one."]


@pytest.mark.parametrize(
    "command",
    [
        "apt-get install proxmox-headers-7.0.2-1-pve && dkms autoinstall -k 7.0.2-1-pve",
        "ansible-playbook pve.mobility.rolling_upgrade -e homing=end -e nodes=pve1,pve2",
        "PROXMOX_USER=root@pam PROXMOX_PASSWORD=… ansible-playbook pve.mobility.api_access -e features=upgrade",
        "mv /etc/pve/nodes/pve1/qemu-server/104.conf /etc/pve/nodes/pve3/qemu-server/104.conf",
        "qm set 104 --description 'mail, and more. Yes' --delete unused0; qm start 104",
    ],
)
@pytest.mark.parametrize("sentence", ["  {0} ({1}), {0}.", "  {0}: {1}", "  {0}: {1}. {0}."])
def test_long_lines_are_wrapped_but_not_their_commands(command, sentence):
    text = sentence.format("words " * 30 + "end", command)
    lines = list(columns.fit(text, 60))
    assert " ".join(lines).split() == text.split()
    assert [command in line for line in lines if len(line) > 60] == [True]
    assert max(len(line) for line in lines) < len(command) + 8


def test_a_guest_has_one_row_with_all_its_downtime():
    away = {"guest": 200, "name": "dns", "source": "pve1", "target": "pve2", "mode": "restart", "downtime": 60}
    away |= {"step": 1, "how": "request", "ha": False, "replica": False, "bytes": GIB}
    back = away | {"step": 2, "source": "pve2", "target": "pve1"}
    gpu = {"guest": 120, "name": "gpu", "node": "pve1", "fate": "stop", "downtime": 300, "why": "why " * 40}
    lines = [text for text, _colour in guest_lines([away, back], [gpu], 80)]
    rows = [re.split(r"  +", line.strip())[:3] for line in lines if line[2:3].strip()]
    assert rows == [
        ["Guest", "Downtime", "Nodes"],
        ["120 gpu", "about 5 min", "pve1"],
        ["200 dns", "about 2 min", "pve1 → pve2 → pve1"],
        ["2 guests", "about 7 min", "2 GiB"],
    ]
    assert max(map(len, lines)) <= 80
