# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests come from other hypervisors, and leave for other clusters."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.acceptance.stage import FILES, FILES_PATH, NAME, Stage
from tests.acceptance.user import User

VM = 9140
JOB = f"{NAME}-test"


@pytest.mark.covers("import_wave")
def test_import_wave_imports_an_image(cluster, stage, user, judge):
    """The VM is not started: it would have no guest agent to prove its boot."""
    node = cluster.nodes[0]
    stage.write_mark(node, f"{FILES_PATH}/import/old.raw", "imported")
    before = judge.guests()
    file = user.write("wave.yml", {"vms": [{"source": f"{FILES}:import/old.raw", "name": "old", "vmid": VM}]})
    options = f"-e storage={NAME} -e networks={stage.bridge} -e node={node} -e start=false"
    user.playbook(f"import_wave -e @{file} {options}")
    after = judge.guests()
    assert list(after.pop(VM).marks.values()) == ["imported"]
    assert after == before


@pytest.fixture
def remote(site):
    """The stage of the second cluster, with a storage."""
    if site.remote is None:
        pytest.skip("the inventory has no second cluster in the group acceptance_remote")
    remote = Stage(site.remote)
    if not remote.has_local_storage:
        pytest.skip("the second cluster has no ZFS pool and no volume group with free space on all nodes")
    remote.clear()
    remote.add_storage(NAME, "usual")
    yield remote
    remote.clear()


@pytest.mark.covers("remote_migrate")
def test_remote_migrate_moves_a_running_vm_to_another_cluster(site, stage, remote, user, judge, tmp_path):
    place = stage.create_linux(VM, "leaving", NAME)
    stage.add_firewall(place)
    stage.add_backup_job(VM, job=JOB)
    stage.start(place)
    before, members = judge.guests(), judge.members(NAME)
    receiver = User(site.remote, site.inventory, tmp_path, user.collections)
    with receiver.account():
        receiver.grant("remote_target", "remote_backup")
        token = receiver.token()
        variables = {f"pve_api_{key}": token[f"PROXMOX_{key.upper()}"] for key in ("user", "token_id", "token_secret")}
        overlay = user.write("receiver.yml", {"all": {"hosts": {site.remote_host: variables}}})
        options = f"-e target_cluster={site.remote_host} -e target_bridge={remote.bridge} -e delete=true"
        with user.reorganizing():
            user.playbook(f"remote_migrate -i {overlay} -e guests={VM} {options}", "backup jobs")
    left, arrived = before.pop(VM), remote.judge.guests()[VM]
    assert judge.guests() == before
    assert arrived == replace(left, node=arrived.node)
    assert judge.members(NAME) == [member for member in members if member != str(VM)]
    assert remote.judge.members(NAME) == [str(VM)]
    assert remote.judge.organization()["backups"][JOB]["vmid"] == [str(VM)]
