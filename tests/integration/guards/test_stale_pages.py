# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No container starts from a replica on a node that still caches its files."""

import pytest

from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, LabSession
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import scratch
from tests.integration.advice import typed_what_the_census_says, variables_of

__all__ = ["typed_what_the_census_says"]
pytestmark = pytest.mark.always
RULE = {"type": "node-affinity", "resources": ["ct:200"], "nodes": ["pve1", "pve2"], "strict": True}


class Cache(set):
    """Counts the starts of containers whose pages are still there."""

    stale_starts = 0

    def add(self, vmid):
        self.stale_starts += vmid in self
        super().add(vmid)


@pytest.fixture(autouse=True)
def _own_files():
    with scratch():
        yield


def lab_with_container(*, ha=False):
    container = {"node": "pve1", "type": "lxc", "memory": "1G", "disk": "tank:1G", "replicate": ["pve2"], "ha": ha}
    cluster = {
        "node_defaults": {"release": "9.3"},
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": {"tank": {"type": "zfspool", "pool": "tank", "sparse": True}},
        "guests": {200: container},
    }
    lab = Lab.from_dict(cluster | ({"ha": {"rules": {"with-data": RULE}}} if ha else {}))
    for node in lab.cluster.nodes.values():
        node.cached = Cache(node.cached)
    lab.advance(60)
    return lab


def stale_starts(lab):
    return sum(node.cached.stale_starts for node in lab.cluster.nodes.values())


@pytest.mark.parametrize("ha", [False, True])
def test_the_target_drops_its_pages_before_a_return(ha):
    lab = lab_with_container(ha=ha)
    succeeds(lab, "migrate", guest="200", target="pve2", shells=False)
    lab.advance(60)
    succeeds(lab, "migrate", guest="200", target="pve1")
    assert lab.cluster.guest(200).node == "pve1" and not stale_starts(lab)


def test_the_node_that_a_container_has_left_is_ready_for_a_failover():
    lab = lab_with_container(ha=True)
    succeeds(lab, "migrate", guest="200", target="pve2")
    assert 200 not in lab.cluster.nodes["pve1"].cached


@pytest.mark.parametrize("check", [False, True])
def test_without_a_shell_only_the_return_is_refused(check):
    lab = lab_with_container()
    succeeds(lab, "migrate", guest="200", target="pve2", shells=False)
    lab.advance(60)
    assert "accept=zfs-stale-pages" in fails(lab, "migrate", guest="200", target="pve1", shells=False, check=check)
    assert lab.cluster.guest(200).node == "pve2"
    succeeds(lab, "migrate", guest="200", target="pve1", shells=False, accept=["zfs-stale-pages"])
    assert stale_starts(lab) == 1


def test_a_drain_says_what_its_return_will_need():
    lab = lab_with_container()
    drained = succeeds(lab, "drain", node="pve1", shells=False)
    assert "their return will need SSH to pve1" in str(drained["findings"])
    lab.advance(60)
    succeeds(lab, "drain", node="pve1", state="returned")
    assert lab.cluster.guest(200).node == "pve1" and not stale_starts(lab)


def test_maintenance_mode_ends_with_a_shell_or_with_consent():
    lab = lab_with_container(ha=True)
    succeeds(lab, "node_maintenance", node="pve1", shells=False)
    lab.advance(60)
    assert "zfs-stale-pages" in fails(lab, "node_maintenance", node="pve1", state="inactive", shells=False)
    succeeds(
        lab, "node_maintenance", node="pve1", state="inactive", shells=False, check=True, accept=["zfs-stale-pages"]
    )
    own = {"host": LabHost(lab.cluster, "pve1")}
    succeeds(lab, "node_maintenance", node="pve1", state="inactive", shells=False, of_action=own)
    assert lab.cluster.guest(200).node == "pve1" and not stale_starts(lab)
    assert 200 not in lab.cluster.nodes["pve2"].cached


