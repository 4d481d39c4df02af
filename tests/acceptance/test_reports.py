# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Playbooks that only read. Each must find something that the suite has prepared."""

from __future__ import annotations

import json

import pytest
import yaml

from tests.acceptance.stage import NAME
from tests.acceptance.usual_guests import FILES, UEFI, WEB


@pytest.mark.covers("audit")
def test_audit_with_an_inventory_finds_what_only_a_shell_shows(zfs, cluster, stage, guests, user, judge):
    replica = next(name for name in judge.datasets(cluster.nodes[1], stage.dataset) if f"/vm-{WEB}-disk" in name)
    snapshot = f"{replica}@autosnap_2026-01-01_00:00:00_hourly"
    cluster.run(cluster.nodes[1], "zfs", "snapshot", snapshot)
    try:
        user.playbook("audit -e report=audit.md", repeats=True)
    finally:
        cluster.run(cluster.nodes[1], "zfs", "destroy", snapshot)
    assert "sanoid" in (user.folder / "audit.md").read_text(encoding="utf-8")
    assert judge.guests() == guests


@pytest.mark.covers("replication_audit")
def test_replication_audit_lists_each_job(zfs, cluster, guests, user, judge):
    user.playbook("replication_audit -e output=replication.json", repeats=True)
    output = (user.folder / "replication.json").read_text(encoding="utf-8")
    assert json.loads(output)
    for job in cluster.get("/cluster/replication"):
        assert f'"{job["id"]}"' in output
    assert judge.guests() == guests


@pytest.mark.covers("failover_check")
def test_failover_check_passes_replicas_and_fails_a_guest_without(zfs, cluster, guests, user, judge):
    command = f"failover_check -e node={cluster.nodes[0]} -e rpo=24h"
    output = user.playbook(f"{command} -e guests={WEB},{FILES}")
    assert f"{WEB} web" in output
    assert f"{UEFI} uefi" in user.run(f"{command} -e guests={UEFI}", fails=True)
    assert judge.guests() == guests


@pytest.mark.covers("export", "drift")
def test_an_exported_cluster_drifts_when_it_is_changed(cluster, stage, guests, user, judge):
    user.playbook("export -e dest=cluster.yml")
    exported = yaml.safe_load((user.folder / "cluster.yml").read_text(encoding="utf-8"))
    if stage.dataset:
        assert exported["zfs_storage_standard"][NAME]["pool"] == f"{stage.dataset}/usual"
    user.playbook("drift -e @cluster.yml")
    if stage.dataset is None:
        pytest.skip("no drift was judged: the test changes a storage on ZFS")
    cluster.change("PUT", f"/storage/{NAME}", sparse=0)
    try:
        assert "sparse" in user.run("drift -e @cluster.yml", fails=True)
    finally:
        cluster.change("PUT", f"/storage/{NAME}", sparse=1)
    assert judge.guests() == guests
