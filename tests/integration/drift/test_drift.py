# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster as code: what is exported, what counts as drift, and what apply does and leaves alone."""

from __future__ import annotations

import contextlib
import itertools
import json
import shlex
import subprocess
from functools import partial
from unittest import mock
from xml.etree import ElementTree

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import snapshot_ids
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from tests.helpers.as_user import call, grant
from tests.helpers.client import Lab
from tests.helpers.drift_case import EVERYTHING, exported, not_in_order, run
from tests.helpers.harness import play, running_lab, webhook
from tests.helpers.inprocess import Killed
from tests.integration.chaos import drift_world as world
from tests.integration.chaos.judge import running

HOSTILE = '{{ lookup("pipe", "echo evaluated") }} <b>ü'
CLUSTER = {
    "name": "grown",
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank/vm", "content": "images,rootdir", "sparse": True, "size": "1T"},
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "1T"},
    },
    "guests": {
        100: {
            "node": "pve1",
            "name": "db",
            "memory": "1G",
            "disk": "tank:2G",
            "snapshots": ["before"],
            "replicate": {"pve2": {"schedule": "*/5", "comment": HOSTILE}, "pve3": {"schedule": "22:30"}},
        },
        101: {"node": "pve1", "name": "mail", "memory": "1G", "disk": "tank:2G"},
        200: {"node": "pve1", "type": "ct", "name": "dns1", "disk": "ceph:2G"},
        201: {"node": "pve2", "type": "ct", "name": "dns2", "disk": "ceph:2G"},
    },
}
APART = {"name": "name servers", "guests": ["dns1", "dns2"], "keep": "apart"}
RULE = {"name": "db", "guests": [100], "replicas": ["pve1", "pve2"]}


@pytest.fixture(autouse=True)
def _own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def cluster(**more):
    lab = Lab.from_dict(CLUSTER | more)
    lab.advance(15)
    return lab


def renamed(lab):
    wanted = exported(lab)
    return wanted | {"zfs_storage_standard": {"vmdata": wanted["zfs_storage_standard"]["tank"]}}


def deletions(lab):
    return mock.patch.object(lab.cluster.storages, "free", wraps=lab.cluster.storages.free)


@pytest.mark.plain_cluster("limits")
def test_the_file_has_no_defaults_and_a_schedule_for_each_replica():
    variables = exported(cluster())
    assert variables.pop("pve_cluster")["name"] == "grown"
    assert variables.pop("pve_identities").startswith("format 1\n100 qemu uuid=")
    assert variables == {
        "pve_guests": "100 db\n101 mail\n200 dns1\n201 dns2\n",
        "pve_exact": True,
        "zfs_storage_standard": {"tank": {"pool": "tank/vm", "sparse": True}},
        "replication_rules": [
            {
                "name": "pve1, pve2 and pve3 at */5",
                "guests": [100],
                "replicas": ["pve1", "pve2", "pve3"],
                "schedule": "*/5",
                "comment": HOSTILE,
                "spread": False,
                "per_replica": [{"node": "pve3", "schedule": "22:30", "comment": ""}],
            }
        ],
    }


def test_the_policy_takes_the_exported_rules_and_changes_nothing_after_any_moves():
    lab = cluster()
    rules = exported(lab)["replication_rules"]
    for target in ("pve2", "pve3", "pve1"):
        world.move(lab, 100, target)
        outcome = call(lab, "replication_policy", {"rules": [rule | {"guests": {"vmids": [100]}} for rule in rules]})
        assert (outcome.failed, outcome.writes) == (False, [])


def test_two_ids_and_the_link_of_corosync_are_noted_and_are_no_drift():
    storages = CLUSTER["storages"] | {"old": CLUSTER["storages"]["tank"]}
    lab = cluster(storages=storages, datacenter={"migration": {"type": "secure", "network": "10.0.0.0/24"}})
    notes = " ".join(run(lab, "export_info")["notes"])
    assert "tank/vm has several IDs: old and tank" in notes
    assert "Corosync uses 10.0.0.0/24 too" in notes
    assert not_in_order(lab, exported(lab)) == {}


