# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Which findings fail the role ``zfs_storage``."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

from .failing import failing

DOCUMENTATION = r"""
name: failing_standard
short_description: Internal - return the findings that fail the role zfs_storage
version_added: 1.9.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Only P(pve.mobility.zfs_storage#role) uses this filter. In your own tasks, use P(pve.mobility.failing#filter).
options:
  _input:
    description: The C(findings) of M(pve.mobility.zfs_storage_info).
    type: list
    elements: dict
    required: true
  fail_on:
    description: The least severity that counts.
    type: str
    choices: [block, warn, never]
    default: block
  accept:
    description: IDs of findings that do not count.
    type: list
    elements: str
    default: []
  outside_limit:
    description: Nodes whose findings do not count.
    type: list
    elements: str
    default: []
  check_mode:
    description: Whether the role has changed nothing. What it would repair does not count then.
    type: bool
    default: false
  repair:
    description: Whether the role repairs storage definitions.
    type: bool
    default: false
  move_disks:
    description: Whether the role also changes storage IDs and moves disks.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Make sure that a repair would be enough
  ansible.builtin.assert:
    that: findings | pve.mobility.failing_standard(check_mode=true, repair=true) == []
  vars:
    findings: [{id: storage-undefined, severity: block}]
"""

RETURN = r"""
_value:
  description: The findings that count, in their order.
  type: list
  elements: dict
"""

_FIXED_BY_REPAIR = ("storage-drift", "storage-undefined")
_FIXED_BY_MOVES = (*_FIXED_BY_REPAIR, "storage-twice", "storage-per-node", "disks-not-standard")


def failing_standard(
    findings: Iterable[Mapping[str, Any]],
    *,
    fail_on: str = "block",
    accept: Iterable[str] = (),
    outside_limit: Collection[str] = (),
    check_mode: bool = False,
    repair: bool = False,
    move_disks: bool = False,
) -> list[Any]:
    """Return the findings that are severe enough, and that a real run would leave on the nodes of the play."""
    excused = set(accept)
    if check_mode and repair:
        excused.update(_FIXED_BY_REPAIR)
    if check_mode and move_disks:
        excused.update(_FIXED_BY_MOVES)
    return [finding for finding in failing(findings, fail_on, excused) if finding.get("node") not in outside_limit]


class FilterModule:
    """Filters of this file."""

    def filters(self) -> dict[str, Callable[..., list[Any]]]:
        return {"failing_standard": failing_standard}
