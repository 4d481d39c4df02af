# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starting, stopping and shutting down guests."""

from __future__ import annotations

from typing import TYPE_CHECKING
from weakref import WeakKeyDictionary

import simpy

from pve_lab.errors import Die
from pve_lab.guests.config import apply_pending
from pve_lab.guests.drives import drives
from pve_lab.guests.inside import starts
from pve_lab.guests.locks import check_lock, config_lock, locked
from pve_lab.guests.mishaps import strike
from pve_lab.guests.start import StartFailure, check_start, launch, running_machine
from pve_lab.pve.formats import GuestConfig
from pve_lab.pve.node import Node, Running
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.storage_status import activate
from pve_lab.pve.twice import let_run
from pve_lab.pve.zfs import lacks_key
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.tasks import Task

START_SECONDS = {"qemu": 0.6, "lxc": 0.9}
STOP_SECONDS = {"qemu": 0.8, "lxc": 1.0}
ZVOL_SECONDS = 300

_SHUTTING_DOWN: WeakKeyDictionary[Cluster, dict[tuple[str, int, float], simpy.Process]] = WeakKeyDictionary()
"""The guests that have begun to shut down, by their node, their ID and the time of their start."""


def start_vm(
    cluster: Cluster, node: Node, vmid: int, task: Task, *, skiplock: bool = False, machine: str | None = None
) -> Sim:
    """Worker of ``qmstart``.

    :raises Die: no such VM, locked, running already, QEMU does not start.
    """

    def work() -> Sim:
        yield cluster.engine.sleep(0.2)
        entry = cluster.entry_on(node, "qemu", vmid)
        config = cluster.config(entry)
        hibernated = config.current.get("lock") == "suspended"
        if not (skiplock or hibernated):
            check_lock(config, "qemu")
        if vmid in node.running:
            raise Die(f"VM {vmid} already running")
        cluster.check_quorum(node)
        config = apply_pending(cluster, node, entry)
        wanted = machine or running_machine(node, config)
        yield from _await_zvols(cluster, node, config)
        yield from checked_start(cluster, node, vmid, config, wanted, task)
        launch(cluster, node, entry, config, wanted)
        if hibernated:
            _drop_saved_state(cluster, node, entry)

    yield from locked(cluster, node.name, config_lock("qemu", vmid), task, work(), task=task)


def _drop_saved_state(cluster: Cluster, node: Node, entry: VmEntry) -> None:
    config = cluster.config(entry).copy()
    state = config.current.get("vmstate")
    if state and cluster.storages.find(state, node.name) is not None:
        cluster.storages.free(state, node.name)
    for key in ("lock", "vmstate", "runningmachine", "runningcpu"):
        config.current.pop(key, None)
    cluster.write_config(node, entry, config)


def _await_zvols(cluster: Cluster, node: Node, config: GuestConfig) -> Sim:
    """A missing zvol is taken for a slow one (ZFSPoolPlugin.pm:zfs_wait_for_zvol_link)."""
    storages = cluster.storages
    for drive in drives(config.current):
        if drive.storage is None or drive.cdrom or storages.find(drive.volid, node.name) is not None:
            continue
        if storages.active(drive.storage, node.name) and storages.definition(drive.storage).type == "zfspool":
            yield cluster.engine.sleep(ZVOL_SECONDS)
            name = drive.volid.partition(":")[2]
            raise Die(f"timeout: no zvol device link for '{name}' found after {ZVOL_SECONDS} sec.")


def checked_start(cluster: Cluster, node: Node, vmid: int, config: GuestConfig, machine: str, task: Task) -> Sim:
    """The time a start takes; what QEMU prints goes to the task's log."""
    yield cluster.engine.sleep(START_SECONDS["qemu"])
    strike(cluster, task, "start")
    try:
        check_start(cluster, node, vmid, config, machine)
    except StartFailure as failure:
        task.log(*failure.lines)
        raise


def stop_vm(
    cluster: Cluster, node: Node, vmid: int, task: Task, *, skiplock: bool = False, migrated_from: str | None = None
) -> Sim:
    """Worker of ``qmstop``.

    :param migrated_from: the configuration is still on that node (an aborted migration cleans up its target).
    """

    def work() -> Sim:
        if migrated_from is not None:
            node.running.pop(vmid, None)
            return
        yield cluster.engine.sleep(0.1)
        entry = _find(cluster, node, vmid)
        if not skiplock:
            check_lock(cluster.config(entry), "qemu")
        if vmid in node.running:
            yield cluster.engine.sleep(STOP_SECONDS["qemu"])
            _gone(cluster, node, entry)

    yield from locked(cluster, node.name, config_lock("qemu", vmid), task, work(), task=task)


