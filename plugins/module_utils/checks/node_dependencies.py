# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks what a guest needs of its node and Proxmox VE does not check (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.quantity import format_short_list
from ..model.guests.guest_config import GuestConfig
from ..model.moves.move import Mode, MoveFacts
from ..model.network.interfaces import parse_ranges
from .devices import is_shared_path
from .finding import Finding, Kind, Severity

HOOKSCRIPT = Kind("hookscript-local", Severity.BLOCK, "put the script on shared storage, or copy it to the target")
SNIPPET = Kind("snippet-local", Severity.BLOCK, "put the snippet on shared storage, or copy it to the target")
AFFINITY = Kind("cpu-affinity", Severity.BLOCK, "choose a bigger node, or change affinity and restart the VM")
SETTING = Kind("node-setting", Severity.WARN, "check that the target provides it")

_UNSEEN = "listing such files needs Datastore.Allocate, and the content type snippets"
_SYSTEM_FOLDERS = ("/dev/", "/proc/", "/sys/", "/run/", "/var/run/", "/etc/", "/lib/", "/usr/")
"""What is mounted from these folders is a part of the node's system, and no data of a container."""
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
    """Report a hook script or cloud-init snippets that the target lacks; each start reads them.

    A guest that restarts is off by then, so a file that may be missing blocks too.
    """
    config, label = move.config, move.guest.label
    if config is None:
        return
    restarts = move.mode is Mode.RESTART
    if config.hookscript and (missing := _why_file_unavailable(move, config.hookscript)):
        why, certain = missing
        blocks = (certain and move.live) or (restarts and (certain or not move.homeward))
        found = HOOKSCRIPT.found(
            f"hook script {config.hookscript} of {label} is on {why}",
            severity=None if blocks else Severity.WARN,
            node=move.target.name,
            storage=config.hookscript.partition(":")[0],
            script=config.hookscript,
            unsure=not certain,
        )
        yield found if certain else found.unsure(_UNSEEN)
    if not config.after_restart.has_cloudinit:
        return
    for snippet in config.snippets.values():
        if missing := _why_file_unavailable(move, snippet):
            why, certain = missing
            blocks = restarts and (certain or not move.homeward)
            found = SNIPPET.found(
                f"{label} needs the cloud-init snippet {snippet} (cicustom) for its next start. It is on {why}",
                severity=None if blocks else Severity.WARN,
                node=move.target.name,
                storage=snippet.partition(":")[0],
                snippet=snippet,
                certain=certain,
            )
            yield found if certain else found.unsure(_UNSEEN)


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
    if move.config is not None and volid in move.config.absent_files:
        return f"{name}, where it no longer exists", True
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
        if key == "lxc.mount.entry" and (folders := _folders_left_behind(move, value)):
            yield SETTING.found(
                f"{move.guest.label} mounts {format_short_list(folders)} of {move.guest.node} ({key}), whose files are"
                f" not copied to {target}",
                f"if all nodes have the same files there, use a mount point with shared=1, or set accept={SETTING.id}",
                severity=Severity.BLOCK,
                node=target,
                key=key,
                value=value,
            )
            continue
        if key == "vmstatestorage":
            storage = move.state.storage(value)
            if storage is None or storage.on(target):
                continue
            needs = "that storage, for hibernation and snapshots with memory,"
        yield SETTING.found(
            f"{move.guest.label} has {key} ({value}), and needs {needs} on {target}", node=target, key=key, value=value
        )


def _folders_left_behind(move: MoveFacts, sources: str) -> list[str]:
    """Return the directories of its node without which a container would run after a restart migration."""
    if move.mode is not Mode.RESTART or move.homeward:
        return []
    paths = [path for path in sources.split(", ") if path.startswith("/")]
    return [path for path in paths if not (f"{path}/".startswith(_SYSTEM_FOLDERS) or is_shared_path(move.state, path))]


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
