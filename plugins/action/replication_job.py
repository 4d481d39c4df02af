# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The action of the module ``replication_job``."""

from __future__ import annotations

from ..plugin_utils.actions import ApiAction


class ActionModule(ApiAction):
    """It connects to nodes to read the datasets of replicas, and to set those aside that a repair replaces."""