def test_a_node_that_is_off_is_unknown_and_one_under_recorded_maintenance_is_not():
    lab = cluster()
    wanted = exported(lab) | {"pve_placement": [APART]}
    assert not call(lab, "drain", {"node": "pve2", "to": "pve1"}).failed
    lab.cluster.power_off(lab.cluster.nodes["pve2"])
    lab.advance(60)
    assert not_in_order(lab, wanted) == {}
    assert not call(lab, "drain", {"node": "pve2", "state": "abandoned"}).failed
    assert not_in_order(lab, wanted) == {
        ("storages", "tank on its nodes"): "unknown",
        ("placement", "name servers"): "drifted",
    }


def test_guests_that_the_token_cannot_see_are_unknown_and_nothing_is_exported_or_applied():
    lab = cluster()
    wanted = exported(lab)
    auth = grant(lab, [("/", "Sys.Audit"), ("/storage", "Datastore.Audit"), ("/vms/101", "VM.Audit")])
    assert call(lab, "drift_info", {"wanted": wanted}, auth).result["state"] == "unknown"
    for module, options in (("export_info", {}), ("apply", {"wanted": wanted, "allow": EVERYTHING})):
        outcome = call(lab, module, options, auth)
        assert (outcome.result["failure"]["kind"], outcome.writes) == ("permission", [])


def test_while_names_are_unknown_a_misspelt_one_costs_no_replica():
    lab = cluster()
    lab.cluster.power_off(lab.cluster.nodes["pve2"])
    lab.advance(900)
    wanted = exported(lab) | {"replication_rules": [RULE | {"guests": ["bd"]}], "pve_placement": [APART]}
    found = not_in_order(lab, wanted)
    assert (found["replicas", "100 db"], found["placement", "name servers"]) == ("unknown", "unknown")
    outcome = call(lab, "apply", {"wanted": wanted, "allow": EVERYTHING})
    assert (outcome.failed, outcome.writes) == (True, [])


def test_without_exact_only_what_is_named_counts():
    lab = cluster()
    wanted = {"replication_rules": [RULE | {"guests": [101]}]}
    assert run(lab, "apply", wanted=wanted, allow=EVERYTHING)["done"]
    result = run(lab, "drift_info", wanted=wanted)
    assert result["uncovered"][0] == {"vmid": 100, "name": "db", "node": "pve1", "replicas": ["pve2", "pve3"]}
    assert (result["state"], result["not_compared"]) == ("ok", ["storages", "network", "placement"])


def test_links_are_compared_and_unknown_without_a_shell():
    lab = cluster(datacenter={"migration": {"type": "secure", "network": "10.0.0.0/24"}})
    assert set(not_in_order(lab, exported(lab) | {"migration_network_min_speed": 1000}).values()) == {"unknown"}
    assert set(not_in_order(lab, exported(lab) | {"migration_network_min_mtu": 9000}).values()) == {"drifted"}


