# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""More rows for the values with a meaning of their own. Where a row's ``options`` have the option, it is replaced."""

from tests.integration.move.busy_vm import BUSY
from tests.integration.options.table import (
    APART,
    AS_ROOT,
    BESIDE,
    CLUSTER,
    FULL,
    LIST,
    OK,
    ON_TWO_NODES,
    REPLICA,
    SLOW,
    SMALL_TARGET,
    SPREAD,
    TABLE,
    Row,
    at_once,
    copies,
    finds,
    jobs,
    let_replica_age,
    moves_at_once,
    node_of,
    sent,
    storages,
    takes_minutes,
)

REFUSED = (OK, "invalid")
ENDLESS = ("timeout", OK)
FIVE = {"guests": CLUSTER["guests"] | {vmid: {"disk": "tank:20G"} for vmid in range(103, 106)}}
OF_FIVE = {"guest": ["101-105"]}
ALL_SHARED = {"disks": {"scsi0": "nas:4G", "scsi1": "nas:4G"}}
SAN = {"type": "rbd", "pool": "vms", "content": "images,rootdir", "nodes": ["pve2", "pve3"]}
SAN_OF_OTHERS = {"storages": CLUSTER["storages"] | {"san": SAN}}
LIMITED = {"datacenter": {"bwlimit": {"default": 5120}}}
SLOW_JOB = {"replicate": {"pve2": {"schedule": "02:00", "rate": 80}}}
NO_MOVE = {"guest": None, "target": None}
CONTAINER = {"guest": "200"}


def nothing(_run):
    """For rows in which the end of the runs is the difference."""


def targets(run):
    return {row["target"] for row in run.result["moves"]}


def image_format(run):
    return run.lab.cluster.config(run.lab.cluster.guest(100)).current["scsi0"].partition(",")[0].rpartition(".")[2]


def fail_jobs(lab):
    lab.cluster.faults.add({"task": "replicate", "effect": {"fail": "ssh: no route to host"}})
    lab.post("/nodes/pve1/replication/100-0/schedule_now")
    lab.advance(3 * 3600)


def power_off(node):
    def prepare(lab):
        lab.cluster.power_off(lab.cluster.nodes[node])
        lab.advance(60)

    return prepare


