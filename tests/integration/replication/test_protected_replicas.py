# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No task deletes or overwrites a replica that has a guest's only or newest data, and no advice does."""

import re
from datetime import UTC, datetime

import pytest

from tests.helpers import drift_case
from tests.helpers.by_token import (
    audit,
    failing,
    fails,
    run_printed_job_command,
    run_printed_repair,
    sh,
    succeeds,
    task,
)
from tests.helpers.client import Lab
from tests.helpers.recovery_case import bring_back, job_states, kill, recover
from tests.helpers.wire import scratch

pytestmark = pytest.mark.plain_cluster("disks")

TOKEN = {"features": ["everyday", "ha"], "shells": False}
BLIND = {"features": ["replication"], "shells": False}
LOGINS = pytest.mark.parametrize("login", [{}, TOKEN], ids=["root", "token"])
DISK = "tank/vm-100-disk-0"
RULE = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1", "pve2"], "strict": True}
ALLOWED = re.compile(r"accept=replica-newer-data allows this loss: [^.]*100 db[^.]* on pve1")
RECOVER = "ansible-playbook pve.mobility.recover_node -e node=pve1"


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(replicate=("pve2",), rule=RULE):
    vm = {"node": "pve1", "memory": "1G", "disk": "tank:1G"}
    guests = {
        100: vm | {"name": "db", "ha": True, "replicate": replicate if isinstance(replicate, dict) else [*replicate]},
        101: vm | {"name": "web", "node": "pve2"},
    }
    storages = {"tank": {"type": "zfspool", "pool": "tank", "sparse": True, "size": "100G"}}
    ha = {"settled": True, "rules": {"replicas-vm-100": rule}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests, "ha": ha})
    lab.advance(90)
    return lab


def apply(lab, replicas, shells=True, features=(), **options):
    wanted = {"replication_rules": [{"guests": [100], "replicas": replicas}]}
    return drift_case.run(lab, "apply", wanted=wanted, allow=drift_case.EVERYTHING, shell=shells, **options)


def policy(lab, replicas, **options):
    return task(lab, "replication_policy", rules=[{"guests": {"vmids": [100]}, "replicas": replicas}], **options)


def with_replicas(module):
    """Return a function that asks a module for these nodes with the guest's data, of which the first has the guest."""
    return {
        "replication_job": lambda lab, nodes, **more: task(lab, module, guest="100", replicas=nodes, **more),
        "guest_layout": lambda lab, nodes, **more: task(
            lab, module, guest="100", node=nodes[0], replicas=nodes, **more
        ),
        "replication_policy": policy,
        "apply": apply,
    }[module]


MODULES = pytest.mark.parametrize("module", ["replication_job", "guest_layout", "replication_policy", "apply"])


def said(result):
    whys = [step.get("why") or "" for step in result.get("steps", ())]
    return " ".join([result.get("msg", ""), *result.get("warnings", ()), *whys])


def has_orders(lab):
    names = [name for name in sh(lab, "pve1", "zfs list -H -t volume -o name").split() if "vm-100" in name]
    return any("orders" in sh(lab, "pve1", f"dd if=/dev/zvol/{name}") for name in names)


def failed_over(**more):
    lab = cluster(**more)
    sh(lab, "pve1", f"echo orders | dd of=/dev/zvol/{DISK}")
    kill(lab, seconds=400)
    assert lab.cluster.guest(100).node == "pve2"
    return lab


def saved_by_hand(**more):
    """Return a cluster on which the operator has disabled the job to the failed node before its return."""
    lab = failed_over(**more)
    sh(lab, "pve2", "pvesr disable 100-0")
    bring_back(lab, seconds=400)
    return lab


# ---------------------------------------------------------------- the only copy


def misplaced():
    lab = kill(cluster(rule=RULE | {"nodes": ["pve1", "pve3"]}), seconds=1500)
    assert lab.cluster.guest(100).node == "pve3"
    return lab


@LOGINS
def test_the_replica_of_a_guest_without_its_disk_only_goes_with_consent(login):
    lab = misplaced()
    for check in (True, False):
        assert "replica-only-copy" in fails(lab, "replication_job", guest="100", state="absent", check=check, **login)
        assert "replica-only-copy" in fails(lab, "guest_layout", guest="100", replicas=[], check=check, **login)
    assert DISK in sh(lab, "pve2", "zfs list -H -o name")
    run_printed_job_command(lab, fails(lab, "replication_job", guest="100", state="absent", **login), **login)
    assert not job_states(lab) and has_replica(lab)


