# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``preflight`` passes, ``migrate`` does; and a refusal comes first, with all its causes."""

import re

import pytest

from tests.helpers.by_action import action
from tests.helpers.by_token import audit, sh, succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.witness.judge import guest_tasks
from tools.area import CHECKOUT

VM = {"node": "pve1", "disk": "shared:2G"}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def stage(guests, release=9.1, **more):
    nodes = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"release": release, "memory": "16G"}}
    lab = Lab.from_dict({**nodes, "guests": guests, **more})
    lab.advance(240)
    return lab


def ids(result, severity="block"):
    return {found["id"] for found in result["findings"] if found["severity"] == severity}


def all_three(lab, **options):
    checked = [action(lab, "preflight", **options), action(lab, "migrate", check=True, **options)]
    return [*checked, action(lab, "migrate", **options)]


def migrations(lab):
    return guest_tasks(lab.cluster, "qmigrate", "vzmigrate")


def preferring(nodes, release=9.1, guest=None, **ha):
    container = {**VM, "type": "ct", **(guest or {})}
    if release < 9:
        return stage({200: container | {"ha": {"group": "home"}}}, release, ha={"groups": {"home": {"nodes": nodes}}})
    rule = {"type": "node-affinity", "resources": ["ct:200"], "nodes": nodes}
    return stage({200: container | {"ha": ha or True}}, release, ha={"rules": {"home": rule}})


@pytest.mark.main_path
@pytest.mark.parametrize("release", [8.4, 9.1])
@pytest.mark.parametrize("nodes", [["pve1:2", "pve2:1"], ["pve1"]])
def test_a_migration_that_ha_would_undo_is_blocked(release, nodes):
    lab = preferring(nodes, release)
    for result in all_three(lab, guest=200, target="pve2"):
        assert (result["failure"]["kind"], ids(result)) == ("blocked", {"ha-preferred-node"})
    assert not migrations(lab)


@pytest.mark.parametrize(
    ("nodes", "settings", "end"),
    [
        (["pve1:2", "pve2:1", "pve3:2"], {}, "pve3"),
        (["pve1"], {"failback": 0}, "pve2"),
        (["pve1"], {"state": "stopped", "guest": {"running": False}}, "pve2"),
    ],
)
def test_a_target_on_which_the_guest_stays_is_taken(nodes, settings, end):
    lab = preferring(nodes, **settings)
    foretold, checked, done = all_three(lab, guest=200, target=["pve2", "pve3"])
    lab.advance(300)
    assert foretold["moves"][0]["target"] == checked["target"] == done["node"] == lab.cluster.guest(200).node == end


def test_a_preferred_node_in_maintenance_mode_pulls_nothing_back():
    lab = preferring(["pve1:2", "pve2:1", "pve3:1"])
    sh(lab, "pve1", "ha-manager crm-command node-maintenance enable pve1")
    lab.advance(300)
    (other,) = {"pve2", "pve3"} - {lab.cluster.guest(200).node}
    assert not any(result.get("failed") for result in all_three(lab, guest=200, target=other))


@pytest.mark.main_path
@pytest.mark.parametrize("guest", [100, 101, 200, [100, 101, 200]], ids=str)
def test_preflight_of_an_offline_migration_only_warns_that_the_guest_still_runs(guest):
    lab = stage({100: {**VM, "ha": True}, 101: {**VM, "disk": "local-zfs:2G"}, 200: {**VM, "type": "ct"}})
    foretold, checked, done = all_three(lab, guest=guest, target="pve2", mode="offline")
    assert not foretold.get("failed") and ids(foretold, "warn") == {"option-refused"}
    assert checked["failed"] and done["failed"] and not migrations(lab)


@pytest.mark.parametrize(
    ("options", "kind"),
    [
        ({"guest": 100, "target_storage": "shared"}, "unsupported"),
        ({"guest": 100, "with_local_disks": False}, "unsupported"),
        ({"guest": 101, "mode": "restart", "features": ["migrate"]}, "permission"),
    ],
)
def test_preflight_blocks_the_options_that_migrate_refuses(options, kind):
    lab = stage({100: {**VM, "disk": "local-zfs:2G", "ha": True}, 101: VM})
    results = all_three(lab, target="pve2", **options)
    assert [result["failure"]["kind"] for result in results] == ["blocked", kind, kind]
    assert ids(results[0]) == {"option-refused"}


def test_an_account_that_only_reads_checks_for_another_one():
    assert action(stage({100: VM}), "preflight", guest=100, target="pve2", mode="restart", features=["audit"])["ok"]


@pytest.mark.parametrize(("options", "kind"), [({"bwlimit": "80M"}, "unsupported"), ({"mode": "online"}, "invalid")])
def test_no_guest_moves_if_an_option_fails_for_one(options, kind):
    lab = stage({100: VM, 200: {**VM, "type": "ct", "ha": True}})
    result = action(lab, "migrate", guest="all", target="pve2", **options)
    assert (result["failure"]["kind"], result["guests"][1]["failure"]["kind"]) == ("task_failed", kind)
    assert not migrations(lab) and not result["changed"]


