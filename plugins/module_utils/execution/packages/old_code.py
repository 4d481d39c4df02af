# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks a node which of its updates are not in effect, whoever has installed them."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

from ...api.errors import MobilityError
from ...model.software.boot_time import parse_boot_seconds
from ...model.software.kernel import kernel_to_boot
from ...model.software.old_code import OldCode, boot_packages, parse_needrestart
from ..node.host import NOT_FOUND, Host, Output
from ..node.processes import LIST_GUESTS

LIST_OLD_VMS = (LIST_GUESTS, ("find", "/proc", "-maxdepth", "2", "-name", "exe", "-lname", "*/qemu-system-*(deleted)"))
"""The commands that find VMs with an old QEMU.

Unlike the version that a VM reports, its deleted program also shows a new revision of the package.
"""
LIST_MICROCODE = ("find", "/lib/firmware/intel-ucode", "/lib/firmware/amd-ucode", "-type", "f", "-printf", r"%C@\n")
"""The command that lists when each microcode file came to the node. Its time of modification is that of the build."""


@dataclass(frozen=True, slots=True)
class RunningCode:
    """The kernel and VMs that a node runs, and which of its updates are not in effect.

    :ivar boot_listing: output of ``proxmox-boot-tool kernel list``.
    :ivar vms: the VMIDs of all running VMs.
    :ivar problem: why needrestart is installed but has not answered.
    :ivar boot_s: the seconds that the last boot took; 0 if unknown.
    """

    kernel: str
    boot_listing: str
    vms: tuple[int, ...]
    old: OldCode
    problem: str
    boot_s: float = 0.0


def read_running_code(host: Host, node: str) -> RunningCode:
    """Read a node's running kernel and VMs, and what still runs old code. Changes nothing.

    :raises MobilityError: the kernels are unknown.
    """
    running, listing, flag, flagged, system, times, microcode, needrestart, boot, *processes = host.run(
        ("uname", "-r"),
        ("proxmox-boot-tool", "kernel", "list"),
        ("cat", "/run/reboot-required"),
        ("cat", "/run/reboot-required.pkgs"),
        ("cat", "/proc/stat"),
        ("dpkg-query", "-Wf", r"${db:Status-Abbrev}|${Package}|${db-fsys:Last-Modified}\n"),
        LIST_MICROCODE,
        ("timeout", "300", "needrestart", "-b", "-r", "l"),
        ("systemd-analyze", "time"),
        *LIST_OLD_VMS,
    )
    if failed := next((output for output in (running, listing) if output.rc), None):
        raise MobilityError(f"The kernels of {node} are unknown: {failed.reason}. See proxmox-boot-tool kernel list.")
    reasons = boot_packages(_installed_since_boot(times.text, system.text))
    if not flag.rc:
        names = [] if flagged.rc else sorted(set(re.findall(r"^[a-z0-9][a-z0-9.+-]*$", flagged.text, re.M)))
        # The hooks of a kernel set the flag also if another one is pinned.
        if not names or not all(re.match(r"(linux-image|proxmox-kernel|pve-kernel)-", name) for name in names):
            reasons.append("/run/reboot-required")
    found = parse_needrestart(needrestart.text, microcode_is_new=_changed_since_boot(microcode.text, system.text))
    old = OldCode((*reasons, *found.restart_for), old_vms(processes), found.services)
    problem = needrestart.reason if found.services is None and needrestart.rc != NOT_FOUND else ""
    vms = tuple(sorted(_vms_by_process(processes[0]).values()))
    return RunningCode(
        kernel=running.text.strip(),
        boot_listing=listing.text,
        vms=vms,
        old=old,
        problem=problem,
        boot_s=parse_boot_seconds(boot.text),
    )


def read_old_code(host: Host, node: str) -> OldCode:
    """Return what is not in effect on a node, with its kernel."""
    code = read_running_code(host, node)
    kernels = kernel_reasons(code.kernel, kernel_to_boot(code.boot_listing))
    return OldCode((*kernels, *code.old.restart_for), code.old.vms, code.old.services)


def kernel_reasons(running: str, next_kernel: str) -> list[str]:
    """Return the next kernel as a reason to restart, if it differs from the running one."""
    return [] if next_kernel in ("", running) else [f"kernel {next_kernel}"]


def old_vms(outputs: Sequence[Output]) -> tuple[int, ...]:
    """Return the VMs whose QEMU program has been replaced, from the outputs of :data:`LIST_OLD_VMS`.

    The exit status does not count: find also fails if any process ends meanwhile.
    """
    guests, deleted = outputs
    replaced = set(re.findall(r"^/proc/(\d+)/exe$", deleted.text, re.M))
    return tuple(sorted(vmid for pid, vmid in _vms_by_process(guests).items() if pid in replaced))


def _vms_by_process(output: Output) -> dict[str, int]:
    return {pid: int(vmid) for pid, vmid in re.findall(r"^(\d+) \S*kvm -id (\d+)", output.text, re.M)}


def _is_since_boot(time: str, system: str) -> bool:
    booted = re.search(r"^btime (\d+)$", system, re.M)
    return booted is not None and int(time) > int(booted[1])


def _changed_since_boot(times: str, system: str) -> bool:
    return any(_is_since_boot(time, system) for time in re.findall(r"^(\d+)\.\d+$", times, re.M))


def _installed_since_boot(times: str, system: str) -> list[str]:
    rows = re.findall(r"^.i.\|(\S+)\|(\d+)$", times, re.M)
    return [name for name, time in rows if _is_since_boot(time, system)]
