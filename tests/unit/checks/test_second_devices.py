# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A check finds its fault on the second disk or network card too, while the first is in order."""

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.network.interfaces import Interface, NetworkEvidence

from .fixtures import Fixture
from .made import CEPH, GIB, LOCAL, NFS, NODES, STORAGES, TANK, TWO_OF_EACH, move, status

BRIDGE = Interface("vmbr0", "bridge", True, ports=("eno1",), vlan_aware=True, vids=((2, 100),))
SECOND_BRIDGE = Interface("vmbr1", "bridge", True, ports=("eno2",))
NODE_FACTS = (
    NodeFacts("pve1", interfaces=(replace(BRIDGE, vids=((2, 4094),)), SECOND_BRIDGE)),
    NodeFacts("pve2", interfaces=(BRIDGE,), network=NetworkEvidence(from_kernel=True)),
)
ON_TANK = "tank:vm-104-disk-1,size=32G"
BOTH_ON_TANK = {"scsi0": "tank:vm-104-disk-0,size=32G", "scsi1": ON_TANK}
TANK_ONLY_HERE = (LOCAL, replace(TANK, nodes=frozenset({"pve1"})), CEPH, NFS)


def card(options):
    return move(config=TWO_OF_EACH | {"net1": f"virtio=BC:24:11:00:00:03,{options}"}, state={"node_facts": NODE_FACTS})


def disks(lines, *, with_local_disks=True, **state):
    return move(config=TWO_OF_EACH | lines, state=state, with_local_disks=with_local_disks)


def with_free_space(gib):
    places = [(storage.id, node.name) for storage in STORAGES for node in NODES]
    return tuple(status(*place, avail=gib * GIB) for place in places)


FIXTURES = [
    Fixture("bridge-missing", lambda: card("bridge=vmbr1"), lambda: card("bridge=vmbr0")),
    Fixture("vlan-missing", lambda: card("bridge=vmbr0,tag=200"), lambda: card("bridge=vmbr0,tag=20")),
    Fixture(
        "storage-not-on-target",
        lambda: disks({"scsi1": ON_TANK}, storages=TANK_ONLY_HERE),
        lambda: disks({}, storages=TANK_ONLY_HERE),
    ),
    Fixture(
        "local-disk",
        lambda: disks({"scsi1": ON_TANK}, with_local_disks=False),
        lambda: disks({}, with_local_disks=False),
    ),
    # Each disk would fit by itself.
    Fixture(
        "space-unsure",
        lambda: disks(BOTH_ON_TANK, storage_status=with_free_space(50)),
        lambda: disks({"scsi1": ON_TANK}, storage_status=with_free_space(50)),
    ),
]
