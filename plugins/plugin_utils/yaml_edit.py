# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Changing the variables in a YAML file, and leaving the rest of it as the user has written it.

ruamel.yaml keeps order, quotes and comments beside values. It also normalises blanks, and ties a line of comment to the
value above it, with which it would be deleted. So it edits the text without such lines, and of what it writes, only the
lines that the edit has changed are taken.
"""

from __future__ import annotations

import io
import json
from collections.abc import Mapping, Sequence
from difflib import SequenceMatcher
from itertools import pairwise
from typing import Any

from ..module_utils.common.errors import Invalid
from ..module_utils.planning.drift.changes import RULE_LISTS, match_rules
from ..module_utils.planning.drift.text import GUESTS_IN_A_LINE, TEMPLATE, is_plain, join_guest_names, variable_lines
from .yaml_comments import without_orphans

try:
    from ruamel.yaml import YAML
    from ruamel.yaml.comments import CommentedMap, CommentedSeq, TaggedScalar
    from ruamel.yaml.error import YAMLError
    from ruamel.yaml.scalarstring import DoubleQuotedScalarString, LiteralScalarString
except ImportError:
    HAS_RUAMEL = False
else:
    HAS_RUAMEL = True

_HEADINGS = {
    "pve_cluster": "# The cluster ",
    "zfs_storage": "# ZFS storages",
    "migration_network": "# Migrations",
    "replication": "# Replication",
    "pve_placement": "# Placement",
}
"""How the comment begins that the export writes above the variables with each prefix."""
Names = Mapping[int, str]


def require_library() -> None:
    if not HAS_RUAMEL:
        raise Invalid("update needs the Python library ruamel.yaml on the controller: pip install ruamel.yaml.")


def edited(text: str, old: Mapping[str, Any], new: Mapping[str, Any], names: Names) -> str:
    """Return the text with the variables ``new`` instead of ``old``.

    :param names: of guests, for the comments beside their IDs. :raises Invalid: ruamel.yaml cannot read it.
    """
    lines = without_orphans(text.splitlines(), old, new)
    for before, after in pairwise(_stages(old, new)):
        if changed := {name: value for name, value in before.items() if value != after.get(name)}:
            lines = _with_changes(lines, changed, after, names)
    for name in new:
        if name not in old:
            place = _place_for(name, lines)
            lines[place:place] = variable_lines(name, new[name], names)
    return "\n".join(lines) + "\n" if old != new else text


def _stages(old: Mapping[str, Any], new: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Rules are first removed, then changed, then added. In one pass, a rule could land below another's comment."""
    fewer, changed = dict(old), dict(old)
    for name in RULE_LISTS:
        if positions := match_rules(old.get(name) or [], new.get(name) or []):
            fewer[name] = [old[name][number] for number in positions]
            changed[name] = [new[name][number] for number in positions.values()]
    return [old, fewer, changed, new]


def _place_for(name: str, lines: list[str]) -> int:
    """Return the line for a new variable: at the end of its section, or else before ``pve_exact``, which stays last."""
    heading = next((text for prefix, text in _HEADINGS.items() if name.startswith(prefix)), None)
    for number, line in enumerate(lines):
        if heading is not None and line.startswith(heading):
            if line.endswith(" (none)"):
                lines[number] = line.removesuffix(" (none)")
            ends = (end for end in range(number, len(lines)) if not lines[end] and _is_between_variables(lines, end))
            return next(ends, len(lines))
    place = len(lines) - 1 if lines[-1].startswith(("pve_exact:", "...")) else len(lines)
    while place < len(lines) and place and lines[place - 1].startswith("#"):
        place -= 1
    return place


def _is_between_variables(lines: Sequence[str], number: int) -> bool:
    following = next((line for line in lines[number:] if _has_content(line)), "")
    return not following.startswith((" ", "-"))


def _has_content(line: str) -> bool:
    return bool(line.strip()) and not line.lstrip().startswith("#") and line.rstrip() != "---"


