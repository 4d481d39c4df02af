# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Failures that people have met are refused or explained, with the documented token, and the advice cures them."""

import re

import pytest

from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.wire import scratch
from tests.integration.advice import paste, typed_what_the_census_says, works
from tests.integration.checks import field_cases as cases
from tests.integration.checks.ordinary_clusters import RBD, ZFS, start
from tests.integration.replication.replicas import control

__all__ = ["typed_what_the_census_says"]

TOKEN = {"features": ["everyday"]}
MOVE = TOKEN | {"guest": 100, "target": "pve2"}
REPLICATE = TOKEN | {"guest": 100, "replicas": ["pve1", "pve2"], "wait_for_sync": True}
NETWORK = {"migration": {"type": "secure", "network": "0.0.0.0/1"}}


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def disk_move(disk, storage):
    return TOKEN | {"guest": 100, "disk": disk, "storage": storage}


def follow_advice(lab, message):
    """Type the printed command on each node that the cure names before it."""
    before, command = re.findall(r"(?:To fix that|unless that is fixed), (.*?)`(.*?)`", message)[0]
    for node in re.findall(r"on (pve\d)", before):
        paste(lab, node, command)


def warnings(lab, module, **options):
    """Return the warnings of check mode, by ID."""
    found = succeeds(lab, module, check=True, **options)["findings"]
    return {row["id"]: f"{row['message']}; {row['remedy']}" for row in found if row["severity"] == "warn"}


def shut_down(lab):
    lab.post("/nodes/pve1/qemu/100/status/shutdown")
    lab.advance(60)


def upgrade_storage_library(lab, *nodes):
    for node in nodes:
        lab.cluster.nodes[node].packages["libpve-storage-perl"] = "9.1.3"


# ---------------------------------------------------------------- migrations


def test_a_damaged_key_of_root_is_named_and_replaced():
    lab = cases.damaged_root_key()
    message = fails(lab, "migrate", **MOVE)
    assert "~root/.ssh/id_rsa on pve1 is damaged" in message
    paste(lab, "pve1", "pvecm updatecerts")
    assert "is damaged" in fails(lab, "migrate", **MOVE)
    follow_advice(lab, message)
    succeeds(lab, "migrate", **MOVE)


@pytest.mark.parametrize(
    ("node", "part", "cause"),
    [("pve2", "hostkey", "pve1 does not know the SSH host key of pve2"), ("pve1", "rootkey", "pve2 does not accept")],
)
def test_a_key_that_was_not_published(node, part, cause):
    lab = start({"disk": "shared:1G", "memory": "1G"})
    control(lab, "POST", "/lab/part", node=node, part=part, state="down")
    lab.cluster.nodes["pve1"].files.pop("~root/.ssh/id_rsa", None)
    lab.cluster.nodes["pve1"].files.pop("~root/.ssh/id_rsa.pub", None)
    message = fails(lab, "migrate", **MOVE)
    assert cause in message
    follow_advice(lab, message)
    succeeds(lab, "migrate", **MOVE)


@pytest.mark.parametrize("shells", [True, False])
def test_a_failed_login_is_not_taken_for_a_missing_address(shells):
    lab = cases.damaged_root_key(datacenter=NETWORK)
    before = warnings(lab, "migrate", shells=shells, **MOVE)
    assert "is damaged" in fails(lab, "migrate", shells=shells, **MOVE)
    lab.advance(20)
    assert warnings(lab, "migrate", shells=shells, **MOVE).keys() - before.keys() == {"move-failed-before"}


def test_a_failure_of_somebody_else_warns_until_a_move_has_worked():
    others = {vmid: {"node": "pve1", "type": "ct", "disk": "local-zfs:1G"} for vmid in (101, 102)}
    lab = cases.damaged_root_key(guests=others)
    lab.post("/nodes/pve1/lxc/101/migrate", {"target": "pve3", "restart": 1})
    lab.advance(20)
    follow_advice(lab, warnings(lab, "migrate", **MOVE)["move-failed-before"])
    succeeds(lab, "migrate", **MOVE | {"guest": 102})
    lab.advance(20)
    assert "move-failed-before" not in warnings(lab, "migrate", **MOVE)