@pytest.mark.parametrize(
    ("wanted", "said"),
    [
        ({}, "No variable says how the cluster should be"),
        ({"replication_rules": [RULE | {"shedule": "*/5"}]}, "rule 'db' has no option shedule"),
        ({"replication_rules": [RULE | {"schedule": 1350}]}, "rule 'db': put the schedule in quotes"),
        ({"replication_rules": [RULE | {"schedule": "often"}]}, "rule 'db': schedule 'often' is not"),
        ({"replication_rules": [RULE | {"guests": {"tags": ["dbs"]}}]}, "rule 'db': guests: tags=dbs selects no"),
        ({"replication_rules": [RULE | {"guests": None}]}, "rule 'db' has no guests"),
        ({"replication_rules": [RULE | {"replicas": ["pve1", "pve9"]}]}, "rule 'db' names pve9, which is not a node"),
        ({"replication_rules": [RULE, RULE | {"name": "more"}]}, "rule 'more' lists 100 db, and so does 'db'"),
        ({"replication_rules": [RULE | {"guests": "all", "name": "all"}, RULE]}, "rule 'db' applies to no guest"),
        (
            {"replication_rules": [RULE], "pve_placement": [{"name": "far", "guests": 100, "nodes": "pve3"}]},
            "'far' and",
        ),
        ({"zfs_storage_standard": {"tank": {"pool": "tank/vm", "spares": True}}}, "Did you mean sparse?"),
        ({"zfs_storage_standard": {"tank": {"pool": "tank/vm", "nodes": "pve9"}}}, "tank names pve9"),
        ({"pve_placement": [APART, APART | {"name": "pair", "keep": "together"}]}, "contradict each other"),
    ],
)
def test_a_wrong_file_is_refused_with_the_name_of_its_rule(wanted, said):
    wanted = wanted and {"migration_network_bwlimit": {"move": 1000}} | wanted
    outcome = call(cluster(), "apply", {"wanted": wanted, "allow": EVERYTHING})
    assert said in outcome.result["msg"]
    assert (outcome.result["failure"]["kind"], outcome.writes) == ("invalid", [])


@pytest.mark.parametrize("lacking", EVERYTHING)
def test_what_is_not_allowed_is_listed_and_not_begun(lacking):
    lab = cluster()
    outcome = call(lab, "apply", {"wanted": renamed(lab), "allow": [word for word in EVERYTHING if word != lacking]})
    steps = outcome.result["failure"]["steps"]
    assert (outcome.failed, outcome.result["failure"]["done"]) == (True, False)
    assert "allow=moves,stops,removals" in outcome.result["msg"]
    assert not [step for step in steps if step["state"] == "done"]
    assert not [write for write in outcome.writes if "/pools" not in write]


@pytest.mark.many_cases
def test_a_replica_is_only_removed_if_that_is_allowed_and_the_new_one_is_complete():
    lab = cluster()
    wanted = {"replication_rules": [RULE | {"guests": [101]}]}
    assert run(lab, "apply", wanted=wanted)["done"]
    wanted["replication_rules"][0]["replicas"] = ["pve1", "pve3"]
    assert "allow=removals" in run(lab, "apply", wanted=wanted)["msg"]
    assert {job["target"] for name, job in world.jobs(lab).items() if name.startswith("101")} == {"pve2", "pve3"}
    assert run(lab, "apply", wanted=wanted, allow="removals")["done"]
    assert [lab.cluster.storages.find("tank:vm-101-disk-0", node) is None for node in ("pve2", "pve3")] == [True, False]


@pytest.mark.many_cases
def test_a_new_id_reaches_snapshots_and_costs_no_replica():
    lab = cluster()
    with deletions(lab) as free:
        assert run(lab, "apply", wanted=renamed(lab), allow=EVERYTHING)["done"]
        lab.advance(90_000)
    assert (world.on(lab, "tank"), free.call_count, running(lab.cluster)) == ([], 0, {100, 101, 200, 201})
    assert [job["fail_count"] for job in lab.get("/nodes/pve1/replication")] == [0, 0]


def test_by_hand_a_new_id_costs_the_replica():
    """This is why apply lets the jobs rest: pvesr prepare-local-job knows volumes by their IDs."""
    lab = cluster(guests={100: CLUSTER["guests"][100] | {"snapshots": []}})
    lab.post("/storage", {"storage": "vmdata", "type": "zfspool", "pool": "tank/vm", "content": "images"})
    with deletions(lab) as free:
        moved = call(lab, "move_disk", {"guest": 100, "disk": "scsi0", "storage": "vmdata", "allow_stop": True})
        lab.advance(600)
    said = next(row for row in moved.result["findings"] if row["id"] == "disk-replica-lost")
    assert "deletes the replica of scsi0 of 100 db" in said["message"] and "storage ID tank is" in said["remedy"]
    assert free.call_args.args[:2] == ("tank:vm-100-disk-0", "pve2")