def _with_changes(lines: list[str], old: Mapping[str, Any], new: Mapping[str, Any], names: Names) -> list[str]:
    content = [line for line in lines if _has_content(line)]
    yaml = _yaml_like(content)
    try:
        document = yaml.load("\n".join(content) + "\n")
    except YAMLError as problem:
        raise Invalid(f"ruamel.yaml cannot read it ({' '.join(str(problem).split())[:200]})") from None
    before = _dumped(yaml, document)
    _edit_mapping(document, old, {name: new[name] for name in old if name in new}, names)
    return _merged(lines, before, _dumped(yaml, document))


def _yaml_like(lines: Sequence[str]) -> Any:
    """Return an editor that indents as these lines do."""

    def indent(line: str) -> int:
        return len(line) - len(line.lstrip())

    below_variables = [line for above, line in pairwise(lines) if not indent(above)]
    dash = next((indent(line) for line in below_variables if line.lstrip().startswith("- ")), 2)
    keys = (indent(line) for line in below_variables if indent(line) and not line.lstrip().startswith("- "))
    yaml = YAML()
    yaml.preserve_quotes, yaml.width = True, 2**20
    yaml.indent(mapping=next(keys, 2), sequence=dash + 2, offset=dash)
    return yaml


def _dumped(yaml: Any, document: Any) -> list[str]:
    text = io.StringIO()
    yaml.dump(document, text)
    return text.getvalue().splitlines()


# ---------------------------------------------------------------- editing the document


def _edit_mapping(node: Any, old: Mapping[str, Any], new: Mapping[str, Any], names: Names) -> None:
    for key in old.keys() - new.keys():
        node.pop(key, None)
    for key, value in new.items():
        if key in old and old[key] == value:
            continue
        if isinstance(node.get(key), CommentedMap) and isinstance(value, Mapping):
            _edit_mapping(node[key], old[key], value, names)
        elif isinstance(node.get(key), CommentedSeq) and isinstance(value, list):
            _edit_list(node[key], old[key], value, names)
        else:
            node[key] = _node(value, names)
        if key == "guests" and isinstance(value, list):
            _name_guests(node, old.get(key), value, names)


def _edit_list(node: Any, old: Sequence[Any], new: Sequence[Any], names: Names) -> None:
    # From the end, so that earlier positions stay valid.
    for tag, start, end, first, last in reversed(_differences(map(_identity, old), map(_identity, new))):
        alike = all(isinstance(item, CommentedMap) for item in node[start:end]) and end - start == last - first
        if tag == "equal" or (alike and len(match_rules(old[start:end], new[first:last])) == end - start):
            for own, was, value in zip(node[start:end], old[start:end], new[first:last], strict=True):
                if was != value:
                    _edit_mapping(own, was, value, names)
            continue
        for number in reversed(range(start, end)):
            del node[number]
        for number, value in enumerate(new[first:last], start):
            node.insert(number, _node(value, names, block=not node.fa.flow_style()))
            if isinstance(value, int) and not node.fa.flow_style():
                _comment_on(node, number, [value], names)


def _identity(item: Any) -> str:
    """A rule is known by its name."""
    return str(item["name"]) if isinstance(item, Mapping) and "name" in item else json.dumps(item, sort_keys=True)


def _comment_on(node: Any, key: Any, vmids: Sequence[int], names: Names) -> None:
    if all(map(names.get, vmids)):
        node.yaml_add_eol_comment(join_guest_names(vmids, names), key, column=0)


