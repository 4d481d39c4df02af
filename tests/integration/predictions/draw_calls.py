# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random clusters with replicas, pending changes and uneven nodes, and a random call of one of the core modules."""

import itertools
import random
from dataclasses import dataclass, replace

import yaml

from pve_lab.cluster_file import load
from pve_lab.cluster_file.reader import ClusterFileError
from tests.integration.predictions.draw import GUEST, LOCAL, SHARED, draw
from tests.integration.predictions.scarce import with_scarce

FAILING_READS = ("/cluster/backup", "/storage")
SMALL_TOKEN = (
    *(("/vms", name) for name in ("VM.Audit", "VM.Config.Disk", "VM.PowerMgmt", "VM.Replicate")),
    *(("/storage", name) for name in ("Datastore.Audit", "Datastore.AllocateSpace")),
    ("/nodes", "Sys.Audit"),
)
"""It may not read HA's settings."""


@dataclass(frozen=True)
class Call:
    cluster: dict
    module: str
    options: dict
    made_sparse: tuple = ()
    """The storages that become sparse when they have their volumes."""
    made_clear: tuple = ()
    """Nodes, each with a dataset that somebody creates there without encryption."""
    privileges: tuple = ()
    """All that the token may do, as pairs of a path and a privilege; empty for root."""
    failing_read: str = ""
    """A path of the API that answers with an error during the call."""
    without_ssh: str = ""
    """The node whose login fails during the call."""
    offline: str = ""

    def text(self):
        head = f"# {self.module}: {self.options}; made sparse: {self.made_sparse}; made clear: {self.made_clear}\n"
        head += f"# token: {self.privileges}; fails: {self.failing_read}{self.without_ssh}; offline: {self.offline}\n"
        return head + yaml.safe_dump(self.cluster, default_flow_style=None, width=120)


def draw_call(seed):
    is_twisted = seed % 4 == 0
    for attempt in itertools.count():
        rng = random.Random(f"{seed} {attempt}")
        cluster = draw(seed).cluster if is_twisted else _cluster_with_replicas(rng)
        try:
            load(cluster)
        except ClusterFileError:
            assert attempt < 50
            continue
        module, options = rng.choice([_migrate, _move_disk, _move_disk, _replication_job])(rng, cluster)
        return Call(cluster, module, {"guest": str(GUEST), **options})


def draw_call_with_defaults(seed):
    """Draw what other tools leave behind: thick storages, disks with replicate=0, and EFI and TPM disks."""
    rng = random.Random(f"defaults {seed}")
    cluster = _cluster_with_replicas(rng)
    size = rng.randint(8, 24)
    data = rng.randint(1, size)
    guest = {"node": "pve1", "memory": "1G", "running": rng.random() < 0.5}
    guest["disks"] = {"scsi0": {"storage": "tank", "size": f"{size}G", "used": f"{data}G"}}
    if rng.random() < 0.3:
        guest["disks"]["scsi0"] = f"tank:{size}G,replicate=0"
    if rng.random() < 0.3:
        guest["disks"]["scsi1"] = rng.choice(["tank:1G", "tank:1G,replicate=0"])
    guest |= rng.choice([{}, {"efidisk": "tank"}, {"efidisk": "tank", "tpm": "tank"}])
    is_thin = rng.random() < 0.3
    free = rng.choice([data + 1, size + 1, size + data + 1, size + data + 1, 80])
    tank = {"thin": is_thin, "sparse": is_thin, "per_node": {"pve2": {"used": f"{100 - free}G"}}}
    made_sparse = ("tank",) if not is_thin and rng.random() < 0.3 else ()
    cluster["storages"]["tank"] |= tank
    cluster["storages"]["files"] = LOCAL["dir"] | {"path": "/srv/files", "size": "100G"}
    cluster["guests"] = {GUEST: guest}
    module, options = rng.choice([_migrate, _move_disk, _convert, _replication_job, _replication_job])(rng, cluster)
    return Call(cluster, module, options | {"guest": str(GUEST)}, made_sparse)


