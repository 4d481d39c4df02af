# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Encryption on the way to another node."""

from __future__ import annotations

from .fixtures import Fixture
from .made import move


def with_encryption(**of_nodes):
    config = {"scsi0": "tank:vm-104-disk-0,size=32G"}
    return move(config=config, encrypted=lambda node, _dataset, _volid: of_nodes.get(node))


FIXTURES = [
    Fixture(
        "disk-decrypted", lambda: with_encryption(pve1=True, pve2=False), lambda: with_encryption(pve1=True, pve2=True)
    ),
    Fixture("disk-encryption-unknown", lambda: with_encryption(pve1=True), lambda: with_encryption(pve1=False)),
]
