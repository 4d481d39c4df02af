# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a guest loses with a replica is reported once, and also if the task fails."""

import re
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.printer import sentence
from tests.helpers import drift_case
from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.recovery_case import kill
from tests.helpers.wire import scratch

OWN_NETWORK = {"datacenter": {"replication": "network=10.0.0.0/24"}}
MOVED = {"guest": "100", "replicas": ["pve1", "pve3"]}
ADDED = {"guest": "100", "replicas": ["pve1", "pve2", "pve3"]}
CONSENT = {"accept": ["ha-failover-lost"]}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def stage(allowed=("pve1", "pve2"), rule="pair", **job):
    guest = {"node": "pve1", "disk": "local-zfs:2G", "ha": True, "replicate": {"pve2": job}}
    rules = {rule: {"type": "node-affinity", "resources": ["vm:100"], "nodes": list(allowed), "strict": True}}
    lab = Lab.from_dict(
        {"nodes": ["pve1", "pve2", "pve3"], "guests": {100: guest}, "ha": {"rules": rules}, **OWN_NETWORK}
    )
    lab.advance(240)
    return lab


@pytest.mark.parametrize("check", [False, True])
@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("replication_job", MOVED),
        ("replication_job", {"guest": "100", "state": "absent"}),
        ("replication_policy", {"rules": [{"replicas": ["pve1", "pve3"]}]}),
    ],
)
def test_the_replica_that_ha_needs_only_goes_with_consent(module, options, check):
    lab, how = stage(), {"check": check, "features": ["replication"]}
    assert "accept=ha-failover-lost" in task(lab, module, **how, **options)["msg"]
    assert succeeds(lab, module, **how, **options, **CONSENT)["changed"]


def test_a_replica_that_ha_does_not_need_goes_without_a_warning():
    assert succeeds(stage(allowed=("pve1", "pve3")), "replication_job", **MOVED)["warnings"] == []
    own_rule = stage(rule="replicas-pve1-pve2")
    assert (
        succeeds(own_rule, "replication_policy", rules=[{"replicas": ["pve1", "pve3"]}], ha="create")["warnings"] == []
    )


def test_a_moved_replica_keeps_the_settings_that_the_task_does_not_name():
    lab = stage(allowed=("pve1", "pve3"), schedule="*/2", rate=50)
    assert succeeds(lab, "replication_job", rate="80", **MOVED)["warnings"] == []
    assert [(job["schedule"], float(job["rate"])) for job in lab.get("/cluster/replication")] == [("*/2", 80)]


@pytest.mark.parametrize("check", [False, True])
def test_each_job_has_a_line_before_the_first_write(check):
    lab, lines = stage(), []
    before = lab.get("/cluster/replication")

    def say(text, _colour=None):
        if lab.get("/cluster/replication") == before:
            lines.append(text)

    with mock.patch.object(SILENT, "say", say):
        succeeds(lab, "replication_job", check=check, **MOVED, **CONSENT)
    assert "create job 100-1 to pve3" in lines[0] and "remove job 100-0 to pve2" in lines[1]


@pytest.mark.parametrize(
    ("module", "options"),
    [("replication_job", ADDED), ("replication_policy", {"rules": [{"replicas": ADDED["replicas"]}]})],
)
def test_a_warning_is_left_to_ansible_which_prints_those_of_the_result(module, options):
    with mock.patch.object(SILENT, "say") as say:
        result = succeeds(stage(), module, **options)
    (warning,) = result["warnings"]
    assert "replica-unused" in warning and warning not in str(say.call_args_list)


def test_a_failure_keeps_the_warnings_of_a_misspelt_node_and_of_a_removal_that_waits():
    guest = {"node": "pve1", "disk": "local-zfs:2G", "replicate": ["pve2", "pve3"]}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": {100: guest}})
    lab.advance(240)
    kill(lab, "pve3")
    options = {"guest": "100", "state": "absent", "replicas": ["pve2", "pve3", "pve9"]}
    foreseen = succeeds(lab, "replication_job", check=True, **options)["warnings"]
    result = task(lab, "replication_job", timeout="1", **options)
    assert result["failure"]["kind"] == "timeout"
    assert len(foreseen) == 2 and result["warnings"] == foreseen


def test_a_task_that_ends_early_keeps_its_warnings_and_speaks_of_replication():
    with mock.patch.object(SILENT, "show") as show:
        result = task(stage(), "replication_job", rate="1", timeout="100", wait_for_sync=True, **ADDED)
    assert result["failure"]["kind"] == "timeout"
    assert "replica-unused" in result["warnings"][0]
    assert sentence(list(show.call_args.args[0])).startswith("1 replication continues")


def test_a_refusal_lists_the_causes_of_the_guest_and_of_the_target():
    storages = {
        "tank": {"type": "zfspool", "pool": "tank", "size": "1T", "nodes": ["pve1"]},
        "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "size": "1T"},
    }
    guest = {"node": "pve1", "disks": {"scsi0": "tank:1G", "scsi1": "thin:1G"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve3"], "storages": storages, "guests": {100: guest}})
    result = task(lab, "replication_job", **MOVED)
    _what, first, second = result["msg"].splitlines()
    assert result["failure"]["kind"] == "unsupported"
    assert "(replica-unsupported)" in first and "(replica-storage)" in second


def test_the_plan_of_apply_keeps_the_replica_that_ha_needs():
    lab = stage()
    wanted = drift_case.exported(lab)
    wanted["replication_rules"][0]["replicas"] = ["pve1", "pve3"]
    result = drift_case.run(lab, "apply", wanted=wanted, allow=["removals"], check=True)
    assert "ha-failover-lost" in str(result)


def unreplicated(count=1, **more):
    guests = {100 + number: {"node": "pve1", "disk": "local-zfs:2G", "ha": True} for number in range(count)}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests, **more})
    lab.advance(240)
    return lab


def risks(result):
    return re.findall(r"\(((?:ha|replica)-[a-z-]+)\)", " ".join(result["warnings"]))


@pytest.mark.parametrize("check", [False, True])
def test_a_first_replica_names_its_risks_once(check):
    lab = unreplicated()
    assert risks(succeeds(lab, "replication_job", check=check, **MOVED)) == ["ha-no-replica"]
    succeeds(lab, "replication_job", **MOVED)
    assert succeeds(lab, "replication_job", **MOVED)["warnings"] == []


def test_a_replica_on_a_node_that_ha_may_not_use_is_named():
    result = succeeds(stage(), "replication_job", guest="100", target="pve3", rate="50")
    assert risks(result) == ["replica-unused"]


def test_a_risk_that_was_there_before_is_not_named():
    lab = unreplicated(nodes=["pve1", "pve2", "pve3", "pve4"], **OWN_NETWORK)
    assert risks(succeeds(lab, "replication_job", guest="100", target="pve2")) == ["ha-no-replica"]
    assert risks(succeeds(lab, "replication_job", guest="100", target="pve3")) == []


def test_a_policy_and_apply_warn_once_for_many_guests():
    rules = [{"replicas": ["pve1", "pve3"]}]
    result = succeeds(unreplicated(5), "replication_policy", rules=rules, check=True)
    assert risks(result) == ["ha-no-replica"] and "101 vm101" in result["warnings"][0]
    assert risks(succeeds(unreplicated(5), "replication_policy", rules=rules, ha="create")) == []
    applied = drift_case.run(unreplicated(5), "apply", wanted={"replication_rules": rules}, check=True)
    assert risks(applied) == ["ha-no-replica"]
