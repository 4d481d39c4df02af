# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Variables as people type them after -e, read by the first task of the collection's playbooks."""

from __future__ import annotations

import json

import pytest

from tests.unit.inputs.read_variables import read


@pytest.mark.parametrize(
    ("playbook", "typed", "meant"),
    [
        ("migrate", ["guests=100 101", "target=pve2"], {"guest": "100 101"}),
        ("migrate", ["guests=tags=web nodes=pve1 target=pve2"], {"guest": "tags=web nodes=pve1", "target": "pve2"}),
        ("evacuate_node", ["bwlimit=100 MB/s node=pve1", "target=a b"], {"policy": {"bwlimit": "100 MB/s"}}),
        ("evacuate_node", ["node=pve1", "to=a b"], {"targets": ["a", "b"]}),
        ("evacuate_node", ["node=pve1", '{"exclude": {"tags": ["a", "b"]}}'], {"exclude": ["tags=a,b"]}),
        (
            "evacuate_node",
            ["node=pve1", "stay=[101, 102]", "to=['a','b']"],
            {"stay": ["101", "102"], "targets": ["a", "b"]},
        ),
        ("evacuate_node", ["node=pve1", "stay=[ab]*[12]"], {"stay": ["[ab]*[12]"]}),
        ("failover_check", ["guests=tags=[a,b]"], {"guests": {"tags": ["a", "b"]}}),
        ("recover_node", ["node=pve1 targets=a,b"], {"to": ["a", "b"]}),
        ("rolling_upgrade", ["reboot=Never"], {"reboot": "never"}),
        ("migrate", ["guest=1 to=a max_down=dns=1"], {"target": "a", "policy": {"max_down": "dns=1"}}),
        ("failover_check", ["rpo=15 min"], {"rpo": "15 min"}),
        ("failover_check", ["rpo=15 min", "rpo=15"], {"rpo": "15"}),
        ("failover_check", ["rpo=15 min", '{"rpo": 60}'], {"rpo": 60}),
        ("failover_check", ["guests=100-105, db"], {"guests": {"listed": ["100-105", "db"]}}),
        ("failover_check", ["guests=tags=a,b node=pve1"], {"guests": {"tags": ["a", "b"]}, "node": "pve1"}),
        ("rolling_upgrade", ["report=my report.html,b.md"], {"report": ["my report.html", "b.md"]}),
    ],
)
def test_a_value_with_blanks_arrives_whole(playbook, typed, meant):
    result = read(playbook, *typed)
    assert {name: result["given"][name] for name in meant} == meant
    assert result["warnings"] == []


@pytest.mark.parametrize(
    ("typed", "cause"),
    [
        ("dry_run=true", "--check"),
        ("DryRun=1", "--check"),
        ("check_mode=yes", "--check"),
        ("dry_run", "sets no variable"),
        ("drain_node_bwlimit=100 MB/s", "cut the value of drain_node_bwlimit"),
        ("journal=a --check", "cut the value of journal"),
        ("guests=112", "has no variable guests, and would ignore it"),
        ("stopped=false", "Set drain_node_stopped."),
        ("parallel=1 drain_node_policy=bwlimit=5", "drain_node_policy would replace parallel"),
        ("tagret=pve2", "Did you mean targets?"),
        ("target_node=pve2", "Did you mean targets?"),
        ("BWLIMIT=1M", "Did you mean bwlimit?"),
        ("pve_host=a", "Did you mean pve_hosts?"),
        ("drain_node_paralel=1", "Did you mean drain_node_parallel?"),
    ],
)
def test_what_would_not_work_as_meant_is_refused(typed, cause):
    assert cause in read("evacuate_node", "node=pve1", typed)["msg"]


def test_the_second_spelling_of_a_variable_is_not_dropped_silently():
    assert "guests is another name for guest," in read("migrate", "guest=100 guests=101 target=pve2")["msg"]


def test_dry_run_is_accepted_where_it_is_true():
    assert "given" in read("evacuate_node", "node=pve1 dry_run=true", check=True)
    assert "given" in read("evacuate_node", "node=pve1 dry_run=no")


def test_only_variables_that_nothing_uses_get_a_warning(tmp_path):
    (tmp_path / "hook.yml").write_text("- debug: {msg: '{{ ticket }}'}")
    used = f"awx_job_id=7 pve_api_port=443 rolling_upgrade_order=a before={tmp_path}/hook.yml ticket=1 target=a"
    (warning,) = read("rolling_upgrade", used, "region=far north", "target_node=b node=c")["warnings"]
    assert "does not use region and target_node." in warning


