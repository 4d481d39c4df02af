# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The action of the module ``guest_layout``."""

from __future__ import annotations

from typing import Any

from ..plugin_utils.actions import ShutdownAction
from ..plugin_utils.advice import with_sentences
from ..plugin_utils.step_advice import with_modules_named


class ActionModule(ShutdownAction):
    """It only connects to nodes for checks that need a shell, and not for a guest that has its layout."""

    def with_commands(self, value: Any) -> Any:
        return super().with_commands(with_sentences(value, with_modules_named))
