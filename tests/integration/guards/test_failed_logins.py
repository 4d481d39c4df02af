# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A login that fails is not the same as no shell."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable
from tests.helpers import by_token
from tests.helpers.by_token import fails, sh, succeeds
from tests.helpers.client import Lab
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

pytestmark = pytest.mark.always


@pytest.fixture
def lab():
    storages = {
        "tank": {"type": "zfspool", "pool": "tank", "sparse": True},
        "safe": {"type": "zfspool", "pool": "safe", "sparse": True, "encrypted": True},
    }
    guests = {
        100: {"node": "pve1", "memory": "1G", "disk": "tank:1G"},
        101: {"node": "pve3", "memory": "1G", "disk": "safe:1G", "running": False},
    }
    with scratch():
        yield Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests})


def fail_logins(monkeypatch, **times):
    """:param times: how many logins to each node fail."""

    def log_in(cluster, name):
        if times.get(name, 0) > 0:
            times[name] -= 1
            raise NodeUnreachable(f"{name} cannot be reached by SSH (Connection refused).")
        return LabHost(cluster, name)

    monkeypatch.setattr(by_token, "LabHost", log_in)


@pytest.mark.parametrize(
    ("module", "options"),
    [("migrate", {"target": "pve2"}), ("move_disk", {"disk": "all", "storage": "safe", "delete": True})],
)
def test_nothing_is_deleted_from_a_node_whose_login_fails(lab, monkeypatch, module, options):
    fail_logins(monkeypatch, pve1=99)
    assert "accept=zfs-snapshots-unknown" in fails(lab, module, guest="100", **options)
    assert lab.cluster.storages.find("tank:vm-100-disk-0", "pve1")


def test_a_login_is_tried_twice(lab, monkeypatch):
    sh(lab, "pve1", "zfs snapshot tank/vm-100-disk-0@autosnap_2026-01-01_00:00:00_daily")
    fail_logins(monkeypatch, pve1=1)
    assert "zfs-snapshots-lost" in fails(lab, "migrate", guest="100", target="pve2")


def test_a_play_that_can_log_in_nowhere_goes_on(lab, monkeypatch):
    fail_logins(monkeypatch, pve1=99, pve2=99, pve3=99)
    assert succeeds(lab, "migrate", guest="100", target="pve2")["changed"]


def test_that_doubt_shuts_no_vm_down(lab, monkeypatch):
    process = lab.cluster.nodes["pve1"].running[100]
    fail_logins(monkeypatch, pve1=99)
    assert "zfs-snapshots-unknown" in fails(lab, "drain", node="pve1", pinned="auto")
    assert lab.cluster.nodes["pve1"].running[100] is process


def test_an_encrypted_disk_does_not_go_where_nobody_can_look(lab, monkeypatch):
    fail_logins(monkeypatch, pve2=99)
    assert "accept=disk-encryption-unknown" in fails(lab, "migrate", guest="101", target="pve2")
    assert succeeds(lab, "migrate", guest="101", target="pve1")["changed"]


@pytest.mark.parametrize(
    ("module", "options", "finding"),
    [
        ("migrate", {"target": "pve2", "target_storage": "tank"}, "disk-encryption-unknown"),
        ("move_disk", {"disk": "all", "storage": "tank"}, "disk-encryption-unknown"),
    ],
)
def test_no_disk_is_stored_in_clear_text_because_the_login_to_its_node_fails(
    lab, monkeypatch, module, options, finding
):
    fail_logins(monkeypatch, pve3=99)
    assert f"accept={finding}" in fails(lab, module, guest="101", **options)
    assert lab.cluster.storages.find("safe:vm-101-disk-0", "pve3")


def test_a_new_job_from_such_a_node_needs_a_target_that_encrypts(lab, monkeypatch):
    fail_logins(monkeypatch, pve1=99)
    assert "accept=replica-decrypted" in fails(lab, "replication_job", guest="100", target="pve2")
    fail_logins(monkeypatch, pve3=99)
    assert succeeds(lab, "replication_job", guest="101", target="pve2")["created"]


def test_an_upgrade_stays_open_while_a_failed_login_keeps_a_guest_away(monkeypatch):
    nodes = {"pve1": {"release": "9.1", "upgrade": "9.2"}, "pve2": {"release": "9.2"}, "pve3": {"release": "9.2"}}
    lab = Lab.from_dict({"nodes": nodes, "guests": {100: {"node": "pve1", "memory": "1G", "disk": "local-zfs:2G"}}})
    lab.advance(240)
    run = LabHost.run

    def only_on_pve1(host, *commands):
        if host.name != "pve1":
            raise NodeUnreachable(f"{host.name} cannot be reached by SSH (Connection refused).")
        return run(host, *commands)

    with scratch(), connected(lab):
        with monkeypatch.context() as patch:
            patch.setattr(LabHost, "run", only_on_pve1)
            assert "cannot return to pve1 yet" in Job(lab, nodes=["pve1"], homing="end").run().error
        Job(lab, nodes=["pve1"], homing="end").succeed()
    assert lab.cluster.guest(100).node == "pve1"
