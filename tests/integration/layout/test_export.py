# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``export`` writes the layouts of all guests, and a task with them changes nothing."""

import pytest
import yaml

from tests.helpers.by_token import sh, succeeds
from tests.helpers.harness import running_lab
from tests.helpers.recovery_case import kill
from tests.helpers.wire import scratch
from tests.integration.api.site import Site, ok
from tests.integration.layout.many import CT, STORAGES, VM, cluster

pytestmark = pytest.mark.plain_cluster("disks")

ON_ZFS = {"node": "pve1", "memory": "1G", "disk": "tank:1G"}
GUESTS = {
    100: ON_ZFS | {"name": "web", "replicate": {"pve2": {"schedule": "*/5", "rate": 50}}},
    101: ON_ZFS | {"name": "db", "replicate": ["pve2"], "ha": True},
    102: ON_ZFS | {"name": "paused", "replicate": {"pve2": {"disable": True}}},
    103: {"node": "pve2", "name": "no", "disks": {"scsi0": "fast:1G", "scsi1": "nfs:1G"}},
    104: VM | {"node": "pve2", "name": "twin"},
    105: VM | {"node": "pve2", "name": "twin", "running": False},
    106: VM | {"node": "pve2", "name": "2024"},
    107: CT | {"node": "pve3", "name": "1e3"},
}


def exported(lab):
    with scratch():
        result = succeeds(lab, "export_info", layouts=True, features=["audit"], shells=False)
        layouts = yaml.safe_load(result["text"])["pve_layouts"]
        assert layouts == result["variables"]["pve_layouts"]
        assert not succeeds(lab, "guest_layout", layouts=layouts, allow_stop=True)["changed"]
    return layouts, result["text"]


def test_each_guest_has_a_line_without_what_would_cause_a_step():
    layouts, text = exported(cluster(GUESTS))
    on_tank, on_nfs = {"node": "pve1", "storage": {"scsi0": "tank"}}, {"node": "pve2", "storage": {"scsi0": "nfs"}}
    assert layouts == {
        "web": on_tank | {"replicas": ["pve1", "pve2"], "schedule": "*/5", "rate": 50},
        "db": on_tank,
        "paused": on_tank,
        "no": {"node": "pve2", "storage": {"scsi0": "fast", "scsi1": "nfs"}},
        **dict.fromkeys((104, 105, 106), on_nfs),
        "1e3": {"node": "pve3", "storage": {"rootfs": "tank"}},
    }
    assert "With replicas: [pve1, pve2], the first run would restrict HA to pve1 and pve2." in text


@pytest.mark.parametrize("seconds", [0, 300])
def test_the_file_claims_no_later_disk_and_no_later_replica(seconds):
    lab = cluster({100: ON_ZFS, 101: VM | {"node": "pve2"}})
    layouts, _text = exported(lab)
    lab.post("/cluster/replication", {"id": "100-0", "target": "pve2", "type": "local"})
    lab.post("/nodes/pve2/qemu/101/config", {"scsi1": "tank:1"})
    lab.advance(seconds)
    with scratch():
        assert not succeeds(lab, "guest_layout", layouts=layouts)["changed"]


def test_a_guest_keeps_its_entry_while_the_node_of_its_replica_is_dead():
    layouts, _text = exported(kill(cluster({100: GUESTS[100]}), "pve2"))
    assert layouts["web"]["node"] == "pve1"


def test_another_node_among_the_replicas_costs_no_copy():
    lab = cluster({100: ON_ZFS | {"name": "web", "replicate": ["pve2", "pve3"]}})
    layouts, _text = exported(lab)
    with scratch():
        result = succeeds(lab, "guest_layout", layouts={"web": layouts["web"] | {"node": "pve2"}})
    assert result["guests"]["web"]["replicas"] == ["pve1", "pve3"]


def test_a_volume_of_another_vmid_is_no_disk_of_the_guest():
    lab = cluster(
        {100: VM | {"node": "pve1", "name": "worker", "config": {"scsi1": "nfs:9999/vm-9999-pvc-1.raw,size=1G"}}}
    )
    assert exported(lab)[0]["worker"]["storage"] == {"scsi0": "nfs"}
    with scratch():
        result = succeeds(lab, "guest_layout", guest="100", storage="tank", check=True)
    assert result["disks"] == {"scsi0": "tank", "scsi1": "nfs"}


def put_into_maintenance(lab):
    sh(lab, "pve1", "ha-manager crm-command node-maintenance enable pve1")


def prefer_and_lose(lab):
    lab.post("/cluster/ha/rules", {"rule": "home", "type": "node-affinity", "resources": "vm:100", "nodes": "pve1"})
    kill(lab)


def turn_the_balancer_on(lab):
    lab.put("/cluster/options", {"crs": "ha=dynamic,ha-auto-rebalance=1"})


@pytest.mark.parametrize(
    ("event", "why"),
    [(put_into_maintenance, "maintenance mode"), (prefer_and_lose, "prefers"), (turn_the_balancer_on, "balancer")],
)
def test_only_a_guest_that_ha_has_parked_gets_no_node(event, why):
    lab = cluster(
        {
            100: VM | {"name": "parked", "node": "pve1", "ha": True},
            101: VM | {"name": "home", "node": "pve2", "ha": event is not turn_the_balancer_on},
        }
    )
    event(lab)
    lab.advance(600)
    layouts, text = exported(lab)
    assert "node" not in layouts["parked"] and why in text
    assert layouts["home"]["node"] == "pve2"


def test_the_guests_of_a_dead_node_are_left_out():
    layouts, text = exported(kill(cluster({vmid: GUESTS[vmid] for vmid in (103, 107)}), "pve3"))
    assert list(layouts) == ["no"] and "pve3, which is offline" in text


@pytest.mark.always
@pytest.mark.own_lab
def test_the_playbook_only_writes_that_file_and_keeps_an_edited_one(tmp_path):
    guests = {vmid: GUESTS[vmid] for vmid in (100, 104, 105)}
    with running_lab({"nodes": ["pve1", "pve2"], "storages": STORAGES, "guests": guests}) as lab:
        site, file = Site(lab, tmp_path), tmp_path / "guests.yml"
        words = ("pve.mobility.export", "-e", "layouts=guests.yml")
        ok(site.run(*words))
        written = file.read_text()
        assert "  web: {node: pve1" in written and not (tmp_path / "cluster.yml").exists()
        play = [{"hosts": "localhost", "tasks": [{"pve.mobility.guest_layout": {"layouts": "{{ pve_layouts }}"}}]}]
        assert "changed=0" in ok(site.run(site.write("site.yml", play), "-e", "@guests.yml"))
        file.write_text(edited := written.replace("[pve1, pve2]", "[]"))
        assert "overwrite=true" in site.run(*words) and file.read_text() == edited
        ok(site.run(*words, "-e", "overwrite=true"))
        assert file.read_text() == written


def test_a_guest_is_left_out_until_its_job_has_run_from_its_node():
    lab = cluster({100: ON_ZFS})
    lab.post("/cluster/replication", {"id": "100-0", "target": "pve2", "type": "local"})
    result = succeeds(lab, "export_info", layouts=True)
    assert result["variables"] == {"pve_layouts": {}} and "has not run from pve1" in result["text"]
