# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The example of a team's repository does no harm, and its night only checks. Molecule tests its usual run."""

import re
import shutil
from functools import partial

import pytest

from tests.helpers.examples import missing, pieces
from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok
from tools.area import CHECKOUT

pytestmark = [pytest.mark.long, pytest.mark.own_lab]

EXAMPLE = CHECKOUT / "docs/examples/site"
PAGE = [piece.text for piece in pieces(CHECKOUT / "docs/docsite/rst/nightly_playbook.rst") if piece.kind != "untried"]
ADOPT, EXPORTED, EDITED, REVIEW, NIGHT, EXPORT_AGAIN = PAGE
PLAY = ADOPT.splitlines()[-1]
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


def run(site, *words, **guests):
    shutil.copy(EXAMPLE / "site.yml", site.folder)
    layouts = site.write("guests.json", {"pve_layouts": guests})
    return site.run("-e", f"@{layouts}", "site.yml", *words, environment=site.lab.environment)


def jobs(site):
    return sorted((int(job["guest"]), job["target"]) for job in site.lab.api("/cluster/replication"))


def copy_example(site, **guests):
    """Copy the example, and describe the lab in it."""
    shutil.copytree(EXAMPLE, site.folder, dirs_exist_ok=True)
    site.write("inventory.yml", {"pve_nodes": {"hosts": site.hosts}})
    site.write("group_vars/all/connection.yml", {"pve_api_host": site.lab.info["hosts"]})
    shutil.copy(site.lab.info["ca"], site.folder / "pve-root-ca.pem")
    if guests:
        site.write("group_vars/all/guests.yml", {"pve_layouts": guests})


def test_a_typo_changes_nothing(site):
    said = run(site, wiki={"node": "pve1", "replica": ["pve2"]}, web={"node": "pve2"})
    assert said.code and "layouts: wiki" in said, said.text
    assert site.lab.writes() == []


