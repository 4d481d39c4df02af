# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lines and files of a node that are not what ZFS or Proxmox VE usually write."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.encryption import parse_encryption
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.other_tools import (
    _parse_zsync_state,
    property_markers,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import (
    _is_noteworthy,
    _read_receivers,
    read_guests,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.reservations import ZvolSpace, list_zvols
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_owner import Owner
from tests.unit.api.canned import CannedHost, outcome


def test_lines_that_are_no_rows_are_passed_over():
    assert parse_encryption("a warning\ntank\taes\nother\toff\n") == {"tank": True, "other": False}
    assert list(property_markers("a warning\n")) == []
    assert list_zvols(CannedHost({"": "a warning\nb\t-\t2\nc\t1\t2\n"}), "pve1") == {"c": ZvolSpace(reserved=1, used=2)}
    assert _parse_zsync_state("[1]") == {}


@pytest.mark.parametrize("code, receivers", [(0, []), (1, None)])
def test_receivers_are_unknown_if_they_cannot_be_listed(code, receivers):
    assert _read_receivers(lambda _command: (code, "", "")) == receivers


def test_the_snapshot_of_a_migration_is_noteworthy():
    assert [
        _is_noteworthy({"owner": owner.value, "held": False}) for owner in (Owner.MIGRATION, Owner.REPLICATION)
    ] == [True, False]


def test_guests_are_read_without_their_secrets_and_only_below_the_nodes(tmp_path):
    (folder := tmp_path / "etc/pve/nodes/pve1/qemu-server").mkdir(parents=True)
    (folder / "101.conf").write_text("cores: 2\ncipassword: x\n")
    assert read_guests(tmp_path, ["pve1"]) == [{"vmid": 101, "type": "qemu", "node": "pve1", "config": {"cores": "2"}}]
    assert outcome(read_guests, tmp_path, [".."]) == "Invalid: guests_of: '..' is not the name of a node."
