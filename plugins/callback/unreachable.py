# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lets a role see that one of the user's tasks has lost its host. Ansible offers neither ``rescue`` nor a variable."""

from __future__ import annotations

DOCUMENTATION = r"""
name: unreachable
type: aggregate
short_description: Make a lost connection in a hook an ordinary failure
version_added: 1.0.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Ansible ends a play at once when a task loses its host. With this callback, the roles
    P(pve.mobility.rolling_upgrade#role) and P(pve.mobility.drain_node#role) treat that as a failure of the hook. They
    then run C(after_drain) and write their report, and your C(rescue) and C(always) run.
  - The playbooks of the collection always use it. It prints nothing.
requirements:
  - in your own playbooks, add C(pve.mobility.unreachable) to C(callbacks_enabled) or E(ANSIBLE_CALLBACKS_ENABLED)
"""

import os
from typing import Any

from ansible.plugins.callback import CallbackBase

from ..plugin_utils.internals import LOSSES


class CallbackModule(CallbackBase):
    """Counts for ``own_tasks.yml`` of the roles."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "pve.mobility.unreachable"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self) -> None:
        super().__init__()
        self._exempt: set[str] = set()
        os.environ[LOSSES] = "0"

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        if _handles_its_loss(task):
            self._exempt.add(task._uuid)

    def v2_runner_on_unreachable(self, result: Any) -> None:
        if result.task._uuid not in self._exempt:
            # Each host of a play stands for a cluster, which must not fail because another one has lost something.
            for name in (LOSSES, f"{LOSSES}_{result.host.get_name()}"):
                os.environ[name] = str(int(os.environ.get(name, 0)) + 1)


def _handles_its_loss(task: Any) -> bool:
    """Return whether the user has set ``ignore_unreachable`` on the task, or on a block around it."""
    while task is not None:
        written = getattr(task, "_ds", None)
        if isinstance(written, dict) and "ignore_unreachable" in written:
            return LOSSES not in str(written.get("when")) and bool(written["ignore_unreachable"])
        task = getattr(task, "_parent", None)
    return False