def has_replica(lab):
    return DISK in sh(lab, "pve2", "zfs list -H -o name")


def test_an_accepted_removal_ends_although_the_guest_lacks_its_disk():
    lab = misplaced()
    result = succeeds(lab, "replication_job", guest="100", state="absent", accept=["replica-only-copy"])
    assert not job_states(lab) and not has_replica(lab)
    assert "accept=replica-only-copy allows this loss" in said(result)


def test_a_removal_that_nobody_awaits_is_explained_with_a_command_that_ends_it():
    lab = misplaced()
    succeeds(lab, "replication_job", guest="100", state="absent", accept=["replica-only-copy"], wait=False)
    lab.advance(300)
    run_printed_job_command(lab, " ".join(found.remedy for found in audit(lab) if found.id.startswith("replica")))
    assert not job_states(lab)


def with_two_replicas(*, stopped=False, **settings):
    """The job to pve2 is the one to remove. Without HA, no rule holds that up."""
    jobs = {"pve2": {"schedule": "02:00", **settings}, "pve3": {"schedule": "02:00"}}
    guest = {"node": "pve1", "memory": "1G", "disk": "tank:20G", "replicate": jobs, "running": not stopped}
    storages = {"tank": {"type": "zfspool", "pool": "tank", "sparse": True, "size": "100G"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": {100: guest}})
    lab.advance(90)
    return lab


def fail_on_a_bad_block(lab, *, is_bad=True):
    """Let the job to pve2 fail after a run of more than ten minutes, with a line in its log for each second."""
    error = "Input/output error" if is_bad else "Broken pipe"
    lab.cluster.faults.add({"task": "replicate", "phase": "read", "effect": {"fail": error}})
    lab.cluster.storages.find("tank:vm-100-disk-0", "pve1").dirty = 700_000_000
    sh(lab, "pve1", "pvesr schedule-now 100-0")
    while not lab.get("/nodes/pve1/replication/100-0/status")["fail_count"]:
        lab.advance(20)
    assert len(lab.get("/nodes/pve1/replication/100-0/log", {"limit": 0})) > 600


@MODULES
@pytest.mark.parametrize("is_retried", [False, True], ids=["between-runs", "during-a-retry"])
@pytest.mark.parametrize("is_bad", [True, False], ids=["source", "target"])
def test_only_the_end_of_a_long_run_says_which_end_has_failed(module, is_retried, is_bad):
    lab = with_two_replicas(rate=1)
    fail_on_a_bad_block(lab, is_bad=is_bad)
    while is_retried and not lab.get("/nodes/pve1/replication/100-0/status").get("pid"):
        lab.advance(10)
    result = with_replicas(module)(lab, ["pve1", "pve3"], **TOKEN)
    lab.advance(1800)
    assert has_replica(lab) == is_bad
    assert ("replica-only-copy" in said(result) or "only good copy" in said(result)) == is_bad


@pytest.mark.parametrize("module", ["replication_job", "replication_policy"])
@pytest.mark.parametrize("is_lost", [True, False], ids=["lost", "healthy"])
def test_a_token_that_sees_no_volumes_lets_a_run_look_for_the_disk(module, is_lost):
    lab = with_two_replicas(stopped=True)
    if is_lost:
        sh(lab, "pve1", f"zfs destroy -r {DISK}")
    result = with_replicas(module)(lab, ["pve1", "pve3"], **BLIND)
    lab.advance(300)
    assert has_replica(lab) == is_lost == bool(result.get("failed"))


def test_a_disabled_job_cannot_show_that_token_the_disk():
    lab = with_two_replicas(stopped=True, disable=True, last_sync="2d")
    refusal = fails(lab, "replication_job", guest="100", target="pve2", state="absent", **BLIND)
    assert "replica-only-copy" in refusal and has_replica(lab)
    succeeds(lab, "replication_job", guest="100", target="pve2", enabled=True, **BLIND)
    succeeds(lab, "replication_job", guest="100", target="pve2", state="absent", **BLIND)
    assert not has_replica(lab)


@LOGINS
def test_a_disk_that_has_gone_since_the_last_run_is_noticed(login):
    lab = cluster({"pve2": {"schedule": "5:00", "last_sync": "1h"}})
    sh(lab, "pve1", "ha-manager set vm:100 --state disabled")
    lab.advance(60)
    sh(lab, "pve1", f"zfs destroy -r {DISK}")
    assert "replica-only-copy" in fails(lab, "replication_job", guest="100", state="absent", **login)


@pytest.mark.parametrize(
    ("error", "is_kept"),
    [
        (f"warning: cannot send '{DISK}@__replicate_100-0_1__': Input/output error", True),
        ("warning: cannot send 'tank/vm-100-disk-7@__replicate_100-0_1__': Input/output error", False),
        (f"warning: cannot send '{DISK}@__replicate_100-0_1__': Broken pipe; cannot send '{DISK}': I/O error", False),
    ],
)
def test_the_replica_of_an_unreadable_disk_stays(error, is_kept):
    lab = cluster()
    with failing(lab, {"task": "replicate", "vmid": 100, "phase": "disks", "effect": {"fail": error}}):
        lab.advance(1200)
    task(lab, "guest_layout", guest="100", replicas=[], accept=["ha-failover-lost"], **TOKEN)
    assert (DISK in sh(lab, "pve2", "zfs list -H -o name")) == is_kept


# ---------------------------------------------------------------- the newest copy


@LOGINS
@MODULES
@pytest.mark.parametrize("nodes", [["pve2", "pve1"], ["pve2", "pve3"]], ids=["overwrite", "delete"])
def test_the_last_writes_of_a_failed_node_only_go_with_consent(module, nodes, login):
    lab, ask = saved_by_hand(), with_replicas(module)
    accept = ["ha-failover-lost"]
    result = ask(lab, nodes, accept=accept, **login)
    lab.advance(300)
    assert has_orders(lab)
    assert "replica-newer-data" in said(result) or "allow=repairs" in said(result), said(result)
    told = ""
    for _run in range(2):
        result = ask(lab, nodes, accept=[*accept, "replica-newer-data"], **login)
        told += said(result)
        lab.advance(300)
    assert ALLOWED.search(told)
    assert not result.get("failed"), result["msg"]
    assert list(job_states(lab).values()) == [(nodes[1], "enabled")] and not has_orders(lab)


def test_the_printed_repair_keeps_the_last_writes_and_lets_the_guest_go_home():
    lab = saved_by_hand()
    refusal = fails(lab, "migrate", guest="100", target="pve1")
    assert "replica-newer-data" in refusal
    run_printed_repair(lab, refusal)
    succeeds(lab, "migrate", guest="100", target="pve1")
    assert has_orders(lab)


def test_a_drain_does_not_take_the_guest_over_its_last_writes():
    lab = saved_by_hand()
    assert "replica-newer-data" in fails(lab, "drain", node="pve2", exclude=["101"])
    assert has_orders(lab)


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("drain", {"node": "pve2", "exclude": ["101"]}),
        ("migrate", {"guest": "100", "target": "pve1"}),
        ("migrate", {"guests": ["100"], "target": "pve1"}),
        ("guest_layout", {"layouts": {"db": {"node": "pve1"}}}),
        ("replication_job", {"guest": "100", "target": "pve1"}),
        ("replication_policy", {"rules": [{"guests": {"vmids": [100]}, "replicas": ["pve1", "pve2"]}]}),
    ],
)
def test_the_plan_and_the_result_name_an_accepted_loss_and_an_idle_run_does_not(module, options):
    lab, options = saved_by_hand(), options | {"accept": ["replica-newer-data"]}
    for check in (True, False):
        assert ALLOWED.search(said(succeeds(lab, module, check=check, **options)))
    lab.advance(300)
    assert "accept=" not in said(succeeds(lab, module, **options))


