# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rows for the options of the core modules: what differs from a run without the option."""

from collections.abc import Callable
from dataclasses import dataclass, field

from tests.helpers.by_token import sh, succeeds
from tests.helpers.ha_rules import places, tasks
from tests.integration.move.busy_vm import BUSY
from tests.integration.witness.limits import most_at_once

OK = "ok"


@dataclass(frozen=True)
class Row:
    """Two runs on equal clusters, one with the option set to ``value``.

    :ivar look: takes a :class:`Run`, and returns ``usual`` without the option and ``changed`` with it.
    :ivar options: what both runs get, besides ``USUAL`` of the module. None takes an option out.
    :ivar cluster: keys of the cluster file that are replaced. Those of ``guest`` are added to guest 100.
    :ivar before: gets the lab first.
    :ivar ends: how the runs without and with the option end: ``OK``, or the kind of their failure.
    """

    value: object
    look: Callable
    usual: object
    changed: object
    options: dict = field(default_factory=dict)
    guest: dict = field(default_factory=dict)
    cluster: dict = field(default_factory=dict)
    before: Callable = id
    check: bool = False
    ends: tuple[str, str] = (OK, OK)


POOL = {"type": "zfspool", "content": "images,rootdir", "size": "1T"}
CLUSTER = {
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso,images"},
        "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,rootdir"},
        "tank": POOL | {"pool": "tank"},
        "fast": POOL | {"pool": "fast"},
    },
    "guest_defaults": {"node": "pve1", "memory": "2G"},
    "guests": {
        100: {"name": "web", "disks": {"scsi0": "tank:4G", "scsi1": "nas:4G"}},
        101: {"disk": "tank:20G"},
        102: {"disk": "tank:20G"},
        200: {"type": "ct", "disk": "tank:4G", "tags": ["dns"]},
    },
}
USUAL = {
    "migrate": {"guest": "100", "target": "pve2"},
    "move_disk": {"guest": "100", "disk": "scsi0", "storage": "local"},
    "replication_job": {"guest": "100", "target": "pve2"},
    "guest_layout": {"guest": "100"},
    "preflight": {"guest": "100", "target": "pve2"},
}

# ---------------------------------------------------------------- what a row looks at


def kind(run):
    return run.result.get("failure", {}).get("kind")


def fails(run):
    return bool(run.result.get("failed"))


def result(key):
    return lambda run: run.result.get(key)


def sent(parameter):
    """The parameter of the last write that has it."""
    return lambda run: next((str(row[parameter]) for row in reversed(run.writes) if parameter in row), None)


def finds(finding):
    return lambda run: finding in [row["id"] for row in run.result.get("findings", ())]


def node_of(vmid):
    """Where the guest runs, or where it is if it was off before."""
    return lambda run: places(run.lab).get(vmid) if vmid in run.ran else run.lab.cluster.guest(vmid).node


def ran(*types):
    return lambda run: bool(tasks(run.lab, *types))


def still_runs(*types):
    return lambda run: any(task.running for task in tasks(run.lab, *types))


def at_once(run):
    return most_at_once(run.lab.cluster, lambda task: task.node)


def moves_at_once(run):
    moves = tasks(run.lab, "qmmove")
    return max(sum(other.starttime <= task.starttime < other.endtime - 5 for other in moves) for task in moves)


def storages(run):
    config = run.lab.cluster.config(run.lab.cluster.guest(100)).current
    keys = ("scsi0", "rootfs", "scsi1", "mp0", "unused0")
    return " ".join(config[key].partition(":")[0] for key in keys if key in config)


def jobs(key):
    return lambda run: [job.get(key) for job in run.lab.get("/cluster/replication")]


def copies(run):
    names = sh(run.lab, "pve2", "zfs list -H -o name").split()
    return sorted("kept" if "kept" in name else "replica" for name in names if "-100-disk" in name)


def first_move(key):
    return lambda run: run.result["moves"][0][key]


def takes_minutes(run):
    return run.seconds > 240


# ---------------------------------------------------------------- what a row prepares


def break_replica(lab):
    sh(lab, "pve2", f"zfs destroy {sh(lab, 'pve2', 'zfs list -H -t snapshot -o name').strip()}")
    lab.post("/nodes/pve1/replication/100-0/schedule_now")
    lab.advance(120)


def let_replica_age(lab):
    lab.advance(1200)


def facts_with_guest_on_pve2(lab):
    succeeds(lab, "migrate", guest="100", target="pve2")
    facts = succeeds(lab, "cluster_info", subset=["all"])
    succeeds(lab, "migrate", guest="100", target="pve1")
    return facts