def command_vm(cluster: Cluster, node: Node, vmid: int, task: Task, command: str, *, skiplock: bool = False) -> Sim:
    """Worker of ``qmpause``, ``qmresume``, ``qmreset``. None wakes a waiting VM (fail-inmigrate-resume)."""

    def work() -> Sim:
        yield cluster.engine.sleep(0.1)
        config = cluster.config(_find(cluster, node, vmid))
        if command == "resume" and not skiplock and config.current.get("lock") != "backup":
            check_lock(config, "qemu")
        process = node.running.get(vmid)
        if process is not None and command == "resume" and process.qmpstatus in {"paused", "postmigrate", "io-error"}:
            let_run(cluster, process)
        if process is not None and command == "pause" and process.qmpstatus == "running":
            process.qmpstatus = "paused"

    yield from locked(cluster, node.name, config_lock("qemu", vmid), task, work(), task=task)


def check_running(cluster: Cluster, node: Node, vmid: int) -> None:
    """:raises Die: it is not here, or does not run."""
    _find(cluster, node, vmid)
    if vmid not in node.running:
        raise Die(f"VM {vmid} not running")


def _gone(cluster: Cluster, node: Node, entry: VmEntry) -> None:
    """A VM's process has ended; what waited for that can be changed now, unless /etc/pve cannot be written."""
    node.running.pop(entry.vmid, None)
    if cluster.quorate(node):
        apply_pending(cluster, node, entry)


def _find(cluster: Cluster, node: Node, vmid: int) -> VmEntry:
    entry = cluster.guest(vmid)
    if entry is None or entry.node != node.name or entry.type != "qemu":
        raise Die(f"unable to find configuration file for VM {vmid} on node '{node.name}'")
    return entry


def shutdown_vm(
    cluster: Cluster, node: Node, vmid: int, task: Task, *, timeout: float | None, force: bool, skiplock: bool = False
) -> Sim:
    """Worker of ``qmshutdown``. ``timeout``: seconds, 60 unless given; then an error, or the hard way."""

    def work() -> Sim:
        entry = _find(cluster, node, vmid)
        if not skiplock:
            check_lock(cluster.config(entry), "qemu")
        if vmid not in node.running:
            return
        strike(cluster, task, "shutdown")
        process = node.running[vmid]
        if process.qmpstatus in {"paused", "prelaunch"} and force:
            yield cluster.engine.sleep(STOP_SECONDS["qemu"])
            _gone(cluster, node, entry)
            return
        listens = process.qmpstatus == "running" and starts(cluster, node, vmid)[1]
        if (yield from _goes_off(cluster, node, process, 60.0 if timeout is None else timeout, listens=bool(listens))):
            yield cluster.engine.sleep(0.3)
            return
        if not force:
            raise Die("VM quit/powerdown failed - got timeout")
        task.log("VM still running - terminating now with SIGTERM")
        yield cluster.engine.sleep(STOP_SECONDS["qemu"])
        _gone(cluster, node, entry)

    yield from locked(cluster, node.name, config_lock("qemu", vmid), task, work(), task=task)


def _goes_off(cluster: Cluster, node: Node, process: Running, patience: float, *, listens: bool = True) -> Sim:
    """Ask a guest to shut down. The value is whether it is off in time; it goes on when nobody waits any more."""
    needs = cluster.trait(process.vmid).shutdown_seconds
    begun = _SHUTTING_DOWN.setdefault(cluster, {})
    key = node.name, process.vmid, process.started

    def shut_down(seconds: float) -> Sim:
        yield cluster.engine.sleep(max(0.0, seconds - 0.4))
        if process.type == "lxc":
            # Near its end, a container has no init any more.
            process.pid = 0
        yield cluster.engine.sleep(min(0.4, seconds))
        del begun[key]
        entry = cluster.guest(process.vmid)
        if node.running.get(process.vmid) is process:
            del node.running[process.vmid]
            if entry is not None and entry.type == "qemu":
                _gone(cluster, node, entry)

    if listens and needs is not None and key not in begun:
        begun[key] = cluster.engine.spawn(shut_down(needs))
    # A guest that needs exactly the time that it has is off in time.
    given_up = cluster.engine.sleep(patience + 0.001)
    yield begun[key] | given_up if key in begun else given_up
    return node.running.get(process.vmid) is not process


