# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a healthy cluster does by itself, if its file has ``routine`` (docs/proxmox-ve.md §20)."""

from __future__ import annotations

from functools import partial

from pve_lab.errors import Die
from pve_lab.guests.locks import PATIENCE, config_lock
from pve_lab.guests.replication.calendar import next_event
from pve_lab.guests.start import launch
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.formats import parse_section_config, split_list
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.tasks import Task
from pve_lab.sim.engine import Sim

MINUTE = 60
PRUNE_S = 3.0
"""What a backup job takes beside its guests."""
SNAPSHOT_S = 5.0
_APT_IS_LOCKED = "E: Could not get lock /var/lib/apt/lists/lock. It is held by process {pid} (apt-get)"


def start_routine(cluster: Cluster) -> None:
    routine, engine = cluster.file.get("routine", {}), cluster.engine
    if routine.get("backup"):
        engine.every(MINUTE, partial(_start_backups, cluster), first_after=MINUTE - engine.now % MINUTE)
    if routine.get("daily_update"):
        for node in cluster.nodes.values():
            engine.spawn(_daily_update(cluster, node, routine["daily_update"]))
    if routine.get("on_demand_pools"):
        cluster.on_change.append(partial(_forget_pools, cluster))


def _forget_pools(cluster: Cluster, node: Node) -> None:
    """A pool that only its storage has imported is in no cache file. It stays away if that storage is disabled."""
    if node.powered:
        return
    for name, storage in cluster.storages.definitions().items():
        place = cluster.storages.backing(name, node.name)
        if place is not None and storage.type == "zfspool" and storage.values.get("disable") == "1":
            place.online = False


def _start_backups(cluster: Cluster) -> None:
    """Each node starts the jobs that are due, for the guests that it has now (pve-manager API2/VZDump.pm)."""
    now = round(cluster.engine.now)
    for job in cluster.fs.parsed("jobs.cfg", parse_section_config).values():
        values = job.values
        if job.type != "vzdump" or values.get("enabled") == "0" or next_event(values["schedule"], now - 1) != now:
            continue
        for node in cluster.nodes.values():
            if not node.up or node.shutting_down or values.get("node", node.name) != node.name:
                continue
            vmids = _guests_of_job(cluster, node, values)
            if vmids or values.get("all") == "1":
                worker = partial(_back_up, cluster, node, vmids, values.get("mode", "snapshot"))
                cluster.tasks.fork_worker(node, "vzdump", str(vmids[0]) if len(vmids) == 1 else "", "root@pam", worker)


def _guests_of_job(cluster: Cluster, node: Node, job: dict[str, str]) -> list[int]:
    here = {vmid for vmid, entry in cluster.fs.vmlist.items() if entry.node == node.name}
    if job.get("all") == "1":
        return sorted(here - set(map(int, split_list(job.get("exclude")))))
    return sorted(here & set(map(int, split_list(job.get("vmid")))))


def _back_up(cluster: Cluster, node: Node, vmids: list[int], mode: str, task: Task) -> Sim:
    while next(other for other in cluster.tasks.running(node.name) if other.type == "vzdump") is not task:
        yield cluster.engine.sleep(1.0)
    for vmid in vmids:
        entry = yield from _when_free(cluster, node, vmid, task)
        if entry is None or entry.node != node.name or cluster.config(entry).current.get("lock"):
            task.warn(f"Backup of VM {vmid} failed")
            continue
        task.log(f"INFO: Starting Backup of VM {vmid} ({entry.type})")
        yield from _back_up_guest(cluster, node, entry, mode, task)
    yield cluster.engine.sleep(PRUNE_S)


def _when_free(cluster: Cluster, node: Node, vmid: int, task: Task) -> Sim:
    """Return the guest once nobody holds the lock of its file, as a move does from its start; None if that lasts."""
    if (entry := cluster.guest(vmid)) is None:
        return None
    path = config_lock(entry.type, vmid)
    try:
        yield from cluster.locks.acquire(node.name, path, PATIENCE, task)
    except Die:
        return None
    cluster.locks.release(node.name, path, task)
    return cluster.guest(vmid)


def _back_up_guest(cluster: Cluster, node: Node, entry: VmEntry, mode: str, task: Task) -> Sim:
    """A VM that is off gets a paused process. In the mode ``stop``, a container is off until its backup ends."""
    ran = entry.vmid in node.running
    borrowed = entry.type == "qemu" and not ran
    stopped = entry.type == "lxc" and ran and mode == "stop" and not cluster.ha.manages(f"ct:{entry.vmid}")
    if entry.type == "lxc" and ran and mode == "snapshot":
        yield from _back_up_snapshot(cluster, node, entry)
        return
    cluster.set_lock(entry, "backup")
    if borrowed:
        launch(cluster, node, entry, cluster.config(entry), status="prelaunch")
    if stopped:
        task.log("INFO: stopping virtual guest")
        del node.running[entry.vmid]
    yield cluster.engine.sleep(cluster.file["routine"]["backup"])
    cluster.set_lock(entry, None)
    if borrowed:
        node.running.pop(entry.vmid, None)
    if stopped:
        launch(cluster, node, entry, cluster.config(entry))


def _back_up_snapshot(cluster: Cluster, node: Node, entry: VmEntry) -> Sim:
    """A running container has the snapshot ``vzdump`` during its backup (pve-container VZDump/LXC.pm)."""
    config = cluster.config(entry).copy()
    config.snapshots["vzdump"] = config.current | {"snaptime": str(int(cluster.engine.now))}
    config.current["parent"] = "vzdump"
    cluster.write_config(node, entry, config)
    phases = {"snapshot": SNAPSHOT_S, "backup": cluster.file["routine"]["backup"], "snapshot-delete": SNAPSHOT_S}
    for lock, seconds in phases.items():
        cluster.set_lock(entry, lock)
        yield cluster.engine.sleep(seconds)
    config = cluster.config(entry).copy()
    del config.current["parent"]
    if parent := config.snapshots.pop("vzdump").get("parent"):
        config.current["parent"] = parent
    cluster.write_config(node, entry, config)
    cluster.set_lock(entry, None)


def _daily_update(cluster: Cluster, node: Node, seconds: float) -> Sim:
    """``pve-daily-update.timer``: between 01:00 and 06:00. A node that is off then catches up after its boot."""
    engine = cluster.engine

    def update(task: Task) -> Sim:
        effect = {"fail": _APT_IS_LOCKED.format(pid=task.pid)}
        lock = cluster.faults.add({"shell": r"^apt-get .*\bupdate\b", "node": node.name, "effect": effect})
        try:
            yield engine.sleep(seconds)
        finally:
            cluster.faults.clear(lock.id)

    day = engine.now - engine.now % 86400
    while True:
        due = day + 3600 + engine.random.uniform(0, 5 * 3600)
        day += 86400
        if due < engine.now:
            continue
        yield engine.sleep(due - engine.now)
        while not node.up:
            yield engine.sleep(5.0)
        cluster.tasks.fork_worker(node, "aptupdate", "", "root@pam", update)
