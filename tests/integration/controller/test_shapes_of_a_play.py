# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each role in each shape of a play: which nodes change."""

import re

import pytest

from tests.helpers.harness import running_lab
from tests.helpers.uneven import DOMAIN
from tests.integration.api.site import Site

pytestmark = pytest.mark.own_lab

NODES = ["pve1", "pve2", "pve3"]
CLUSTER = {
    "node_defaults": {"updates": {"pve-manager": "9.2.12"}},
    "nodes": NODES,
    "others": {"backup1": {"pools": {"vault": "1T"}}},
    "storages": {name: {"type": "zfspool", "pool": name} for name in ("old", "tank")},
    "guests": {
        vmid: {"node": node, "memory": "1G", "disk": "old:1G", "running": False} for vmid, node in enumerate(NODES, 101)
    },
}
SHAPES = {
    # The keywords of the play and of the role, and the arguments.
    "localhost": ({"hosts": "localhost"}, {}, ""),
    "one node": ({"hosts": f"pve2{DOMAIN}"}, {}, ""),
    "all nodes": ({}, {}, ""),
    "serial": ({"hosts": f"pve1{DOMAIN},pve3{DOMAIN}", "serial": 1}, {}, ""),
    "limit": ({}, {}, f"--limit pve2{DOMAIN}"),
    "run_once": ({"hosts": f"pve2{DOMAIN}"}, {"run_once": True}, ""),
    "when": ({}, {"when": "inventory_hostname == ansible_play_hosts[0]"}, ""),
}
NEW = {"new": {"pool": "tank/new"}}
RETIRED = {"tank": {"pool": "tank"}, "old": {"state": "absent", "move_to": "tank"}}
VARIABLES = {
    "rolling_upgrade": {"auto": True},
    "drain_storage": {"storage": "old", "targets": ["tank"]},
    "zfs_storage": {"standard": NEW, "create_datasets": True},
    "zfs_storage/move": {"standard": RETIRED, "move_disks": True},
    "migration_network": {"network": "10.0.0.0/24", "measure": True, "fail_on": "never"},
    "offsite_copies": {"guests": {"vmids": [101, 102, 103]}, "host": "backup1", "dataset": "vault/offsite"},
    "drain_node": {"name": "pve3"},
    "replication": {"rules": [{"guests": [103], "replicas": ["pve2", "pve3"]}]},
    "api_access": {"features": ["audit"], "secret_file": "secret"},
}
TABLE = {
    # By the shapes above. A "!" says that the play fails, and "-" that no node changes.
    "rolling_upgrade": "  123  2   123  13   2   123  1",
    "drain_storage": "    123  2   123  13   2   123  1",
    "zfs_storage": "      123  2   123  13   2   123  1",
    "zfs_storage/move": " 123  -!  123  -!   -!  123  -!",
    "migration_network": "123  2   123  13   -   123  1",
    # Its tasks run on each node, and it fails for a guest that it could not copy.
    "offsite_copies": "   -!   2!  123  1!   2!  2!   1!",
    # Their variables name the node or the guest.
    "drain_node": "       3    3   3    3    3   3    3",
    "replication": "      3    3   3    3    3   3    3",
    "api_access": "       -    -   -    -    -   -    -",
}
ON_MAIN_PATH = [(role, "one node") for role in ("zfs_storage", "migration_network", "drain_node", "replication")]


def has_changed(role, lab, said, node):
    vmid = 101 + NODES.index(node)
    match role:
        case "rolling_upgrade":
            return lab.api(f"/nodes/{node}/version")["version"] == "9.2.12"
        case "zfs_storage":
            return "tank/new" in [row["pool"] for row in lab.api(f"/nodes/{node}/scan/zfs")]
        case "migration_network":
            return bool(re.search(rf"ok: .*item={node} to pve", said))
        case "offsite_copies":
            jobs = lab.control("POST", "/shell", {"node": node, "argv": ["cat", "/etc/cron.d/pve-zsync"]})
            return f"--source {vmid}" in jobs["output"]
    if vmid not in [row["vmid"] for row in lab.api(f"/nodes/{node}/qemu")]:
        return True
    is_replicated = vmid in [job["guest"] for job in lab.api("/cluster/replication")]
    return is_replicated or not lab.api(f"/nodes/{node}/qemu/{vmid}/config")["scsi0"].startswith("old:")


@pytest.mark.parametrize(
    ("role", "shape", "expected"),
    [
        pytest.param(role, shape, cell, marks=[pytest.mark.main_path] if (role, shape) in ON_MAIN_PATH else [])
        for role, row in TABLE.items()
        for shape, cell in zip(SHAPES, row.split(), strict=True)
    ],
)
def test_which_nodes_change(tmp_path, role, shape, expected):
    changed, said = run_role(tmp_path, role, CLUSTER, SHAPES[shape])
    assert changed == expected, said.text


def run_role(tmp_path, role, cluster, shape):
    """Return the outcome as TABLE has it, and what the play has printed."""
    of_play, of_role, words = shape
    name = role.partition("/")[0]
    variables = {f"{name}_{option}": value for option, value in VARIABLES[role].items()}
    roles = [{"role": f"pve.mobility.{name}", **of_role}]
    play = {"hosts": "pve_nodes", "gather_facts": False, "vars": variables, "roles": roles} | of_play
    with running_lab(cluster, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        environment = {"XDG_STATE_HOME": str(tmp_path)}
        said = site.run(site.write("play.yml", [play]), *words.split(), others=site.others, environment=environment)
        changed = "".join(node[-1] for node in NODES if has_changed(role, lab, said.text, node))
    return (changed or "-") + ("!" if said.code else ""), said


NAS = {"type": "nfs", "server": "10.0.0.5", "export": "/old", "content": "images"}
SHARED = CLUSTER | {"storages": {"old": NAS, "tank": NAS | {"export": "/new"}}}


@pytest.mark.parametrize(
    ("role", "cluster", "of_play", "words", "expected"),
    [
        pytest.param("zfs_storage", CLUSTER, {"hosts": "pve_nodes[0]"}, "", "1!", marks=pytest.mark.main_path),
        ("zfs_storage", CLUSTER, {"serial": 1}, "", "123"),
        ("drain_storage", CLUSTER, {"hosts": "{{ groups.pve_nodes[0] }}"}, "", "1!"),
        ("drain_storage", SHARED, {"hosts": f"pve2{DOMAIN}"}, "", "2!"),
        ("drain_storage", SHARED, {"serial": 1}, "", "123"),
        ("drain_storage", SHARED, {}, f"--limit pve1{DOMAIN}", "1"),
    ],
)
def test_only_a_node_that_is_left_out_on_purpose_or_comes_later_is_excused(
    tmp_path, role, cluster, of_play, words, expected
):
    changed, said = run_role(tmp_path, role, cluster, (of_play, {}, words))
    assert changed == expected, said.text
