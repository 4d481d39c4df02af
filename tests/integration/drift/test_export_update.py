# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``export`` with ``update`` takes the changes of a cluster into its file, and changes nothing else there."""

from __future__ import annotations

import difflib

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.planning.drift.changes import (
    describe_changes as listed_changes,
)
from ansible_collections.pve.mobility.plugins.plugin_utils.wanted import refuse_repeated
from tests.helpers import recovery_case
from tests.helpers.drift_case import Loader, not_in_order, run, updated
from tests.helpers.lab_host import LabHost
from tests.integration.chaos import drift_world as world
from tests.integration.drift.apply_case import COPIED, VM, ZFS, cluster

OWN = """\
# Our cluster. Ask Ann before you change this.
pve_exact: yes
other_tool: {keep:   me}

zfs_storage_standard:
    tank:
        pool: 'tank/vm'   # on the mirrors
        sparse: yes

# Databases first.
replication_rules:
- name: databases
  guests: [ db, 101 ]     # ticket 4711
  replicas: [pve1,pve2]
  schedule: '*/15'

# Everything with the tag.
- name: web
  guests: {tags: [web]}
  replicas: [pve1, pve2]

# Keep them apart!
pve_placement:
- {name: mine, guests: [102, 103], keep: together}
"""
GUESTS = {
    100: COPIED | {"name": "db"},
    101: COPIED,
    102: COPIED | {"tags": ["web"]},
    103: COPIED | {"tags": ["web"]},
    104: VM,
}


def changes(lab, text):
    """Return the lines that an update removes and adds. The file fits the cluster afterwards, and then stays."""
    after = updated(lab, text)
    variables = yaml.load(after, Loader)
    variables.pop("other_tool", None)
    assert not_in_order(lab, variables) == {}
    assert updated(lab, after) == after
    lines = difflib.ndiff(text.splitlines(), after.splitlines())
    # drift/test_guest_identity.py is about the lines of pve_identities.
    return [line for line in lines if line[0] in "+-" and " uuid=" not in line]


def job(lab, name, **values):
    lab.put(f"/cluster/replication/{name}", values)


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (lambda lab: None, []),
        (lambda lab: lab.put("/storage/tank", {"blocksize": "32k"}), ["+         blocksize: 32k"]),
        (lambda lab: lab.put("/storage/tank", {"sparse": 0}), ["-         sparse: yes"]),
        (lambda lab: lab.put("/cluster/options", {"bwlimit": "move=9"}), ["+ migration_network_bwlimit: {move: 9}"]),
        (
            lambda lab: [job(lab, name, schedule="22:30") for name in ("100-0", "101-0")],
            ["-   schedule: '*/15'", '+   schedule: "22:30"'],
        ),
        (
            lambda lab: world.delete_guest(lab, 101),
            ["-   guests: [ db, 101 ]     # ticket 4711", "+   guests: [db]            # ticket 4711", "-   101 vm101"],
        ),
        (
            lambda lab: job(lab, "102-0", comment="{{ x }}"),
            [
                '+ - name: "pve1 and pve2 at */15 (102)"',
                "+   guests: [102]  # vm102",
                "+   replicas: [pve1, pve2]",
                '+   schedule: "*/15"',
                '+   comment: !unsafe "{{ x }}"',
                "+   spread: false",
            ],
        ),
    ],
)
@pytest.mark.plain_cluster("limits")
def test_only_what_has_changed_is_written(change, expected):
    lab = cluster(GUESTS)
    text = updated(lab, OWN)
    assert text.startswith(OWN)
    change(lab)
    assert changes(lab, text) == expected


def test_guests_join_and_leave_the_rules_of_an_export():
    lab = cluster(dict.fromkeys(range(100, 107), COPIED) | {110: VM | {"replicate": ["pve3"]}})
    text = run(lab, "export_info")["text"]
    world.delete_guest(lab, 106)
    world.create_guest(lab, 107, "new", "pve1", "pve2")
    world.create_guest(lab, 108, "other", "pve3", "pve1")
    assert sorted(changes(lab, text)) == [
        "+       - 107  # new",
        "+     guests: [108, 110]  # other, vm110",
        "+   107 new",
        "+   108 other",
        "-       - 106  # vm106",
        "-     guests: [110]  # vm110",
        "-   106 vm106",
    ]


