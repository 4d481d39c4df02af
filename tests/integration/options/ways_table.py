# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways out that messages of the core name, by file and option.

Options that are set together share a key.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from tests.helpers.by_token import sh
from tests.integration.move.busy_vm import BUSY
from tests.integration.options.table import (
    AGENT,
    AS_ROOT,
    CLUSTER,
    LARGE,
    LIST,
    POOL,
    REPLICA,
    SLOW,
    TIGHT_POOL,
    break_replica,
    copies,
    fails,
    jobs,
    let_replica_age,
    node_of,
    sent,
    storages,
)
from tests.integration.options.values_table import CONTAINER, fail_jobs, image_format, power_off


@dataclass(frozen=True)
class Way:
    """A task with a message, and the same task after what that message says.

    :ivar change: the options that the second run gets besides. None takes one out.
    :ivar look: takes the second run, and returns ``then``.
    :ivar first: other tasks that the message asks for, as modules with their options.
    :ivar options, guest, cluster, before: as in a ``Row``.
    """

    module: str
    says: str
    change: dict
    look: Callable
    then: object
    options: dict = field(default_factory=dict)
    guest: dict = field(default_factory=dict)
    cluster: dict = field(default_factory=dict)
    before: Callable = id
    first: tuple = ()


def migration(says, change, options=(), **more):
    """A way after which the guest is on pve2."""
    options = dict(options)
    vmid = 200 if options.get("guest") == "200" else 102 if options.get("guest") == LIST["guest"] else 100
    return Way("migrate", says, change, node_of(vmid), "pve2", options, **more)


def job(says, change, targets, options=(), **more):
    return Way("replication_job", says, change, jobs("target"), targets, dict(options), **more)


def disks(says, change, then, options=(), **more):
    return Way("move_disk", says, change, storages, then, dict(options), **more)


def warns(run):
    return bool(run.result["warnings"])


def with_storage(name, **settings):
    return {"storages": CLUSTER["storages"] | {name: settings}}


def with_guests(guests):
    return {"guests": CLUSTER["guests"] | guests}


def on_nodes(**nodes):
    return {"nodes": {name: nodes.get(name, {}) for name in CLUSTER["nodes"]}}


def faults(*added):
    def add(lab):
        for fault in added:
            lab.cluster.faults.add(fault)

    return add


def leave_volume_of_earlier_guest(lab):
    volume = "tank/vm-100-disk-7"
    sh(lab, "pve2", f"zfs create -V 1G {volume} && zfs snapshot {volume}@__replicate_100-0_1700000000__")


def move_other_disk_slowly(lab):
    lab.post("/nodes/pve1/qemu/101/move_disk", {"disk": "scsi0", "storage": "local", "bwlimit": 20480})
    lab.advance(15)


def migrate_slowly(vmid):
    def begin(lab):
        options = {"target": "pve2", "online": 1, "with-local-disks": 1, "bwlimit": 10240}
        lab.post(f"/nodes/pve1/qemu/{vmid}/migrate", options)
        lab.advance(15)

    return begin


