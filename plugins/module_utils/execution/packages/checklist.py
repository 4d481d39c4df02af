# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs ``pve8to9`` before and after the installation of Proxmox VE 9, and judges what it reports."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

from ...api.errors import Blocked
from .apt import Apt
from .boot_loader import SYSTEMD_BOOT

ACCEPT = "pve8to9:"
REMOVE_SYSTEMD_BOOT = "apt-get install systemd-boot-efi systemd-boot-tools && apt-get remove systemd-boot"
"""The command that removes systemd-boot. It first installs two packages that the next autoremove would take away."""
_BOOT_LOADER = ("uefi", "BOOTX64.efi")
"""Words of the warnings that the boot loader will not be updated: the node may not boot afterwards."""
_FIXED_AFTERWARDS = "VM.Monitor"
_UNFINISHED = "unfinished"
_ABSENT_KERNEL = re.compile(r"unable to determine installed (pve|proxmox)-kernel-\S+ version")
"""A false failure: before May 2026, ``pve8to9`` fails if the node lacks a series of kernels that it asks about."""
_NOT_RESTARTED = re.compile(r"missing reboot|unexpected running and installed kernel")


@dataclass(slots=True)
class ChecklistVerdict:
    """What one run of ``pve8to9`` has reported.

    :ivar blocking: failures that are not accepted.
    :ivar notes: all other lines that deserve attention.
    :ivar unfinished: why ``pve8to9`` has not run to its end; empty if it has.
    """

    blocking: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    unfinished: str = ""

    @property
    def acceptance(self) -> str:
        """The value of ``accept_checks`` that would accept the failures."""
        words = (*_BOOT_LOADER, _FIXED_AFTERWARDS, SYSTEMD_BOOT, _UNFINISHED)
        known = [word for word in words if any(word in line for line in self.blocking)]
        return ",".join(ACCEPT + word for word in known) or f"{ACCEPT}WORD, with a word of its text"


def is_step_to_nine(before: str, after: str) -> bool:
    """Return whether these versions of Proxmox VE are of 8 and of 9, whoever has switched the sources."""
    return before.startswith("8.") and after.startswith("9.")


def is_acceptance(name: str) -> bool:
    """Whether an entry of ``accept_checks`` is for ``pve8to9``. A few letters would occur in any line."""
    return name.startswith(ACCEPT) and len(name) >= len(ACCEPT) + 4


def is_accepted(line: str, accept: Iterable[str]) -> bool:
    """Return whether the user has accepted this line of ``pve8to9``.

    :param accept: entries of ``accept_checks``; ``pve8to9:WORD`` accepts the lines that contain the word.
    """
    return any(name.removeprefix(ACCEPT).lower() in line.lower() for name in accept if is_acceptance(name))


def checklist(apt: Apt, accept: Iterable[str] = ()) -> list[str]:
    """Run ``pve8to9`` on a node of 8. Return its warnings, notices and accepted failures.

    :raises Blocked: ``pve8to9`` reports a failure, or that the boot loader will not be updated, or does not run.
    """
    verdict = _run_pve8to9(apt, list(accept))
    if verdict.blocking:
        raise Blocked(
            f"pve8to9 reports for {apt.node}: {'; '.join(verdict.blocking)}. Fix this and run the upgrade again, or"
            f" accept it with accept_checks={verdict.acceptance}.",
            notes=verdict.notes,
        )
    if verdict.unfinished:
        raise Blocked(
            f"pve8to9 reports for {apt.node}: {verdict.unfinished} (it comes with the newest packages of Proxmox VE 8,"
            " which an upgrade without major installs). Fix this and run the upgrade again.",
            notes=verdict.notes,
        )
    return verdict.notes


def checklist_before_restart(apt: Apt, accept: Iterable[str] = ()) -> list[str]:
    """Run ``pve8to9`` on a node that has just got the packages of 9, and return its notes.

    Some checks of ``pve8to9`` only apply then.

    :raises Blocked: ``pve8to9`` reports a failure, or that the boot loader will not be updated, or does not run.
    """
    # Roles can only be adapted after the last node. Another node of the round may be restarting already.
    accept = [*accept, ACCEPT + _FIXED_AFTERWARDS, f"{ACCEPT}nodes are offline"]
    verdict = _run_pve8to9(apt, accept)
    if verdict.unfinished and not is_accepted(_UNFINISHED, accept):
        verdict.blocking.append(f"its checks are {_UNFINISHED} ({verdict.unfinished})")
    notes = [note for note in verdict.notes if not _NOT_RESTARTED.search(note)]
    if not verdict.blocking:
        return notes
    remedy = "Fix this and run the upgrade again"
    if any(SYSTEMD_BOOT in line and "meta-package" in line for line in verdict.blocking):
        remedy = (
            f"Unless you have set up systemd-boot by hand, remove it there ({REMOVE_SYSTEMD_BOOT}). Then run the"
            " upgrade again"
        )
    raise Blocked(
        f"{apt.node} has the packages of Proxmox VE 9, but must not reboot yet, because pve8to9 now reports:"
        f" {'; '.join(verdict.blocking)}. {remedy}, or accept it with accept_checks={verdict.acceptance}.",
        notes=notes,
    )


def _run_pve8to9(apt: Apt, accept: list[str]) -> ChecklistVerdict:
    """Run ``pve8to9 --full``, and sort its lines into blocking failures and notes."""
    output = apt.host.run(("pve8to9", "--full"))[0]
    text = re.sub(r"\x1b\[[\d;]*m", "", output.text)
    verdict, failures = ChecklistVerdict(), 0
    for level, lines in re.findall(r"^(FAIL|WARN|NOTICE): (.*(?:\n(?![A-Z]+: |= ).*)*)", text, re.M):
        line = " ".join(lines.split())
        failures += level == "FAIL"
        if _ABSENT_KERNEL.match(line):
            continue
        if level != "FAIL" and not any(word in line for word in _BOOT_LOADER):
            verdict.notes.append(f"pve8to9 {level}: {line}")
        elif is_accepted(line, accept):
            verdict.notes.append(f"pve8to9 {level} (accepted): {line}")
        else:
            verdict.blocking.append(line.rstrip("."))
    if not re.search(rf"^FAILURES: +{failures}$", text, re.M):
        verdict.unfinished = output.reason
    return verdict