def test_guests_only_return_to_a_drained_node_after_it_is_restored(site):
    drain, state = ("pve.mobility.evacuate_node", "-e", "node=pve1"), {"XDG_STATE_HOME": str(site.folder)}
    ok(site.run(*drain, environment=state))
    site.forget()
    said = run(site, wiki={"node": "pve1"}, web={"node": "pve1"})
    assert said.code and "is not changed until other work is finished" in said, said.text
    assert site.lab.writes() == []
    ok(site.run(*drain, "-e", "state=restored", environment=state))
    ok(run(site, web={"node": "pve1"}))
    assert site.lab.api("/nodes/pve1/qemu/102/status/current")["status"] == "running"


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
            db={"node": "pve3", "replicas": ["pve1"], "storage": "tank"},
            build={"node": "pve3", "replicas": [], "storage": "tank"},
        )
        assert "2 of 2 guests" in said and "HA rule" in said and lab.writes() == [], said.text
        lab.control("POST", "/node", {"node": "pve1", "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 900})
        assert places(lab) == dict.fromkeys(("db", "build"), ("pve2", "running"))


def test_guests_move_to_a_third_node_without_a_warning_and_end_with_the_wanted_replicas(tmp_path):
    guests = {
        "db": {"node": "pve3", "replicas": ["pve2"]},
        "none": {"node": "pve3", "replicas": []},
        "pool": {"node": "pve3", "replicas": [], "storage": "spare"},
        "lvm": {"node": "pve3", "replicas": [], "storage": "thin"},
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


def typed(site, lines):
    """Run commands of the page with the example's ansible.cfg. The lab has no scp, and nobody types a password."""
    (site.folder / "password").write_text("example")
    lines = re.sub(r"^scp .*|--ask-vault-pass|--vault-password-file \S+", "", lines)
    return site.type(["sh", "-ec", lines], {"ANSIBLE_VAULT_PASSWORD_FILE": "password", "ANSIBLE_CONFIG": "ansible.cfg"})


def adopted(lab, folder):
    site = Site(lab, folder)
    copy_example(site)
    ok(typed(site, ADOPT))
    assert [row for row in lab.writes() if not row["path"].startswith("/access")] == []
    site.forget()
    return site


def office():
    """Return the cluster of the page."""
    cluster = trio("web", "db")
    cluster["guests"][101] |= {"node": "pve3", "ha": True}
    cluster["guests"][200] = {"node": "pve1", "name": "dns", "type": "ct", "memory": "1G", "disk": "thin:8G"}
    rule = {"type": "node-affinity", "resources": ["vm:101"], "nodes": ["pve2", "pve3"], "strict": True}
    return cluster | {"ha": {"settled": True, "rules": {"replicas-pve2-pve3": rule}}}


@pytest.mark.plain_cluster("disks")
def test_the_page_leads_from_adoption_to_a_reviewed_change(tmp_path):
    with running_lab(office(), speed=60.0) as lab:
        site = adopted(lab, tmp_path)
        guests = site.folder / "group_vars/all/guests.yml"
        assert guests.read_text().endswith(EXPORTED)

        guests.write_text(EDITED)
        said = typed(site, f"{PLAY} --check")
        assert said.code and "2 of 3 guests" in said and "allow_stop" in said and "ha-failover-lost" in said, said.text
        check, printed = REVIEW.removeprefix("$ ").split("\n", 1)
        said = ok(typed(site, check))
        assert missing(printed, said) == [] and lab.writes() == [], said
        ok(typed(site, check.replace("--check", "")))
        assert jobs(site) == [(100, "pve1"), (200, "pve2")]
        assert {row["user"] for row in lab.writes() if row["path"].endswith("/migrate")} == {"mobility@pve!ansible"}
        # The consents were only needed once.
        said = ok(typed(site, NIGHT))
        assert len(said.strip().splitlines()) < 5, said

        said = typed(site, "ansible-playbook -i inventory.yml pve.mobility.api_access -e features=ha")
        assert "has used the token mobility@pve!ansible" in said and "ANSIBLE_VARS_ENABLED=" in said, said.text


def test_the_night_reports_a_migration_by_hand_until_the_file_follows_it(tmp_path):
    with running_lab(office(), speed=60.0) as lab:
        site = adopted(lab, tmp_path)
        ok(typed(site, "ansible-playbook -i inventory.yml pve.mobility.migrate -e guest=web -e target=pve2"))
        lab.control("POST", "/advance", {"seconds": 1000})
        site.forget()
        for night in (NIGHT, NIGHT.replace("--check", "")):
            said = typed(site, night)
            assert said.code and "100 web  migrate from pve2 to pve1" in said and "differs from" in said, said.text
        ok(typed(site, EXPORT_AGAIN))
        ok(typed(site, NIGHT))
        assert lab.writes() == []


@pytest.mark.parametrize(
    "wanted",
    [
        {"zfs_storage_standard": {"tank": {"pool": "tank", "sparse": True}, "spare": {"pool": "spare"}}},
        {"migration_network_network": "10.0.0.0/24", "migration_network_accept": ["network-corosync"]},
    ],
    ids=["storage", "network"],
)
def test_the_night_fails_for_a_step_of_a_role_and_does_not_take_it(site, wanted):
    said = run(site, "-e", f"@{site.write('cluster.json', wanted)}", "-e", "site_fail_on_drift=true", web={})
    assert said.code and "differs from group_vars" in said and site.lab.writes() == [], said.text


def test_check_mode_holds_if_the_variable_of_the_night_is_false(site):
    said = ok(run(site, "--check", "-e", "site_fail_on_drift=false", web={"node": "pve2"}))
    assert "migrate from pve1 to pve2" in said and site.lab.writes() == [], said


def test_a_node_is_replaced_as_the_page_says(tmp_path):
    cluster = office()
    cluster["nodes"].append("pve4")
    cluster["guests"][200] |= {"node": "pve2"}
    with running_lab(cluster, speed=60.0) as lab:
        site = adopted(lab, tmp_path)
        guests = site.folder / "group_vars/all/guests.yml"
        guests.write_text(guests.read_text().replace("pve2", "pve4"))
        ok(typed(site, PLAY))
        assert {name: node for name, (node, _status) in places(lab).items()} == {
            "web": "pve1",
            "db": "pve3",
            "dns": "pve4",
        }
        assert jobs(site) == [(100, "pve4"), (101, "pve4")]
        assert [rule["nodes"] for rule in lab.api("/cluster/ha/rules")] == ["pve3,pve4"]
        assert lab.api("/nodes/pve2/storage/tank/content") == []


def test_guests_stay_while_their_node_is_dead_and_go_home_after_its_return(tmp_path):
    cluster = trio("web", "dns", "db", ha=True)
    cluster["guests"][101] |= {"type": "ct"}
    cluster["guests"][102] |= {"node": "pve3"}
    rule = {"type": "node-affinity", "resources": ["vm:100", "ct:101"], "nodes": ["pve1", "pve2"], "strict": True}
    cluster["ha"] = {"settled": True, "rules": {"replicas-pve1-pve2": rule}}
    home = {"node": "pve1", "storage": "tank", "replicas": ["pve2"]}
    roles = '{"zfs_storage_standard": {"tank": {"pool": "tank"}}}'
    with running_lab(cluster, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        lab.control("POST", "/node", {"node": "pve1", "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 600})
        said = run(site, "-e", roles, web=home, dns=home, db={"node": "pve2"})
        assert said.code and "2 of 3 guests" in said and "recover_node -e node=pve1" in said, said.text
        lab.control("POST", "/node", {"node": "pve1", "action": "power-on"})
        lab.control("POST", "/advance", {"seconds": 1800})
        assert places(lab) == dict.fromkeys(("web", "dns", "db"), ("pve2", "running"))
        ok(run(site, web=home, dns=home))
        assert places(lab) == {"web": ("pve1", "running"), "dns": ("pve1", "running"), "db": ("pve2", "running")}


def test_the_printed_command_of_an_administrator_works_as_the_page_says(site):
    ok(site.run("pve.mobility.api_access", "-e", "features=audit", "-e", "secret_file=secret"))
    copy_example(site, web={"node": "pve2", "replicas": []})
    site.write("group_vars/all/vault.yml", {"vault_pve_token_secret": (site.folder / "secret").read_text().strip()})
    night = ["ansible-playbook", "-i", "inventory.yml", "site.yml"]
    [command, *_] = re.findall(r"As an administrator, run: (.*)", site.type(night).text)
    ok(site.type(["sh", "-c", f"ANSIBLE_VARS_ENABLED= {command}"]))
    ok(site.type(night))


def test_without_the_files_of_the_token_the_play_logs_in_through_a_node(site):
    copy_example(site, web={"node": "pve2", "replicas": []})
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


def run_released(site, release, db):
    """Run the example of a release. Before 2.2.0, that has a host for each guest."""
    shutil.copy(CHECKOUT / f"tests/releases/{release}/site.yml", site.folder)
    if release == "2.2.0":
        layouts = site.write("guests.json", {"pve_layouts": {"db": db}})
        return site.run("-e", f"@{layouts}", "site.yml", environment=site.lab.environment)
    # Nothing may connect to a guest.
    settings = {
        "site_replication_schedule": "*/15",
        "site_replication_rate": 100,
        "ansible_ssh_executable": "/bin/false",
    }
    hosts = {"db": {f"site_{name}": value for name, value in db.items()}}
    inventory = site.write("guests.json", {"site_guests": {"hosts": hosts, "vars": settings}})
    return site.run("-i", inventory, "site.yml", environment=site.lab.environment)


@pytest.mark.always
@pytest.mark.parametrize("release", ["now", "2.2.0", "2.1.0", "2.0.0"])
@pytest.mark.plain_cluster("disks")
def test_a_managed_guest_leaves_ceph_with_a_failover(tmp_path, release):
    cluster = trio("db", ha=True, disk="ceph:1G", replicate=[])
    cluster["storages"]["ceph"] = {"type": "rbd", "pool": "vms", "content": "images"}
    with running_lab(cluster, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        night = partial(run, site) if release == "now" else partial(run_released, site, release)
        for node, replica in (("pve1", "pve3"), ("pve3", "pve1")):
            db = {"node": node, "replicas": [replica], "storage": "tank"}
            ok(night(db=db))
            (rule,) = lab.api("/cluster/ha/rules")
            assert (jobs(site), set(re.findall(r"pve\d", rule["nodes"]))) == ([(100, replica)], {node, replica})
        site.forget()
        ok(night(db=db))
        assert lab.writes() == []
