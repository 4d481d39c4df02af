# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A new user's first commands: what they print can be acted on, and pasted."""

import re
import shlex

import pytest
import yaml

from tests.helpers.by_token import fails, succeeds
from tests.helpers.client import Lab
from tests.helpers.harness import HUNG, controller, inventory_of, run, running_lab
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tools.area import CHECKOUT

VM = {"node": "pve1", "disk": "shared:1G"}
OUTDATED = {"release": 9.1, "upgrade": 9.2}
NODES = ["pve1", "pve2", "pve3"]


def shell(lab, folder, line):
    done = run(shlex.split(line), folder, controller(lab), HUNG)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.long
def test_the_command_for_homing_can_be_pasted(tmp_path):
    cluster = {"nodes": NODES[:2], "node_defaults": OUTDATED, "guests": {100: VM, 101: VM | {"node": "pve2"}}}
    with running_lab(cluster) as lab:
        inventory = inventory_of(lab, tmp_path)
        upgrade = f"ansible-playbook -i {inventory} pve.mobility.rolling_upgrade -e 'auto=true accept_checks=quorum'"
        [command] = re.findall("ansible-playbook .*", shell(lab, tmp_path, upgrade))
        shell(lab, tmp_path, command)
        assert [row["vmid"] for row in lab.api("/nodes/pve1/qemu")] == [100]


def test_a_pasted_command_reaches_the_same_cluster_and_has_no_secret(tmp_path):
    (tmp_path / "my clusters").write_text("[clusters]\noffice ansible_connection=local\n")
    (tmp_path / "login.yml").write_text("vault_secret: hidden")
    (tmp_path / "consent.yml").write_text("take_over: true")
    start = "ansible-playbook -i 'my clusters' -u admin -e pve_hosts=clusters -e ansible_password=hidden -e @login.yml"
    with running_lab({"nodes": NODES, "guests": {100: VM}}) as lab:
        shell(lab, tmp_path, f"{start} pve.mobility.evacuate_node -e node=pve1")
        status = shell(lab, tmp_path, f"{start} pve.mobility.status -e @consent.yml")
        command, only_restore = re.findall("ansible-playbook .*", status)
        assert only_restore == command.replace("state=returned", "state=restored")
        assert re.search(r"clusters' -u admin -e @\S*login.yml -e pve_hosts=office pve", command)
        assert "hidden" not in command and "consent" not in command
        shell(lab, tmp_path, command)
        assert [row["vmid"] for row in lab.api("/nodes/pve1/qemu")] == [100]


def plan_of(**cluster):
    lab = Lab.from_dict({"nodes": NODES, "node_defaults": OUTDATED | {"memory": "32G"}} | cluster)
    with scratch(), connected(lab):
        return lab, Job(lab, pinned="auto", check=True).succeed().text


def test_a_plan_does_not_warn_of_the_node_that_ha_prefers():
    rule = {"type": "node-affinity", "resources": "vm:100", "nodes": ["pve1:2", "pve2:1", "pve3:1"]}
    _lab, text = plan_of(guests={100: VM | {"ha": True}}, ha={"settled": True, "rules": {"home": rule}})
    assert "2 migrations" in text and "ha-preferred-node" not in text


@pytest.mark.many_cases
@pytest.mark.parametrize(("memory", "warns"), [("17G", False), ("23G", True)])
def test_a_plan_only_warns_of_memory_that_is_in_use(memory, warns):
    lab, text = plan_of(guests={vmid: VM | {"node": node, "memory": memory} for vmid, node in enumerate(NODES, 100)})
    assert ("Warning memory" in text) == warns and "another target" not in text, text
    assert "memory" in {row["id"] for row in succeeds(lab, "drain", node="pve1")["findings"]}


def test_a_plan_gives_a_shared_reason_once():
    nodes = {"pve1": {"cpu": "epyc-7543"}, "pve2": {"cpu": "n100"}, "pve3": {"cpu": "n100"}}
    _lab, text = plan_of(nodes=nodes, guests={vmid: VM | {"cpu": "host"} for vmid in range(100, 106)})
    text = " ".join(text.split())
    assert 1 <= text.count("is running on AMD") <= 2 and text.count("as for 10") >= 4, text


def test_a_drain_and_its_return_say_only_what_applies(tmp_path):
    nodes = {"pve1": {"cpu": "epyc-9354"}, "pve2": {"cpu": "epyc-7543"}}
    drain = "ansible-playbook pve.mobility.evacuate_node -e node=pve1"
    with running_lab({"nodes": nodes, "guests": {100: VM | {"cpu": "host"}, 101: VM}}) as lab:
        assert "At the end: pve2" in shell(lab, tmp_path, f"{drain} -e pinned=auto -e stay=101")
        returned = shell(lab, tmp_path, f"{drain} -e state=returned")
    assert "live" in returned and "cpu-host" not in returned


def test_a_bare_tag_gets_its_key():
    lab = Lab.from_dict({"nodes": NODES, "guests": {100: VM | {"name": "k8s-1", "tags": ["k8s"]}}})
    assert "Did you mean tags=k8s?" in str(fails(lab, "drain", node="pve1", stay=["k8s"]))


@pytest.mark.parametrize("before", [{}, {"replicate": ["pve2"]}], ids=str)
def test_the_three_tasks_by_hand_are_idempotent_for_one_vm(before):
    text = (CHECKOUT / "tests/releases/2.1.0/readme.yml").read_text()
    storages = {name: {"type": "zfspool", "pool": name, "content": "images"} for name in ("old", "tank")}
    lab = Lab.from_dict({"nodes": NODES, "storages": storages, "guests": {100: VM | {"disk": "old:1G"} | before}})
    for is_first in (True, False):
        for task in yaml.safe_load(text)[0]["tasks"]:
            [module] = task.keys() - {"name"}
            result = succeeds(lab, module.removeprefix("pve.mobility."), **task[module] | {"guest": "100"})
            assert result["changed"] == is_first and "all that is left" not in str(result)
            assert is_first or not result.get("warnings")