def test_the_plan_of_apply_names_an_accepted_loss():
    result = apply(saved_by_hand(), ["pve2", "pve1"], shells=False, check=True, accept=["replica-newer-data"])
    assert ALLOWED.search(said(result))


@pytest.mark.parametrize("module", ["guest_layout", "apply"])
def test_the_step_that_enables_a_job_says_which_copy_it_overwrites(module):
    lab = cluster({"pve2": {"disable": True, "last_sync": "2d"}})
    made = datetime.fromtimestamp(lab.get("/nodes/pve1/replication")[0]["last_sync"], UTC)
    result = with_replicas(module)(lab, ["pve1", "pve2"], check=True)
    assert f"overwrites its copy of {made:%Y-%m-%d %H:%M} UTC" in result["steps"][0]["what"]


def test_a_protected_guest_does_not_stop_the_policy_of_the_others():
    lab = saved_by_hand()
    result = task(lab, "replication_policy", rules=[{"replicas": ["pve1", "pve2"]}], **TOKEN)
    assert result["failed"] and [row["guest"] for row in result["failure"]["cannot"]] == [100]
    assert job_states(lab) == {"100-0": ("pve1", "disabled"), "101-0": ("pve1", "enabled")}


@LOGINS
@MODULES
def test_a_new_job_does_not_overwrite_them_either(module, login):
    lab = saved_by_hand()
    sh(lab, "pve2", "pvesr delete 100-0 --force")
    lab.advance(120)
    with_replicas(module)(lab, ["pve2", "pve1"], **login)
    lab.advance(1200)
    assert has_orders(lab)
    succeeds(lab, "replication_job", guest="100", target="pve1", repair=True)
    assert has_orders(lab)


