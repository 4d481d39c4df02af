# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves on LVM-thin, the installer's default. What the checks predict is compared with ``lvs``.

This file comes early, because its drain needs a node without the usual guests.
"""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from tests.acceptance import linux
from tests.acceptance.stage import DISK_GIB, FILES_PATH, NAME
from tests.acceptance.thin_pools import MIB
from tests.acceptance.usual_guests import USUAL

THIN, SMALL, DIRECTORY = (f"{NAME}-test-{name}" for name in ("thin", "small", "directory"))
VM, NEIGHBOUR, STOPPED, CONTAINER = range(9170, 9174)
DISK_MIB = 64
SMALL_MIB = 48
"""A pool for the data of such a disk, but not for its size."""


def about(mib):
    """LVM allocates in chunks, and rounds its percentages."""
    return pytest.approx(mib, abs=1)


@pytest.fixture
def pools(stage):
    """The storage ``THIN`` has room on each node. ``SMALL`` only has it on the first."""
    if stage.thin_pools.group is None:
        pytest.skip("no volume group of the same name has free space on all nodes")
    stage.add_thin_storage(THIN, "test-thin")
    for node in stage.nodes[1:]:
        stage.thin_pools.provide(node, "test-small", SMALL_MIB)
    stage.add_thin_storage(SMALL, "test-small")
    return stage.thin_pools


def create_vm(stage, vmid, name, storage, **options):
    """Its disk has hardly any data, and ``discard``."""
    return stage.create_vm(vmid, name, storage, virtio0=f"{storage}:{DISK_MIB / 1024},discard=on", **options)


def needed_mib(user, finding, module, **options):
    """Return the space that a module misses in check mode."""
    tasks = [
        {f"pve.mobility.{module}": options, "check_mode": True, "register": "result", "ignore_errors": True},
        {"ansible.builtin.copy": {"content": "{{ result.findings | to_json }}", "dest": "findings.json"}},
    ]
    user.run(user.write("findings.yml", [{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    findings = json.loads((user.folder / "findings.json").read_text(encoding="utf-8"))
    (needed,) = (row["evidence"]["needed"] for row in findings if row["id"] == finding)
    return needed / MIB


def is_halted(cluster, place):
    return cluster.get(f"{place}/status/current")["qmpstatus"] != "running"


@pytest.mark.covers("migrate")
def test_a_live_move_is_refused_until_the_pool_has_what_it_allocates(cluster, stage, pools, user, judge):
    source, target = cluster.nodes[:2]
    neighbour = stage.create_vm(NEIGHBOUR, "neighbour", SMALL, node=target)
    stage.start(create_vm(stage, VM, "db", SMALL), neighbour)
    before, allocated = judge.guests(), pools.allocated_mib(target, "test-small")
    command = f"migrate -e guest=db -e target={target}"
    user.grant_for("migrate")
    user.run(command, fails=True)
    assert judge.guests() == before
    assert pools.allocated_mib(target, "test-small") == about(allocated)
    predicted = needed_mib(user, "space", "preflight", scope="move", guest=VM, target=target, fail_on="never")

    pools.extend(target, "test-small", DISK_MIB)
    user.playbook(command)
    assert judge.guests() == before | {VM: replace(before[VM], node=target)}
    assert pools.allocated_mib(target, "test-small") == about(allocated + predicted)
    assert pools.volumes(source, "test-small") == []
    assert not is_halted(cluster, neighbour)


@pytest.mark.covers("migrate")
def test_an_offline_move_stays_thin_and_fits_into_a_pool_that_is_smaller_than_the_disk(
    cluster, stage, pools, user, judge
):
    source, target = cluster.nodes[:2]
    create_vm(stage, STOPPED, "archive", SMALL)
    before, allocated = judge.guests(), pools.allocated_mib(source, "test-small")
    user.playbook(f"migrate -e guest=archive -e target={target}")
    assert judge.guests() == before | {STOPPED: replace(before[STOPPED], node=target)}
    assert pools.allocated_mib(target, "test-small") == about(allocated)
    assert pools.volumes(source, "test-small") == []


@pytest.mark.long
@pytest.mark.covers("evacuate_node")
def test_a_drain_and_its_return_fill_only_the_disks_that_move_live(cluster, stage, pools, user, judge):
    node = cluster.nodes[0]
    stage.remove_guests(*USUAL)
    stage.start(stage.create_linux(VM, "db", THIN))
    disk_mib = 1024 * (linux.DISK_GIB if stage.has_kernel else DISK_GIB)
    of_the_running_vm = pools.allocated_mib(node, "test-thin")
    create_vm(stage, STOPPED, "archive", THIN)
    filled = pools.allocated_mib(node, "test-thin") - of_the_running_vm + disk_mib
    before = judge.guests()
    user.playbook(f"evacuate_node -e node={node}")
    drained = judge.guests()
    assert drained == {vmid: replace(guest, node=drained[vmid].node) for vmid, guest in before.items()}
    assert node not in {guest.node for guest in drained.values()}
    assert pools.volumes(node, "test-thin") == []
    assert sum(pools.allocated_mib(name, "test-thin") for name in cluster.nodes) == about(filled)

    user.playbook(f"evacuate_node -e node={node} -e state=returned")
    assert judge.guests() == before
    assert pools.allocated_mib(node, "test-thin") == about(filled)
    assert [volume for name in cluster.nodes[1:] for volume in pools.volumes(name, "test-thin")] == []


@pytest.mark.covers("migrate")
def test_a_container_restarts_on_the_target_with_thin_volumes(cluster, stage, pools, user, judge):
    source, target = cluster.nodes[:2]
    stage.start(stage.create_container(CONTAINER, "wiki", THIN))
    before, allocated = judge.guests(), pools.allocated_mib(source, "test-thin")
    user.playbook(f"migrate -e guest=wiki -e target={target}")
    assert judge.guests() == before | {CONTAINER: replace(before[CONTAINER], node=target)}
    assert pools.allocated_mib(target, "test-thin") <= allocated + 1
    assert pools.volumes(source, "test-thin") == []


@pytest.mark.covers("move_disk")
def test_move_disk_between_thin_pools_and_a_directory(cluster, stage, pools, user, judge):
    """QEMU sees the holes of a file, but not those of a logical volume."""
    node = cluster.nodes[1]
    cluster.change("POST", "/storage", storage=DIRECTORY, type="dir", path=f"{FILES_PATH}/disks", content="images")
    stage.start(create_vm(stage, VM, "db", THIN, node=node))
    before = judge.guests()

    def move_to(storage):
        user.playbook(f"move_disk -e guest=db -e storage={storage} -e delete=true")
        assert judge.guests() == before | {VM: replace(before[VM], storages={"virtio0": storage})}

    move_to(DIRECTORY)
    assert pools.volumes(node, "test-thin") == []
    move_to(THIN)
    assert pools.allocated_mib(node, "test-thin") == about(0)
    assert cluster.get(f"/nodes/{node}/storage/{DIRECTORY}/content") == []

    user.run(f"move_disk -e guest=db -e storage={SMALL}", fails=True)
    assert judge.guests() == before
    assert pools.volumes(node, "test-small") == []
    predicted = needed_mib(user, "disk-space", "move_disk", guest=VM, disk="virtio0", storage=SMALL)
    pools.extend(node, "test-small", DISK_MIB)
    move_to(SMALL)
    assert pools.allocated_mib(node, "test-small") == about(predicted)
