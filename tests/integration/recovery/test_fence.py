# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``fence``: the power is only cut on the word of a quorate other node, and when the recovery can follow."""

from __future__ import annotations

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid, MobilityError
from tests.helpers.harness import inventory_of, play, running_lab
from tests.helpers.recovery_case import alive, document, kill, running, vm
from tests.integration.recovery.fencing import GUESTS, SHARED, TWO, module, playbook, split

FIVE = {"nodes": [f"pve{number}" for number in range(1, 6)]}


@pytest.mark.parametrize(
    ("cluster", "node", "options", "message"),
    [
        ({}, "pve2", {}, "pve2 is online"),
        ({}, "pve2", {"lower_expected_votes": True}, "pve2 is online"),
        ({}, "pve2", {"hosts": ["pve1"], "lower_expected_votes": True}, "pve3 is missing too"),
        ({}, "pve2", {"hosts": ["pve1"], "powered_off": ["pve3"], "lower_expected_votes": True}, "pve3 is not off"),
        ({}, "pve2", {"hosts": ["pve1", "pve2"]}, "pve2 is online and has a quorum"),
        ({}, "pve1", {"hosts": ["pve1"]}, "Only pve1 itself answers"),
        ({}, "pve1", {"shell": "pve1"}, "would lose its shell"),
        (TWO, "pve2", {}, "lower_expected_votes=true"),
        (TWO, "pve1", {}, "lower_expected_votes=true"),
        (TWO, "pve2", {"lower_expected_votes": True}, "Corosync does not run on pve1"),
        (TWO | {"qdevice": True}, "pve2", {"lower_expected_votes": True}, "pve2 is online and has a quorum"),
        (TWO | {"qdevice": True}, "pve2", {"hosts": ["pve1"], "lower_expected_votes": True}, "may vote for pve2"),
    ],
)
def test_no_power_is_cut_for_a_recovery_that_is_refused(cluster, node, options, message):
    lab = split(**cluster)
    with pytest.raises(MobilityError, match=message):
        playbook(lab, node, **options)
    assert all(one.powered for one in lab.cluster.nodes.values())


@pytest.mark.parametrize(("cluster", "options"), [({}, {}), (TWO, {"lower_expected_votes": True})])
def test_the_first_api_host_is_fenced_against_its_own_word(cluster, options):
    lab = split(**cluster)
    result = playbook(lab, "pve1", **options)
    assert (result["lines"][0], result["problems"]) == ("The power of pve1 was cut.", [])
    assert [vmid for vmid, _node in running(lab)] == [100, 200]


def test_a_node_outside_the_cluster_only_passes_commands_on():
    lab = kill(split(**FIVE), "pve2")
    assert playbook(lab, "pve2")["problems"] == []
    assert dict(running(lab))[200] in ("pve3", "pve4", "pve5")


def test_no_power_is_cut_if_no_guest_can_be_recovered():
    lab = alive({100: vm(replicate=[])}, **TWO)
    lab.cluster.leave(lab.cluster.nodes["pve1"])
    assert "no replica" in playbook(lab, "pve1", lower_expected_votes=True)["msg"]
    assert lab.cluster.nodes["pve1"].powered


def test_a_refusal_after_the_fence_says_that_the_power_was_cut():
    with pytest.raises(MobilityError) as refusal:
        module(kill(alive(GUESTS, **TWO)), "pve1", fencing="done")
    assert "lower_expected_votes=true. The power of pve1 was cut" in refusal.value.message


def test_a_planned_fence_is_no_proof():
    with pytest.raises(Invalid, match="only for check mode"):
        module(split(), "pve1", fencing="planned")


FENCE = """
- ansible.builtin.uri:
    url: "{{ control }}/node"
    method: POST
    body_format: json
    body: {node: "{{ fence_node }}", action: power-off}
    ca_path: "{{ lookup('env', 'PROXMOX_CA_PATH') }}"
    use_proxy: false
"""


def test_the_playbook_fences_the_right_node_only_and_status_sees_what_is_kept(tmp_path):
    (tmp_path / "fence.yml").write_text(FENCE)
    with running_lab(document({100: vm(), 200: vm(node="pve2", **SHARED)})) as lab:
        inventory = inventory_of(lab, tmp_path)

        def run_playbook(name, **variables):
            return play(f"pve.mobility.{name}", lab, variables=variables, inventory=inventory, folder=tmp_path)

        def control(action, seconds):
            lab.control("POST", "/node", {"node": "pve1", "action": action})
            lab.control("POST", "/advance", {"seconds": seconds})

        fence = {"fence": "fence.yml", "control": lab.info["control"]}
        control("corosync-stop", 30)
        wrong = run_playbook("recover_node", node="pve2", **fence)
        assert "pve2 is online" in wrong and "was cut" not in wrong.text
        right = run_playbook("recover_node", node="pve1", **fence)
        assert right.code == 0 and "The power of pve1 was cut." in right and "booted on pve2" in right
        control("power-on", 200)
        assert run_playbook("recover_node", node="pve1", state="returned").code == 0
        command = re.search(r"has set aside; .*: (zfs destroy -r [\w/-]+)", run_playbook("status").text)[1]
        assert command.split()[-1] in run_playbook("audit")
        assert lab.control("POST", "/shell", {"node": "pve1", "argv": command.split()})["exit"] == 0
        assert "kept" not in run_playbook("status").text.replace(str(tmp_path), "")
