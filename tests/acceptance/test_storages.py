# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks move between storages, and storages and networks are set up."""

from __future__ import annotations

from dataclasses import replace
from ipaddress import ip_interface

import pytest

from tests.acceptance.stage import NAME
from tests.acceptance.usual_guests import create_uefi, create_web

OLD, NEW = f"{NAME}-test-old", f"{NAME}-test-new"
VM, CONTAINER, UEFI, TEMPLATE, CLONE = range(9120, 9125)


def moved_to(storage, guests):
    """Return the guests, with all disks of this file's guests on a storage."""
    expected = dict(guests)
    for vmid in guests.keys() & range(VM, CLONE + 1):
        expected[vmid] = replace(guests[vmid], storages=dict.fromkeys(guests[vmid].storages, storage))
    return expected


def rename(user):
    """Export the cluster, rename the old storage in that file, and return the command that applies it."""
    file = user.folder / "renamed.yml"
    file.unlink(missing_ok=True)
    user.grant_for("export")
    user.run(f"export -e dest={file.name}")
    file.write_text(file.read_text("utf-8").replace(OLD, NEW), "utf-8")
    return f"apply -e @{file.name} -e allow=moves,stops,removals"


@pytest.mark.covers("move_disk")
def test_move_disk_copies_the_disks_of_a_running_vm(cluster, stage, user, judge):
    stage.add_storage(OLD, "old")
    stage.start(stage.create_vm(VM, "db", OLD))
    before = judge.guests()
    user.playbook(f"move_disk -e guest=db -e storage={NAME} -e delete=true")
    assert judge.guests() == moved_to(NAME, before)
    assert stage.volumes(cluster.nodes[0], "old") == []


@pytest.mark.covers("move_disk")
@pytest.mark.parametrize("kind", ["container", "cloud-init"])
def test_move_disk_changes_the_storage_id(stage, user, judge, kind):
    """The container has a mount point, the VM cloud-init. Proxmox VE demands more privileges for these keys."""
    stage.add_storage(OLD, "old")
    stage.add_storage(NEW, "old")
    stage.start(
        stage.create_container(CONTAINER, kind, OLD) if kind == "container" else create_web(stage, VM, kind, OLD)
    )
    before = judge.guests()
    user.playbook(f"move_disk -e guest={kind} -e storage={NEW} -e allow_stop=true", "allow_stop")
    assert judge.guests() == moved_to(NEW, before)


@pytest.mark.long
@pytest.mark.covers("apply")
def test_apply_renames_a_storage_with_all_kinds_of_guests(zfs, cluster, stage, user, judge):
    stage.add_storage(OLD, "old")
    stage.start(create_web(stage, VM, "db", OLD), stage.create_container(CONTAINER, "wiki", OLD))
    create_uefi(stage, UEFI, "with-snapshot", OLD)
    template = stage.create_vm(TEMPLATE, "template", OLD)
    cluster.change("POST", f"{template}/template")
    cluster.change("POST", f"{template}/clone", newid=CLONE, name="clone")
    stage.write_marks(CLONE)
    before = judge.guests()
    user.playbook(rename(user), "moves", "stops")
    assert judge.guests() == moved_to(NEW, before)
    assert OLD not in judge.settings()["storages"]


@pytest.mark.covers("apply")
def test_apply_takes_no_storage_from_the_users_of_a_pool(zfs, cluster, stage, user, judge):
    """It may refuse before any change, or put the new storage into the pool."""
    stage.add_storage(OLD, "old")
    cluster.change("PUT", "/pools", poolid=NAME, storage=OLD)
    stage.create_vm(VM, "db", OLD)
    command = rename(user)
    user.grant_for("apply", "moves", "stops")
    before, members = judge.guests() | judge.settings(), judge.members(NAME)
    with user.reorganizing():
        output = user.run(command, fails=None)
    if OLD in judge.settings()["storages"]:
        assert f"pool {NAME}" in " ".join(output.split())
        assert judge.guests() | judge.settings() == before
    else:
        renamed = {NEW if member == OLD else member for member in members}
        assert set(judge.members(NAME)) == renamed, f"the pool {NAME} has lost its storage"


@pytest.mark.covers("drain_storage")
def test_drain_storage(cluster, stage, user, judge):
    stage.add_storage(OLD, "old")
    stage.start(stage.create_vm(VM, "db", OLD), stage.create_container(CONTAINER, "wiki", OLD))
    before = judge.guests()
    user.playbook(f"drain_storage -e storage={OLD} -e targets={NAME} -e allow_stop=true", "allow_stop")
    assert judge.guests() == moved_to(NAME, before)
    assert stage.volumes(cluster.nodes[0], "old") == []


@pytest.mark.covers("role drain_storage")
def test_the_role_drain_storage(stage, user, judge):
    stage.add_storage(OLD, "old")
    stage.create_vm(VM, "db", OLD)
    before = judge.guests()
    user.grant_for("drain_storage")
    user.thrice(user.role("drain_storage", storage=OLD, targets=[NAME], until=None, report=None))
    assert judge.guests() == moved_to(NAME, before)


@pytest.mark.covers("role zfs_storage")
def test_the_role_zfs_storage_creates_datasets_and_a_storage(zfs, cluster, stage, user):
    standard = {NEW: {"pool": f"{stage.dataset}/standard", "sparse": True}}
    user.grant("standards")
    user.thrice(user.role("zfs_storage", standard=standard, nodes=cluster.nodes, move_disks=None, allow_stop=None))
    assert cluster.get(f"/storage/{NEW}")["pool"] == f"{stage.dataset}/standard"
    for node in cluster.nodes:
        assert cluster.get(f"/nodes/{node}/storage/{NEW}/status")["active"]


@pytest.mark.covers("role migration_network")
def test_the_role_migration_network(cluster, stage, user):
    """Most test clusters have only the network of corosync, so that finding is accepted."""
    address = next(
        row.get("cidr") for row in cluster.get(f"/nodes/{cluster.nodes[0]}/network") if row["iface"] == stage.bridge
    )
    if address is None:
        pytest.skip(f"{stage.bridge} has no IPv4 address")
    network, before = str(ip_interface(address).network), cluster.get("/cluster/options")
    options = {"nodes": cluster.nodes, "accept": ["network-corosync"], "min_speed": None, "measure": None}
    user.grant("standards")
    try:
        user.thrice(user.role("migration_network", network=network, **options))
        after = cluster.get("/cluster/options")
        assert after["migration"]["network"] == network
        assert "migration=800000" in after["bwlimit"]
    finally:
        cluster.change("PUT", "/cluster/options", delete="migration,bwlimit")
        for name in before.keys() & {"migration", "bwlimit"}:
            value = before[name]
            text = value if isinstance(value, str) else ",".join(f"{key}={item}" for key, item in value.items())
            cluster.change("PUT", "/cluster/options", **{name: text})
