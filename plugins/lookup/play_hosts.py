# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The hosts of a play of the collection."""

from __future__ import annotations

DOCUMENTATION = r"""
name: play_hosts
short_description: Internal - return the hosts of a play
version_added: 1.7.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Only the playbooks of the collection use this lookup.
  - Ansible skips a play without hosts, and reports success. If the pattern matches no host, or C(--limit) leaves none,
    the lookup returns a host on which M(pve.mobility.variables) can refuse the run.
options:
  _terms:
    description: A host pattern, or a list of them.
    type: raw
    required: true
"""

EXAMPLES = r"""
- name: Audit a cluster
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
"""

RETURN = r"""
_raw:
  description: A host pattern.
  type: list
  elements: str
"""

from typing import Any

from ansible.plugins.lookup import LookupBase

from ..plugin_utils.play_hosts import hosts_of_play, pattern_of


class LookupModule(LookupBase):
    """Reads only the inventory and the command line."""

    def run(self, terms: list[Any], variables: Any = None, **_options: Any) -> list[str]:
        return [hosts_of_play(pattern_of(term), variables["groups"], self._loader) for term in terms]
