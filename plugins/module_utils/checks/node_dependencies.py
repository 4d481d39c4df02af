# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks what a guest needs of its node and Proxmox VE does not check (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ..model.guests.guest_config import GuestConfig
from ..model.moves.move import Mode, MoveFacts
from ..model.network.interfaces import parse_ranges
from .finding import Finding, Kind, Severity

HOOKSCRIPT = Kind("hookscript-local", Severity.BLOCK, "put the script on shared storage, or copy it to the target")
SNIPPET = Kind("snippet-local", Severity.WARN, "put the snippet on shared storage, or copy it to the target")
AFFINITY = Kind("cpu-affinity", Severity.BLOCK, "choose a bigger node, or change affinity and restart the VM")
SETTING = Kind("node-setting", Severity.WARN, "check that the target provides it")
CONTROLLER = Kind("controller-stops", Severity.WARN, "run Ansible on another machine, or move this guest by hand first")

_NEEDS = {
    "hugepages": "enough free huge pages of that size",
    "numa": "these NUMA nodes",
    "rng": "a hardware random number generator",
    "vga": "a GPU and the libraries libgl1 and libegl1",
    "amd-sev": "AMD SEV",
    "intel-tdx": "Intel TDX",
    "lxc.idmap": "matching ranges in /etc/subuid and /etc/subgid",
}


def check_script_files(move: MoveFacts) -> Iterator[Finding]:
    """Report a hook script or cloud-init snippets that the target lacks; each start reads them."""
    config, label = move.config, move.guest.label
    if config is None:
        return
    if config.hookscript and (missing := _why_file_unavailable(move, config.hookscript)):
        why, certain = missing
        yield HOOKSCRIPT.found(
            f"hook script {config.hookscript} of {label} is on {why}",
            severity=None if certain and move.mode is not Mode.OFFLINE else Severity.WARN,
            node=move.target.name,
            storage=config.hookscript.partition(":")[0],
            script=config.hookscript,
        )
    for snippet in config.snippets.values():
        if missing := _why_file_unavailable(move, snippet):
            why, certain = missing
            yield SNIPPET.found(
                f"{label} needs the cloud-init snippet {snippet} (cicustom) for its next start. It is on {why}",
                node=move.target.name,
                storage=snippet.partition(":")[0],
                snippet=snippet,
                certain=certain,
            )


def _why_file_unavailable(move: MoveFacts, volid: str) -> tuple[str, bool] | None:
    """Return why the target lacks a file, and whether that is certain; None if nothing shows that."""
    state, target = move.state, move.target.name
    name = volid.partition(":")[0]
    storage, status = state.storage(name), state.storage_on(name, target)
    if storage is None:
        return (f"{name}, which is not defined", True) if state.knows("storages") else None
    if not storage.on(target):
        return f"{name}, which {target} does not have", True
    if status is not None and not status.active:
        return f"{name}, which is not active on {target}", True
    if storage.shared or state.seen_on(target, volid):
        return None
    # A start reads the file by its path, but the API only lists the content types that the storage is meant for.
    if not state.knows("storages.volumes", target) or "snippets" not in storage.content:
        return f"{name}, which is local, and it is unknown whether {target} has a copy", False
    return f"{name}, which is local, and it was not found on {target}", True


def check_node_settings(move: MoveFacts) -> Iterator[Finding]:
    """Report settings that need hardware or files of the node. The API shows few of these."""
    config, target = move.config, move.target.name
    if config is None:
        return
    for key, value in _node_dependent_settings(move, config).items():
        needs = _NEEDS.get(key.rstrip("0123456789"), "the same")
        if key == "affinity":
            yield from _check_cpu_affinity(move, value)
            continue
        if key == "vmstatestorage":
            storage = move.state.storage(value)
            if storage is None or storage.on(target):
                continue
            needs = "that storage, for hibernation and snapshots with memory,"
        yield SETTING.found(
            f"{move.guest.label} has {key} ({value}), and needs {needs} on {target}", node=target, key=key, value=value
        )


def _node_dependent_settings(move: MoveFacts, config: GuestConfig) -> dict[str, str]:
    """Return the guest's settings that need something of the target, by key."""
    found = dict(config.ties)
    if config.hugepages:
        found["hugepages"] = config.hugepages
    if config.confidential and not move.live:
        found[config.confidential] = "encrypted memory"
    return found


def _check_cpu_affinity(move: MoveFacts, cpus: str) -> Iterator[Finding]:
    """Report a CPU affinity that names CPUs which the target does not have.

    QEMU is started by ``taskset``, which only fails if none of the CPUs exists.
    """
    threads, wanted = int(move.target.maxcpu), parse_ranges(cpus)
    if threads and any(high >= threads for _low, high in wanted):
        none_exists = all(low >= threads for low, _high in wanted)
        consequence = "not start" if none_exists else "get fewer CPUs"
        yield AFFINITY.found(
            f"{move.guest.label} is bound to CPUs {cpus} (affinity), but {move.target.name} only has 0-{threads - 1},"
            f" so it would {consequence} there",
            severity=None if none_exists and move.needs_qemu else Severity.WARN,
            node=move.target.name,
            affinity=cpus,
            threads=threads,
        )


def check_controller_restart(move: MoveFacts) -> Iterator[Finding]:
    """Report the restart of the guest in which Ansible runs."""
    if not move.live and move.guest.running and move.config is not None and move.config.controller:
        found = stops_controller_finding(move.guest.label)
        # Proxmox VE finishes the restart of a container or an HA guest by itself. That of a VM is our work.
        yield replace(found, severity=Severity.BLOCK) if move.restarts_vm and not move.managed else found


def stops_controller_finding(label: str) -> Finding:
    """Return the finding for work that shuts down the guest in which Ansible runs."""
    return CONTROLLER.found(
        f"{label} seems to be the Ansible controller itself, so shutting it down ends this run halfway"
    )
