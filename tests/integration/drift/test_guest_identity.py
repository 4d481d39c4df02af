# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest is the same guest in the file, in records and in backups, and all commands know each debt."""

from unittest import mock

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery.shell import ClusterShell
from pve_lab.control import execute
from tests.helpers import recovery_case
from tests.helpers.as_user import call, grant
from tests.helpers.drift_case import exported, not_in_order, run, updated
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.chaos import drift_world as world
from tests.integration.drift.apply_case import applied, cluster
from tests.integration.drift.identities import LICENCE, MOVE, NEW_ADDRESS, NO_START, container, rename
from tests.integration.own_folder import _own_folder
from tests.integration.placement.ha_guests import NAS

__all__ = ["_own_folder"]
VM = {"node": "pve1", "memory": "1G", "disk": "nas:1G", "agent": 1}


def recreate(lab, vmid, node="pve3"):
    """With the same name, as Terraform does it."""
    name = world.names(lab)[vmid]
    world.delete_guest(lab, vmid)
    world.create_guest(lab, vmid, name, node, storage="nas")


def status(lab):
    with scratch():
        return "\n".join(run(lab, "status_info")["lines"])


def upgrade(lab, *nodes, **options):
    with connected(lab):
        needs = {name: {"upgrade": False, "reboot": True} for name in nodes}
        return Job(lab, nodes=list(nodes), needs=needs, reboot="always", **options).succeed()


def test_a_return_neither_moves_nor_starts_strangers():
    lab = cluster({100: VM, 101: VM, 102: VM}, NAS)
    assert run(lab, "drain", node="pve1", pinned="stop", placement=[LICENCE])["empty"]
    recreate(lab, 100)
    recreate(lab, 101)
    assert "neither starts nor migrates 101 vm101: it is another guest" in status(lab)
    assert str(run(lab, "drain", node="pve1", state="returned")["warnings"]).count("is another guest") == 2
    assert (recovery_case.running(lab), world.node_of(lab, 101)) == ([(102, "pve1")], "pve3")
    assert status(lab) == "No work is in progress."


def test_the_next_window_of_an_upgrade_leaves_a_stranger():
    lab = cluster({100: VM}, NAS)
    upgrade(lab, "pve1", "pve2", max_nodes=1, homing="end", order=["pve1", "pve2"])
    recreate(lab, 100)
    assert "is another guest" in upgrade(lab, "pve1", "pve2").text
    assert world.node_of(lab, 100) == "pve3"


def test_the_return_of_a_recovered_node_leaves_a_stranger():
    lab = recovery_case.dead({100: VM})
    recovery_case.recover(lab)
    recovery_case.bring_back(lab)
    recreate(lab, 100)
    assert "is another guest" in str(recovery_case.recover(lab, state="returned", powered_off=[])["warnings"])
    assert (world.node_of(lab, 100), status(lab)) == ("pve3", "No work is in progress.")


@pytest.mark.many_cases
def test_an_upgrade_that_begins_during_a_drain_knows_the_home():
    lab = cluster({100: VM}, NAS)
    assert run(lab, "drain", node="pve1", to=["pve2"])["empty"]
    upgrade(lab, "pve2", "pve3", max_nodes=1, homing="end", order=["pve2", "pve3"])
    assert not run(lab, "drain", node="pve1", state="returned").get("failed")
    upgrade(lab, "pve2", "pve3")
    assert world.node_of(lab, 100) == "pve1"


@pytest.mark.many_cases
def test_a_waiting_canary_blocks_only_the_guests_that_it_has_moved():
    lab = cluster({100: VM, 101: VM | {"node": "pve2"}}, NAS)
    upgrade(lab, "pve1", "pve2", max_nodes=1, homing="end", order=["pve1", "pve2"])
    there = world.node_of(lab, 100)
    rules = [{"guests": [100], "nodes": list({"pve2", "pve3"} - {there})}, {"guests": [101], "nodes": ["pve3"]}]
    assert "rolling upgrade is not finished" in applied(lab, {"pve_placement": rules})[0]["msg"]
    assert recovery_case.running(lab) == [(100, there), (101, "pve3")]


def test_a_rule_follows_a_new_name_and_not_a_new_guest_with_the_old_name():
    lab = cluster({100: VM | {"name": "erp"}, 101: VM}, NAS)
    text = run(lab, "export_info")["text"] + yaml.safe_dump({"pve_placement": [LICENCE | {"guests": ["erp", 101]}]})
    rename(lab)
    assert not_in_order(lab, yaml.safe_load(text)) == {}
    recreate(lab, 101)
    result, wrote = applied(lab, yaml.safe_load(text))
    assert "a new guest" in result["msg"]
    assert not wrote
    after = yaml.safe_load(updated(lab, text))
    assert (after["pve_placement"][0]["guests"], not_in_order(lab, after)) == (["erp-prod"], {})


def test_a_file_with_only_names_moves_no_renamed_guest_and_gets_identities():
    lab = cluster({100: VM}, NAS)
    old = exported(lab) | {"pve_placement": [LICENCE | {"nodes": ["pve2"]}]}
    identities = old.pop("pve_identities")
    rename(lab)
    assert not applied(lab, old)[1]
    new = yaml.safe_load(updated(lab, yaml.safe_dump(old)))
    assert (new["pve_identities"], new["pve_placement"]) == (identities, old["pve_placement"])
    assert "Update the collection" in run(lab, "drift_info", wanted=new | {"pve_identities": "format 2\n"})["msg"]


