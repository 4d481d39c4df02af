# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets a notification say why its playbook has failed. Ansible only tells a ``rescue``, which would print it twice."""

from __future__ import annotations

import os
from typing import Any

from ansible.plugins.callback import CallbackBase

LONGEST = 1500
"""Characters of a reason. Chats refuse long messages."""


class CallbackModule(CallbackBase):
    """Keeps the message of each host's last failure in the environment, for ``tasks/notify.yml``."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "pve_mobility_failures"
    CALLBACK_NEEDS_ENABLED = False

    def __init__(self) -> None:
        super().__init__()
        self._of_items: dict[str, Any] = {}

    def v2_runner_item_on_failed(self, result: Any) -> None:
        """The result of the whole loop only says that an item has failed."""
        self._of_items[result.host.get_name()] = result.result.get("msg")

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        of_item = self._of_items.pop(result.host.get_name(), None)
        if ignore_errors:
            return
        # The result of a task with no_log has no message.
        message = of_item or result.result.get("msg") or f"The task '{result.task_name}' has failed."
        printable = "".join(char if char.isprintable() else " " for char in str(message)[:LONGEST])
        os.environ[f"PVE_MOBILITY_FAILURE_{result.host.get_name().replace('=', '_')}"] = printable