@pytest.mark.parametrize(
    ("playbook", "role"), [("evacuate_node", "drain_node"), ("rolling_upgrade", "rolling_upgrade")]
)
def test_variables_of_the_role_in_the_inventory_count_unless_others_are_typed(playbook, role):
    inventory = {f"{role}_to": ["pve3"], f"{role}_policy": {"bwlimit": 5000, "parallel": 1}}
    given = read(playbook, "node=pve1 parallel=2", inventory=inventory)["given"]
    assert (given["targets"], given["policy"]) == (["pve3"], {"bwlimit": 5000, "parallel": "2"})
    assert read(playbook, "node=pve1 target=pve2", inventory=inventory)["given"]["targets"] == ["pve2"]


def test_choices_that_playbooks_and_roles_compare_are_in_lower_case():
    given = read("api_access", "state=Absent features=Audit,MIGRATE account=Bob@pve")["given"]
    assert (given["state"], given["features"], given["account"]) == ("absent", ["audit", "migrate"], "Bob@pve")


def test_exclude_is_refused_where_the_guest_would_move_all_the_same():
    assert "would ignore it" in read("migrate", "guests=web* target=pve2 exclude=111")["msg"]
    assert read("drain_storage", "storage=old exclude=111")["given"]["exclude"] == ["111"]
    assert "does not use exclude" in read("audit", "exclude=111")["warnings"][0]


def inventory(**variables):
    return variables | {"inventory_hostname": "lab", "hostvars": {"lab": variables}}


@pytest.mark.parametrize(
    ("playbook", "needed", "name", "value", "prefixed"),
    [
        ("move_disk", "guest=100 storage=tank", "delete", True, "move_disk_delete"),
        ("remote_migrate", "target_cluster=b", "delete", True, "remote_migrate_delete"),
        ("evacuate_node", "node=pve1", "exclude", ["db"], "drain_node_exclude"),
        ("evacuate_node", "node=pve1", "targets", ["pve2"], "drain_node_to"),
        ("rolling_upgrade", "auto=true", "max_nodes", 1, "rolling_upgrade_max_nodes"),
        ("failover_check", "rpo=1h", "node", "pve1", "failover_check_node"),
    ],
)
def test_a_name_without_its_prefix_is_refused_only_in_the_inventory(playbook, needed, name, value, prefixed):
    assert f"only reads {prefixed}." in read(playbook, needed, inventory=inventory(**{name: value}))["msg"]
    assert read(playbook, needed, inventory=inventory(**{name: "own", prefixed: value}))["given"][name] == value
    assert read(playbook, needed, json.dumps({name: value}), inventory=inventory(**{name: 0}))["given"][name] == value
    # As in the vars of an import.
    assert read(playbook, needed, inventory=inventory() | {name: value})["given"][name] == value


def test_the_refusal_of_a_bare_nodes_says_how_to_keep_all_nodes():
    assert "rolling_upgrade_nodes: []" in read("rolling_upgrade", "auto=true", inventory=inventory(nodes=["a"]))["msg"]
    both = inventory(nodes=["a"], rolling_upgrade_nodes=[])
    assert read("rolling_upgrade", "auto=true", inventory=both)["given"]["nodes"] == []


def test_a_bare_option_of_the_policy_or_a_singular_in_the_inventory_is_refused_too():
    assert "drain_node_max_down" in read("evacuate_node", "node=pve1", inventory=inventory(max_down="a=1"))["msg"]
    assert "rolling_upgrade_nodes" in read("rolling_upgrade", inventory=inventory(node="pve1"))["msg"]


@pytest.mark.parametrize(
    ("playbook", "typed", "cause"),
    [("status", "pve_hosts=labs", "no host or group labs"), ("audit", "pve_hosts=PVE2", "Did you mean pve2?")],
)
def test_a_playbook_without_a_host_fails(playbook, typed, cause):
    inventory = {"inventory_hostname": "localhost", "groups": {"all": ["pve2"], "ungrouped": ["pve2"]}}
    assert cause in read(playbook, typed, inventory=inventory)["msg"]


@pytest.mark.parametrize(
    ("playbook", "typed", "cause"),
    [
        ("api_access", "features=audit,migrat", "features: 'migrat' is unknown. Did you mean migrate?"),
        ("rolling_upgrade", "shutdown_timeout=10m", "Did you mean stop_timeout?"),
        ("rolling_upgrade", "vm_shutdown_wait=10m", "Did you mean stop_timeout?"),
        ("rolling_upgrade", "homing=ende", "Did you mean end? The choices are: never, end, each."),
        ("evacuate_node", "node=pve1 state=return", "The choices are: drained, restored, returned, abandoned."),
    ],
)
def test_a_misspelt_choice_is_refused_before_the_role_runs(playbook, typed, cause):
    assert cause in read(playbook, typed)["msg"]


