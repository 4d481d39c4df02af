# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random clusters, each as root and with a token: the token makes no change that root's run does not make.

python -m tests.integration.chaos.tokens RUNS [FIRST_SEED]
"""

import random
import sys
from collections import Counter

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Bug
from ansible_collections.pve.mobility.plugins.module_utils.planning.access import AccessScope, least_grants
from tests.helpers.as_user import ACCOUNT, call, grant
from tests.helpers.client import Lab
from tests.helpers.drift_case import EVERYTHING
from tests.helpers.wire import scratch
from tests.integration.chaos import drift_world as world

NODES = ["pve1", "pve2", "pve3"]
ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "1T"}
STORAGES = {"tank": ZFS | {"pool": "tank/vm"}, "old": ZFS | {"pool": "old/vm"}}
RULES = [{"guests": {"pools": ["shop"]}, "replicas": NODES}, {"replicas": NODES[:2]}]
PINNED = [{"guests": {"pools": ["shop"]}, "nodes": ["pve1"], "strict": True}]
OF_APPLY = ["standards", "replication", "move_disk", "stop", "drain"]


def _apply(**wanted):
    return "apply", {"wanted": wanted, "allow": EVERYTHING}, OF_APPLY


COMMANDS = [
    _apply(zfs_storage_standard={"new": {"pool": "old/vm"}}),
    _apply(zfs_storage_standard={"old": {"state": "absent", "move_to": "tank"}}),
    _apply(zfs_storage_standard={"old": {"pool": "old/vm", "nodes": ["pve3"]}}),
    _apply(replication_rules=RULES),
    ("zfs_storage", {"storage": "old", "state": "absent"}, ["standards"]),
    ("zfs_storage", {"storage": "old", "pool": "old/vm", "nodes": ["pve3"]}, ["standards"]),
    ("replication_policy", {"rules": RULES}, ["replication"]),
    ("drain", {"node": "pve1", "placement": PINNED}, ["drain"]),
    ("migrate", {"guest": "100", "target": "pve2", "placement": PINNED}, ["migrate"]),
    ("drain_storage", {"storage": "old", "targets": ["tank"], "exclude": ["pools=shop"]}, ["drain_storage"]),
]
TOKENS = ("documented", "of 1.1.0", "without a privilege", "with a hidden guest")


def _cluster(seed):
    dice, guests = random.Random(seed), {}
    for vmid in range(100, dice.randint(102, 103)):
        node = dice.choice(NODES[:2])
        guests[vmid] = {"node": node, "memory": "1G", "disk": dice.choice(["tank:1G", "tank:1G", "old:1G"])}
        guests[vmid]["replicate"] = [other for other in NODES if other != node and dice.random() < 0.5]
    if dice.random() < 0.2:
        guests[101]["vmstatestorage"] = "old"
    acl = [{"path": "/storage/old", "who": "ann@pve", "role": "PVEDatastoreUser"}] if dice.random() < 0.2 else []
    lab = Lab.from_dict({"nodes": NODES, "storages": STORAGES, "guests": guests, "users": {"ann@pve": {}}, "acl": acl})
    lab.post("/pools", {"poolid": "shop"})
    lab.put("/pools", {"poolid": "shop", "vms": dice.choice(list(guests))})
    if dice.random() < 0.4:
        lab.put("/pools", {"poolid": "shop", "storage": "old"})
    if dice.random() < 0.2:
        lab.post(
            "/cluster/backup", {"id": "nightly", "all": 1, "schedule": "2:00", "fleecing": "enabled=1,storage=old"}
        )
    lab.advance(15)
    return lab


def _token(lab, features, kind, dice):
    rights = sorted((item.path, name) for item in least_grants(features, AccessScope(), "") for name in item.privileges)
    if kind == "of 1.1.0":
        rights.remove(("/pool", "Pool.Audit"))
    elif kind == "without a privilege":
        rights.remove(dice.choice([right for right in rights if right[1].endswith(".Audit")]))
    token = grant(lab, rights)
    if kind == "with a hidden guest":
        lab.put("/access/acl", {"path": "/vms/100", "users": ACCOUNT, "roles": "NoAccess"})
    return token


def _facts(lab):
    """What a step can take away, read from the lab's own files."""
    rows = lab.get("/storage")
    facts = {("storage", row["storage"], node) for row in rows for node in NODES if node in row.get("nodes", node)}
    for vmid in lab.cluster.fs.vmlist:
        node = world.node_of(lab, vmid)
        jobs = [job for name, job in world.jobs(lab).items() if name.startswith(f"{vmid}-") and "remove_job" not in job]
        disk = lab.cluster.config(lab.cluster.fs.vmlist[vmid]).current["scsi0"]
        facts |= {("node", vmid, node), ("disk", vmid, disk.partition(":")[0])}
        facts |= {("data", vmid, holder) for holder in (node, *(job["target"] for job in jobs))}
    return facts


def _run(lab, module, options, auth):
    before = _facts(lab)
    with scratch():
        outcome = call(lab, module, options, auth)
    assert outcome.result.get("failure", {}).get("kind") != Bug.kind, outcome.said
    return outcome, before - _facts(lab)


def one_run(seed):
    """Yield for each kind of token what its run and root's came to, and what is wrong with that."""
    dice = random.Random(f"token {seed}")
    module, options, features = COMMANDS[seed % len(COMMANDS)]
    root, by_root = _run(_cluster(seed), module, options, "root-token")
    for kind in TOKENS:
        lab = _cluster(seed)
        token, by_token = _run(lab, module, options, _token(lab, features, kind, dice))
        wrong = ""
        if by_token - by_root:
            wrong = f"{module} with a token {kind} took {sorted(by_token - by_root)}; root: {root.result.get('msg')}"
        elif kind == "documented" and token.failed and not root.failed:
            wrong = f"{module} fails only with the documented token: {token.result['msg']}"
        yield f"root {'refused' if root.failed else 'done'}, token {'refused' if token.failed else 'done'}", wrong


def main(runs, first=0):
    outcomes = Counter()
    for seed in range(first, first + runs):
        for outcome, wrong in one_run(seed):
            outcomes["wrong" if wrong else outcome] += 1
            if wrong:
                print(seed, wrong, flush=True)
    print(dict(outcomes))
    return bool(outcomes["wrong"])


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
