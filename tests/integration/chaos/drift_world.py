# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random clusters that have grown for years, what people do to them, and what the lab's own files say of them."""

from __future__ import annotations

import ipaddress
import re

from tests.helpers.client import Lab

SCHEDULES = ("*/15", "*/5", "2/5", "*/30", "22:30", "mon..fri 8..18:00", "hourly")
COMMENTS = ("standby", "{{ 1 / 0 }}", 'say "no": #1', "Büro, 2. Stock", "yes", "{% x", "a\\b")
NETWORKS = ("10.1.0.0/24", "10.2.0.0/24")
_JOB_KEYS = ("schedule", "rate", "comment", "disable", "skip-freeze-fs")


def grown(dice, name="grown"):
    release = dice.choice((9.0, 9.1, 9.2, 9.3))
    nodes = [f"pve{number}" for number in range(1, dice.randint(3, 5) + 1)]
    ports = {f"vmbr{n}": {"address": f"10.{n}.0.<n>/24", "ports": f"eno{n}", "speed": "10Gbit"} for n in range(3)}
    ports |= {f"eno{n}": {"speed": "10Gbit"} for n in range(3)}
    storages = {
        "tank": _zfs(dice, "tank/vm"),
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "10T"},
    }
    # Only its dataset stays, for a storage that is defined later.
    storages["late"] = {"type": "zfspool", "pool": "late/vm", "size": "1T", "encrypted": True}
    if dice.random() < 0.5:
        storages["fast"] = _zfs(dice, "nvme/vm") | {"nodes": nodes[:2]}
    if dice.random() < 0.3:
        storages["off"] = _zfs(dice, "tank/spare") | {"content": "images", "disable": dice.random() < 0.5}
    guests = {vmid: _guest(dice, vmid, nodes, release) for vmid in range(100, dice.randint(106, 112))}
    pinned = [vmid for vmid, row in guests.items() if row.get("ha")][:1]
    rules = {
        f"near{vmid}": {"type": "node-affinity", "resources": [vmid], "nodes": nodes, "strict": True} for vmid in pinned
    }
    for rule in rules.values():
        rule["resources"] = [f"{guests[vmid].get('type', 'vm')}:{vmid}" for vmid in rule["resources"]]
    lab = Lab.from_dict(
        {
            "name": name,
            "node_defaults": {"release": release, "memory": "256G", "address": "10.0.0.<n>", "network": ports},
            "nodes": nodes,
            "datacenter": _datacenter(dice),
            "storages": storages,
            "guests": guests,
            "ha": {"settled": True, "rules": rules},
        }
    )
    lab.delete("/storage/late")
    lab.advance(15)
    return lab


def _some(dice, share, **options):
    return {key.replace("_", "-"): value for key, value in options.items() if dice.random() < share}


def _zfs(dice, pool):
    usual = {"type": "zfspool", "pool": pool, "content": "images,rootdir", "size": "2T"}
    return usual | _some(dice, 0.4, sparse=True, blocksize="32k", bwlimit="migration=900000,move=800000")


def _datacenter(dice):
    # The web interface writes the address of a node.
    migration = {"type": "secure"} | _some(dice, 0.8, network=dice.choice(("10.1.0.1/24", "10.0.0.0/24", *NETWORKS)))
    replication = {"type": "secure", "network": NETWORKS[1]}
    return _some(dice, 0.8, migration=migration) | _some(dice, 0.3, replication=replication, bwlimit="migration=950000")


def _guest(dice, vmid, nodes, release):
    node = dice.choice(nodes)
    row = {"node": node, "name": f"g{vmid}", "memory": "1G", "running": dice.random() < 0.8}
    row |= _some(dice, 0.3, type="ct")
    if dice.random() < 0.35:
        return row | {"disk": "ceph:2G"} | _some(dice, 0.3 * row["running"], ha=True)
    row |= {"disk": {"storage": "tank", "size": "2G", "used": f"{vmid}M"}} | _some(dice, 0.25, snapshots=["before"])
    targets = dice.sample([name for name in nodes if name != node], dice.choice((0, 1, 1, 2, 2)))
    return row | ({"replicate": {target: _job(dice, release) for target in targets}} if targets else {})


def _job(dice, release):
    job = {"schedule": dice.choice(SCHEDULES[:2] * 3 + SCHEDULES)}
    job |= _some(dice, 0.2, rate=dice.choice((50, 12.5)), comment=dice.choice(COMMENTS)) | _some(
        dice, 0.08, disable=True
    )
    return job | _some(dice, 0.2 * (release >= 9.3), skip_freeze_fs=1)