def draw_protected_call(seed):
    """Draw a guest with HA, backups, replicas and encryption, on nodes that do not all offer them."""
    rng = random.Random(f"protected {seed}")
    zfs = LOCAL["zfspool"] | {"size": "100G", "sparse": True}
    storages = {
        "tank": zfs,
        "safe": zfs | {"pool": "tank/safe", "encrypted": True},
        "vault": zfs | {"pool": "tank/vault", "encrypted": True, "per_node": {"pve2": {"missing": True}}},
        "thin": LOCAL["lvmthin"] | {"size": "100G"},
        "nas": SHARED["nfs"] | {"size": "1T"},
        "dumps": {"type": "dir", "path": "/mnt/dumps", "content": "backup", "is_mountpoint": 1},
    }
    if rng.random() < 0.3:
        storages["dumps"]["per_node"] = {rng.choice(["pve2", "pve3"]): {"online": False}}
    storage = rng.choice(["tank", "tank", "safe", "vault", "nas"])
    guest = {"node": "pve1", "memory": "1G", "scsi0": f"{storage}:2G", "ha": rng.random() < 0.6}
    if storage != "nas" and rng.random() < 0.7:
        guest["replicate"] = ["pve3"] if storage == "vault" else rng.sample(["pve2", "pve3"], rng.randint(1, 2))
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": {GUEST: guest}}
    if guest["ha"] and rng.random() < 0.4:
        nodes = ["pve1", rng.choice(["pve2", "pve3"])]
        rule = {"type": "node-affinity", "resources": [f"vm:{GUEST}"], "nodes": nodes, "strict": rng.random() < 0.7}
        cluster["ha"] = {"rules": {"near": rule}}
    if rng.random() < 0.6:
        job = {"schedule": "sat 21:00", "storage": "dumps", "vmid": [GUEST]}
        cluster["backup_jobs"] = {"weekly": job | rng.choice([{}, {}, {"node": "pve1"}])}
    module, options = rng.choice([_migrate, _move_disk, _replication_job, _only_own_node])(rng, cluster)
    trouble = rng.choice([{}] * 5 + [{"without_ssh": "pve1"}, *({"failing_read": path} for path in FAILING_READS)])
    return Call(cluster, module, options | {"guest": str(GUEST)}, made_clear=(("pve2", "tank/vault"),), **trouble)


def draw_failover_call(seed):
    """Draw an HA-managed guest on up to four nodes, with rules, two ZFS storages, and tokens that cannot read HA."""
    rng = random.Random(f"failover {seed}")
    names = [f"pve{number}" for number in range(1, rng.choice([4, 5, 5]))]
    zfs = LOCAL["zfspool"] | {"size": "100G", "sparse": True}
    storages = {
        "tank": zfs,
        "fast": zfs | {"pool": "fast"},
        "thin": LOCAL["lvmthin"] | {"size": "100G"},
        "nas": SHARED["nfs"] | {"size": "1T"},
        "near": SHARED["rbd"] | {"size": "1T", "nodes": names[:2]},
    }
    storage = rng.choice(["tank", "tank", "tank", "nas"])
    guest = {"node": "pve1", "memory": "1G", "scsi0": f"{storage}:1G", "ha": True}
    if rng.random() < 0.3:
        guest["scsi1"] = rng.choice(["tank:1G,replicate=0", "nas:1G", f"{storage}:1G"])
    holders = rng.choice([names[1:], rng.sample(names[1:], rng.randint(1, 2))])
    if storage == "tank":
        guest["replicate"] = holders
    cluster = {"nodes": names, "storages": storages, "guests": {GUEST: guest}, "ha": {"settled": True}}
    if rng.random() < 0.6:
        nodes = ["pve1", *rng.choice([holders, holders, rng.sample(names[1:], 2)])]
        rule = {"type": "node-affinity", "resources": [f"vm:{GUEST}"], "nodes": nodes, "strict": rng.random() < 0.8}
        cluster["ha"]["rules"] = {rng.choice(["own", "replicas-" + "-".join(sorted(nodes))]): rule}
    module, options = rng.choice([_migrate, _move_disk, _move_disk, _replication_job, _policy])(rng, cluster)
    if module != "replication_policy":
        options["guest"] = str(GUEST)
    is_small = module in ("move_disk", "replication_job") and rng.random() < 0.3
    offline = names[-1] if len(names) == 4 and rng.random() < 0.2 else ""
    return Call(cluster, module, options, privileges=SMALL_TOKEN if is_small else (), offline=offline)


def draw_scarce_call(seed):
    """Draw such a guest with a VNet, a snippet, a mapped device or a shared storage that only some nodes have."""
    call = draw_failover_call(f"scarce {seed}")
    cluster, _nodes = with_scarce(random.Random(f"scarce {seed}"), call.cluster)
    return replace(call, cluster=cluster)


def _policy(rng, cluster):
    others = _other_nodes(cluster)
    rule = {"guests": {"listed": [str(GUEST)]}, "replicas": ["pve1", *rng.sample(others, rng.randint(1, len(others)))]}
    return "replication_policy", {"rules": [rule], "ha": rng.choice(["create", "create", "propose"])}


def _only_own_node(_rng, _cluster):
    return "replication_job", {"replicas": ["pve1"]}


