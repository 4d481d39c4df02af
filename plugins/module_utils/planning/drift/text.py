# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes exported variables as a person would: short values on one line, and the names of guests beside their IDs."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...model.records.record import printable_line
from .export import Section

WIDTH = 120
GUESTS_IN_A_LINE = 5
_PLAIN = re.compile(r"[A-Za-z][\w./-]*(?: [\w./-]+)*|\d+(?:\.\d+){3}/\d+|\d+[kKM]|/[\w./-]+", re.ASCII)
_KEYWORDS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})
TEMPLATE = re.compile(r"\{[{%#]|^#jinja2:")


def file_text(cluster: str, sections: Sequence[Section], names: Mapping[int, str]) -> str:
    """Return the exported sections as the text of a YAML file.

    :param names: the names of the guests, by VMID.
    """
    lines = ["---", *_comment_lines(f"The cluster {cluster}. pve.mobility.drift compares it with this file.")]
    for section in sections:
        lines += ["", *_comment_lines(section.heading + ("" if section.variables else " (none)"))]
        for note in section.notes:
            lines += _comment_lines(f"Note: {note}")
        for name, value in section.variables.items():
            lines += variable_lines(name, value, names)
    return "\n".join(lines) + "\n"


def _comment_lines(text: str) -> list[str]:
    """Wrap text into YAML comment lines."""
    text = "".join(char if char.isprintable() else " " for char in text)
    return textwrap.wrap(text, WIDTH, initial_indent="# ", subsequent_indent="# ", break_on_hyphens=False)


def variable_lines(name: str, value: Any, names: Mapping[int, str]) -> Iterator[str]:
    """Yield the YAML lines for one variable."""
    if name in ("pve_guests", "pve_identities") and value:
        yield f"{name}: |"
        yield from (f"  {line}" for line in value.splitlines())
    elif isinstance(value, dict) and value and all(isinstance(item, dict) for item in value.values()):
        yield f"{name}:"
        yield from (f"  {flow_yaml(key)}: {flow_yaml(item)}" for key, item in value.items())
    elif isinstance(value, list) and isinstance(value[0], dict):
        yield f"{name}:"
        for rule in value:
            first, *others = _rule_lines(rule, names)
            yield f"  - {first}"
            yield from (f"    {line}" for line in others)
    else:
        yield f"{name}: {flow_yaml(value)}"


def _rule_lines(rule: Mapping[str, Any], names: Mapping[int, str]) -> Iterator[str]:
    """Yield the YAML lines for one rule, without indentation."""
    for key, value in rule.items():
        if key == "guests":
            yield from _guest_lines(value, names)
        elif key == "per_replica":
            yield f"{key}:"
            yield from (f"  - {flow_yaml(item)}" for item in value)
        else:
            yield f"{key}: {flow_yaml(value)}"


def _guest_lines(vmids: Sequence[int], names: Mapping[int, str]) -> Iterator[str]:
    """Yield the YAML lines for a list of VMIDs, with the names of the guests in comments.

    A long list has a line for each guest, so that one that comes or goes changes one line.
    """
    if len(vmids) <= GUESTS_IN_A_LINE:
        yield f"guests: {flow_yaml(list(vmids))}{_names_comment(vmids, names)}"
        return
    yield "guests:"
    for vmid in vmids:
        yield f"  - {vmid}{_names_comment([vmid], names)}"


def _names_comment(vmids: Sequence[int], names: Mapping[int, str]) -> str:
    """Return a trailing comment with the names of the guests; empty unless all are known."""
    return f"  # {join_guest_names(vmids, names)}" if all(map(names.get, vmids)) else ""


def join_guest_names(vmids: Sequence[int], names: Mapping[int, str]) -> str:
    """Return the names of the guests, separated by commas, for the comment beside their IDs."""
    return ", ".join(printable_line(names[vmid]) for vmid in vmids)


def flow_yaml(value: Any) -> str:
    """Format a value as YAML on one line."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{flow_yaml(key)}: {flow_yaml(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(flow_yaml, value)) + "]"
    return _quote_if_needed(value) if isinstance(value, str) else str(value).lower()


def is_plain(value: str) -> bool:
    """Return whether YAML reads the value as text without quotes."""
    return bool(_PLAIN.fullmatch(value)) and value.lower() not in _KEYWORDS


def _quote_if_needed(value: str) -> str:
    """Return text so that YAML reads it as text, and Ansible does not take it for a template."""
    if is_plain(value):
        return value
    escaped = value.replace("\\", "\\\\").replace('"', '\\"')
    quoted = '"' + "".join(char if char.isprintable() else f"\\U{ord(char):08x}" for char in escaped) + '"'
    return f"!unsafe {quoted}" if TEMPLATE.search(value) else quoted
