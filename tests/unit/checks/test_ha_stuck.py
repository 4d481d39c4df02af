# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An HA manager that does not get anywhere."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import Service
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import MoveFacts

from .fixtures import Fixture
from .made import CT, VM, managed, move


def beside_fenced(node: str) -> MoveFacts:
    """A move while the HA manager recovers another guest from pve3, whose configuration is on ``node``."""
    state = managed()
    ha = state["ha"]
    services = {**ha.services, CT.sid: Service(CT.sid, "fence", "pve3")}
    ha = replace(ha, services=services, nodes={**ha.nodes, "pve3": "fence"})
    return move(state=state | {"ha": ha, "guests": (VM, replace(CT, node=node))})


FIXTURES = [Fixture("ha-stuck", lambda: beside_fenced("pve2"), lambda: beside_fenced("pve3"))]
