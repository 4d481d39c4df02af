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

try:
    from ansible_collections.pve.mobility.plugins.callback.changes import DOCUMENTATION
    from ansible_collections.pve.mobility.plugins.callback.changes import CallbackModule as Base
except (ImportError, AttributeError, TypeError):
    # A later ansible-core may lack what the short output needs. Its own output is better than none.
    from ansible.plugins.callback.default import DOCUMENTATION
    from ansible.plugins.callback.default import CallbackModule as Base

__all__ = ["DOCUMENTATION", "CallbackModule"]


class CallbackModule(Base):
    """Prints what changes. With ``-v``, and for somebody's own playbook that imports one of these, Ansible's output."""

    brief = False

    def v2_playbook_on_start(self, playbook: Any) -> None:
        super().v2_playbook_on_start(playbook)
        ours = Path(getattr(playbook, "_file_name", "")).resolve().parent == Path(__file__).resolve().parents[1]
        self.brief = ours and not self._display.verbosity

    def _dump_results(self, result: Any, *arguments: Any, **named: Any) -> str:
        """A failure of the collection is its message, also in somebody's own playbook. The rest can be a whole plan."""
        failure = result.get("failure")
        if isinstance(failure, dict) and "kind" in failure and result.get("msg") and not self._display.verbosity:
            return str(result["msg"])
        return str(super()._dump_results(result, *arguments, **named))
