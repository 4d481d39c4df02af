# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each core role makes its change through ansible-playbook, and a second run changes nothing."""

import re

import pytest

from tests.helpers.harness import running_lab
from tests.helpers.uneven import DOMAIN
from tests.integration.api.site import Site, ok

pytestmark = pytest.mark.main_path

NODES = ["pve1", "pve2", "pve3"]
CLUSTER = {
    "node_defaults": {"release": "9.1", "upgrade": "9.2", "boot": "20s"},
    "nodes": NODES,
    "storages": {"tank": {"type": "zfspool", "pool": "tank/vm"}},
    "guests": {100: {"node": "pve2", "memory": "1G", "disk": "tank:1G"}},
}


@pytest.fixture
def site(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield Site(lab, tmp_path)


def play(site, role, variables, *words, **keywords):
    entry = {"role": f"pve.mobility.{role}"} | {f"{role}_{name}": value for name, value in variables.items()}
    content = {"hosts": "localhost", "gather_facts": False, "roles": [entry]} | keywords
    return ok(site.run(site.write("play.yml", [content]), *words, environment={"XDG_STATE_HOME": str(site.folder)}))


def twice(site, *arguments, **keywords):
    first = play(site, *arguments, **keywords)
    assert re.search(r"changed=[1-9]", first), first
    second = play(site, *arguments, **keywords)
    assert re.findall(r"changed=(\d+)", second) == ["0"], second
    return first


def runs_on(site):
    node = site.lab.api("/cluster/resources?type=vm")[0]["node"]
    assert site.lab.api(f"/nodes/{node}/qemu/100/status/current")["status"] == "running"
    return node


def test_one_node_is_upgraded_with_a_limit_and_a_hook(site):
    site.write("hook.yml", [{"debug": {"msg": "{{ pve_node }} runs its hook"}}])
    variables = {"auto": True, "homing": "end", "before": "hook.yml"}
    said = twice(site, "rolling_upgrade", variables, "--limit", f"pve2{DOMAIN}", hosts="pve_nodes")
    steps = re.findall(r"(pve\d) +(runs its hook|reboots into)", said)
    assert steps == [("pve2", "runs its hook"), ("pve2", "reboots into")]
    assert [site.lab.api(f"/nodes/{node}/version")["release"] for node in NODES] == ["9.1", "9.2", "9.1"]
    assert runs_on(site) == "pve2"


def test_no_batch_follows_a_refusal_that_the_play_ignores(site):
    site.hosts["pve1"]["rolling_upgrade_before"] = "missing.yml"
    said = play(site, "rolling_upgrade", {}, "--check", hosts="pve1*,pve2*", serial=1, ignore_errors=True)
    assert re.search(r"fatal: \[pve2.*has failed in an earlier batch", said), said
    assert "Rolling upgrade of" not in said


def test_a_node_is_drained_and_gets_its_guest_back(site):
    twice(site, "drain_node", {"name": "pve2"})
    assert runs_on(site) != "pve2"
    back = {"include_role": {"name": "pve.mobility.drain_node", "tasks_from": "restore"}}
    play(
        site, "drain_node", {}, roles=[], tasks=[back], vars={"drain_node_name": "pve2", "drain_node_state": "returned"}
    )
    assert runs_on(site) == "pve2"


def test_a_storage_is_defined_with_its_datasets(site):
    standard = {"tank": {"pool": "tank/vm"}, "new": {"pool": "tank/new"}}
    twice(site, "zfs_storage", {"standard": standard, "create_datasets": True})
    assert site.lab.api("/storage/new")["pool"] == "tank/new"
    assert all(site.lab.api(f"/nodes/{node}/storage/new/status")["active"] for node in NODES)


def test_the_migration_network_is_set(site):
    twice(site, "migration_network", {"network": "10.0.0.0/24", "accept": "network-corosync"})
    assert site.lab.api("/cluster/options")["migration"]["network"] == "10.0.0.0/24"


@pytest.mark.parametrize("insecure", [{"type": "insecure"}, {"replication": {"type": "insecure"}}], ids=str)
def test_nothing_is_sent_unencrypted_unless_the_network_is_isolated(site, insecure):
    variables = {"network": "10.0.0.0/24", "accept": "network-corosync", **insecure}
    with pytest.raises(AssertionError, match="set migration_network_isolated"):
        play(site, "migration_network", variables)
    assert not {"migration", "replication"} & site.lab.api("/cluster/options").keys()