def test_several_guests_are_counted_together():
    big = {**VM, "memory": "10G", "memory_used": "10G"}
    lab = stage({100: big, 101: big | {"node": "pve3"}})
    assert action(lab, "preflight", guest=101, target="pve2")["ok"]
    assert [ids(result) for result in all_three(lab, guest="100-101", target="pve2")] == [{"memory"}] * 3


def test_rivals_of_one_list_do_not_share_a_target():
    rule = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "negative"}
    lab = stage({100: {**VM, "ha": True}, 101: {**VM, "ha": True, "node": "pve3"}}, ha={"rules": {"apart": rule}})
    assert [ids(result) for result in all_three(lab, guest=[100, 101], target="pve2")] == [{"ha-rule"}] * 3


@pytest.mark.many_cases
def test_all_know_the_link_and_preflight_reports_what_it_assumes():
    lab = Lab.from_file(CHECKOUT / "docs" / "labs" / "installer.yml")
    lab.advance(240)
    options = {"guest": "mail", "target": "pve3"}
    saved = action(lab, "cluster_info", subset=["all"])
    for blind in (action(lab, "preflight", facts=saved, **options), action(lab, "preflight", shells=False, **options)):
        assert blind["ok"] and "link_mbit" in blind["not_checked"][0]
    of_node = action(lab, "preflight", node="pve2")
    assert "room for corosync" in str(of_node["moves"]) and of_node["not_checked"] == []
    assert all("corosync-flooded" in ids(result, "info") for result in all_three(lab, **options))


def test_preflight_of_the_cluster_only_asks_for_ssh_if_its_caller_has_tried_it():
    lab = Lab.from_file(CHECKOUT / "docs" / "labs" / "installer.yml")
    [alone] = action(lab, "preflight", fail_on="never")["not_checked"]
    [in_audit] = action(lab, "preflight", fail_on="never", host_facts=[])["not_checked"]
    assert "run the playbook audit" in alone and "SSH" not in alone
    assert "needs SSH" in in_audit


def test_a_job_without_disks_is_no_replica_and_its_removal_frees_the_vm():
    lab = stage({100: {**VM, "disk": "local-zfs:2G", "replicate": ["pve2"]}})
    assert "replica-empty" not in {found.id for found in audit(lab)}
    succeeds(lab, "move_disk", guest="100", disk="all", storage="shared", delete=True)
    lab.advance(2000)
    assert {found.id for found in audit(lab) if found.guest == 100} == {"replica-empty", "volume-leftover"}
    assert "100-0" in succeeds(lab, "replication_info")["warnings"][0]
    assert "replica-empty" in ids(action(lab, "drain", node="pve1", to=["pve3"], pinned="auto", check=True), "warn")
    assert [ids(result) for result in all_three(lab, guest=100, target="pve3")] == [{"replica-missing"}] * 3
    succeeds(lab, "replication_job", guest="100", state="absent")
    assert succeeds(lab, "migrate", guest="100", target="pve3")["mode"] == "online"


def test_one_refusal_has_all_that_it_takes_to_migrate():
    pools = {"fast": "pve1", "slow": "pve1", "tank": "pve2"}
    storages = {name: {"type": "zfspool", "pool": name, "size": "1T", "nodes": [node]} for name, node in pools.items()}
    storages["local"] = {"type": "dir", "path": "/var/lib/vz", "content": ["iso"]}
    guest = {"node": "pve1", "iso": "local:iso/debian.iso", "disks": {"scsi0": "fast:1G", "scsi1": "slow:1G"}}
    lab = stage({100: guest | {"agent": 1}}, storages=storages)
    for result in all_three(lab, guest=100, target="pve2"):
        _what, *lines = result["msg"].splitlines()
        assert sorted(re.search(r"\(([a-z-]+)\);", line)[1] for line in lines) == [
            "local-media",
            "storage-not-on-target",
        ]
    (advised,) = re.findall(r"target_storage=([\w:,]+)", result["msg"])
    for result in all_three(lab, guest=100, target="pve2", target_storage=advised, eject=True):
        assert not result.get("failed"), result["msg"]


def test_a_privilege_that_one_guest_needs_for_an_option_stops_the_selection():
    lab = stage({100: VM, 200: {**VM, "type": "ct"}})
    results = all_three(lab, guest="all", target="pve2", mode="restart", features=["migrate"])
    assert all(result["failed"] for result in results) and not migrations(lab)


def test_a_refused_option_hides_no_other_cause():
    lab = stage({100: {**VM, "ha": True, "iso": "local:iso/debian.iso"}})
    foretold, checked, done = all_three(lab, guest=100, target="pve2", target_storage="shared")
    assert ids(foretold) - {"option-refused"} == ids(checked) == ids(done) != set()
    assert done["failure"]["kind"] == "unsupported"
