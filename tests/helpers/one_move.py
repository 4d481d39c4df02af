# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``preflight`` for one guest and one target, on a snapshot."""

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.preflight import check_moves
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options


def check_move(state, guest, target, mode="auto", options=None):
    return check_moves(state, [str(guest)], [target], options or Options(), mode=mode)
