# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The README's commands, the runbook and the example playbooks run as printed, however the user logs in."""

import json
import re
import shlex
import shutil
from itertools import pairwise

import pytest

from pve_lab.source import SHIPPED
from tests.helpers.examples import missing, pieces
from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok
from tools.area import CHECKOUT

pytestmark = [pytest.mark.own_lab, pytest.mark.long]

LOGINS = ["ssh", "token", "awx", "awx with secrets"]
README = CHECKOUT / "README.md"
GUIDE = CHECKOUT / "docs/docsite/rst/rolling_upgrade.rst"
EXAMPLES = sorted((CHECKOUT / "docs/examples").glob("*.yml"))
LAYOUT, UPGRADE = (piece.text.removeprefix("$ ").split("\n", 1) for piece in pieces(README) if piece.kind == "console")
NODES = ["pve1", "pve2", "pve3"]
FOR_UPGRADES = {
    "node_defaults": {"updates": {"pve-manager": "9.2.12", "libc6": "2.41-13"}, "boot": "20s"},
    "nodes": NODES,
    "guests": {100: {"node": "pve1", "memory": "1G", "disk": "shared:1G"}},
}
FOR_EXAMPLES = {
    "nodes": NODES,
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank"},
        **{name: {"type": "rbd", "pool": name} for name in ("ceph-ssd", "ceph-hdd")},
        **{name: {"type": "nfs", "server": "10.0.0.4", "export": f"/{name}"} for name in ("nfs", "nfs-old")},
    },
    "guests": {
        vmid: {"memory": "1G", **guest}
        for vmid, guest in {
            100: {"node": "pve2", "name": "db", "disk": "tank:1G", "tags": ["db"], "replicate": "pve3"},
            101: {"node": "pve1", "name": "billing-db", "disk": "tank:1G"},
            104: {"node": "pve1", "disk": "nfs-old:1G", "tags": ["cold"]},
            105: {"node": "pve3", "disk": "nfs-old:1G"},
            **{110 + number: {"node": "pve3", "name": f"web{number}", "disk": "tank:1G"} for number in (1, 2, 3)},
        }.items()
    },
}


class User:
    """Somebody with one way to log in. Only an upgrade also gets SSH, because no API installs packages."""

    def __init__(self, lab, folder, login, needs_ssh=False):
        self.site = Site(lab, folder)
        self.environment, self.words = {"XDG_STATE_HOME": str(folder)}, []
        no_ssh = {} if login == "ssh" or needs_ssh else {"ansible_ssh_executable": "/bin/false"}
        groups = {"pve_nodes": {"hosts": {name: host | no_ssh for name, host in self.site.hosts.items()}}}
        if login in ("token", "awx"):
            self.environment |= lab.environment
        if login == "awx with secrets":
            self.environment["PROXMOX_TOKEN_SECRETS"] = json.dumps({"lab": lab.info["token_secret"]})
            secret = "{{ (lookup('ansible.builtin.env', 'PROXMOX_TOKEN_SECRETS') | from_json).lab }}"
            connection = {"pve_api_host": lab.info["hosts"], "pve_ca_path": lab.info["ca"]}
            connection |= {"pve_api_token_id": lab.info["token_id"], "pve_api_token_secret": secret}
            groups["all"] = {"vars": connection}
        inventory = self.site.write("nodes.yml", groups)
        if login != "token":
            self.environment["ANSIBLE_INVENTORY"] = inventory
        if login.startswith("awx"):
            self.environment["AWX_ISOLATED_DATA_DIR"] = str(folder)
            self.words = ["-e", "@" + self.site.write("extravars", {"awx_job_id": 7, "tower_user_name": "ops"})]

    def type(self, command):
        return ok(self.site.type([*shlex.split(command), *self.words], self.environment))


def commands(page):
    lines = (line for piece in pieces(page) if piece.kind == "bash" for line in piece.text.splitlines())
    return [line for line in lines if line.startswith("ansible-playbook")]


def assert_upgraded(lab):
    assert {lab.api(f"/nodes/{node}/version")["version"] for node in NODES} == {"9.2.12"}
    assert [row["vmid"] for row in lab.api("/nodes/pve1/qemu")] == [100]


@pytest.mark.parametrize("login", LOGINS)
def test_the_upgrade_of_the_readme(tmp_path, login):
    with running_lab(FOR_UPGRADES, speed=100.0) as lab:
        # There is no terminal on which to answer.
        User(lab, tmp_path, login, needs_ssh=True).type(f"{UPGRADE[0]} -e auto=true")
        assert_upgraded(lab)


def test_the_plan_of_that_upgrade(tmp_path):
    command, plan = UPGRADE
    with running_lab(CHECKOUT / "docs/labs/upgrade.yml", speed=100.0) as lab:
        said = User(lab, tmp_path, "ssh").type(f"{command} --check")
        assert missing(plan, said) == [], said


@pytest.mark.parametrize("login", LOGINS)
def test_the_other_commands_of_the_readme(tmp_path, login):
    (site,) = (piece.text for piece in pieces(README) if piece.kind == "yaml" and "tasks:" in piece.text)
    (tmp_path / "site.yml").write_text(site)
    others = commands(README)
    with running_lab(SHIPPED["three-nodes"], speed=100.0) as lab:
        user = User(lab, tmp_path, login)
        check, plan = LAYOUT
        assert missing(plan, user.type(check)) == []
        said = [user.type(command) for command in others]
        assert "pve1 is empty" in said[-1]
        back = f"{others[-1]} -e state=returned"
        if login != "ssh":
            # Only a shell can drop the page cache that a replicated container has left.
            with pytest.raises(AssertionError, match=r"201 proxy1 cannot return .* set accept=zfs-stale-pages"):
                user.type(back)
            back += " -e accept=zfs-stale-pages"
        user.type(back)
        assert 201 in [row["vmid"] for row in lab.api("/nodes/pve1/lxc")]
        assert lab.api("/nodes/pve1/qemu") and "mail" in [row["name"] for row in lab.api("/nodes/pve2/qemu")]


@pytest.mark.parametrize("login", LOGINS)
def test_the_runbook(tmp_path, login):
    for name, block in pairwise(pieces(GUIDE)):
        if name.kind == "file":
            (tmp_path / name.text).write_text(block.text)
    with running_lab(FOR_UPGRADES, speed=100.0) as lab:
        user = User(lab, tmp_path, login, needs_ssh=True)
        said = "".join(user.type(command) for command in commands(GUIDE))
        assert set(re.findall(r"(pve\d) is clear", said)) == set(NODES)
        assert_upgraded(lab)


@pytest.mark.parametrize("login", LOGINS)
def test_the_example_playbooks(tmp_path, login):
    shutil.copytree(CHECKOUT / "docs/examples", tmp_path / "docs/examples")
    # One example wants a copy from the last ten minutes.
    with running_lab(FOR_EXAMPLES, speed=5.0) as lab:
        user = User(lab, tmp_path, login)
        for example in EXAMPLES:
            first, *others = re.findall(r"^# +(ansible-playbook .*)", example.read_text(), re.MULTILINE)
            for command in (first, *others):
                user.type(command)
        assert lab.api("/nodes/pve2/qemu/101/config")["scsi0"].startswith("ceph-ssd:")
        assert lab.api("/nodes/pve3/storage/nfs-old/content") == []
