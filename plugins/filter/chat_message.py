# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The text of a notification."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from typing import Any

from ansible.errors import AnsibleFilterError

DOCUMENTATION = r"""
name: chat_message
short_description: Return a text as a chat message that names the cluster and has no markup
version_added: 1.0.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Puts the cluster and the subject in front of a text, unless the text names them already.
  - Replaces characters that a chat would read as a mention, a link or emphasis by similar ones. Chats have no common
    way to escape them.
options:
  _input:
    description: The text.
    type: str
    required: true
  cluster:
    description: The name of the cluster, or several names, best first. Empty names and V(localhost) are skipped.
    type: raw
  api_host:
    description:
      - The API hosts. If O(cluster) has no name, the first one stands for the cluster.
      - Defaults to E(PVE_MOBILITY_HOSTS) or E(PROXMOX_HOST).
    type: raw
  subject:
    description: The node or storage that the text is about.
    type: str
  failed:
    description: Whether the work has failed. If this is set, the message begins with C(Failed) or C(OK).
    type: bool
    version_added: 1.4.0
  why:
    description: Why it has failed. That comes next, unless the text says it already.
    type: str
    version_added: 1.4.0
"""

EXAMPLES = r"""
- name: Show a message about a node
  ansible.builtin.debug:
    msg: "{{ '2 guests migrated' | pve.mobility.chat_message(cluster='office', subject='pve1') }}"
"""

RETURN = r"""
_value:
  description: The message.
  type: str
"""

_LOOK_ALIKES = {
    "<": "\N{SINGLE LEFT-POINTING ANGLE QUOTATION MARK}",
    r"\]\(": "] (",
    r"\*": "\N{ASTERISK OPERATOR}",
    "`": "\N{MODIFIER LETTER GRAVE ACCENT}",
    "~": "\N{TILDE OPERATOR}",
    # Inside a word, as in root@pam and no_log, these two are no markup.
    "(?<![A-Za-z0-9])@": "\N{FULLWIDTH COMMERCIAL AT}",
    "(?<![A-Za-z0-9])_": "\N{MODIFIER LETTER LOW MACRON}",
}

Names = str | Sequence[str] | None


def chat_message(
    text: Any,
    cluster: Names = None,
    api_host: Names = None,
    subject: str = "",
    failed: bool | None = None,
    why: str = "",
) -> str:
    """:raises AnsibleFilterError: the input is not text."""
    if not isinstance(text, str):
        raise AnsibleFilterError("chat_message: the input must be text.")
    message = text.strip()
    if subject and not re.search(rf"(?<![\w-]){re.escape(str(subject))}(?![\w-])", message, re.IGNORECASE):
        message = f"{subject}: {message}"
    name = _cluster_name(cluster, api_host)
    if name and f" of {name}:" not in message:
        message = f"Cluster {name}: {message}"
    reason = " ".join(why.split())
    if failed and reason not in " ".join(message.split()):
        message = f"{reason}\n{message}"
    if failed is not None:
        message = f"{'Failed' if failed else 'OK'}: {message}"
    for markup, look_alike in _LOOK_ALIKES.items():
        message = re.sub(markup, look_alike, message)
    return message


def _cluster_name(cluster: Names, api_host: Names) -> str:
    """Return the first name. A cluster that does not answer may only be known by its API host."""
    names = [name for name in _listed(cluster) if name != "localhost"]
    hosts = _listed(api_host or os.environ.get("PVE_MOBILITY_HOSTS") or os.environ.get("PROXMOX_HOST"))
    return next(iter(names + hosts), "")


def _listed(names: Names) -> list[str]:
    given = names.split(",") if isinstance(names, str) else names or ()
    return [str(name).strip() for name in given if name]


class FilterModule:
    """Filters of this file."""

    def filters(self) -> dict[str, Callable[..., str]]:
        return {"chat_message": chat_message}
