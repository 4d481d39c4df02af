# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible loads a plugin that is beside the playbook without being asked."""

from __future__ import annotations

from ansible_collections.pve.mobility.plugins.callback.unreachable import CallbackModule as Base


class CallbackModule(Base):
    """The callback ``pve.mobility.unreachable``, always enabled."""

    CALLBACK_NEEDS_ENABLED = False