@pytest.mark.parametrize(
    ("host", "hint"),
    [("backup1", None), ("bakup1", "Did you mean backup1?"), ("pve_offsite", "give one of its hosts (backup1).")],
)
def test_an_offsite_server_outside_the_inventory_is_used_with_a_warning(host, hint):
    inventory = {"inventory_hostname": "pve1", "groups": {"all": ["pve1", "backup1"], "pve_offsite": ["backup1"]}}
    result = read("offsite_copies", f"host={host} dataset=tank/offsite", inventory=inventory)
    assert result["given"]["host"] == host
    assert [text.endswith(hint) for text in result["warnings"]] == ([True] if hint else [])


@pytest.mark.parametrize(
    ("playbook", "typed", "meant"),
    [
        ("apply", "plan_id=7f3a91c2", "plan"),
        ("apply", '{"allow_only": "moves"}', "allow"),
        ("rolling_upgrade", "canary=1", "max_nodes"),
        ("rolling_upgrade", "only_nodes=pve1", "nodes"),
        ("evacuate_node", "node=pve1 skip=101", "exclude"),
        ("apply", "planId=7f3a91c2", "plan"),
        ("apply", "apply_expected_plan=7f3a91c2", "plan"),
        ("rolling_upgrade", "rolling_upgrade_canary=1", "max_nodes"),
        ("rolling_upgrade", "skip_nodes=pve1", "nodes"),
        ("rolling_upgrade", "stop_at=05:00", "start_until"),
        ("evacuate_node", "node=pve1 exclude_vms=101", "exclude"),
        ("migrate", "guest=100 target=pve2 bandwidth=10M", "bwlimit"),
        ("move_disk", "guest=100 storage=tank keep_source=true", "delete"),
        ("recover_node", "node=pve1 vm=100", "guests"),
    ],
)
def test_a_name_that_looks_like_a_safeguard_is_refused(playbook, typed, meant):
    assert f"Did you mean {meant}?" in read(playbook, typed)["msg"]


def test_a_limit_that_the_playbook_lacks_is_refused_and_other_names_are_not():
    assert "It has no such limit" in read("apply", "only=100")["msg"]
    assert not read("apply", "backup_plan=gold ticket_id=7 node_exporter_port=9100").get("failed")


def test_such_a_name_in_a_file_is_the_users_own(tmp_path):
    (tmp_path / "own.yml").write_text("canary: yellow\n")
    assert not read("rolling_upgrade", f"@{tmp_path}/own.yml").get("failed")


@pytest.mark.parametrize(
    ("playbook", "needed", "reserved", "meant", "in_inventory"),
    [
        ("drain_storage", "storage=old", "until", "start_until", "drain_storage_until"),
        ("failover_drill", "guests=100", "timeout", "boot_timeout", "failover_drill_boot_timeout"),
        ("migrate", "guest=100 target=pve2", "timeout", "move_timeout", "migrate_move_timeout"),
        ("move_disk", "guest=100 storage=tank", "timeout", "move_timeout", "move_disk_move_timeout"),
        ("remote_migrate", "target_cluster=b", "timeout", "move_timeout", "remote_migrate_move_timeout"),
        ("rolling_upgrade", "auto=true", "hosts", "node_hosts", "rolling_upgrade_hosts"),
    ],
)
def test_a_name_that_ansible_reserves_is_refused_unless_the_right_one_is_set(
    playbook, needed, reserved, meant, in_inventory
):
    advice = f"Set {meant}, or {in_inventory} in the inventory."
    assert advice in read(playbook, needed, f"{reserved}=1", inventory={in_inventory: "a=1"})["msg"]
    assert advice in read(playbook, needed, inventory={reserved: 1})["msg"]
    assert read(playbook, needed, inventory={reserved: 1, in_inventory: "a=1"})["given"][meant]
    assert read(playbook, needed, f"{meant}=a=1", inventory={reserved: 1})["given"][meant]


def test_a_typed_variable_of_the_role_counts_more_than_the_policy_of_the_inventory():
    given = read("evacuate_node", "node=pve1 drain_node_proof=443", inventory={"drain_node_policy": {"proof": "22"}})
    assert given["given"]["policy"]["proof"] == "443"
