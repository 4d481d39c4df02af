# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``--limit`` is obeyed, or refused with the option that does what it should."""

import pytest

from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok

pytestmark = pytest.mark.plain_cluster("names")

CLUSTER = {
    "node_defaults": {"release": "9.1", "upgrade": "9.2"},
    "nodes": ["pve1", "pve2", "pve3"],
    "guests": {100: {"node": "pve2", "disk": "shared:8G"}},
}
CHANGING = {
    "api_access": "",
    "apply": "",
    "drain_storage": "storage=shared",
    "evacuate_node": "node=pve1",
    "failover_drill": "guests=100",
    "import_wave": "vms=esx:a",
    "migrate": "guest=100 target=pve1",
    "move_disk": "guest=100 storage=local-lvm",
    "recover_node": "node=pve1",
    "remote_migrate": "target_cluster=pve3",
    "replicate": "guest=100",
    "rolling_upgrade": "auto=true",
}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with running_lab(CLUSTER) as lab:
        yield Site(lab, tmp_path_factory.mktemp("site"))


def refusal(site, playbook, *words):
    site.forget()
    said = site.run(f"pve.mobility.{playbook}", *words)
    assert said.code, said.text
    assert site.lab.requests() == []
    assert said.text.count("Leave out --limit") == 1, said.text
    return said


@pytest.mark.parametrize("limit", ["pve2", "localhost,pve2"])
@pytest.mark.parametrize("playbook", CHANGING)
def test_no_playbook_that_changes_something_ignores_a_limit(site, playbook, limit):
    refusal(site, playbook, "--limit", limit, "-e", CHANGING[playbook])


@pytest.mark.always
@pytest.mark.parametrize(
    "words", ["pve2", "localhost,pve2", "pve2 -e pve_hosts=pve_nodes", "localhost,pve2 -e nodes=pve1"]
)
def test_the_refusal_of_an_upgrade_names_its_option(site, words):
    assert "-e nodes=pve2 " in refusal(site, "rolling_upgrade", "--limit", *words.split())


def test_the_refusal_names_all_nodes_of_the_limit(site):
    assert "-e nodes=pve1,pve3 " in refusal(site, "rolling_upgrade", "--limit", "!pve2")


@pytest.mark.parametrize(
    ("playbook", "variables"),
    [
        ("audit", ""),
        ("offsite_copies", "host=pve3 dataset=a pve_hosts=pve1"),
        ("offsite_restore", "guest=100 node=pve1 storage=a host=pve3 dataset=a"),
    ],
)
def test_a_limit_that_leaves_a_play_no_host_is_no_success(site, playbook, variables):
    refusal(site, playbook, "--limit", "!pve1", "-e", variables)


@pytest.mark.parametrize(
    ("words", "nodes"),
    [("localhost,pve_nodes", "3 nodes"), ("localhost,pve2 -e nodes=pve2", "1 node")],
)
def test_a_limit_that_the_playbook_keeps_is_accepted(site, words, nodes):
    assert f"upgrade of {nodes}" in ok(site.run("pve.mobility.rolling_upgrade", "--check", "--limit", *words.split()))


def test_a_limit_in_a_playbook_of_the_user_skips_the_imported_play(site):
    site.forget()
    ok(site.run(site.write("site.yml", [{"import_playbook": "pve.mobility.rolling_upgrade"}]), "--limit", "pve2"))
    assert site.lab.requests() == []


def limited(site, role, ignore_errors=False, **variables):
    play = {"hosts": "pve_nodes", "gather_facts": False, "vars": variables, "roles": [f"pve.mobility.{role}"]}
    return site.run(site.write("play.yml", [play | {"ignore_errors": ignore_errors}]), "--limit", "pve2")


@pytest.mark.long
def test_storage_roles_leave_the_other_nodes_alone(tmp_path):
    storages = {name: {"type": "zfspool", "pool": name} for name in ("old", "tank")}
    guests = {100 + number: {"node": f"pve{number}", "disk": "old:1G"} for number in (1, 2)}
    with running_lab({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests}) as lab:
        site = Site(lab, tmp_path)
        standard = {"zfs_storage_standard": {"new": {"pool": "tank/new"}}, "zfs_storage_create_datasets": True}
        assert "does not run for pve1" in limited(site, "zfs_storage", **standard, zfs_storage_move_disks=True)
        assert lab.writes() == []
        limited(site, "zfs_storage", ignore_errors=True, **standard, zfs_storage_move_disks=True)
        assert lab.writes() == []
        ok(limited(site, "zfs_storage", **standard))
        assert lab.api("/storage/new")["nodes"] == "pve2"
        ok(limited(site, "drain_storage", drain_storage_storage="old", drain_storage_targets=["tank"]))
        assert lab.api("/nodes/pve1/qemu/101/config")["scsi0"].startswith("old:")
        assert lab.api("/nodes/pve2/qemu/102/config")["scsi0"].startswith("tank:")


@pytest.mark.long
def test_an_ignored_failure_to_find_the_batch_drains_no_storage(tmp_path):
    storages = {name: {"type": "zfspool", "pool": name} for name in ("old", "tank")}
    guests = {101: {"node": "pve1", "disk": "old:1G"}}
    role = {"role": "pve.mobility.drain_storage", "drain_storage_storage": "old", "drain_storage_targets": ["tank"]}
    play = {"hosts": "pve_nodes", "gather_facts": False, "ignore_errors": True, "roles": [role]}
    play["module_defaults"] = {"pve.mobility.node_hosts_info": {"api_timeout": "soon"}}
    with running_lab({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests}) as lab:
        site = Site(lab, tmp_path)
        assert "Drain the storage" in site.run(site.write("play.yml", [play]), "--limit", "pve2")
        assert lab.writes() == []
