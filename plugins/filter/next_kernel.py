# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Which kernel a node will boot."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible.errors import AnsibleFilterError

from ..module_utils.model.software.kernel import kernel_to_boot

DOCUMENTATION = r"""
name: next_kernel
short_description: Return the kernel that a node will boot
version_added: 1.0.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Reads the output of C(proxmox-boot-tool kernel list). A node boots the pinned kernel or, if there is none, the
    newest one.
positional: _input
options:
  _input:
    description: The output of C(proxmox-boot-tool kernel list).
    type: str
    required: true
"""

EXAMPLES = r"""
- name: List the kernels
  ansible.builtin.command: proxmox-boot-tool kernel list
  register: kernels
  changed_when: false

- name: Show which one will boot
  ansible.builtin.debug:
    msg: "{{ kernels.stdout | pve.mobility.next_kernel }}"
"""

RETURN = r"""
_value:
  description: The kernel, such as V(7.0.2-1-pve); empty if the output has none.
  type: str
"""


def next_kernel(output: Any) -> str:
    """:raises AnsibleFilterError: it is not text."""
    if not isinstance(output, str):
        raise AnsibleFilterError("next_kernel: the input must be the text output of proxmox-boot-tool kernel list.")
    return kernel_to_boot(output)


class FilterModule:
    """Filters of this file."""

    def filters(self) -> dict[str, Callable[[Any], str]]:
        return {"next_kernel": next_kernel}