def _cluster_with_replicas(rng):
    names = ["pve1", "pve2", "pve3"][: rng.choice([2, 3])]
    storages = {
        "tank": LOCAL["zfspool"] | {"size": "100G", "sparse": True},
        "fast": LOCAL["zfspool"] | {"pool": "fast", "size": "100G", "sparse": rng.random() < 0.7},
        "thin": LOCAL[rng.choice(["lvmthin", "lvm", "dir"])] | {"size": "100G"},
        "nas": SHARED[rng.choice(list(SHARED))] | {"size": "1T"},
    }
    uneven = [
        {"nodes": ["pve1"]},
        {"per_node": {"pve2": {"missing": True}}},
        {"per_node": {"pve2": {"used": f"{rng.randint(90, 99)}G"}}},
    ]
    if rng.random() < 0.5:
        storages["fast"] |= rng.choice(uneven)
    nodes = {name: {"memory": "32G"} for name in names}
    network = {"eno1": {}, "vmbr0": {"ports": "eno1", "address": "10.0.0.11/24"}, "vmbr1": {}}
    nodes["pve1"] |= {"address": "10.0.0.11", "network": network}
    guests = {GUEST: _guest(rng, names), 101: {"node": "pve2", "memory": "1G", "disk": "tank:1G"}}
    if rng.random() < 0.3:
        guests[101] |= {"disk": rng.choice(["tank:1G", "fast:1G"]), "replicate": ["pve1"]}
    if "hugepages" in guests[GUEST]:
        guests[101] |= {"memory": "16G", "memory_used": f"{rng.choice([2, 16])}G"}
    release = rng.choice(["8.4", "9.2", "9.2", "9.3"])
    return {"node_defaults": {"release": release}, "nodes": nodes, "storages": storages, "guests": guests}


def _guest(rng, names):
    is_replicated = rng.random() < 0.6
    first = "tank" if is_replicated else rng.choice(["tank", "fast", "thin", "nas"])
    second = rng.choice(["tank:4G", "nas:4G", "nas:8G", "thin:4G,replicate=0", "fast:4G,replicate=0"])
    guest = {"node": "pve1", "memory": "1G", "running": rng.random() < 0.7}
    if rng.random() < 0.7:
        guest |= {"scsi0": f"{first}:4G", "scsi1": second}
        extras = [
            {"pending": {"net0": "virtio=BC:24:11:00:00:09,bridge=vmbr1"}},
            {"pending": {"cores": 2}},
            {"hugepages": "2", "numa": 1, "memory": "20G", "memory_used": "1G"},
            {"snapshots": ["before"]},
        ]
        if rng.random() < 0.4:
            guest |= rng.choice(extras)
    else:
        guest |= {"type": "ct", "rootfs": f"{first}:2G", "mp0": f"{second},mp=/srv"}
    if is_replicated:
        guest["replicate"] = rng.sample(names[1:], rng.randint(1, len(names) - 1))
    if rng.random() < 0.1:
        guest["ha"] = True
    return guest


def _other_nodes(cluster):
    return [name for name in cluster["nodes"] if name != cluster["guests"][GUEST]["node"]]


def _storages(cluster):
    return [name for name, storage in cluster["storages"].items() if "images" in storage.get("content", "")]


def _migrate(rng, cluster):
    options = {"target": rng.choice(_other_nodes(cluster)), "mode": rng.choice(["auto", "auto", "restart"])}
    if rng.random() < 0.3:
        options["target_storage"] = rng.choice(_storages(cluster))
    if rng.random() < 0.3:
        options["guest"] = f"{GUEST}-{GUEST + 1}"
    return "migrate", options


def _move_disk(rng, cluster):
    keys = [key for key in cluster["guests"][GUEST] if key.startswith(("scsi", "virtio", "sata", "rootfs", "mp"))]
    disks = rng.sample(keys, rng.randint(1, len(keys))) if keys else ["scsi0"]
    storage = rng.choice(_storages(cluster))
    return "move_disk", {"disk": disks, "storage": storage, "delete": rng.random() < 0.5, "allow_stop": True}


def _convert(rng, _cluster):
    options = {"disk": "all", "storage": "files", "format": "qcow2", "allow_stop": True}
    return "move_disk", options | {"delete": rng.random() < 0.5}


def _replication_job(rng, cluster):
    others = _other_nodes(cluster)
    if rng.random() < 0.25:
        return "replication_job", {"state": "absent", "cleanup": rng.choice(["full", "keep", "force"])}
    replicas = [cluster["guests"][GUEST]["node"], *rng.sample(others, rng.randint(1, len(others)))]
    return "replication_job", {"replicas": replicas, "wait_for_sync": rng.random() < 0.5}
