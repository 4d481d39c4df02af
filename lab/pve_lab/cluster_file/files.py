# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Users' YAML and JSON files: encodings and limits. The page "Input and its limits" lists the same figures."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import yaml

from pve_lab.cluster_file.reader import fail

MAX_JSON_MIB, MAX_JSON_VALUES = 100, 3_000_000
MAX_YAML_MIB, MAX_YAML_VALUES = 32, 1_000_000
MAX_NESTING = 50
_TOO_DEEP = f"is nested deeper than the limit of {MAX_NESTING} levels"


def _read_text(path: str | Path, max_mib: int) -> str:
    try:
        with open(path, "rb") as file:
            content = file.read(max_mib * 2**20 + 1)
        if len(content) > max_mib * 2**20:
            fail(str(path), f"is larger than the limit of {max_mib} MiB")
        return content.decode(json.detect_encoding(content))
    except OSError as error:
        fail(str(path), f"cannot be read ({error.strerror or error})")
    except UnicodeDecodeError:
        fail(str(path), "is not text in a known encoding; save it as UTF-8")


def read_json(path: str | Path) -> Any:
    """Return the value in a file, which may be the output of the command ``ansible``.

    :raises ClusterFileError: unreadable, not JSON, or beyond a limit.
    """
    text = _read_text(path, MAX_JSON_MIB)
    if text.count(",") + text.count("[") + text.count("{") > MAX_JSON_VALUES:
        fail(str(path), f"has more than the limit of {MAX_JSON_VALUES:,} values")
    text = re.sub(r"\x1b\[[\d;]*m", "", text)
    host = re.search(r"^[\w.:-]+ \| \S+ => ", text[: 2**16], re.MULTILINE)
    try:
        value = json.loads(text[host.end() :] if host else text)
    except RecursionError:
        fail(str(path), _TOO_DEEP)
    except ValueError as error:
        fail(str(path), f"is not valid JSON ({error}); it may have been cut off, so create it again")
    if _is_deeper(value, MAX_NESTING):
        fail(str(path), _TOO_DEEP)
    return value


def _is_deeper(value: Any, levels: int) -> bool:
    if not isinstance(value, (dict, list)):
        return False
    items = value.values() if isinstance(value, dict) else value
    return not levels or any(_is_deeper(item, levels - 1) for item in items)


class _Loader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):  # type: ignore[misc]
    """Refuses a key that is given twice: YAML itself would silently take the last one."""


def _mapping(loader: _Loader, node: yaml.MappingNode) -> dict[Any, Any]:
    own: set[Any] = set()
    for key_node, _value in node.value:
        if not isinstance(key_node, yaml.ScalarNode):
            fail(f"line {key_node.start_mark.line + 1}", "a key must be plain text or a number")
        if key_node.tag == "tag:yaml.org,2002:merge":
            continue
        key = loader.construct_object(key_node)
        if key in own:
            fail(f"line {key_node.start_mark.line + 1}", f"'{key}' is given twice")
        own.add(key)
    loader.flatten_mapping(node)
    return {loader.construct_object(key): loader.construct_object(value, deep=True) for key, value in node.value}


_Loader.add_constructor(yaml.resolver.BaseResolver.DEFAULT_MAPPING_TAG, _mapping)
_Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda loader, node: loader.construct_scalar(node))


def read_yaml(source: str | Path) -> Any:
    """The content of a cluster file given as path or as text (a text has a line break or a colon with a space).

    :raises ClusterFileError: unreadable, no YAML, or not a mapping.
    """
    name = "cluster file"
    text = str(source)
    if isinstance(source, Path) or ("\n" not in text and ": " not in text):
        name = str(source)
        text = _read_text(source, MAX_YAML_MIB)
    try:
        _check_size(name, text)
        value = yaml.load(text, Loader=_Loader)
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        where = f", line {mark.line + 1} column {mark.column + 1}" if mark else ""
        problem = " ".join(str(error.problem or error.context).split())
        fail(f"{name}{where}", f"is not valid YAML: {problem}{_invisible(text)}")
    except (yaml.YAMLError, ValueError) as error:
        fail(name, f"is not valid YAML: {' '.join(str(error).split())}")
    if not isinstance(value, dict):
        fail(name, "must be a mapping with 'nodes:' at least (see docs/lab.md)")
    return value


def _invisible(text: str) -> str:
    """Return a hint at the first line with a character that looks like blanks, but is none to YAML."""
    for number, line in enumerate(text.splitlines(), 1):
        if "\xa0" in line or line.lstrip(" ").startswith("\t"):
            what = "a no-break space" if "\xa0" in line else "a tab"
            return f"; line {number} has {what}: use blanks"
    return ""


def _check_size(name: str, text: str) -> None:
    """Count values and levels as if all aliases were written out, before anything is built."""
    # Counting them one by one takes seconds.
    if max(text.count(","), text.count("\n")) > MAX_YAML_VALUES:
        fail(name, f"has more than the limit of {MAX_YAML_VALUES:,} values")
    values = 0
    anchors: dict[str | None, tuple[int, int]] = {}
    # For each collection that is open: its anchor, and the values before it. Beside it, the deepest level within.
    opened: list[tuple[str | None, int]] = []
    deepest = [0]
    for event in yaml.parse(text, Loader=_Loader):
        if isinstance(event, yaml.ScalarEvent):
            # A long text that is repeated takes as much room as many values.
            anchors[event.anchor] = 1 + len(event.value) // 100, 0
            values += anchors[event.anchor][0]
        elif isinstance(event, yaml.AliasEvent):
            size, levels = anchors.get(event.anchor, (1, 0))
            values += size
            deepest[-1] = max(deepest[-1], len(opened) + levels)
        elif isinstance(event, yaml.CollectionStartEvent):
            # An alias inside its own anchor has no end.
            anchors[event.anchor] = 1, MAX_NESTING
            opened.append((event.anchor, values))
            deepest.append(len(opened))
            values += 1
        elif isinstance(event, yaml.CollectionEndEvent):
            anchor, before = opened.pop()
            anchors[anchor] = values - before, deepest[-1] - len(opened)
            deepest[-2:] = [max(deepest[-2:])]
        if deepest[-1] > MAX_NESTING:
            fail(name, _TOO_DEEP)
        if values > MAX_YAML_VALUES:
            fail(name, f"has more than the limit of {MAX_YAML_VALUES:,} values, with its aliases written out")
