# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the options that the sentences of a result name. Checks and plans name those of the modules."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

_SENTENCES = frozenset({"answer", "message", "msg", "problems", "remedy", "summary", "text", "warnings", "why"})
"""The keys of a result that hold sentences of ours. Others hold data, which stays as it is."""
_OF_OTHER_THINGS = frozenset({"comment", "ha", "name", "network", "order", "role", "storage", "to", "type", "user"})
"""In a message, these mean a setting of Proxmox VE, of a rule, or of another command."""
MENTION = re.compile(
    r"""
    # What stays: quoted commands, those for our playbooks, the message of a hook, a disk option, and a role.
    `[^`]*` | (?<!add\ )-e\ \S+ | hook\ '\w+'\ failed:\ .*?(?:\.\ |$) | \bdiscard=on\b | \S+\ of\ its\ playbook
    | \brole\ migration_network\b
    # What may name an option: pinned=auto, allow_stop: true, "raise timeout", or max_pause.
    | (?<![\w./,:=-])
      (?P<verb>(?i:set|raise|omit|leave\ out|add\ it\ to|list\ them\ in|the\ option|the\ hook)\ )?
      (?P<name>[a-z][a-z_]*)
      (?: (?P<sign>=|:\ (?=true|false))(?P<value>\w*) | (?![\w/-]|\.\w) )
    """,
    re.VERBOSE,
)


def option_of(mention: re.Match[str]) -> str:
    """Return the option that a match of ``MENTION`` may name; empty if it is an ordinary word."""
    verb, name, sign, _value = mention.groups("")
    if not (verb or sign or "_" in name) or name in _OF_OTHER_THINGS or verb.lower() == "the hook ":
        return ""
    return name


def with_sentences(value: Any, reword: Callable[[str], str], *, is_sentence: bool = True) -> Any:
    """Return a text or a result in which each of our sentences is reworded."""
    if isinstance(value, dict):
        return {key: with_sentences(item, reword, is_sentence=key in _SENTENCES) for key, item in value.items()}
    if isinstance(value, list):
        return [with_sentences(item, reword, is_sentence=is_sentence) for item in value]
    if isinstance(value, str) and is_sentence:
        return reword(value)
    return value