HA = {"ha": True, "disks": {"scsi0": "tank:4G"}}
ONLY_ON_PVE1 = with_storage("tank", **POOL, pool="tank", nodes=["pve1"])
AMD = on_nodes(pve2={"cpu": "epyc-7543"})
ONE_LINK = {"node_defaults": {"link_speed": "1Gbit"}} | with_guests({103: {"disk": "nas:1G", "ha": True}})
CLONE = with_guests({103: {"disk": "tank:4G", "template": True}, 104: {"clone_of": 103}})
SNAPSHOT = {"snapshots": {"one": {}}}
OLD_VOLUME = {"volumes": [{"storage": "tank", "node": "pve2", "volume": "vm-100-disk-0", "size": "4G"}]}
TO_SHARED = ("move_disk", {"storage": "nas", "delete": True})
AGED_REPLICA = {"write_rate": "2M", "replicate": {"pve2": {"schedule": "02:00", "rate": 5}}}
JUMBO = {"network": {"eno1": {"mtu": 9000}, "vmbr0": {"ports": "eno1", "address": "10.0.0.12/24", "mtu": 9000}}}
OLD_SOURCE = on_nodes(pve1={"release": 8.4, "packages": {"qemu-server": "8.3.8"}}, pve2=JUMBO)
TWO_SERVERS = with_guests({101: {"node": "pve3", "disk": "nas:1G"} | AGENT})
UNPROVEN = {"mode": "restart", "max_down": {"web": 1}}
MAY_NOT_REPLICATE = {
    "match": {"path": "schedule_now$"},
    "effect": {"status": 403, "reason": "Permission check failed (/vms/100, VM.Replicate)"},
}
TOGETHER = [{"name": "together", "guests": ["100", "101"], "keep": "together", "strict": True}]
SMALL_DIRECTORY = with_storage("local", **CLUSTER["storages"]["local"], size="22G")
BIND_MOUNT = "rootfs: tank:subvol-200-disk-0,size=4G\nlxc.mount.entry: /srv/data srv none bind 0 0\n"
LONGER = {"timeout": "2h"}
WAITS = {"wait_for_sync": True}
ABSENT = {"state": "absent"}
NO_TARGET = {"target": None}
RESTART = {"mode": "restart"}