def test_without_a_shell_for_snapshots_nothing_is_begun():
    lab = cluster()
    result = run(lab, "apply", wanted=renamed(lab), allow=EVERYTHING, shell=False)
    assert "Only root on pve1 can change the storage ID in snapshot before of 100 db" in result["msg"]
    assert (world.on(lab, "tank"), [job for job in world.jobs(lab).values() if "disable" in job]) == ([100, 101], [])


def test_disks_are_copied_to_another_dataset_and_the_old_replicas_go():
    storages = CLUSTER["storages"] | {"fast": CLUSTER["storages"]["tank"] | {"pool": "nvme/vm"}}
    lab = cluster(storages=storages, guests=CLUSTER["guests"] | {100: CLUSTER["guests"][100] | {"snapshots": []}})
    wanted = exported(lab)
    wanted["zfs_storage_standard"]["tank"] = {"state": "absent", "move_to": "fast"}
    with deletions(lab) as free:
        result = run(lab, "apply", wanted=wanted, allow=EVERYTHING)
    assert result.get("done"), result["msg"]
    assert {node for (volid, node, *_more), _options in free.call_args_list if "-100-" in volid} == set(
        lab.cluster.nodes
    )
    assert lab.cluster.storages.find("fast:vm-100-disk-0", "pve3") is not None


@pytest.mark.many_cases
def test_a_change_of_id_that_is_killed_after_any_write_is_finished():
    for last in itertools.count(1):
        lab = cluster(guests={100: CLUSTER["guests"][100]})
        wanted = renamed(lab)

        def step(lab=lab, last=last):
            if sum(entry.write and "/pools" not in entry.path for entry in lab.gateway.log.since(0)) >= last:
                raise Killed

        with deletions(lab) as free:
            with contextlib.suppress(Killed):
                run(lab, "apply", wanted=wanted, allow=EVERYTHING, step=step)
                break
            lab.advance(1000)
            assert run(lab, "apply", wanted=wanted, allow=EVERYTHING).get("done"), last
            lab.advance(600)
        assert (free.call_count, running(lab.cluster), not_in_order(lab, wanted)) == (0, {100}, {}), last
    assert last > 8


def test_the_real_sed_changes_volumes_and_nothing_else(tmp_path):
    lines = ["#a.b:x", "name: a.b", "scsi0: {}:vm-1-disk-0,size=1G", "[s]", "vmstate: {}:vm-1-state-s", "scsi1: axb:v"]
    lines += ["vmstatestorage: {}"]
    (tmp_path / "1.conf").write_text("\n".join(lines).format(*["a.b"] * 3))
    with mock.patch.dict(snapshot_ids._FILES, qemu=(f"{tmp_path}/lock", f"{tmp_path}/{{1}}.conf")):
        rename = partial(snapshot_ids.storage_rename_command, Guest(1, "qemu", "pve1"), "a.b", "new")
        subprocess.run(shlex.split(rename(["vm-1-disk-0", "vm-1-state", "1/x.raw"])), check=True)
        assert (tmp_path / "1.conf").read_text() == "\n".join(lines).format("new", "a.b", "a.b")
        subprocess.run(shlex.split(rename()), check=True)
    assert (tmp_path / "1.conf").read_text() == "\n".join(lines).format(*["new"] * 3)