def test_only_a_recent_failure_costs_a_request():
    lab = cases.damaged_root_key()
    fails(lab, "migrate", **MOVE)
    lab.advance(20)
    recent = succeeds(lab, "migrate", check=True, **MOVE)["sent"]
    lab.advance(3600)
    assert succeeds(lab, "migrate", check=True, **MOVE)["sent"] == recent - 1


def test_a_drain_names_the_damaged_key_too():
    lab = cases.damaged_root_key()
    follow_advice(lab, fails(lab, "drain", node="pve1", **TOKEN))
    succeeds(lab, "drain", node="pve1", **TOKEN)


@pytest.mark.parametrize("ha", [True, False])
def test_an_old_mapping_of_lvm_is_named_and_removed(ha):
    lab = cases.mapping_left_on_the_target(ha)
    message = fails(lab, "migrate", **MOVE)
    assert "pve2 still has an old device mapping" in message
    follow_advice(lab, message)
    succeeds(lab, "migrate", **MOVE)


def test_a_drain_avoids_the_node_with_the_old_mapping():
    lab = cases.mapping_left_on_the_target(ha=False)
    assert succeeds(lab, "drain", check=True, node="pve1", **TOKEN)["plan"]["moves"][0]["target"] == "pve2"
    fails(lab, "migrate", **MOVE)
    lab.advance(20)
    assert succeeds(lab, "drain", check=True, node="pve1", **TOKEN)["plan"]["moves"][0]["target"] == "pve3"


def test_the_cloud_init_volume_that_keeps_ha_from_bringing_a_vm_home():
    lab = cases.cloud_init_left_by_a_failover()
    message = fails(lab, "migrate", **MOVE | {"target": "pve1"})
    assert "pve1 still has an old cloud-init volume" in message
    follow_advice(lab, message)
    assert lab.cluster.guest(100).node == "pve1"
    assert works(lab, 100)


def test_a_storage_that_the_target_lacks():
    lab = cases.storage_of_one_node()
    refusal = fails(lab, "migrate", **MOVE)
    assert "storage tank is not available on pve2" in refusal
    assert "target_storage=tank:spare" in refusal
    succeeds(lab, "migrate", target_storage="tank:spare", **MOVE)


def test_a_rule_that_keeps_two_vms_apart():
    lab = cases.kept_apart()
    refusal = fails(lab, "migrate", **MOVE)
    assert "vm:101 must not be on the same node" in refusal
    assert "migrate the other resource first" in refusal
    succeeds(lab, "migrate", **MOVE | {"guest": 101, "target": "pve3"})
    succeeds(lab, "migrate", **MOVE)


# ---------------------------------------------------------------- disk moves


@pytest.mark.parametrize("plugin", ["purestorage", "drbd"])
def test_an_efi_disk_is_too_small_for_a_known_plugin(plugin):
    lab, move = cases.efi_disk_and_a_plugin(plugin), disk_move("efidisk0", "array")
    assert "(disk-efi-running)" in fails(lab, "move_disk", **move)
    shut_down(lab)
    succeeds(lab, "move_disk", **move)


def test_an_unknown_plugin_is_tried_with_a_warning():
    lab, move = cases.efi_disk_and_a_plugin("other"), disk_move("efidisk0", "array")
    assert "may create" in warnings(lab, "move_disk", **move)["disk-efi-running"]
    assert "needs equal sizes. To fix that, move it while the VM is off" in fails(lab, "move_disk", **move)


def test_a_new_machine_moves_its_efi_disk_to_a_plugin():
    succeeds(cases.efi_disk_and_a_plugin(release="9.1"), "move_disk", **disk_move("efidisk0", "array"))


@pytest.mark.parametrize("options", [{}, {"format": "raw"}])
def test_a_plugin_that_only_works_on_the_command_line(options):
    lab = cases.plugin_with_tainted_values()
    message = fails(lab, "move_disk", **disk_move("scsi0", "array"), **options)
    assert "a bug of a vendor's plugin" in message
    assert ("--format raw" in message) == bool(options)
    follow_advice(lab, message)
    config = lab.get("/nodes/pve1/qemu/100/config")
    assert config["scsi0"].startswith("array:")
    assert config["unused0"] == "tank:vm-100-disk-0"


def test_a_disk_of_drbd_has_no_size_that_lvm_can_make():
    lab, move = cases.disk_on_drbd(), disk_move("scsi0", "thick")
    assert "or move it while the VM is off. " in fails(lab, "move_disk", **move).partition("(disk-size-unaligned)")[2]
    shut_down(lab)
    succeeds(lab, "move_disk", **move)


