# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lines and files of a node that are not what ZFS or Proxmox VE usually write."""

from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import (
    read_guests,
)
from tests.unit.api.canned import outcome


def test_guests_are_read_without_their_secrets_and_only_below_the_nodes(tmp_path):
    (folder := tmp_path / "etc/pve/nodes/pve1/qemu-server").mkdir(parents=True)
    (folder / "101.conf").write_text("cores: 2\ncipassword: x\n")
    assert read_guests(tmp_path, ["pve1"]) == [{"vmid": 101, "type": "qemu", "node": "pve1", "config": {"cores": "2"}}]
    assert outcome(read_guests, tmp_path, [".."]) == "Invalid: guests_of: '..' is not the name of a node."
