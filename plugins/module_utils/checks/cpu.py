# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Processors: does the target have what the VM's CPU type needs and has seen so far? (docs/proxmox-ve.md §1.3)"""

from __future__ import annotations

from collections.abc import Iterator

from ..common.quantity import format_short_list
from ..model.cluster.node_facts import Cpu
from ..model.guests.guest_config import CpuType
from ..model.moves.move import Mode, MoveFacts
from .cpu_models import PASSES_THROUGH, lost_features, required_cpu_flags
from .finding import Finding, Kind, Severity

ARCH = Kind(
    "cpu-arch",
    Severity.BLOCK,
    "choose a target with the same CPU architecture",
    plan_remedy="keep it on nodes with its CPU architecture",
)
VENDOR = Kind(
    "cpu-vendor",
    Severity.BLOCK,
    "use a restart migration (mode=restart)",
    plan_remedy="shut it down first, or keep it on nodes with one CPU vendor",
)
FLAGS = Kind.of_target(
    "cpu-flags",
    Severity.BLOCK,
    "give the VM a CPU type that every node supports and restart it",
)
HOST = Kind(
    "cpu-host",
    Severity.BLOCK,
    "use a restart migration (mode=restart), or give it a CPU type that every node supports",
    plan_remedy="give it a CPU type that every node supports and restart it",
)
CUSTOM = Kind(
    "cpu-custom", Severity.WARN, "check that the target has the flags of the CPU type, or migrate the VM offline"
)
_ANY_VENDOR = ("x86-64-v", "kvm", "qemu", "custom-")
"""CPU types that can be meant for mixed clusters. Live moves between vendors often work with them."""
_HOST_ARCH = {"amd64": "x86_64", "i386": "x86_64", "arm64": "aarch64", "armhf": "aarch64"}
"""The architecture of the nodes that run a container, by its ``arch``."""


def check_cpu_compatibility(move: MoveFacts) -> Iterator[Finding]:
    """Report differences between the processors of both nodes that could break the guest.

    Containers have no CPU type.
    """
    config, node = move.config, move.state.node(move.guest.node)
    native = _HOST_ARCH.get(config.arch) if config is not None else None
    if node is not None and move.target.arch not in (node.arch, native):
        yield ARCH.found(
            f"{move.guest.label} is on an {node.arch} node, and would not run on {move.target.name}, which is"
            f" {move.target.arch}",
            severity=Severity.WARN if move.mode is Mode.OFFLINE else None,
            node=move.target.name,
            architectures={node.name: node.arch, move.target.name: move.target.arch},
        )
        return
    source, target = move.state.facts(move.guest.node), move.state.facts(move.target.name)
    if config is None or config.cpu is None or not config.kvm or target is None or target.cpu is None:
        return
    source_cpu = source.cpu if source is not None else None
    yield from _check_cpu_flags(move, config.cpu, target.cpu)
    if not move.live or source_cpu is None:
        return
    if source_cpu.vendor and target.cpu.vendor and source_cpu.vendor != target.cpu.vendor:
        yield VENDOR.found(
            f"{move.guest.label} is running on {_vendor_name(source_cpu)}, but {move.target.name} has"
            f" {_vendor_name(target.cpu)}, where it may hang or crash after a live migration",
            severity=Severity.WARN if config.cpu.type.startswith(_ANY_VENDOR) else None,
            node=move.target.name,
            vendors={move.guest.node: source_cpu.vendor, move.target.name: target.cpu.vendor},
        ).unsure("some VMs survive it")
    elif config.cpu.type in PASSES_THROUGH:
        yield from _check_host_cpu_type(move, config.cpu, source_cpu, target.cpu)
    elif config.cpu.type.startswith("custom-") and source_cpu.model != target.cpu.model:
        yield CUSTOM.found(
            f"{move.guest.label} has CPU type {config.cpu.type}, and {move.target.name} has a different CPU"
            f" ({target.cpu.model})",
            node=move.target.name,
            type=config.cpu.type,
            models={move.guest.node: source_cpu.model, move.target.name: target.cpu.model},
        )


def _check_cpu_flags(move: MoveFacts, cpu: CpuType, target: Cpu) -> Iterator[Finding]:
    """Report flags that the VM's CPU type needs and the target's processor lacks."""
    if cpu.type in PASSES_THROUGH or not target.flags:
        return
    missing = sorted(required_cpu_flags(cpu.type, cpu.flags) - target.flags)
    if missing:
        consequence = "" if move.live else ", so it would not start there"
        yield FLAGS.found(
            f"CPU type {cpu.type} of {move.guest.label} needs {format_short_list(missing, 4)}, which {move.target.name}"
            f" ({target.model}) does not have{consequence}",
            severity=None if move.needs_qemu else Severity.WARN,
            node=move.target.name,
            type=cpu.type,
            missing=missing,
        )


def _check_host_cpu_type(move: MoveFacts, cpu: CpuType, here: Cpu, there: Cpu) -> Iterator[Finding]:
    """Report differences between two processors for a VM of the CPU type ``host`` or ``max``.

    The way back counts too: on the target, the VM sees all features of that processor.
    """
    source, target = move.guest.node, move.target.name
    lost = lost_features(here, there)
    gained = lost_features(here=there, there=here)
    remedy = None
    if lost:
        what = f"{target} ({there.model}) lacks {format_short_list(lost, 4)} of {source} ({here.model})"
    elif gained:
        what = (
            f"cannot come back from {target} ({there.model}) while it runs, because {source} ({here.model}) lacks"
            f" {format_short_list(gained, 4)}"
        )
        remedy = "plan a shutdown for its return, or first give it a CPU type that every node supports and restart it"
    elif here.model != there.model:
        what = f"{target} has a different CPU ({there.model}, not {here.model})"
    else:
        return
    yield HOST.found(
        f"{move.guest.label} is running with CPU type {cpu.type}, and {what}",
        remedy,
        severity=None if lost else Severity.WARN,
        node=target,
        models={source: here.model, target: there.model},
        missing=lost,
        missing_on_return=gained,
    ).unsure("the VM only crashes if it uses what is missing")


def _vendor_name(cpu: Cpu) -> str:
    return {"GenuineIntel": "Intel", "AuthenticAMD": "AMD"}.get(cpu.vendor, cpu.vendor)
