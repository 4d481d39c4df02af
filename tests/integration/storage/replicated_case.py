# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A replicated guest whose disks move between ZFS pools. ``fast`` sorts before ``tank``, and ``vault`` after it."""

from unittest import mock

import pytest

from tests.helpers.by_token import task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed

POOL = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "2T"}
VM = {"memory": "1G", "disks": {"scsi0": "tank:100G", "scsi1": "tank:100G"}}
CONTAINER = {"type": "ct", "memory": "1G", "disk": "tank:100G", "mp0": "tank:100G,mp=/a"}
WITHOUT_JOBS = {"features": ["move_disk", "stop"], "shells": False}
_LEAST = [("/vms", "VM.Audit"), ("/vms", "VM.Config.Disk"), ("/storage", "Datastore.AllocateSpace")]
BLIND = {"privileges": _LEAST, "shells": False}
ONLY_JOBS = {"privileges": [*_LEAST, ("/vms", "VM.Replicate")], "shells": False}
WITHOUT_POOL = {"features": ["move_disk", "sync"], "shells": False}


def start(guest=VM, schedule="*/1", *, job=None, **more):
    """Return a cluster on 1 Gbit/s, where a first copy takes longer than the move of the next disk."""
    storages = {name: POOL | {"pool": f"{name}/vm"} for name in ("tank", "fast", "vault")}
    cluster = {
        "node_defaults": {"link_speed": "1Gbit"},
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": storages | {"ceph": {"type": "rbd", "pool": "vm", "content": "images,rootdir", "size": "4T"}},
        "guests": {100: {"node": "pve1", "name": "db", **guest}},
        "replication": {"100-0": {"target": "pve2", "schedule": schedule, **(job or {})}},
    }
    lab = Lab.from_dict(cluster | more)
    lab.advance(250)
    return lab


def move(lab, disk="all", storage="fast", **options):
    return task(lab, "move_disk", **{"guest": "100", "disk": [disk], "storage": storage, "delete": True} | options)


def moves(lab, *given, **options):
    result = move(lab, *given, **options)
    assert not result.get("failed"), result["msg"]
    return result


def config(lab):
    return lab.cluster.config(lab.cluster.guest(100)).current


def job(lab):
    (row,) = lab.get(f"/nodes/{lab.cluster.guest(100).node}/replication", node="pve2")
    return row


def assert_job_works(lab):
    """The job runs again, and its target has just the volumes of the guest."""
    began = lab.now
    lab.advance(3600)
    state = job(lab)
    assert (state["fail_count"], state.get("disable")) == (0, None), state
    assert state["last_sync"] > lab.cluster.engine.now - (lab.now - began)
    for storage in ("tank", "fast", "vault"):
        own, copies = (lab.cluster.storages.volumes(storage, node) for node in ("pve1", "pve2"))
        assert {volume.name for volume in own} == {volume.name for volume in copies}


def kill(lab, run, is_due):
    """Run a task that dies before the first request for which ``is_due(method, path)`` holds."""
    send = lab.request

    def die(method, path, *more, **options):
        if is_due(method, path):
            raise Killed
        return send(method, path, *more, **options)

    with mock.patch.object(lab, "request", die), pytest.raises(Killed):
        run()


def watch(lab, look):
    """Return a list that gets the value of a function every few seconds of the lab."""
    seen = []
    lab.cluster.engine.every(3, lambda: seen.append(look()))
    return seen