@pytest.mark.parametrize("path", ["tasks", "status"])
def test_a_node_whose_past_cannot_be_read_may_have_stale_pages(path):
    lab = lab_with_container()
    succeeds(lab, "migrate", guest="200", target="pve2", shells=False)
    lab.advance(60)
    lab.cluster.faults.add({"match": {"path": f"^/nodes/pve1/{path}$"}, "effect": {"status": 500, "reason": "timeout"}})
    assert "zfs-stale-pages" in fails(lab, "migrate", guest="200", target="pve1", shells=False)
    assert not stale_starts(lab)


def test_a_return_that_leaves_a_container_away_fails():
    lab, token = lab_with_container(), {"node": "pve1", "shells": False}
    succeeds(lab, "drain", **token)
    (left,) = succeeds(lab, "drain", state="returned", check=True, **token)["left"]
    assert left["why"] in fails(lab, "drain", state="returned", **token) and "accept=zfs-stale-pages" in left["why"]
    succeeds(lab, "drain", state="returned", accept=["zfs-stale-pages"], **token)
    assert lab.cluster.guest(200).node == "pve1"


@pytest.mark.parametrize("ha", [False, True])
def test_follow_makes_the_drop_of_a_migration_in_the_background(ha):
    lab = lab_with_container(ha=ha)
    started = succeeds(lab, "migrate", guest="200", target="pve2", wait=False, features=["migrate"])
    succeeds(lab, "follow", guests=[started["follow"]], features=["migrate"])
    assert lab.cluster.guest(200).node == "pve2" and 200 not in lab.cluster.nodes["pve1"].cached
    assert not succeeds(lab, "status_info")["left_behind"]


def test_status_names_a_drop_that_nobody_has_made_and_its_command_makes_it():
    lab = lab_with_container(ha=True)
    succeeds(lab, "migrate", guest="200", target="pve2", wait=False)
    lab.advance(600)
    assert "cache of pve1" in str(succeeds(lab, "follow", guests=["200"], shells=False)["warnings"])
    (owed,) = succeeds(lab, "status_info")["left_behind"]
    assert 200 in lab.cluster.nodes["pve1"].cached
    succeeds(lab, "migrate", **variables_of(owed["remedy"], "migrate"))
    assert 200 not in lab.cluster.nodes["pve1"].cached and not succeeds(lab, "status_info")["left_behind"]


@pytest.mark.parametrize("has_booted", [False, True])
def test_a_node_that_has_forgotten_tasks_since_its_boot_may_have_stale_pages(has_booted):
    lab = lab_with_container()
    node = lab.cluster.nodes["pve2"]
    for _number in range(400):
        lab.cluster.tasks.fork_worker(node, "vncshell", "", "root@pam", lambda _task: (yield lab.engine.sleep(1)))
    lab.advance(60)
    if has_booted:
        lab.cluster.power_off(node)
        lab.advance(30)
        lab.cluster.power_on(node, 45)
        lab.advance(180)
    result = task(lab, "migrate", guest="200", target="pve2", shells=False)
    assert ("zfs-stale-pages" in result.get("msg", "")) is not has_booted


@pytest.mark.parametrize(
    ("module", "options"),
    [("migrate", {"guest": "200", "target": "pve2"}), ("drain", {"node": "pve1", "take_over": True})],
)
def test_another_controller_makes_the_drop_of_a_killed_run(monkeypatch, module, options):
    lab, post = lab_with_container(ha=True), LabSession.post

    def die_after_request(session, path, *params, **more):
        answer = post(session, path, *params, **more)
        if path.endswith(("/migrate", "/relocate")):
            raise Killed
        return answer

    with scratch(), monkeypatch.context() as patch, pytest.raises(Killed):
        patch.setattr(LabSession, "post", die_after_request)
        task(lab, module, **options)
    lab.advance(900)
    assert lab.cluster.guest(200).node == "pve2" and 200 in lab.cluster.nodes["pve1"].cached
    succeeds(lab, module, **options)
    assert 200 not in lab.cluster.nodes["pve1"].cached