# ---------------------------------------------------------------- the truth


def _sections(lab, file):
    for head, body in re.findall(r"^(\w+: \S+)\n((?:\t.*\n)*)", lab.cluster.fs.read(file) or "", re.MULTILINE):
        yield *head.split(": "), dict(line.strip().partition(" ")[::2] for line in body.splitlines())


def jobs(lab):
    """Return the jobs by ID, without those that are being removed."""
    return {name: values for _kind, name, values in _sections(lab, "replication.cfg") if "remove_job" not in values}


def node_of(lab, vmid):
    return lab.cluster.fs.vmlist[vmid].node


def names(lab):
    configs = {vmid: lab.cluster.config(entry).current for vmid, entry in lab.cluster.fs.vmlist.items()}
    return {vmid: config.get("name") or config["hostname"] for vmid, config in configs.items()}


def pools(lab):
    """Return the dataset of each ZFS storage."""
    return {name: values["pool"] for kind, name, values in _sections(lab, "storage.cfg") if kind == "zfspool"}


def datasets(lab, vmid):
    """Return the datasets that a guest has volumes on."""
    text = lab.cluster.fs.read(lab.cluster.fs.vmlist[vmid].path)
    return {pool for name, pool in pools(lab).items() if f" {name}:" in text}


def replica_sets(lab):
    """Return the nodes that have the data of each replicated guest."""
    found = {}
    for name, values in jobs(lab).items():
        vmid = int(name.partition("-")[0])
        found.setdefault(vmid, {node_of(lab, vmid)}).update({values["target"], values.get("source", values["target"])})
    return found


def note_deletions(lab):
    """Return a list that gets the VMID and the node of each volume that is deleted from now on."""
    deleted, free = [], lab.cluster.storages.free

    def noting(volid, node, *more, **options):
        deleted.append((int(volid.split("-")[1]), node))
        return free(volid, node, *more, **options)

    lab.cluster.storages.free = noting
    return deleted


def settings(lab):
    """Return what a move does not change, and what is no more than a spelling left out."""
    found = {}
    for kind, name, values in _sections(lab, "storage.cfg"):
        own = {key: sorted(value.split(",")) for key, value in values.items() if value != "0" and key != "mountpoint"}
        found[name] = (kind, own | {key: True for key in ("sparse", "disable") if key in own})
    for key, text in re.findall(
        r"^(migration|replication|bwlimit): (.*)", lab.cluster.fs.read("datacenter.cfg") or "", re.MULTILINE
    ):
        for part in text.split(","):
            name, _equals, value = part.rpartition("=")
            value = str(ipaddress.ip_network(value, strict=False)) if name == "network" else value
            found[key, name or "type"] = value
    found.setdefault(("migration", "type"), "secure")
    for name, values in jobs(lab).items():
        vmid = int(name.partition("-")[0])
        nodes, kinds = found.setdefault(vmid, ({node_of(lab, vmid)}, []))
        nodes.add(values["target"])
        values.setdefault("schedule", "*/15")
        kinds.append(sorted((key, values[key] or "1") for key in _JOB_KEYS if values.get(key, "0") != "0"))
        kinds.sort()
    return found


# ---------------------------------------------------------------- what people do


def move(lab, vmid, target):
    entry = lab.cluster.fs.vmlist[vmid]
    live = {"online": 1, "with-local-disks": 1} if entry.type == "qemu" else {"restart": 1}
    options = {"target": target} | (live if lab.cluster.is_running(entry) else {})
    for _attempt in range(5):
        answer = lab.request("POST", f"/nodes/{node_of(lab, vmid)}/{entry.type}/{vmid}/migrate", options)
        if answer.status == 200:
            lab.wait_task(answer.data)
        lab.advance(60)
        if node_of(lab, vmid) == target:
            return
    raise AssertionError(f"the lab did not move {vmid} to {target}: {answer.reason}")


def create_guest(lab, vmid, name, node, *replicas, storage="tank"):
    values = {"vmid": vmid, "name": name, "memory": 512, "scsi0": f"{storage}:1"}
    lab.wait_task(lab.post(f"/nodes/{node}/qemu", values))
    for number, target in enumerate(replicas):
        lab.post("/cluster/replication", {"id": f"{vmid}-{number}", "type": "local", "target": target})
    lab.advance(130 if replicas else 15)