# ---------------------------------------------------------------- containers


def start_ct(cluster: Cluster, node: Node, vmid: int, task: Task, *, skiplock: bool = False) -> Sim:
    """Worker of ``vzstart``."""

    def work() -> Sim:
        yield cluster.engine.sleep(0.2)
        entry = cluster.entry_on(node, "lxc", vmid)
        config = cluster.config(entry)
        if not skiplock:
            check_lock(config, "lxc")
        if vmid in node.running:
            raise Die(f"CT {vmid} already running")
        strike(cluster, task, "start")
        yield from boot_ct(cluster, node, entry, config, task)

    yield from locked(cluster, node.name, config_lock("lxc", vmid), task, work(), task=task)


def boot_ct(cluster: Cluster, node: Node, entry: VmEntry, config: GuestConfig, task: Task) -> Sim:
    """The time a container takes to start, and what keeps it from starting.

    :raises Die: a bridge, a volume or the hook script is missing on the node.
    """
    from pve_lab.guests.start import check_container_devices, check_hookscript
    from pve_lab.guests.start_network import not_attached

    yield cluster.engine.sleep(START_SECONDS["lxc"])
    check_container_devices(node, config)
    try:
        check_hookscript(cluster, node, entry.vmid, config)
    except StartFailure as failure:
        task.log(failure.reason)
        raise Die(f"startup for container '{entry.vmid}' failed") from failure
    for drive in drives(config.current, "lxc"):
        if drive.storage is not None:
            activate(cluster, drive.storage, node.name)
            if cluster.storages.find(drive.volid, node.name) is None:
                raise Die(f"volume '{drive.volid}' does not exist")
            if lacks_key(cluster, node, pool := cluster.storages.backing_key(drive.storage)):
                name = drive.volid.partition(":")[2]
                raise Die(f"zfs error: cannot mount '{pool}/{name}': encryption key not loaded")
    unattached = not_attached(cluster, node, config)
    if unattached is not None:
        task.log(unattached[1])
        raise Die(f"startup for container '{entry.vmid}' failed")
    if config.current.get("arch", "amd64").startswith("arm") != (node.cpu.arch == "aarch64"):
        task.log('Exec format error - Failed to exec "/sbin/init"')
        raise Die(f"startup for container '{entry.vmid}' failed")
    root = cluster.storages.find(config.current.get("rootfs", "").partition(",")[0], node.name)
    if root is not None and not root.has_init and "entrypoint" not in config.current:
        task.log('No such file or directory - Failed to exec "/sbin/init"')
        raise Die(f"startup for container '{entry.vmid}' failed")
    launch(cluster, node, entry, config)


def stop_ct(cluster: Cluster, node: Node, vmid: int, task: Task, *, skiplock: bool = False) -> Sim:
    """Worker of ``vzstop``."""

    def work() -> Sim:
        entry = cluster.entry_on(node, "lxc", vmid)
        if not skiplock:
            check_lock(cluster.config(entry), "lxc")
        yield cluster.engine.sleep(STOP_SECONDS["lxc"])
        node.running.pop(vmid, None)

    yield from locked(cluster, node.name, config_lock("lxc", vmid), task, work(), task=task)


def shutdown_ct(
    cluster: Cluster, node: Node, vmid: int, task: Task, *, timeout: float, force: bool, skiplock: bool = False
) -> Sim:
    """Worker of ``vzshutdown``."""

    def work() -> Sim:
        entry = cluster.entry_on(node, "lxc", vmid)
        if not skiplock:
            check_lock(cluster.config(entry), "lxc")
        strike(cluster, task, "shutdown")
        yield from halt_ct(cluster, node, vmid, timeout, force)

    yield from locked(cluster, node.name, config_lock("lxc", vmid), task, work(), task=task)


def halt_ct(cluster: Cluster, node: Node, vmid: int, timeout: float, force: bool) -> Sim:
    """LXC.pm:vm_stop: ask the container to stop. When ``lxc-stop`` gives up, it waits as long again.

    :raises Die: it does not stop in time.
    """
    process = node.running.get(vmid)
    if process is None or (yield from _goes_off(cluster, node, process, timeout)):
        return
    if force:
        yield cluster.engine.sleep(STOP_SECONDS["lxc"])
        node.running.pop(vmid, None)
    elif not (yield from _goes_off(cluster, node, process, timeout + 5)):
        raise Die("container did not stop")
