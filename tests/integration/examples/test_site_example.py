# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The example of a team's repository does no harm when it runs every night. Molecule tests its usual run."""

import re
import shutil

import pytest
import yaml

from tests.helpers.examples import pieces
from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok
from tools.area import CHECKOUT

pytestmark = [pytest.mark.long, pytest.mark.own_lab]

EXAMPLE = CHECKOUT / "docs/examples/site"
CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "storages": {name: {"type": "zfspool", "pool": name, "content": "images,rootdir"} for name in ("tank", "spare")},
    "guests": {
        100: {"node": "pve1", "name": "wiki", "memory": "1G", "disk": "tank:1G", "replicate": ["pve2"]},
        101: {"node": "pve1", "name": "dns", "type": "ct", "memory": "1G", "disk": "spare:1G"},
        102: {"node": "pve1", "name": "web", "memory": "1G", "disk": "tank:1G"},
    },
}


@pytest.fixture
def site(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        yield Site(lab, tmp_path)


def run(site, *words, playbook=EXAMPLE / "site.yml", **guests):
    shutil.copy(playbook, site.folder / "site.yml")
    settings = {"site_replication_schedule": "*/15", "site_replication_rate": 100}
    # Nothing may connect to a guest.
    settings["ansible_ssh_executable"] = "/bin/false"
    inventory = site.write("guests.json", {"site_guests": {"hosts": guests, "vars": settings}})
    return site.run("-i", inventory, "site.yml", *words, environment=site.lab.environment)


def jobs(site):
    return sorted((int(job["guest"]), job["target"]) for job in site.lab.api("/cluster/replication"))


def copy_example(site, **guests):
    """Copy the example, and describe the lab in it."""
    shutil.copytree(EXAMPLE, site.folder, dirs_exist_ok=True)
    site.write("inventory.yml", {"pve_nodes": {"hosts": site.hosts}, "site_guests": {"hosts": guests}})
    file = site.folder / "group_vars/all/cluster.yml"
    variables = yaml.safe_load(file.read_text()) | {"zfs_storage_standard": {"tank": {"pool": "tank"}}}
    del variables["migration_network_network"]
    file.write_text(yaml.safe_dump(variables))


def test_a_typo_deletes_nothing_and_a_failing_guest_stops_no_other(site):
    said = run(
        site,
        wiki={"site_node": "pve1", "site_replica": ["pve2"]},
        dns={"site_node": "pve1", "site_replicas": [], "site_storage": "tank"},
        web={"site_node": "pve1", "site_replicas": ["pve2"]},
    )
    assert said.code, said.text
    assert sorted(int(job["guest"]) for job in site.lab.api("/cluster/replication")) == [100, 102], said.text
    assert site.lab.api("/nodes/pve1/lxc/101/config")["rootfs"].startswith("spare:")


def test_no_guest_returns_to_a_drained_node(site):
    ok(site.run("pve.mobility.evacuate_node", "-e", "node=pve1", environment={"XDG_STATE_HOME": str(site.folder)}))
    site.forget()
    said = run(site, wiki={"site_node": "pve1", "site_replicas": []}, web={"site_node": "pve1", "site_replicas": []})
    assert said.code and "is not changed until this work is finished" in said, said.text
    assert site.lab.writes() == []


def test_wrong_replicas_delete_nothing_and_roles_without_variables_are_skipped(site):
    said = run(
        site,
        wiki={"site_node": "pve1", "site_replicas": ["pve1"]},
        web={"site_node": "pve1", "site_replicas": ""},
    )
    assert "last-replica-lost" in said, said.text
    assert "replicas has an empty name" in said, said.text
    assert site.lab.writes() == []


def trio(*names, **more):
    """Return three nodes, and VMs from 100 on that run on pve1 and have a replica on pve2."""
    vm = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "replicate": ["pve2"]} | more
    guests = {vmid: vm | {"name": name} for vmid, name in enumerate(names, 100)}
    storages = CLUSTER["storages"] | {"thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data"}}
    return {"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests}


def places(lab):
    lab.control("POST", "/advance", {"seconds": 20})
    return {row["name"]: (row["node"], row["status"]) for row in lab.api("/cluster/resources?type=vm", 1)}


@pytest.mark.always
def test_guests_whose_migration_is_refused_keep_their_failover(tmp_path):
    rule = {"type": "node-affinity", "resources": ["vm:100", "vm:101"], "nodes": ["pve1", "pve2"], "strict": True}
    with running_lab(trio("db", "build", ha=True) | {"ha": {"rules": {"with-data": rule}}}, speed=60.0) as lab:
        said = run(
            Site(lab, tmp_path),
            db={"site_node": "pve3", "site_replicas": ["pve1"], "site_storage": "tank"},
            build={"site_node": "pve3", "site_replicas": [], "site_storage": "tank"},
        )
        assert said.text.count("HA rule") >= 2 and lab.writes() == [], said.text
        lab.control("POST", "/node", {"node": "pve1", "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 900})
        assert places(lab) == dict.fromkeys(("db", "build"), ("pve2", "running"))


def test_guests_move_to_a_third_node_without_a_warning_and_end_with_the_wanted_replicas(tmp_path):
    guests = {
        "db": {"site_node": "pve3", "site_replicas": ["pve2"]},
        "none": {"site_node": "pve3", "site_replicas": []},
        "pool": {"site_node": "pve3", "site_replicas": [], "site_storage": "spare"},
        "lvm": {"site_node": "pve3", "site_replicas": [], "site_storage": "thin"},
    }
    with running_lab(trio(*guests), speed=60.0) as lab:
        site = Site(lab, tmp_path)
        said = ok(run(site, **guests))
        assert "[WARNING]" not in said, said
        assert places(lab) == dict.fromkeys(guests, ("pve3", "running"))
        assert jobs(site) == [(100, "pve2")]
        site.forget()
        ok(run(site, **guests))
        assert lab.writes() == []


def test_the_commands_of_the_page_work_in_the_folder_of_the_example(site):
    copy_example(site, web={"site_node": "pve2", "site_replicas": ["pve1"]})
    site.write("group_vars/all/connection.yml", {"pve_api_host": site.lab.info["hosts"]})
    shutil.copy(site.lab.info["ca"], site.folder / "pve-root-ca.pem")
    (site.folder / "password").write_text("example")
    vault = {"ANSIBLE_VAULT_PASSWORD_FILE": "password"}
    extend = "ansible-playbook -i inventory.yml pve.mobility.api_access -e features=ha"
    cause = "has used the token mobility@pve!ansible"

    said = site.type(extend.split(), vault)
    assert all(words in said for words in ("refused the credentials", cause, "ANSIBLE_VARS_ENABLED=")), said.text

    [script] = [
        piece.text for piece in pieces(CHECKOUT / "docs/docsite/rst/nightly_playbook.rst") if piece.kind == "bash"
    ]
    script = script.replace(
        "scp root@pve1.example.org:/etc/pve/pve-root-ca.pem .", f"cp {site.lab.info['ca']} pve-root-ca.pem"
    )
    ok(site.type(["sh", "-ec", script.replace("--ask-vault-pass", "")], vault))
    assert {row["user"] for row in site.lab.writes() if row["path"].endswith("/migrate")} == {"mobility@pve!ansible"}

    said = site.type(extend.split(), vault)
    assert all(words in said for words in ("Permission is missing", cause, "ANSIBLE_VARS_ENABLED=")), said.text


def test_the_printed_command_of_an_administrator_works_as_the_page_says(site):
    ok(site.run("pve.mobility.api_access", "-e", "features=audit", "-e", "secret_file=secret"))
    copy_example(site, web={"site_node": "pve2", "site_replicas": []})
    site.write("group_vars/all/connection.yml", {"pve_api_host": site.lab.info["hosts"]})
    site.write("group_vars/all/vault.yml", {"vault_pve_token_secret": (site.folder / "secret").read_text().strip()})
    shutil.copy(site.lab.info["ca"], site.folder / "pve-root-ca.pem")
    night = ["ansible-playbook", "-i", "inventory.yml", "site.yml", "--limit", "web"]
    [command, *_] = re.findall(r"\[ERROR\].*As an administrator, run: (.*)", site.type(night).text)
    ok(site.type(["sh", "-c", f"ANSIBLE_VARS_ENABLED= {command}"]))
    ok(site.type(night))


def test_without_the_files_of_the_token_the_play_logs_in_through_a_node(site):
    copy_example(site, web={"site_node": "pve2", "site_replicas": [], "ansible_ssh_executable": "/bin/false"})
    site.write("group_vars/all/connection.yml", {"pve_api_host": list(site.hosts)})
    for name in ("token.yml", "vault.yml"):
        (site.folder / "group_vars/all" / name).unlink()
    ok(site.type(["ansible-playbook", "-i", "inventory.yml", "site.yml"]))
    assert {row["user"] for row in site.lab.writes() if row["path"].endswith("/migrate")} == {"root@pam"}


def test_a_cluster_with_one_lan_is_told_how_to_accept_it(site):
    said = run(site, "-e", "migration_network_network=10.0.0.0/24")
    assert said.code and "add network-corosync to migration_network_accept" in said.text.partition("fatal:")[2], (
        said.text
    )


def test_guests_return_to_a_node_that_is_restored(site):
    for state in ("drained", "restored"):
        words = ("pve.mobility.evacuate_node", "-e", "node=pve1", "-e", f"state={state}")
        ok(site.run(*words, environment={"XDG_STATE_HOME": str(site.folder)}))
    ok(run(site, web={"site_node": "pve1", "site_replicas": []}))
    assert site.lab.api("/nodes/pve1/qemu/102/status/current")["status"] == "running"


@pytest.mark.always
@pytest.mark.parametrize(
    "playbook", [EXAMPLE / "site.yml", CHECKOUT / "tests/releases/2.0.0/site.yml"], ids=["now", "2.0.0"]
)
@pytest.mark.plain_cluster("disks")
def test_a_managed_guest_leaves_ceph_with_a_failover(tmp_path, playbook):
    cluster = trio("db", ha=True, disk="ceph:1G", replicate=[])
    cluster["storages"]["ceph"] = {"type": "rbd", "pool": "vms", "content": "images"}
    with running_lab(cluster, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        for node, replica in (("pve1", "pve3"), ("pve3", "pve1")):
            db = {"site_node": node, "site_replicas": [replica], "site_storage": "tank"}
            ok(run(site, playbook=playbook, db=db))
            (rule,) = lab.api("/cluster/ha/rules")
            assert (jobs(site), set(re.findall(r"pve\d", rule["nodes"]))) == ([(100, replica)], {node, replica})
        site.forget()
        ok(run(site, playbook=playbook, db=db))
        assert lab.writes() == []
