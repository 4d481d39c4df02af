# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each command that shuts guests down in turn stops once it has left one off."""

import pytest

from tests.helpers.by_action import action
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

VMIDS = [200, 201, 202, 203]
NO_START = {"fail": "unsupported debian version"}
POOL = {"type": "zfspool", "content": "images,rootdir", "size": "1T"}


@pytest.fixture
def lab():
    cluster = {
        "nodes": ["pve1", "pve2", "pve3"],
        "node_defaults": {"release": 9.1, "upgrade": 9.2},
        "storages": {"old": POOL | {"pool": "old"}, "tank": POOL | {"pool": "tank"}},
        "guests": {vmid: {"node": "pve1", "type": "ct", "disk": "old:1G"} for vmid in VMIDS},
        "faults": [
            {"task": "vzstart", "effect": NO_START},
            {"task": "vzmigrate", "phase": "start", "effect": NO_START},
        ],
    }
    with scratch():
        started = Lab.from_dict(cluster)
        started.advance(60)
        yield started


def migrate(lab, vmid):
    return action(lab, "migrate", guest=str(vmid), target="pve2")


def move_disk(lab, vmid):
    return action(lab, "move_disk", guest=str(vmid), disk="all", storage="tank", allow_stop=True)


def empty_storage(lab):
    wanted = {"zfs_storage_standard": {"tank": {"pool": "tank"}, "old": {"state": "absent", "move_to": "tank"}}}
    return action(lab, "apply", wanted=wanted, allow=["moves", "stops", "removals"])


def place(lab):
    wanted = {"pve_placement": [{"name": "home", "guests": {"vmids": VMIDS}, "nodes": ["pve2"]}]}
    return action(lab, "apply", wanted=wanted, allow=["moves", "stops"])


def upgrade(lab):
    with connected(lab):
        return {"msg": Job(lab, nodes=["pve1"]).run().error}


COMMANDS = {
    "migrate list": lambda lab: action(lab, "migrate", guest=VMIDS, target="pve2"),
    "migrate loop": lambda lab: [migrate(lab, vmid) for vmid in VMIDS][-1],
    "move_disk loop": lambda lab: [move_disk(lab, vmid) for vmid in VMIDS][-1],
    "both in turn": lambda lab: [(move_disk, migrate)[vmid % 2](lab, vmid) for vmid in VMIDS][-1],
    "apply storages": empty_storage,
    "apply placement": place,
    "apply after migrate": lambda lab: [migrate(lab, 200), empty_storage(lab)][-1],
    "drain": lambda lab: action(lab, "drain", node="pve1"),
    "drain_storage": lambda lab: action(
        lab, "drain_storage", storage="old", target="tank", allow_stop=True, parallel=1
    ),
    "upgrade": upgrade,
}


@pytest.mark.parametrize("command", COMMANDS)
def test_at_most_one_ends_off_and_the_error_names_it(lab, command):
    result = COMMANDS[command](lab)
    lab.advance(300)
    off = set(VMIDS) - places(lab).keys()
    assert len(off) == 1, result.get("msg")
    assert f"ct{min(off)}" in result["msg"] and "_left_off" not in str(result)


def test_a_guest_that_runs_again_no_longer_blocks(lab):
    assert move_disk(lab, 200)["failure"]["left_off"]
    assert move_disk(lab, 201)["failure"]["kind"] == "blocked"
    lab.cluster.faults.clear()
    lab.post("/nodes/pve1/lxc/200/status/start")
    lab.advance(30)
    assert move_disk(lab, 201)["changed"]
    lab.post("/nodes/pve1/lxc/200/status/shutdown")
    lab.advance(60)
    assert not migrate(lab, 202).get("failed")
