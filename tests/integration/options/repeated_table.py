# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A row for each option that the command of ``status`` repeats: what differs when that command resumes the work."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field

from tests.helpers.ha_rules import places, prefers, tasks
from tests.integration.options.table import node_of, sent
from tests.integration.witness.limits import most_at_once

DRAIN, RETURN, UPGRADE, RECOVERY, HOMECOMING = "drain", "return", "upgrade", "recovery", "homecoming"
COMMANDS = {
    DRAIN: "evacuate_node -e node=pve1",
    RETURN: "evacuate_node -e node=pve1 -e state=returned",
    UPGRADE: "rolling_upgrade -e auto=true -e restart_only=true",
    RECOVERY: "recover_node -e node=pve1 -e powered_off=pve1",
    HOMECOMING: "recover_node -e node=pve1 -e state=returned",
}
AWAY = (DRAIN, UPGRADE)
PLANNED = (DRAIN, RETURN, UPGRADE)
MIGRATING = (*PLANNED, HOMECOMING)


@dataclass(frozen=True)
class Row:
    """Work is killed before it touches a guest, and resumed by pasting. One run has the option, and one does not.

    :ivar value: as it is typed. :ivar look: takes the resumed run, and returns ``usual`` or ``changed``.
    :ivar guests: those on pve1. :ivar cluster: other keys of the cluster file.
    :ivar both: more variables for both runs. :ivar again: those that no command repeats, and that are typed again.
    :ivar fails: whether the resumed runs without and with the option fail.
    """

    name: str
    value: str
    works: tuple
    look: Callable
    usual: object
    changed: object
    guests: dict = field(default_factory=lambda: {100: {}})
    cluster: dict = field(default_factory=dict)
    both: str = ""
    again: str = ""
    fails: tuple = (False, False)


POOL = {"type": "zfspool", "content": "images,rootdir", "size": "1T"}
NFS = {"type": "nfs", "server": "10.0.0.5", "content": "images,rootdir", "size": "1T"}
CLUSTER = {
    "node_defaults": {"release": "9.3", "memory": "128G"},
    "nodes": {"pve1": {"pci": ["0000:41:00.0"]}, "pve2": {}, "pve3": {}},
    "storages": {
        # Guests with this storage have one way, so that each limit applies to all of them.
        "pair": NFS | {"export": "/pair", "nodes": ["pve1", "pve2"]},
        "nas": NFS | {"export": "/nas"},
        "tank": POOL | {"pool": "tank"},
        "fast": POOL | {"pool": "fast"},
        "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images", "size": "200G"},
    },
    "guest_defaults": {"node": "pve1", "memory": "2G", "disk": "pair:1G", "onboot": 1},
}

BIG = {"memory": "16G", "memory_used": "15G"}
THREE = {100: BIG, 101: BIG, 102: BIG}
TWO = {100: {}, 101: {}}
ANYWHERE = {100: {"disk": "nas:1G"}}
LOCAL = {100: {"disk": "tank:4G"}}
REPLICATED = {100: {"disk": "tank:4G", "replicate": {"pve2": {"schedule": "02:00"}}}}
THIN = {100: {"agent": 1, "disk": {"storage": "thin", "size": "8G", "used": "1G", "discard": "on"}}}
CONTAINER = {200: {"type": "ct"}}
SLOW_VM = {100: {"agent": 1, "boot_time": "3m", "disk": "tank:1G", "snapshots": ["old"]}}
"""Its snapshot makes it migrate with a restart."""
SLOW_CONTAINER = {200: {"type": "ct", "boot_time": "3m"}}
TAGGED = {vmid: {"type": "ct", "tags": ["dns"], "shutdown": "20s"} for vmid in (200, 201, 202)}
PINNED = {100: {}, 101: {"hostpci0": "0000:41:00.0"}}
MANAGED = {100: {"ha": True, "disk": "nas:1G"}}
RIVALS = {100 + number: {"ha": True, "disk": "nas:1G", "node": f"pve{number + 1}"} for number in range(3)}
APART = {"type": "resource-affinity", "affinity": "negative", "resources": "vm:100,vm:101,vm:102"}
FULLER = {
    "nodes": {"pve1": {}, "pve2": {}, "pve3": {"memory": "8G"}},
    "storages": CLUSTER["storages"] | {"tank": POOL | {"pool": "tank", "per_node": {"pve2": {"used": "600G"}}}},
}
PREFERRED = {"ha": {"rules": {"home": prefers("vm:100")}}}


def config_node_of(vmid):
    return lambda run: run.lab.cluster.guest(vmid).node


def is_running(vmid):
    return lambda run: vmid in places(run.lab)


def asked(ending):
    return lambda run: any(path.endswith(ending) for path in run.paths)


def storage_of(vmid):
    return lambda run: run.lab.cluster.config(run.lab.cluster.guest(vmid)).current["scsi0"].partition(":")[0]


def at_once(run):
    moves = [task for task in tasks(run.lab, "qmigrate", "vzmigrate") if task.starttime >= run.began]
    return most_at_once(run.lab.cluster, lambda _task: "anywhere", moves)