LIST = {"guest": ["101", "102"]}
SLOW = {"bwlimit": "10M"}
ISO = {"ide2": "local:iso/debian.iso,media=cdrom", "agent": True, "boot": "order=scsi0"}
AS_ROOT = {"api_user": "root@pam", "api_password": "lab", "api_token_id": None, "api_token_secret": None}
REPLICA = {"replicate": {"pve2": {"schedule": "02:00"}}}
AGENT = {"agent": True, "tags": ["web"]}
SMALL_POOL = {
    "storages": CLUSTER["storages"] | {"tank": POOL | {"pool": "tank", "per_node": {"pve2": {"size": "100G"}}}}
}
SMALL_TARGET = {"storages": CLUSTER["storages"] | {"fast": POOL | {"pool": "fast", "size": "4100M"}}}
FILLING = {"disks": {"scsi0": {"storage": "tank", "size": "100G", "used": "101700M"}}}
FULL = {"disks": {"scsi0": {"storage": "tank", "size": "4G", "used": "3950M"}}}
APART = [{"name": "apart", "guests": ["100", "101"], "keep": "apart", "strict": True}]
TIGHT = {"sparse": True, "size": "900G", "per_node": {"pve2": {"used": "800G"}}}
TIGHT_POOL = {"storages": CLUSTER["storages"] | {"tank": POOL | {"pool": "tank"} | TIGHT}}
LARGE = {"disks": {"scsi0": {"storage": "tank", "size": "120G", "used": "97G"}}}
BESIDE = {"guests": CLUSTER["guests"] | {101: {"node": "pve2", "disk": "nas:1G"}}}
ON_TWO_NODES = {"guest": None, "layouts": {"101": {}, "102": {}}, "storage": "fast"}
SPREAD = {"guests": CLUSTER["guests"] | {101: {"node": "pve2", "disk": "tank:20G"}}}
WITH_HA = {"guests": CLUSTER["guests"] | {101: {"disk": "nas:1G", "ha": True}}}
FAILED_HOST = {"failed": True, "failure": {"kind": "node_unreachable"}, "msg": "no route to host"}
OWN_RULE = {"id": "no-web", "message": "{name} exists", "expression": "guests[?name=='web']"}

