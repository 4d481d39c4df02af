# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Which findings fail a run."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ansible.errors import AnsibleFilterError

from ..module_utils.checks.finding import FAILS_ON

DOCUMENTATION = r"""
name: failing
short_description: Return the findings that fail a run
version_added: 1.0.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Selects the findings that are at least as severe as O(fail_on) and are not accepted.
positional: _input, fail_on, accept
options:
  _input:
    description: The C(findings) of a module.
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
"""

EXAMPLES = r"""
- name: Make sure that there is not even a warning
  ansible.builtin.assert:
    that: network.findings | pve.mobility.failing('warn', ['network-mtu']) == []
"""

RETURN = r"""
_value:
  description: The findings that count, in their order.
  type: list
  elements: dict
"""


def failing(findings: Iterable[Any], fail_on: str = "block", accept: Iterable[str] = ()) -> list[Any]:
    """:raises AnsibleFilterError: the input is not a list of findings, or the severity is unknown."""
    if fail_on not in FAILS_ON:
        raise AnsibleFilterError(f"failing: fail_on is {fail_on}, but must be block, warn or never.")
    if not all(isinstance(item, Mapping) and {"id", "severity"} <= item.keys() for item in findings):
        raise AnsibleFilterError("failing: the input must be the findings of a module.")
    severities = {severity.value for severity in FAILS_ON[fail_on]}
    return [item for item in findings if item["severity"] in severities and item["id"] not in accept]


class FilterModule:
    """Filters of this file."""

    def filters(self) -> dict[str, Callable[..., list[Any]]]:
        return {"failing": failing}
