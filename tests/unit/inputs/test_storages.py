# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Storages, disks and choices in another letter case, and guests in the options of disk moves."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.argument_spec import normalize_arguments
from ansible_collections.pve.mobility.plugins.module_utils.inputs.storages import respell_storages
from ansible_collections.pve.mobility.plugins.modules import cluster_options, migrate
from tests.helpers.as_user import call
from tests.helpers.client import Lab


@pytest.fixture
def lab():
    storages = {name: {"type": "zfspool", "pool": name, "content": "images"} for name in ("SSD", "tank", "Old")}
    guests = {100: {"node": "pve2", "disk": "Old:1G"}, 101: {"node": "pve10", "disk": "Old:1G", "tags": "gpu"}}
    return Lab.from_dict({"nodes": ["pve2", "pve10", "Big"], "storages": storages, "guests": guests})


def storage_of(lab, vmid):
    return lab.get(f"/nodes/{lab.cluster.guest(vmid).node}/qemu/{vmid}/config")["scsi0"].partition(":")[0]


@pytest.mark.parametrize(
    ("module", "options", "storage"),
    [
        ("move_disk", {"guest": 100, "disk": "SCSI0", "storage": "TANK"}, "tank"),
        ("move_disk", {"guest": 100, "disk": "scsi0", "storage": "ssd"}, "SSD"),
        ("move_disk", {"guest": 100, "disk": "All", "from_storage": "old", "storage": "tank"}, "tank"),
        ("migrate", {"guest": 100, "target": "big", "target_storage": "ssd"}, "SSD"),
        ("migrate", {"guest": "100 101", "target": "big", "target_storage": "ssd"}, "SSD"),
        ("migrate", {"guest": 100, "target": "pve10", "target_storage": {"old": "tank"}}, "tank"),
        ("drain_storage", {"storage": "old", "targets": ["ssd"]}, "SSD"),
    ],
)
def test_letter_case_is_forgiven(lab, module, options, storage):
    outcome = call(lab, module, options)
    assert not outcome.failed, outcome.result["msg"]
    assert storage_of(lab, 100) == storage


def test_choices_are_corrected_at_every_depth():
    assert normalize_arguments(migrate.SPEC, {"mode": "Online", "guest": "Auto"}) == {"mode": "online", "guest": "Auto"}
    assert normalize_arguments(cluster_options.SPEC, {"migration": {"type": "SECURE"}}) == {
        "migration": {"type": "secure"}
    }


def test_an_ambiguous_id_is_not_guessed():
    assert respell_storages({"storage": "Nas"}, ["nas", "NAS"]) == {"storage": "Nas"}


def test_a_definition_is_only_removed_by_its_exact_id(lab):
    call(lab, "zfs_storage", {"storage": "TANK", "state": "absent"})
    assert "tank" in [row["storage"] for row in lab.get("/storage")]


def test_move_disk_says_that_it_takes_one_guest(lab):
    assert "one guest" in call(lab, "move_disk", {"guest": "100 101", "disk": "all", "storage": "tank"}).result["msg"]


def test_the_disks_of_an_excluded_guest_stay(lab):
    result = call(lab, "drain_storage", {"storage": "Old", "targets": ["tank"], "exclude": "tags=gpu"}).result
    assert (storage_of(lab, 100), storage_of(lab, 101)) == ("tank", "Old")
    assert (result["excluded"], result["empty"]) == ([101], False)
    assert result["stays"][0]["why"].endswith("is excluded")


def test_what_stays_on_pve2_is_listed_before_pve10(lab):
    result = call(lab, "drain_storage", {"storage": "Old", "exclude": "100-101"}).result
    assert [row["node"] for row in result["stays"]] == ["pve2", "pve10"]