@pytest.mark.parametrize(("exact", "warns"), [("no", True), ("yes", False)])
def test_a_live_move_to_drbd_needs_exact_sizes(exact, warns):
    lab = cases.with_plugin(start({"disk": "tank:1G"}, storages={"tank": ZFS, "to": RBD}), "drbd", exactsize=exact)
    assert ("disk-size-unaligned" in warnings(lab, "move_disk", **disk_move("scsi0", "to"))) == warns


# ---------------------------------------------------------------- replication


def test_a_linked_clone_needs_its_template_on_the_target():
    lab = cases.linked_clone()
    assert "replicate template 9000 to pve2 first" in fails(lab, "replication_job", **REPLICATE)
    assert lab.get("/cluster/replication") == []
    succeeds(lab, "replication_job", **REPLICATE | {"guest": 9000})
    succeeds(lab, "replication_job", **REPLICATE)


def test_a_template_that_is_on_the_target_needs_no_job():
    lab = cases.linked_clone()
    succeeds(lab, "replication_job", **REPLICATE | {"guest": 9000})
    succeeds(lab, "replication_job", guest=9000, state="absent", cleanup="keep", **TOKEN)
    succeeds(lab, "replication_job", **REPLICATE)


def test_a_token_that_sees_no_volumes_cannot_tell_that_the_template_is_missing():
    result = succeeds(cases.linked_clone(), "replication_job", check=True, **REPLICATE | {"features": ["replication"]})
    assert "(replica-clone)" in str(result["warnings"])


@pytest.mark.parametrize(
    ("lab_of", "remedy"), [(cases.linked_clone, "replicate template"), (cases.encrypted_pool, "upgrade pve2")]
)
def test_a_policy_creates_no_job_that_cannot_work(lab_of, remedy):
    lab = lab_of()
    rule = {"name": "db", "guests": {"vmids": [100]}, "replicas": ["pve1", "pve2"]}
    (refused,) = task(lab, "replication_policy", rules=[rule], **TOKEN)["failure"]["cannot"]
    assert refused["remedy"].startswith(remedy)
    assert lab.get("/cluster/replication") == []


def test_a_policy_for_a_template_and_its_clone_creates_both_jobs():
    rule = {"name": "all", "guests": {"vmids": [100, 9000]}, "replicas": ["pve1", "pve2"]}
    result = succeeds(cases.linked_clone(), "replication_policy", rules=[rule], **TOKEN)
    assert (len(result["created"]), result["cannot"]) == (2, [])


def test_an_old_release_cannot_replicate_an_encrypted_disk():
    lab = cases.encrypted_pool()
    advice = "upgrade pve2 and then pve1 to libpve-storage-perl 9.1.3"
    assert advice in fails(lab, "replication_job", **REPLICATE)
    upgrade_storage_library(lab, "pve1")
    assert "pve2 would store its copy unencrypted" in fails(lab, "replication_job", **REPLICATE)
    upgrade_storage_library(lab, "pve2")
    succeeds(lab, "replication_job", **REPLICATE)


@pytest.mark.parametrize("guest", [{"type": "ct"}, {"running": False}])
def test_an_old_release_cannot_send_an_encrypted_disk_of_a_guest_that_moves(guest):
    lab = cases.encrypted_pool(guest, release="8.4")
    assert "(encryption-unsupported)" in fails(lab, "migrate", **MOVE)
    assert "To fix that, upgrade pve2 and then pve1" in fails(lab, "migrate", shells=False, **MOVE)
    upgrade_storage_library(lab, "pve2", "pve1")
    succeeds(lab, "migrate", **MOVE)


def test_an_old_release_mirrors_an_encrypted_disk():
    succeeds(cases.encrypted_pool({"memory": "1G"}, release="8.4"), "migrate", **MOVE)


def test_an_encrypted_container_can_be_stopped_for_the_upgrade_of_its_node():
    lab = cases.encrypted_pool({"type": "ct"}, release="8.4")
    assert "pinned=stop" in fails(lab, "drain", node="pve1", **TOKEN)
    succeeds(lab, "drain", node="pve1", pinned="stop", **TOKEN)