@pytest.mark.always
def test_the_playbooks_export_alarm_and_repair(tmp_path):
    file = tmp_path / "cluster.yml"
    with running_lab(CLUSTER) as lab, webhook() as (address, messages):
        assert play("pve.mobility.export", lab, folder=tmp_path).code == 0
        # As an editor on Windows saves it.
        edited = file.read_text(encoding="utf-8").replace('schedule: "*/5"', 'schedule: "*/10"')
        file.write_text(edited, encoding="utf-8-sig", newline="\r\n")
        assert "exists and differs" in play("pve.mobility.export", lab, folder=tmp_path)
        reports = {"report": "d.html,d.xml,d.json,d.prom", "pve_notify_url": address}
        alarm = play("pve.mobility.drift", lab, "-e@cluster.yml", variables=reports, folder=tmp_path)
        assert (alarm.code, "zfs_storage_standard" in alarm) == (2, False), alarm.text
        assert "1 drifted (100 db)" in messages[0]["text"]
        assert HOSTILE in json.loads((tmp_path / "d.json").read_bytes())["compared"][0]["wanted"]
        assert "<b>" not in (tmp_path / "d.html").read_text(encoding="utf-8")
        assert len(ElementTree.parse(tmp_path / "d.xml").findall(".//failure")) == 1
        assert 'area="replicas",state="drifted"} 1' in (tmp_path / "d.prom").read_text()
        file.write_text(edited, encoding="utf-16")
        reports = {"report": "a.md", "pve_notify_url": address, "file": "cluster.yml"}
        assert "No drift" in play("pve.mobility.apply", lab, variables=reports, folder=tmp_path)
        assert HOSTILE in [job.get("comment") for job in lab.api("/cluster/replication")]
        assert "1 step done" in messages[1]["text"]
        assert "change the schedule" in (tmp_path / "a.md").read_text()


def test_the_playbook_updates_a_file_as_windows_has_saved_it(tmp_path):
    file = tmp_path / "cluster.yml"
    text = "# Büro\nmy_rate: 5\nzfs_storage_standard:\n  tank: {pool: tank/vm, sparse: no}  # ours\n"
    file.write_text(text, encoding="utf-16", newline="\r\n")
    with running_lab(CLUSTER) as lab:
        outcome = play("pve.mobility.export", lab, "-eupdate=true", folder=tmp_path)
    assert outcome.code == 0, outcome.text
    assert file.read_bytes().decode("utf-16") == text.replace("no}  #", "true} #").replace("\n", "\r\n")


def test_a_repeated_variable_and_a_file_for_the_nodes_are_explained(tmp_path):
    (tmp_path / "cluster.yml").write_text("replication_rules: [{guests: 100}]\nreplication_rules:\n")
    (tmp_path / "hosts.yml").write_text("pve_nodes: {hosts: {pve1: }}\n")
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars" / "pve_nodes.yml").write_text("migration_network_type: secure\n")
    with running_lab(CLUSTER) as lab:
        assert "twice, in lines 1 and 2" in play("pve.mobility.apply", lab, "-e@cluster.yml", folder=tmp_path)
        misplaced = play("pve.mobility.drift", lab, inventory=tmp_path / "hosts.yml", folder=tmp_path)
    assert "to host_vars/localhost.yml" in misplaced


def test_each_cluster_gets_its_reports_also_one_that_cannot_be_read(tmp_path):
    inventory = tmp_path / "hosts.yml"
    wanted = {"ansible_connection": "local", "migration_network_type": "secure"}
    hosts = {"one": wanted, "two": wanted | {"pve_api_token_secret": "wrong"}, "three": {"replication_rule": [RULE]}}
    inventory.write_text(json.dumps({"clusters": {"hosts": hosts}}))
    with running_lab(CLUSTER) as lab:
        variables = {"pve_hosts": ["one", "clusters"], "report": "drift.json"}
        outcome = play("pve.mobility.drift", lab, variables=variables, inventory=inventory, folder=tmp_path)
    states = {host: json.loads((tmp_path / f"drift-{host}.json").read_bytes())["state"] for host in hosts}
    assert (outcome.code, states) == (2, {"one": "ok", "two": "unknown", "three": "unknown"}), outcome.text
    assert "Did you mean replication_rules?" in outcome
