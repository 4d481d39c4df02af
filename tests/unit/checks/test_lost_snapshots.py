# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""ZFS snapshots of other tools that a migration would destroy."""

from __future__ import annotations

from dataclasses import replace

from .fixtures import Fixture
from .made import VM, move, stopped


def with_snapshots(names, guest=VM):
    facts = move(guest, {"scsi0": "tank:vm-104-disk-0,size=32G"})
    return replace(facts, state=replace(facts.state, foreign_snapshots=lambda _guest, _dataset: names))


FIXTURES = [
    Fixture("zfs-snapshots-lost", lambda: with_snapshots(("mine",)), lambda: with_snapshots(("mine",), stopped(VM))),
    Fixture("zfs-snapshots-unknown", lambda: with_snapshots(None), lambda: with_snapshots(())),
]