@pytest.mark.plain_cluster("disks")
def test_a_recovery_reads_whose_backup_it_is():
    backup = {
        "storage": "nas",
        "volume": "backup/vzdump-qemu-100-2026_11_22-01_00_00.vma.zst",
        "size": "1G",
        "age": "9h",
    }
    lab = recovery_case.dead({100: VM | {"disk": "tank:1G"}}, volumes=[backup])
    own = lab.cluster.fs.read(lab.cluster.guest(100).path)
    for text, words in ((own, "its newest backup"), ("smbios1: uuid=1\n", "is of an earlier guest")):
        with mock.patch.object(ClusterShell, "config_in_backup", return_value=text):
            assert words in str(recovery_case.recover(lab, check=True)["guests"][0]["notes"])


@pytest.mark.many_cases
@pytest.mark.parametrize("check", [True, False])
def test_no_command_enables_a_job_that_apply_has_paused(check):
    copied = VM | {"disk": "tank:1G", "replicate": ["pve2"]}
    lab = cluster({100: copied, 101: copied}, faults=[{"task": "qmshutdown", "vmid": 101, "effect": {"fail": "no"}}])
    wanted = exported(lab)
    wanted["zfs_storage_standard"]["vmdata"] = wanted["zfs_storage_standard"].pop("tank")
    applied(lab, wanted)
    rule = {"replicas": ["pve1", "pve2"], "enabled": True}
    for module, options in (
        ("replication_job", rule | {"guest": "100"}),
        ("replication_policy", {"rules": [rule | {"guests": {"vmids": [100]}}]}),
        ("export_info", {"base": wanted}),
    ):
        assert "keeps the replication job 100-0 disabled" in run(lab, module, check=check, **options)["msg"]


def test_the_drain_of_a_removed_node_can_be_ended():
    lab = cluster({100: VM | {"node": "pve3"}}, NAS)
    run(lab, "drain", node="pve3")
    execute(recovery_case.kill(lab, "pve3").cluster, lab.cluster.nodes["pve1"], ["pvecm", "delnode", "pve3"])
    lab.advance(30)
    assert "-e node=pve3 -e state=abandoned" in status(lab)
    run(lab, "drain", node="pve3", state="abandoned")
    assert status(lab) == "No work is in progress."


def test_another_controller_knows_the_guest_that_a_move_of_disks_has_left_off():
    lab = container()
    lab.cluster.faults.add(NO_START)
    assert run(lab, "move_disk", **MOVE)["failed"]
    lab.cluster.faults.clear(None)
    assert "pct start 100" in status(lab)
    with scratch():
        run(lab, "move_disk", **MOVE)
    assert recovery_case.running(lab) == [(100, "pve1")]


def test_a_guest_that_its_user_has_shut_down_stays_off():
    lab = container()
    lab.wait_task(lab.post("/nodes/pve1/lxc/100/status/shutdown"))
    assert [run(lab, "move_disk", **MOVE)["changed"] for _run in range(2)] == [True, False]
    assert recovery_case.running(lab) == []


def test_a_token_that_cannot_write_the_note_is_told():
    lab = container()
    rights = [("/vms", name) for name in ("VM.Audit", "VM.Config.Disk", "VM.PowerMgmt")]
    outcome = call(lab, "move_disk", MOVE, grant(lab, [*rights, ("/storage", "Datastore.AllocateSpace")]))
    assert "status only names it on this machine" in outcome.said
    assert not outcome.failed


PINNED_CT = {"node": "pve1", "type": "ct", "name": "media", "disk": "nas:1G", "mp0": "/mnt/media,mp=/media"}


def test_a_container_with_a_new_address_is_the_same():
    lab = cluster({200: PINNED_CT}, NAS)
    assert run(lab, "drain", node="pve1", pinned="stop")["empty"]
    lab.put("/nodes/pve1/lxc/200/config", NEW_ADDRESS)
    assert not run(lab, "drain", node="pve1", state="returned").get("failed")
    assert 200 in lab.cluster.nodes["pve1"].running


def test_a_debt_whose_guest_is_unsure_stays_in_status_until_it_is_paid():
    lab = cluster({200: PINNED_CT}, NAS)
    assert run(lab, "drain", node="pve1", pinned="stop")["empty"]
    lab.advance(30)
    lab.cluster.tasks.fork_worker(lab.cluster.nodes["pve1"], "vzrestore", "200", "root@pam", lambda _task: iter(()))
    lab.put("/nodes/pve1/lxc/200/config", NEW_ADDRESS)
    assert "it may be another guest" in str(run(lab, "drain", node="pve1", state="returned")["warnings"])
    assert 200 not in lab.cluster.nodes["pve1"].running
    assert "200 media may be another guest" in status(lab) and "pct start 200" in status(lab)
    lab.post("/nodes/pve1/lxc/200/status/start")
    lab.advance(30)
    assert status(lab) == "No work is in progress."