WAYS = {
    "checks/afterwards.py": {
        "delete": [
            disks(
                "set delete: true",
                {"delete": True},
                "tank tank",
                {"disk": "scsi1", "storage": "tank"},
                guest=REPLICA | {"disks": {"scsi0": "tank:4G", "scsi1": "local:4G,replicate=0"}},
            )
        ]
    },
    "checks/blocking.py": {
        "delete": [
            Way(
                "migrate",
                "(move_disk with delete: true)",
                {},
                node_of(104),
                "pve2",
                {"guest": "104", "mode": "restart"},
                cluster=CLONE,
                first=[("move_disk", {"guest": "104", "storage": "fast", "delete": True})],
            )
        ]
    },
    "checks/corosync_link.py": {
        "bwlimit parallel parallel_target": [
            Way(
                "migrate",
                "with parallel=1 and parallel_target=1, and set bwlimit=83M",
                {"parallel": 1, "parallel_target": 1, "bwlimit": "83M", "target": "pve1"},
                warns,
                False,
                LIST | {"bwlimit": "100M"},
                cluster=ONE_LINK,
            )
        ],
    },
    "checks/cpu.py": {"mode": [migration("(mode=restart)", RESTART, guest={"cpu": "host"}, cluster=AMD)]},
    "checks/disks.py": {
        "delete": [
            disks(
                "(delete: false)",
                {"delete": False},
                "fast nas tank",
                {"storage": "fast", "delete": True},
                guest=SNAPSHOT,
            )
        ]
    },
    "checks/failover.py": {
        "replicas": [
            Way(
                "move_disk",
                "name it in replicas of guest_layout",
                {},
                copies,
                ["replica"],
                {"storage": "tank"},
                {"ha": True, "disks": {"scsi0": "nas:4G"}},
                first=[("guest_layout", {"storage": "tank", "replicas": ["pve2"]})],
            )
        ]
    },
    "checks/layout.py": {
        "replicas": [
            Way("guest_layout", "with replicas: []", {"replicas": []}, copies, [], {"replicas": ["pve1"]}, REPLICA)
        ]
    },
    "checks/node_dependencies.py": {
        "accept": [
            migration(
                "accept=node-setting",
                {"accept": ["node-setting"]},
                CONTAINER,
                cluster=with_guests({200: {"type": "ct", "config": BIND_MOUNT}}),
            )
        ]
    },
    "checks/pause.py": {
        "max_pause": [
            migration("raise max_pause", {"max_pause": "2s"}, {"max_pause": "1s"}, guest={"migrate_downtime": 2})
        ]
    },
    "checks/receiving_pool.py": {
        "accept": [
            job("accept=space-headroom", {"accept": ["space-headroom"]}, ["pve2"], guest=LARGE, cluster=TIGHT_POOL)
        ]
    },
    "checks/releases.py": {
        "accept": [
            Way(
                "preflight",
                "accept=source-too-old",
                {"accept": ["source-too-old"]},
                fails,
                False,
                guest={"net": "vmbr0", "machine": "pc-i440fx-9.2"},
                cluster=OLD_SOURCE,
            )
        ]
    },
    "checks/replication.py": {
        "repair": [
            Way(
                "replication_job",
                "with repair: true",
                {"repair": True},
                copies,
                ["kept", "replica"],
                WAITS,
                before=leave_volume_of_earlier_guest,
            )
        ],
        "state": [
            migration(
                "with state: absent",
                {},
                guest=REPLICA | {"disks": {"scsi0": "nas:4G"}},
                first=[("replication_job", ABSENT)],
            )
        ],
    },
    "checks/replication_jobs.py": {
        "repair": [
            Way(
                "replication_job",
                "add repair: true",
                {"repair": True},
                copies,
                ["kept", "replica"],
                WAITS,
                cluster=OLD_VOLUME,
            )
        ]
    },
    "checks/restarts.py": {
        "proof": [
            Way(
                "migrate",
                "set proof",
                {"proof": "{name}:443", "target": "pve1"},
                warns,
                False,
                UNPROVEN,
                {"tags": ["web"]},
                TWO_SERVERS,
            )
        ],
        "proof_by_tag": [
            Way(
                "migrate",
                "or proof_by_tag for web",
                {"proof_by_tag": {"web": "{name}:443"}, "target": "pve1"},
                warns,
                False,
                UNPROVEN,
                {"tags": ["web"]},
                TWO_SERVERS,
            )
        ],
    },
    "checks/snapshot_support.py": {
        "format storage": [
            Way(
                "move_disk",
                "storage=local and format=qcow2",
                {"disk": "scsi0", "format": "qcow2"},
                image_format,
                "qcow2",
                {"delete": True},
            )
        ]
    },
    "checks/sources.py": {
        "delete": [
            disks(
                "(delete: false)",
                {"delete": False},
                "tank fast nas",
                {"disk": "scsi1", "storage": "fast", "delete": True},
                cluster=with_guests(
                    {103: {"config": {"scsi0": "nas:100/vm-100-disk-0.qcow2,size=4G"}, "running": False}}
                ),
            )
        ]
    },
    "checks/storage.py": {
        "delete": [migration("(move_disk with delete: true)", {}, guest=HA, cluster=ONLY_ON_PVE1, first=[TO_SHARED])],
        "target_storage": [
            migration("map it: target_storage=tank:fast", {"target_storage": "tank:fast"}, cluster=ONLY_ON_PVE1),
            migration(
                "choose another target_storage",
                {"target_storage": "tank"},
                {"target_storage": "fast"},
                cluster=with_storage("fast", **POOL, pool="fast", nodes=["pve1"]),
            ),
        ],
        "with_local_disks": [
            migration("set with_local_disks: true", {"with_local_disks": True}, {"with_local_disks": False})
        ],
    },
    "execution/executor/migrate.py": {
        "wait": [migration("Omit one of them", {"wait": None}, {"trim": True, "wait": False})]
    },
    "execution/executor/requested.py": {
        "timeout": [
            migration(
                "Run this again, or raise timeout",
                LONGER,
                {"timeout": "30s"},
                guest=AGED_REPLICA,
                before=let_replica_age,
            ),
            migration(
                "Run this again, or raise timeout",
                LONGER,
                {"timeout": "30s", "placement": TOGETHER},
                before=migrate_slowly(101),
            ),
        ],
        "wait": [migration("needs wait: true", {"wait": True}, RESTART | {"wait": False})],
    },
    "execution/guest/proofs.py": {
        "proof_by_tag": [
            migration(
                "use proof_by_tag",
                {"proof": None, "proof_by_tag": {"web": "true"}},
                CONTAINER | {"proof": "true"},
                guest=AGENT,
            )
        ],
    },
    "execution/layout/read.py": {
        "replicas": [
            Way(
                "guest_layout",
                "or set replicas: []",
                {"replicas": []},
                storages,
                "nas nas",
                {"storage": "nas"},
                REPLICA,
            )
        ],
        "storage": [
            Way(
                "guest_layout",
                "Set storage to one that pve2 has",
                {"storage": "fast"},
                node_of(100),
                "pve2",
                {"node": "pve2"},
                cluster=ONLY_ON_PVE1,
            ),
            Way(
                "guest_layout",
                "Set storage to a ZFS storage",
                {"storage": "tank"},
                copies,
                ["replica"],
                {"replicas": ["pve2"]},
                {"disks": {"scsi0": "nas:4G"}},
            ),
        ],
    },
    "execution/layout/dry_run.py": {
        "replicas": [
            Way(
                "guest_layout",
                "Name them in replicas",
                {"replicas": ["pve2"]},
                copies,
                ["replica"],
                {"node": "pve3", "storage": "fast"},
                REPLICA | {"disks": {"scsi0": "tank:4G"}},
                {
                    "storages": CLUSTER["storages"]
                    | {
                        "tank": POOL | {"pool": "tank", "nodes": ["pve1", "pve2"]},
                        "fast": POOL | {"pool": "fast", "nodes": ["pve2", "pve3"]},
                    }
                },
            )
        ],
    },
    "execution/layout/request.py": {
        "replicas": [
            Way("guest_layout", "with replicas: []", {"replicas": []}, copies, [], {"replicas": [""]}, REPLICA)
        ],
    },
    "execution/move/admission.py": {
        "timeout": [
            disks(
                "has waited 30 s",
                LONGER,
                "local nas tank",
                {"timeout": "30s"},
                cluster=SMALL_DIRECTORY,
                before=move_other_disk_slowly,
            )
        ]
    },
    "execution/move/conntrack.py": {
        "with_conntrack_state": [
            migration(
                "Omit it",
                {"with_conntrack_state": None},
                {"with_conntrack_state": True},
                cluster={"node_defaults": {"release": 8.4}},
            )
        ]
    },
    "execution/move/convergence.py": {
        "bwlimit": [
            migration(
                "with a higher bwlimit",
                {"bwlimit": "500M"},
                {"bwlimit": "20M"},
                guest={"disks": {"scsi0": {"storage": "tank", "size": "4G", "write_rate": "30M"}}},
            )
        ],
        "max_pause": [migration("Raise max_pause", {"max_pause": "5s"}, {"max_pause": "500ms"}, guest=BUSY)],
        "mode": [migration("with mode=restart", RESTART, {"max_pause": "500ms"}, guest=BUSY)],
    },
    "execution/move/outcome.py": {
        "timeout": [
            migration("run this again to resume, or raise timeout", LONGER, SLOW | {"timeout": "30s"}),
            migration("To wait longer, raise timeout", LONGER, SLOW | {"timeout": "30s", "on_timeout": "cancel"}),
        ],
    },
    "execution/move/request.py": {
        "migration_network": [
            Way(
                "migrate",
                "such as 10.1.2.0/24",
                {"migration_network": "10.0.0.0/24"},
                sent("migration_network"),
                "10.0.0.0/24",
                AS_ROOT | {"migration_network": "lan"},
            )
        ],
        "api_user api_password": [
            migration("api_user: root@pam and api_password", AS_ROOT, {"migration_type": "insecure"})
        ],
    },
    "execution/move/sync.py": {
        "sync_first": [
            Way(
                "migrate",
                "or set sync_first: false",
                {"sync_first": False, "target": "pve1"},
                warns,
                False,
                {"sync_max_age": "1m"},
                REPLICA,
                before=faults(MAY_NOT_REPLICATE),
            )
        ]
    },
    "execution/move/targets.py": {"mode": [migration("or use mode online", {"mode": "online"}, {"mode": "offline"})]},
    "execution/move/way_back.py": {
        "target_storage": [
            Way(
                "migrate",
                "Migrate it with target_storage",
                {"target": "pve1", "target_storage": "tank"},
                node_of(100),
                "pve1",
                RESTART | {"target_storage": "third"},
                {"disks": {"scsi0": "tank:4G", "scsi1": {"storage": "fast", "size": "4G"}}},
                with_storage("third", **POOL, pool="third"),
                before=faults({"task": "qmstart", "effect": {"fail": "no luck"}, "count": 1}),
            )
        ]
    },
    "execution/power/shutdown.py": {
        "stop_timeout": [
            migration(
                "more time with stop_timeout",
                {"stop_timeout": "10m"},
                RESTART | {"stop_timeout": "30s"},
                guest={"shutdown": "5m"},
            )
        ]
    },
    "execution/power/span.py": {
        "boot_timeout": [
            migration(
                "raise boot_timeout",
                {"boot_timeout": "10m"},
                RESTART | {"max_down": {"web": 1}, "boot_timeout": "1m"},
                guest=AGENT | {"boot_time": "3m"},
                cluster=TWO_SERVERS,
            )
        ]
    },
    "execution/replication/decide.py": {
        "cleanup": [
            Way(
                "replication_job",
                "cleanup: keep",
                {"cleanup": "keep"},
                copies,
                ["replica"],
                ABSENT | {"wait": False},
                REPLICA | {"node": "pve3"},
                before=power_off("pve3"),
            )
        ],
        "enabled": [
            job(
                "without enabled: false first",
                {},
                ["pve3"],
                NO_TARGET | {"replicas": ["pve3"], "enabled": False},
                guest=REPLICA,
                first=[("replication_job", {"target": "pve3"} | WAITS)],
            )
        ],
        "replicas": [
            job("Set replicas or target", {"replicas": ["pve1", "pve2"]}, ["pve2"], NO_TARGET | {"sync_now": True}),
            job("or use replicas", NO_TARGET | {"replicas": ["pve1", "pve2"]}, ["pve2"], {"target": "pve1"}),
        ],
        "state": [
            job(
                "remove all jobs with state: absent",
                ABSENT | {"replicas": None},
                [],
                NO_TARGET | {"replicas": ["pve3"], "enabled": False},
                guest=REPLICA,
            )
        ],
        "sync_now": [
            job(
                "omit wait_for_sync, sync_now",
                {"sync_now": None},
                ["pve2"],
                {"sync_now": True},
                before=power_off("pve2"),
            )
        ],
        "wait_for_sync": [
            job("omit wait_for_sync", {"wait_for_sync": None}, ["pve2"], WAITS, before=power_off("pve2"))
        ],
    },
    "execution/replication/job.py": {
        "timeout": [
            job(
                "To wait longer, raise timeout",
                LONGER,
                ["pve3"],
                {"target": "pve3", "timeout": "30s"},
                before=migrate_slowly(100),
            )
        ]
    },
    "execution/replication/replicator.py": {
        "cleanup": [
            job("cleanup: keep leaves the copy there", {"cleanup": "keep"}, [], ABSENT, guest=REPLICA, before=fail_jobs)
        ],
        "timeout": [
            Way(
                "replication_job",
                "or raise timeout",
                LONGER,
                copies,
                ["replica"],
                WAITS | {"rate": "5", "timeout": "90s"},
            )
        ],
    },
    "execution/replication/request.py": {
        "repair": [
            Way(
                "replication_job",
                "Add repair: true",
                {"repair": True},
                copies,
                ["replica"],
                {"discard": ["web"]},
                REPLICA,
                before=break_replica,
            )
        ],
        "replicas": [job("Set replicas or target", {"replicas": ["pve1", "pve2"]}, ["pve2"], NO_TARGET)],
        "state": [
            job(
                "remove all jobs with state: absent",
                ABSENT | {"replicas": None},
                [],
                NO_TARGET | {"replicas": []},
                guest=REPLICA,
            )
        ],
    },
    "execution/storage/facts.py": {
        "format": [disks("Omit format", {"format": None}, "fast nas tank", {"storage": "fast", "format": "qcow2"})]
    },
    "execution/storage/formats.py": {
        "allow_stop disk": [
            Way(
                "move_disk",
                "set disk: tpmstate0 and allow_stop: true",
                {"disk": "tpmstate0", "allow_stop": True},
                sent("format"),
                "qcow2",
                {"disk": "all", "storage": "nas", "format": "qcow2"},
                {"disks": {"scsi0": "nas:4G"}, "tpm": "nas"},
            )
        ]
    },
    "execution/storage/move_disk.py": {
        "timeout": [disks("To wait longer, raise timeout", LONGER, "local nas tank", SLOW | {"timeout": "30s"})],
    },
    "execution/storage/prepare.py": {
        "format": [
            Way(
                "move_disk",
                "Omit format",
                {"format": None},
                sent("storage"),
                "fast",
                CONTAINER | {"disk": "all", "storage": "fast", "format": "raw", "allow_stop": True},
            )
        ]
    },
    "execution/storage/request.py": {
        "format": [
            Way(
                "move_disk",
                "unless you set format",
                {"format": "raw"},
                image_format,
                "raw",
                {"disk": "all", "from_storage": "nas", "storage": "nas"},
                {"disks": {"scsi0": "nas:4G"}},
            )
        ],
        "from_storage": [
            disks(
                "Omit it to move all disks",
                {"from_storage": None},
                "local local",
                {"disk": "all", "from_storage": "", "delete": True},
            )
        ],
    },
    "execution/storage/shutdown.py": {
        "allow_stop": [
            Way(
                "move_disk",
                "or set allow_stop: true",
                {"allow_stop": True},
                sent("storage"),
                "fast",
                CONTAINER | {"disk": "all", "storage": "fast"},
            ),
            Way(
                "move_disk",
                "set allow_stop: true to shut the VM down",
                {"allow_stop": True},
                sent("disk"),
                "ide2",
                {"disk": "ide2"},
                {"cloudinit": "tank"},
            ),
        ]
    },
    "planning/placement/budgets.py": {
        "max_down": [migration("Raise max_down", {"max_down": {"dns": 1}}, CONTAINER | {"max_down": {"dns": 0}})]
    },
    "planning/placement/flooding.py": {
        "accept": [
            Way(
                "migrate",
                "or accept=corosync-flooded for none",
                {"accept": ["corosync-flooded"], "target": "pve1"},
                sent("bwlimit"),
                None,
                LIST,
                cluster=ONE_LINK,
            )
        ],
        "bwlimit": [
            Way(
                "migrate",
                "set bwlimit for another limit",
                {"bwlimit": "50M", "target": "pve1"},
                sent("bwlimit"),
                "51200",
                LIST,
                cluster=ONE_LINK,
            )
        ],
    },
    "planning/placement/moves.py": {
        "mode": [migration("Use mode: restart", RESTART, CONTAINER | {"mode": "online"})],
    },
    "planning/replication/replica_set.py": {
        "state": [
            job(
                "no replica with state: absent",
                ABSENT | {"replicas": None},
                [],
                NO_TARGET | {"replicas": ["pve1"]},
                guest=REPLICA,
            )
        ]
    },
}