def delete_guest(lab, vmid):
    entry = lab.cluster.fs.vmlist[vmid]
    path = f"/nodes/{entry.node}/{entry.type}/{vmid}"
    for name in [name for name in jobs(lab) if name.startswith(f"{vmid}-")]:
        lab.delete(f"/cluster/replication/{name}")
    if lab.cluster.ha.managed(entry):
        lab.delete(f"/cluster/ha/resources/{vmid}")
        lab.advance(30)
    if lab.cluster.is_running(entry):
        lab.wait_task(lab.post(f"{path}/status/stop"))
    lab.advance(130)
    lab.wait_task(lab.delete(path, {"purge": 1}))
    lab.advance(15)


def on(lab, storage):
    """Return the guests whose configuration names a storage."""
    return [vmid for vmid, entry in lab.cluster.fs.vmlist.items() if f" {storage}:" in lab.cluster.fs.read(entry.path)]


def on_shared_storage(lab):
    """Return the guests that can migrate to any node."""
    return [vmid for vmid in on(lab, "ceph") if not datasets(lab, vmid)]


def legal_move(lab, dice):
    vmid = dice.choice(sorted(lab.cluster.fs.vmlist))
    targets = [job["target"] for name, job in jobs(lab).items() if name.startswith(f"{vmid}-")]
    if vmid in on_shared_storage(lab):
        targets = [name for name in lab.cluster.nodes if name != node_of(lab, vmid)]
    if targets:
        move(lab, vmid, dice.choice(targets))


def change_storage(lab, dice):
    name = dice.choice([name for kind, name, _values in _sections(lab, "storage.cfg") if kind == "zfspool"])
    values = settings(lab)[name][1]
    changes = [{"delete": key} for key in ("sparse", "blocksize", "bwlimit", "disable") if key in values]
    changes += [{"blocksize": "64k"}, {"bwlimit": "restore=5000"}] + [{"sparse": 1}] * ("sparse" not in values)
    if name != "tank":
        changes += [{"nodes": "pve1"}, {"content": "rootdir"}, None]
    if (change := dice.choice(changes)) is None:
        lab.delete(f"/storage/{name}")
    else:
        lab.put(f"/storage/{name}", change)
    return [("storages", name)]


def add_storage(lab, _dice):
    lab.post("/storage", {"storage": "again", "type": "zfspool", "pool": "tank/vm", "content": "images"})
    return [("storages", "again")]


def change_options(lab, dice):
    before = settings(lab)
    network = dice.choice([name for name in NETWORKS if name != before.get(("migration", "network"))])
    changes = [
        {"migration": f"type=secure,network={network}"},
        {"migration": "type=insecure"},
        {"bwlimit": "move=700000"},
    ]
    changes += [{"replication": f"type=insecure,network={NETWORKS[0]}"}, {"delete": "migration,replication,bwlimit"}]
    lab.put("/cluster/options", dice.choice(changes))
    after = settings(lab)
    return [("network", " ".join(key)) for key in {*before, *after} if before.get(key) != after.get(key)]


def change_job(lab, dice):
    if not (present := jobs(lab)):
        return []
    name = dice.choice(sorted(present))
    changes = [{"schedule": "*/7"}, {"rate": 33}, {"comment": "by hand"}, None]
    changes += [{"delete": key} for key in ("rate", "comment", "disable") if key in present[name]]
    changes += [{"disable": 1}] * ("disable" not in present[name])
    if (change := dice.choice(changes)) is None:
        lab.delete(f"/cluster/replication/{name}")
        lab.advance(200)
    else:
        lab.put(f"/cluster/replication/{name}", change)
    return [replicas_of(int(name.partition("-")[0]))]


def add_job(lab, dice):
    if not on(lab, "tank"):
        return []
    vmid = dice.choice(on(lab, "tank"))
    own = [job for name, job in jobs(lab).items() if name.startswith(f"{vmid}-")]
    free = sorted(set(lab.cluster.nodes) - {node_of(lab, vmid), *(job["target"] for job in own)})
    # A copy is only removed for another one that is kept up to date.
    if not free or any("disable" in job for job in own):
        return []
    lab.post("/cluster/replication", {"id": f"{vmid}-7", "type": "local", "target": dice.choice(free)})
    lab.advance(dice.choice((0, 200)))
    return [replicas_of(vmid)]


def replicas_of(vmid):
    return "replicas", f"{vmid} g{vmid}"


CHANGES = (change_storage, add_storage, change_options, change_job, add_job)