VALUES = {
    "migrate": {
        "guest": [
            Row([], node_of(100), "pve2", "pve1", ends=REFUSED),
            Row(["all"], node_of(200), "pve1", "pve2"),
        ],
        "target": [Row([], node_of(100), "pve2", "pve1", ends=REFUSED)],
        "mode": [
            Row("online", node_of(200), "pve2", "pve1", CONTAINER, ends=REFUSED),
            Row("offline", node_of(100), "pve2", "pve1", ends=REFUSED),
        ],
        "migration_type": [Row("secure", sent("migration_type"), None, "secure", AS_ROOT)],
        "timeout": [Row(0, takes_minutes, False, True, {"bwlimit": "5M", "timeout": "30s"}, ends=ENDLESS)],
        "preflight": [
            Row("warn", node_of(100), "pve1", "pve2", {"placement": APART}, cluster=BESIDE, ends=("blocked", OK))
        ],
        "parallel": [Row(0, at_once, 4, 5, OF_FIVE, cluster=FIVE)],
        "parallel_target": [Row(0, at_once, 1, 2, LIST | {"parallel_target": 1})],
        "parallel_cluster": [Row(0, at_once, 1, 2, LIST | {"parallel_cluster": 1})],
        "max_pause": [Row(0, node_of(100), "pve1", "pve2", {"max_pause": "500ms"}, BUSY, ends=("task_failed", OK))],
        "bwlimit": [Row(0, takes_minutes, True, False, cluster=LIMITED)],
        "with_conntrack_state": [Row(False, sent("with-conntrack-state"), "1", None, {"with_conntrack_state": True})],
        "sync_first": [Row(False, lambda run: len(run.writes), 2, 1, guest=REPLICA, before=let_replica_age)],
    },
    "move_disk": {
        "disk": [Row([], storages, "local nas tank", "tank nas", ends=REFUSED)],
        "format": [
            Row("raw", image_format, "qcow2", "raw", {"disk": "scsi0"}, {"disks": {"scsi0": "nas:4G"}}),
            Row("vmdk", image_format, "raw", "vmdk"),
        ],
        "timeout": [Row(0, storages, "tank nas", "local nas tank", SLOW | {"timeout": "30s"}, ends=ENDLESS)],
        "bwlimit": [Row(0, takes_minutes, True, False, cluster=LIMITED)],
        "preflight": [
            Row(
                "skip",
                finds("disk-space"),
                True,
                False,
                {"storage": "fast", "preflight": "warn"},
                FULL,
                SMALL_TARGET,
            )
        ],
    },
    "replication_job": {
        "replicas": [
            Row([], jobs("target"), ["pve2"], ["pve2"], {"target": None, "replicas": ["pve2"]}, REPLICA, ends=REFUSED)
        ],
        "rate": [Row(0, jobs("rate"), [80], [None], guest=SLOW_JOB)],
        "enabled": [
            Row(False, jobs("disable"), [None], [1], guest=REPLICA, before=fail_jobs, ends=("task_failed", OK))
        ],
        "cleanup": [
            Row("force", jobs("target"), ["pve2"], [], {"state": "absent"}, REPLICA, before=power_off("pve2")),
        ],
        "discard": [Row([], nothing, None, None, {"discard": ["web"]}, ends=("invalid", OK))],
        "timeout": [
            Row(0, takes_minutes, False, True, {"wait_for_sync": True, "rate": "5", "timeout": "90s"}, ends=ENDLESS)
        ],
    },
    "guest_layout": {
        "replicas": [Row([], copies, ["replica"], [], guest=REPLICA)],
        "rate": [Row(0, jobs("rate"), [80], [None], guest=SLOW_JOB)],
        "storage": [
            Row({"scsi1": "fast"}, storages, "tank nas", "tank fast"),
            Row("san", storages, "tank nas", "san san", {"node": "pve2"}, cluster=SAN_OF_OTHERS),
            Row("san", storages, "nas nas", "san san", {"node": "pve2"}, ALL_SHARED, SAN_OF_OTHERS),
        ],
        "bwlimit": [Row(0, takes_minutes, True, False, {"storage": "fast"}, cluster=LIMITED)],
        "parallel": [Row(0, moves_at_once, 1, 2, ON_TWO_NODES | {"parallel": 1}, cluster=SPREAD)],
        "timeout": [
            Row(0, takes_minutes, False, True, {"replicas": ["pve2"], "rate": "5", "timeout": "90s"}, ends=ENDLESS)
        ],
    },
    "preflight": {
        "scope": [
            Row("drain", nothing, None, None, ends=REFUSED),
            Row("cluster", nothing, None, None, ends=REFUSED),
        ],
        "guest": [Row([], nothing, None, None, ends=REFUSED)],
        "target": [Row([], nothing, None, None, ends=REFUSED)],
        "targets": [Row([], targets, {"pve3"}, {"pve2", "pve3"}, NO_MOVE | {"node": "pve1", "targets": ["pve3"]})],
        "mode": [
            Row("online", nothing, None, None, CONTAINER, ends=REFUSED),
            Row("offline", lambda run: "mode offline" in str(run.result["findings"]), False, True),
        ],
        "fail_on": [Row("warn", nothing, None, None, {"mode": "offline"}, ends=(OK, "blocked"))],
    },
}


def all_rows():
    """Return the rows of both tables, by module and option."""
    return {
        module: {option: [row, *VALUES[module].get(option, ())] for option, row in rows.items()}
        for module, rows in TABLE.items()
    }
