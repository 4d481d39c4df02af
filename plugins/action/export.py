# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``export``: writes or updates a file on the controller."""

from __future__ import annotations

from ..plugin_utils.export_file import ExportAction


class ActionModule(ExportAction):
    """``export_info`` reads the cluster for it."""