TABLE = {
    "migrate": {
        "guest": Row("101", node_of(101), "pve1", "pve2"),
        "target": Row("pve3", node_of(100), "pve2", "pve3"),
        "mode": Row("restart", ran("qmshutdown"), False, True),
        "eject": Row(True, node_of(100), "pve1", "pve2", guest=ISO, ends=("blocked", OK)),
        "with_local_disks": Row(False, node_of(100), "pve2", "pve1", ends=(OK, "blocked")),
        "migration_type": Row("insecure", sent("migration_type"), None, "insecure", AS_ROOT),
        "migration_network": Row("10.0.0.0/24", sent("migration_network"), None, "10.0.0.0/24", AS_ROOT),
        "parallel": Row(1, at_once, 2, 1, LIST),
        "parallel_target": Row(1, at_once, 2, 1, LIST),
        "parallel_cluster": Row(1, at_once, 2, 1, LIST),
        "max_down": Row({"dns": 0}, node_of(200), "pve2", "pve1", {"guest": "200"}, ends=(OK, "blocked")),
        "max_pause": Row("500ms", node_of(100), "pve2", "pve1", guest=BUSY, ends=(OK, "task_failed")),
        "bwlimit": Row("5M", takes_minutes, False, True),
        "link_mbit": Row(
            500,
            sent("bwlimit"),
            None,
            "41984",
            cluster=WITH_HA,
            guest={"disks": {"scsi0": {"storage": "tank", "size": "10G", "used": "10G"}}},
        ),
        "target_storage": Row("fast", storages, "tank nas", "fast nas"),
        "with_conntrack_state": Row(True, sent("with-conntrack-state"), None, "1"),
        "stop_timeout": Row("7m", sent("timeout"), None, "420", {"guest": "200"}),
        "restart_timeout": Row("8m", sent("timeout"), None, "480", {"guest": "200"}),
        "sync_first": Row(True, lambda run: len(run.writes), 1, 2, guest=REPLICA),
        "sync_max_age": Row("2h", lambda run: len(run.writes), 2, 1, guest=REPLICA, before=let_replica_age),
        "proof": Row("true", lambda run: any("command" in row for row in run.writes), False, True, guest=AGENT),
        "proof_by_tag": Row(
            {"web": "true"}, lambda run: any("command" in row for row in run.writes), False, True, guest=AGENT
        ),
        "boot_timeout": Row(
            "1m",
            fails,
            False,
            True,
            {"mode": "restart", "proof": "true"},
            AGENT | {"boot_time": "3m"},
            ends=(OK, "task_failed"),
        ),
        "placement": Row(APART, node_of(100), "pve2", "pve1", cluster=BESIDE, ends=(OK, "blocked")),
        "policy": Row({"parallel": 1}, at_once, 2, 1, LIST),
        "preflight": Row(
            "skip", finds("placement-strict"), True, False, {"preflight": "warn", "placement": APART}, cluster=BESIDE
        ),
        "accept": Row(
            ["placement-strict"],
            node_of(100),
            "pve1",
            "pve2",
            {"placement": APART},
            cluster=BESIDE,
            ends=("blocked", OK),
        ),
        "wait": Row(False, still_runs("qmigrate", "vzmigrate"), False, True, SLOW),
        "timeout": Row("30s", kind, None, "timeout", SLOW, ends=(OK, "timeout")),
        "on_timeout": Row(
            "cancel", still_runs("qmigrate"), True, False, SLOW | {"timeout": "30s"}, ends=("timeout", "timeout")
        ),
    },
    "move_disk": {
        "guest": Row("101", storages, "local nas tank", "tank nas"),
        "disk": Row(["all"], storages, "local nas", "local local", {"delete": True}),
        "from_storage": Row("nas", storages, "local local", "tank local", {"disk": "all", "delete": True}),
        "storage": Row("fast", storages, "local nas tank", "fast nas tank"),
        "format": Row("qcow2", sent("format"), None, "qcow2"),
        "delete": Row(True, storages, "local nas tank", "local nas"),
        "bwlimit": Row("5M", takes_minutes, False, True),
        "allow_stop": Row(
            True,
            ran("move_volume"),
            False,
            True,
            {"guest": "200", "disk": "all", "storage": "fast"},
            ends=("invalid", OK),
        ),
        "stop_timeout": Row(
            "7m", sent("timeout"), "180", "420", {"guest": "200", "disk": "all", "storage": "fast", "allow_stop": True}
        ),
        "preflight": Row(
            "warn",
            ran("qmmove", "move_volume"),
            False,
            True,
            {"storage": "fast"},
            FULL,
            SMALL_TARGET,
            ends=("blocked", OK),
        ),
        "accept": Row(
            ["disk-space"],
            ran("qmmove", "move_volume"),
            False,
            True,
            {"storage": "fast"},
            FULL,
            SMALL_TARGET,
            ends=("blocked", OK),
        ),
        "wait": Row(False, still_runs("qmmove"), False, True, SLOW),
        "timeout": Row("30s", kind, None, "timeout", SLOW, ends=(OK, "timeout")),
        "on_timeout": Row(
            "cancel", still_runs("qmmove"), True, False, SLOW | {"timeout": "30s"}, ends=("timeout", "timeout")
        ),
    },
    "replication_job": {
        "guest": Row("101", jobs("guest"), [100], [101]),
        "replicas": Row(
            ["pve1", "pve3"], jobs("target"), ["pve2"], ["pve3"], {"target": None, "wait_for_sync": True}, REPLICA
        ),
        "target": Row("pve3", jobs("target"), ["pve2"], ["pve3"]),
        "schedule": Row("22:30", jobs("schedule"), ["02:00"], ["22:30"], guest=REPLICA),
        "rate": Row("80", jobs("rate"), [None], [80]),
        "comment": Row("databases", jobs("comment"), [None], ["databases"]),
        "enabled": Row(False, jobs("disable"), [None], [1]),
        "state": Row("absent", jobs("target"), ["pve2"], [], guest=REPLICA),
        "cleanup": Row("keep", copies, [], ["replica"], {"state": "absent"}, REPLICA),
        "wait_for_sync": Row(True, copies, [], ["replica"]),
        "sync_now": Row(True, result("changed"), False, True, guest=REPLICA),
        "repair": Row(True, copies, ["replica"], ["kept", "replica"], guest=REPLICA, before=break_replica),
        "discard": Row(
            ["web"], copies, ["kept", "replica"], ["replica"], {"repair": True}, REPLICA, before=break_replica
        ),
        "accept": Row(
            ["space-headroom"], jobs("target"), [], ["pve2"], guest=LARGE, cluster=TIGHT_POOL, ends=("blocked", OK)
        ),
        "wait": Row(False, copies, [], ["replica"], {"state": "absent"}, REPLICA),
        "timeout": Row("90s", kind, None, "timeout", {"wait_for_sync": True, "rate": "5"}, ends=(OK, "timeout")),
    },
    "guest_layout": {
        "guest": Row("101", node_of(101), "pve1", "pve2", {"node": "pve2"}),
        "layouts": Row({101: {}}, node_of(101), "pve1", "pve2", {"guest": None, "node": "pve2"}, ends=("invalid", OK)),
        "node": Row("pve2", node_of(100), "pve1", "pve2"),
        "storage": Row("fast", storages, "tank nas", "fast fast"),
        "bwlimit": Row("5M", takes_minutes, False, True, {"storage": "fast"}),
        "stop_timeout": Row("7m", sent("timeout"), None, "420", {"guest": "200", "node": "pve2"}),
        "parallel": Row(1, moves_at_once, 2, 1, ON_TWO_NODES, cluster=SPREAD),
        "replicas": Row(["pve2"], copies, [], ["replica"]),
        "schedule": Row("22:30", jobs("schedule"), ["02:00"], ["22:30"], guest=REPLICA),
        "rate": Row("80", jobs("rate"), [None], [80], guest=REPLICA),
        "allow_stop": Row(
            True, ran("move_volume"), False, True, {"guest": "200", "storage": "fast"}, ends=("invalid", OK)
        ),
        "accept": Row(
            ["placement-strict"],
            node_of(100),
            "pve1",
            "pve2",
            {"node": "pve2", "placement": APART},
            cluster=BESIDE,
            ends=("blocked", OK),
        ),
        "placement": Row(APART, node_of(100), "pve2", "pve1", {"node": "pve2"}, cluster=BESIDE, ends=(OK, "blocked")),
        "timeout": Row("90s", kind, None, "timeout", {"replicas": ["pve2"], "rate": "5"}, ends=(OK, "timeout")),
    },
    "preflight": {
        "scope": Row("move", fails, False, True, {"guest": None, "target": None}, ends=(OK, "invalid")),
        "guest": Row("101", first_move("guest"), 100, 101),
        "target": Row("pve3", first_move("target"), "pve2", "pve3"),
        "eject": Row(True, fails, True, False, guest=ISO, ends=("blocked", OK)),
        "target_storage": Row("fast", fails, True, False, guest=FILLING, cluster=SMALL_POOL, ends=("blocked", OK)),
        "mode": Row("restart", lambda run: run.result["estimate"]["downtime_ms"] > 5000, False, True),
        "node": Row(
            "pve3", lambda run: len(run.result["moves"]), 4, 0, {"guest": None, "target": None, "node": "pve1"}
        ),
        "targets": Row(
            ["pve3"],
            lambda run: {row["target"] for row in run.result["moves"]},
            {"pve2", "pve3"},
            {"pve3"},
            {"guest": None, "target": None, "node": "pve1"},
        ),
        "host_facts": Row(
            [FAILED_HOST | {"item": "pve2"}],
            lambda run: "no route to host" in str(run.result),
            False,
            True,
            {"guest": None, "target": None},
        ),
        "node_facts": Row(
            {"pve2": FAILED_HOST},
            lambda run: "no route to host" in str(run.result),
            False,
            True,
            {"guest": None, "target": None},
        ),
        "facts": Row(facts_with_guest_on_pve2, lambda run: len(run.result["moves"]), 1, 0),
        "accept": Row(
            ["placement-strict"], fails, True, False, {"placement": APART}, cluster=BESIDE, ends=("blocked", OK)
        ),
        "accept_note": Row(
            "agreed",
            lambda run: "agreed" in str(run.result["accepted"]),
            False,
            True,
            {"placement": APART, "accept": ["placement-strict"]},
            cluster=BESIDE,
        ),
        "fail_on": Row("never", fails, True, False, guest=ISO, ends=("blocked", OK)),
        "rules": Row([OWN_RULE], finds("no-web"), False, True, {"guest": None, "target": None}, ends=(OK, "blocked")),
        "with_local_disks": Row(False, fails, False, True, ends=(OK, "blocked")),
        "thresholds": Row({"storage_headroom": 99.9}, finds("space-headroom"), False, True),
        "isolated": Row(
            True,
            finds("network-insecure"),
            True,
            False,
            cluster={"datacenter": {"migration": {"type": "insecure", "network": "10.0.0.0/24"}}},
        ),
        "report": Row("report.json", lambda run: (run.folder / "report.json").exists(), False, True),
        "placement": Row(APART, fails, False, True, cluster=BESIDE, ends=(OK, "blocked")),
    },
}
