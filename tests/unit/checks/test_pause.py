# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""VMs whose own setting allows a longer pause than ``max_pause``."""

from __future__ import annotations

from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode

from .fixtures import Fixture
from .made import VM, VM_DISK, move


def limited(max_pause=1.0, config=None, **more):
    return move(VM, VM_DISK | ({"migrate_downtime": "1.5"} if config is None else config), max_pause=max_pause, **more)


FIXTURES = [
    Fixture("pause-above-limit", limited, lambda: limited(1.5)),
    Fixture("pause-above-limit", limited, lambda: limited(0.0)),
    Fixture("pause-above-limit", limited, lambda: limited(0.05, config={})),
    Fixture("pause-above-limit", limited, lambda: limited(mode=Mode.RESTART)),
]
