# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The output of these playbooks. Ansible prefers a plugin that is beside the playbook to its own of the same name."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

# Ansible loads this file by the name of its own plugin, which is needed now.
sys.modules.pop("ansible.plugins.callback.default", None)

from ansible_collections.pve.mobility.plugins.callback import changes  # noqa: E402

DOCUMENTATION = changes.DOCUMENTATION


class CallbackModule(changes.CallbackModule):
    """Prints what changes. With ``-v``, and for somebody's own playbook that imports one of these, Ansible's output."""

    def v2_playbook_on_start(self, playbook: Any) -> None:
        super().v2_playbook_on_start(playbook)
        ours = Path(playbook._file_name).resolve().parent == Path(__file__).resolve().parents[1]
        self.brief = ours and not self._display.verbosity