# ---------------------------------------------------------------- while the node is dead


@MODULES
@pytest.mark.parametrize("nodes", [["pve1", "pve2"], ["pve2", "pve1"]], ids=["home", "stay"])
def test_each_module_names_the_recovery_while_the_node_is_dead(module, nodes):
    assert RECOVER in said(with_replicas(module)(failed_over(), nodes, **TOKEN))


def test_migrate_and_status_name_the_recovery_and_it_keeps_the_last_writes():
    lab = failed_over()
    assert RECOVER in fails(lab, "migrate", guest="100", target="pve1", **TOKEN)
    assert RECOVER in fails(lab, "replication_job", guest="100", sync_now=True, **TOKEN)
    (left,) = succeeds(lab, "status_info", **TOKEN)["left_behind"]
    assert left["id"] == "guest-failed-over" and left["remedy"].endswith(RECOVER)
    assert not recover(lab, powered_off=[]).get("failed")
    assert not succeeds(lab, "status_info", **TOKEN)["left_behind"]
    bring_back(lab, seconds=3600)
    assert has_orders(lab)


def test_a_removal_needs_consent_and_the_recovery_also_keeps_them_from_one_that_waits():
    lab, wish = failed_over(), {"guest": "100", "replicas": ["pve3"]}
    assert "replica-newer-data" in fails(lab, "guest_layout", **wish)
    succeeds(lab, "guest_layout", **wish, accept=["replica-newer-data"])
    assert not recover(lab, powered_off=[]).get("failed")
    bring_back(lab, seconds=3600)
    assert has_orders(lab)


@pytest.mark.parametrize("login", [TOKEN, BLIND], ids=["everyday", "replication"])
def test_the_first_command_of_the_advice_keeps_the_last_writes_with_a_token_alone(login):
    lab = failed_over()
    run_printed_job_command(lab, said(task(lab, "replication_job", guest="100", target="pve1", **login)), **login)
    bring_back(lab, seconds=3600)
    assert has_orders(lab)


@MODULES
def test_a_new_job_to_an_offline_node_is_not_called_a_failover_and_goes_without_consent(module):
    lab = kill(cluster(), "pve3", seconds=400)
    succeeds(lab, "replication_job", guest="100", target="pve3")
    lab.advance(300)
    refusal = said(with_replicas(module)(lab, ["pve1", "pve2"], **TOKEN))
    assert "either it is new, or 100 db has failed over" in refusal
    run_printed_job_command(lab, refusal[refusal.index("to lose nothing") :], **TOKEN)
    assert job_states(lab) == {"100-0": ("pve2", "enabled")}


def test_a_dead_target_alone_is_no_failover():
    lab = kill(cluster(), "pve2", seconds=1200)
    assert not succeeds(lab, "status_info")["left_behind"]
    assert "recover_node" not in said(task(lab, "guest_layout", guest="100", node="pve1", replicas=["pve2"]))


# ---------------------------------------------------------------- the successor


@MODULES
@pytest.mark.parametrize("is_broken", [True, False])
def test_a_replica_only_goes_when_an_enabled_job_has_run(module, is_broken):
    lab = cluster(
        {"pve2": {}, "pve3": {"disable": True, "last_sync": "40d"}}, RULE | {"nodes": ["pve1", "pve2", "pve3"]}
    )
    if is_broken:
        (base,) = [line for line in sh(lab, "pve1", "zfs list -H -t snapshot -o name").split() if "100-1" in line]
        sh(lab, "pve1", f"zfs destroy {base}")
    for pause in (0, 300, 300):
        with_replicas(module)(lab, ["pve1", "pve3"], accept=["ha-failover-lost"], **TOKEN)
        lab.advance(pause)
    assert ("100-0" in job_states(lab)) == is_broken
