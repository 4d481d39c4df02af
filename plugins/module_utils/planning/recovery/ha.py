# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What keeps the HA manager from its work after a node has died."""

from __future__ import annotations

from collections.abc import Iterator

from ...checks.ha import stuck_manager_finding
from ...model.state import ClusterState


def stuck_manager_messages(state: ClusterState) -> Iterator[str]:
    """Yield why HA recovers no guest, if a node has died at the end of one of HA's migrations."""
    if state.ha is None:
        return
    for guest in state.guests:
        if found := stuck_manager_finding(state.ha, guest):
            yield f"HA recovers nothing, because {found.with_remedy}."