def test_the_long_lists_of_release_1_0_are_updated():
    lab = cluster(dict.fromkeys(range(100, 107), COPIED))
    rule = "replication_rules:\n  - name: all\n    guests: [\n      100, 101, 102, 103, 104,  # a, b, c, d, e\n"
    text = f"{rule}      105, 106,  # f, g\n    ]\n    replicas: [pve1, pve2]\n    rate: 0\n"
    for number in range(100, 107):
        job(lab, f"{number}-0", rate=9)
    assert changes(lab, text) == ["-     rate: 0", "+     rate: 9"]
    world.delete_guest(lab, 105)
    assert yaml.safe_load(updated(lab, text))["replication_rules"][0]["guests"] == [100, 101, 102, 103, 104, 106]


def test_a_tag_that_selects_the_guests_of_a_rule_is_offered():
    notes = run(cluster({vmid: GUESTS[vmid] for vmid in (102, 103, 104)}), "export_info")["notes"]
    assert any("guests: {tags: [web]} selects exactly" in note for note in notes)


@pytest.mark.parametrize(
    "text", ["replication_rules: [{guests: 1}]\nreplication_rules:\n", "replication_rules:\n- guests: 1\n  guests: 2\n"]
)
def test_a_repeated_key_is_refused(text):
    with pytest.raises(Invalid, match="twice, in lines"):
        refuse_repeated(text, "cluster.yml")


COMMENTED = """\
replication_rules:
  # About the first.
  - name: first
    guests: [100]
    # Inside the first.
    replicas: [pve1, pve2]
  # About the second.
  - name: second
    guests: [101, 102]  # vm101, vm102
    replicas: [pve1, pve2]
"""


def test_a_comment_goes_with_its_rule_and_each_change_is_listed():
    after = updated(cluster({101: COPIED}), COMMENTED)
    assert after.splitlines()[1:4] == ["  # About the second.", "  - name: second", "    guests: [101]"]
    assert "first" not in after
    assert list(listed_changes(yaml.safe_load(COMMENTED), yaml.safe_load(after))) == [
        "replication_rules: removed {name: first, guests: [100], replicas: [pve1, pve2]}",
        "replication_rules: second: guests: removed 102",
    ]


@pytest.mark.parametrize("listed", ["[web, db]", "[WEB, db]", "[100-101]"])
def test_a_list_that_selects_a_new_guest_gets_no_id(listed):
    lab = cluster({100: COPIED | {"name": "db"}, 101: COPIED | {"name": "web"}})
    text = f"replication_rules:\n  - {{guests: {listed}, replicas: [pve1, pve2]}}\n"
    assert text in updated(lab, f"{text}pve_guests: |\n  100 db\n  101 old\n  105 web\npve_exact: true\n")


@pytest.mark.parametrize("tidied", [True, False])
def test_it_follows_the_removal_of_a_node(tidied):
    lab = cluster({100: VM | {"replicate": ["pve2", "pve3"]}}, {"tank": ZFS | {"nodes": ["pve1", "pve2", "pve3"]}})
    text = run(lab, "export_info")["text"]
    if tidied:
        lab.delete("/cluster/replication/100-1")
        lab.advance(200)
        lab.put("/storage/tank", {"nodes": "pve1,pve2"})
    recovery_case.kill(lab, "pve3")
    LabHost(lab.cluster, "pve1").read("pvecm", "delnode", "pve3")
    lab.advance(60)
    after = updated(lab, text)
    assert "replicas: [pve1, pve2]" in after and updated(lab, after) == after
    # A job to the removed node is for apply to remove.
    assert list(not_in_order(lab, yaml.load(after, Loader))) == ([] if tidied else [("replicas", "100 vm100")])
