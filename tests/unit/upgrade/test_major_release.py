# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""From 8.4 to 9: what pve8to9 stops, and the record in a cluster of both."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.api.tasks import restart_downtime_ms
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.packages.checklist import (
    checklist,
    checklist_before_restart,
)

MONITOR = "FAIL: 1 custom role(s) use the to-be-dropped 'VM.Monitor' privilege and need to be adapted after the upgrade"
NO_GRUB = "WARN: System booted in uefi mode but grub-efi-amd64 meta-package not installed"
REMOVABLE = "WARN: Removable bootloader found at '/boot/efi/EFI/BOOT/BOOTX64.efi', but GRUB packages not set up"
UNNEEDED = "WARN: systemd-boot package installed on legacy-boot system is not necessary"


def node_saying(*lines, failures=None):
    failures = sum(line.startswith("FAIL") for line in lines) if failures is None else failures
    text = "\n".join([*lines, "= SUMMARY =", f"FAILURES: {failures}", ""])
    return SimpleNamespace(node="pve1", host=SimpleNamespace(run=lambda _command: [Output(0, text)]))


@pytest.mark.parametrize("line", [MONITOR, NO_GRUB, REMOVABLE])
def test_the_remedy_accepts_the_line_and_no_other(line) -> None:
    with pytest.raises(Blocked) as refused:
        checklist(node_saying(line, UNNEEDED))
    accept = refused.value.message.rpartition("accept_checks=")[2].rstrip(".").split(",")
    assert ["(accepted)" in note for note in checklist(node_saying(line, UNNEEDED), accept)] == [True, False]
    with pytest.raises(Blocked, match="reports for pve1: 1 nodes are offline!\\. Fix"):
        checklist(node_saying(line, "FAIL: 1 nodes are offline!"), [*accept, "pve8to9:", "nodes"])


def test_a_failure_that_was_not_read_is_not_accepted() -> None:
    with pytest.raises(Blocked):
        checklist(node_saying(MONITOR, failures=2), ["pve8to9:VM.Monitor"])


def test_what_says_nothing_about_the_next_boot_does_not_stop_the_restart() -> None:
    lines = (
        "FAIL: unable to determine installed proxmox-kernel-6.14 version.",
        "WARN: unexpected running and installed kernel '6.8.12-15-pve'.",
        MONITOR,
    )
    (note,) = checklist_before_restart(node_saying(*lines))
    assert "VM.Monitor" in note


@pytest.mark.parametrize(("lines", "failures"), [([REMOVABLE], 0), ([], 1)])
def test_the_remedy_lets_the_node_restart(lines, failures) -> None:
    node = node_saying(*lines, failures=failures)
    with pytest.raises(Blocked) as refused:
        checklist_before_restart(node)
    checklist_before_restart(node, refused.value.message.rpartition("accept_checks=")[2].rstrip(".").split(","))


def test_a_container_is_down_from_its_shutdown_to_the_end_of_its_start() -> None:
    """The times are those of a recorded move."""
    lines = [
        "2026-11-23 03:05:05 shutdown CT 203",
        "2026-11-23 03:05:12 start container on target node",
        "2026-11-23 03:05:14 migration finished successfully (duration 00:00:09)",
        "TASK OK",
    ]
    assert restart_downtime_ms(lines) == 9000
    assert restart_downtime_ms(lines[1:]) is None