def plans_minutes(run):
    return any(float(seconds) > 1200 for seconds in re.findall(r"'(?:planned_s|seconds)': ([\d.]+)", str(run.result)))


def first_target(run):
    return next(write["target"] for write in run.writes if "target" in write)


def has_failed(run):
    return bool(run.result.get("failed"))


def is_in_maintenance(run):
    return run.lab.cluster.ha.status.node_status["pve1"] == "maintenance"


def rebooted(run):
    cluster = run.lab.cluster
    return sum(node.boot_time > cluster.engine.epoch for node in cluster.nodes.values())


def first_started(run):
    return next(int(path.split("/")[4]) for path in run.paths if path.endswith("/status/start"))


def job_count(run):
    return sum(job["target"] != "pve1" for job in run.lab.get("/cluster/replication", node="pve2"))


def trimmed(run):
    return any(path.endswith("fstrim") for path in run.paths)


ROWS = [
    Row("parallel", "2", MIGRATING, at_once, 3, 2, THREE),
    Row("parallel_target", "1", MIGRATING, at_once, 3, 1, THREE),
    Row("parallel_cluster", "1", MIGRATING, at_once, 3, 1, THREE),
    Row("max_down", "dns=1", MIGRATING, at_once, 2, 1, TAGGED),
    Row("bwlimit", "5M", MIGRATING, sent("bwlimit"), None, "5120"),
    Row("link_mbit", "10", PLANNED, plans_minutes, False, True),
    Row("target_storage", "tank:fast", AWAY, storage_of(100), "tank", "fast", LOCAL),
    Row("with_conntrack_state", "true", MIGRATING, sent("with-conntrack-state"), None, "1"),
    Row("trim", "true", PLANNED, trimmed, False, True, THIN),
    Row("stop_timeout", "7m", MIGRATING, sent("timeout"), None, "420", CONTAINER),
    Row("restart_timeout", "8m", MIGRATING, sent("timeout"), None, "480", CONTAINER),
    Row("sync_first", "false", PLANNED, asked("schedule_now"), True, False, REPLICATED),
    Row("sync_max_age", "2h", PLANNED, asked("schedule_now"), True, False, REPLICATED),
    Row(
        "boot_timeout",
        "1m",
        (DRAIN, RETURN),
        has_failed,
        False,
        True,
        SLOW_VM,
        both="pinned=auto",
        again="proof=true",
        fails=(False, True),
    ),
    Row(
        "boot_timeout",
        "1m",
        (UPGRADE, HOMECOMING),
        has_failed,
        False,
        True,
        SLOW_CONTAINER,
        again="proof=true",
        fails=(False, True),
    ),
    Row("drain_node_thresholds", "storage_headroom=50", (DRAIN,), first_target, "pve2", "pve3", LOCAL, FULLER),
    Row("rolling_upgrade_thresholds", "storage_headroom=50", (UPGRADE,), first_target, "pve2", "pve3", LOCAL, FULLER),
    # What a drain has to be resumed with.
    Row("pinned", "stop", (DRAIN,), is_running(101), True, False, PINNED, both="pinned=skip"),
    Row("targets", "pve3", (DRAIN,), node_of(100), "pve2", "pve3", ANYWHERE),
    Row("drain_node_stopped", "false", (DRAIN,), config_node_of(101), "pve2", "pve1", TWO | {101: {"running": False}}),
    Row("exclude", "101", (DRAIN,), node_of(101), "pve2", "pve1", TWO),
    Row("stay", "101", (DRAIN,), config_node_of(101), "pve2", "pve1", TWO),
    Row(
        "relax_ha_rules",
        "true",
        (DRAIN,),
        lambda run: places(run.lab)[100] == "pve1",
        True,
        False,
        RIVALS | {103: {}},
        {"ha": {"rules": {"apart": APART}}},
        both="pinned=skip",
    ),
    # What one run is to do.
    Row("maintenance", "true", (DRAIN,), is_in_maintenance, False, True, MANAGED),
    Row(
        "drain_node_require_empty",
        "false",
        (DRAIN,),
        is_in_maintenance,
        True,
        False,
        TWO | {100: {"ha": True}},
        PREFERRED,
        both="pinned=auto",
    ),
    Row("exclude", "101", (RETURN,), node_of(101), "pve1", "pve2", TWO),
    Row("max_nodes", "1", (UPGRADE,), rebooted, 3, 1),
    Row("start_until", "2026-11-23T06:15", (UPGRADE,), rebooted, 3, 1),
    Row("guests", "100", (RECOVERY,), config_node_of(101), "pve2", "pve1", TWO),
    Row("exclude", "101", (RECOVERY,), config_node_of(101), "pve2", "pve1", TWO),
    Row("to", "pve3", (RECOVERY,), config_node_of(100), "pve2", "pve3", ANYWHERE),
    Row("start", "none", (RECOVERY,), is_running(100), True, False),
    Row("boot_order", "dns", (RECOVERY,), first_started, 100, 101, TWO | {101: {"tags": ["dns"]}}),
    Row("restore_redundancy", "true", (RECOVERY,), job_count, 0, 1, REPLICATED),
    Row("move_home", "false", (HOMECOMING,), node_of(100), "pve1", "pve2"),
]