def _name_guests(rule: Any, old: Any, vmids: list[Any], names: Names) -> None:
    """Renew the names beside a list of IDs. Another comment stays."""
    node = rule["guests"]
    if not node.fa.flow_style() or rule.fa.flow_style() or not all(isinstance(vmid, int) for vmid in vmids):
        return
    comments = [rule.ca.items.get("guests", [None] * 3)[2], (node.ca.comment or [None])[0]]
    text = next((comment.value.strip("# \n") for comment in comments if comment), "")
    has_names = old is not None and len(text.split()) == len(text.split(", ")) == len(old)
    if old is not None and not has_names and not node.ca.items:
        return
    rule.ca.items.pop("guests", None)
    rule["guests"] = node = CommentedSeq(vmids)
    if len(vmids) <= GUESTS_IN_A_LINE:
        node.fa.set_flow_style()
        _comment_on(rule, "guests", vmids, names)
        return
    for number, vmid in enumerate(vmids):
        _comment_on(node, number, [vmid], names)


def _node(value: Any, names: Names, *, block: bool = False) -> Any:
    """Return a value as the export writes it."""
    node: Any
    if isinstance(value, Mapping):
        node = CommentedMap()
        if not block:
            node.fa.set_flow_style()
        _edit_mapping(node, {}, value, names)
        return node
    if isinstance(value, list):
        node = CommentedSeq(_node(item, names) for item in value)
        if not any(isinstance(item, Mapping) for item in value):
            node.fa.set_flow_style()
        return node
    if not isinstance(value, str) or is_plain(value):
        return value
    if TEMPLATE.search(value):
        return TaggedScalar(value, style='"', tag="!unsafe")
    return LiteralScalarString(value) if value.endswith("\n") else DoubleQuotedScalarString(value)


# ---------------------------------------------------------------- back into the text


def _differences(old: Any, new: Any) -> list[tuple[str, int, int, int, int]]:
    return list(SequenceMatcher(None, list(old), list(new), autojunk=False).get_opcodes())


def _merged(lines: Sequence[str], before: Sequence[str], after: Sequence[str]) -> list[str]:
    """Make the changes from ``before`` to ``after`` in ``lines``, which ``before`` is the normalised content of."""
    outcome: list[list[str]] = [[line] for line in before]
    inserted: dict[int, list[str]] = {}
    for tag, start, end, first, last in _differences(before, after):
        if tag == "equal":
            continue
        new = [_spaced(line) for line in after[first:last]]
        for number in range(start, end):
            outcome[number] = new[number - start : number - start + 1]
        inserted[end] = new[end - start :]
    places = [number for number, line in enumerate(lines) if _has_content(line)]
    written = {number: [line] for number, line in enumerate(lines)}
    for own, normalised in _pairs([lines[number] for number in places], before):
        changed = [line for number in normalised for line in outcome[number]] != [before[n] for n in normalised]
        if changed or any(inserted.get(number) for number in normalised[1:]):
            written |= {places[number]: [] for number in own}
            written[places[own[0]]] = [
                line for number in normalised for line in (*outcome[number], *inserted.get(number + 1, ()))
            ]
        else:
            written[places[own[-1]]] += inserted.get(normalised[-1] + 1, ())
    return [*inserted.get(0, ()), *(line for own in written.values() for line in own)]


def _pairs(content: Sequence[str], before: Sequence[str]) -> list[tuple[range, range]]:
    """Return which lines belong together: single ones, unless ruamel.yaml has joined or split some."""
    pairs: list[tuple[range, range]] = []
    squeezed = [["".join(line.split()) for line in lines] for lines in (content, before)]
    for _tag, start, end, first, last in _differences(*squeezed):
        if end - start == last - first:
            pairs += [(range(start + n, start + n + 1), range(first + n, first + n + 1)) for n in range(end - start)]
        elif start == end or first == last:
            own, normalised = pairs.pop()
            pairs.append((range(own.start, end), range(normalised.start, last)))
        else:
            pairs.append((range(start, end), range(first, last)))
    return pairs


def _spaced(line: str) -> str:
    """ruamel.yaml puts one blank before a new comment, and linters want two."""
    value, mark, comment = line.partition(" # ")
    is_of_guests = value.lstrip("- ").isdecimal() or (value.endswith("]") and '"' not in value)
    return f"{value}  # {comment}" if mark and is_of_guests else line
