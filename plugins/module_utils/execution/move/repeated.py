# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of a run that a printed command repeats, so that it resumes the work as it was asked for.

The record of the work has those of its last run, by the names of the playbook's variables. Consents are never
repeated. Safeguards are only named: see ``safeguards.py``.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from typing import Any

from ...model.records.record import WorkRecord
from ...planning.placement.options import storage_map
from .policy import POLICY

_LIMITS = tuple(name for name, option in POLICY.items() if not option.safeguard)
"""These hold for all runs of the work."""
_OF_ONE_RUN = {
    "drain": ("maintenance", "exclude", "drain_node_require_empty"),
    "upgrade": ("max_nodes", "start_until"),
    "recovery": ("guests", "exclude", "to", "start", "boot_order", "move_home", "restore_redundancy"),
}
"""These say what one run is to do. They end with its success."""
_THRESHOLDS = {"drain": "drain_node_thresholds", "upgrade": "rolling_upgrade_thresholds"}
_DEFAULTS = {
    "parallel": "4",
    "parallel_target": "4",
    "parallel_cluster": "0",
    "bwlimit": "0",
    "trim": "false",
    "stop_timeout": "180",
    "sync_max_age": "900",
    "boot_timeout": "300",
    "drain_node_require_empty": "true",
    "max_nodes": "0",
    "start": "auto",
    "move_home": "true",
    "restore_redundancy": "false",
}
_STATE = "state"
_WORD = re.compile(r"[\w.,=+*?:/%-]+")
_DATE_AND_BLANK = re.compile(r"^(\d{4}-\d\d-\d\d) ")
_LONGEST = 2000


def options_to_record(kind: str, options: Mapping[str, Any], state: str = "") -> dict[str, str]:
    """Return as text the options of a run that are not at their default.

    :param state: the option ``state``; empty for the default.
    """
    given = {name: options.get(name) for name in (*_LIMITS, *_OF_ONE_RUN[kind])}
    storages = storage_map(options.get("target_storage") or None)
    given["target_storage"] = [f"{source}:{target}".lstrip(":") for source, target in storages.items()]
    if kind in _THRESHOLDS:
        given[_THRESHOLDS[kind]] = options.get("thresholds")
    defaults = _DEFAULTS
    if kind == "recovery":
        # Its guests may be on any node, so parallel is the default of the other limits.
        defaults = defaults | dict.fromkeys(("parallel_target", "parallel_cluster"), _as_text(given["parallel"]))
    if given.get("start_until"):
        given["start_until"] = _DATE_AND_BLANK.sub(r"\1T", str(given["start_until"]).strip()).replace(" ", "")
    found = {}
    for name, value in given.items():
        text = _as_text(value)
        if text and text != defaults.get(name):
            found[name] = text if _is_word(text) else name.upper()
    if found and state:
        found[_STATE] = state
    return found


def after_success(record: WorkRecord) -> dict[str, str]:
    """Return the recorded options that outlast a run which has done what it was asked for."""
    lasting = {name: text for name, text in record.options.items() if name not in _OF_ONE_RUN.get(record.kind, ())}
    return lasting if lasting.keys() - {_STATE} else {}


def with_nodes_left(record: WorkRecord, max_nodes: int, upgraded: int) -> Mapping[str, str]:
    """Return the recorded options of an upgrade, with the part of ``max_nodes`` that this run has not used up."""
    if "max_nodes" not in record.options:
        return record.options
    # 0 would mean all nodes.
    return {**record.options, "max_nodes": str(max(1, max_nodes - upgraded))}


def options_to_repeat(record: WorkRecord, state: str = "") -> dict[str, str]:
    """Return the recorded options for a command with this ``state``. Others can edit a record, so only known ones."""
    names = [*_LIMITS, _THRESHOLDS.get(record.kind, "")]
    if record.options.get(_STATE, "") == state:
        names += _OF_ONE_RUN.get(record.kind, ())
    else:
        # It is for the way there, and a return undoes it.
        names.remove("target_storage")
    return {name: text for name, text in record.options.items() if name in names}


def as_variables(options: Mapping[str, str]) -> list[str]:
    """Return each option as ``name=value`` for a shell.

    A value that is not safe to print becomes its name in upper case. The user has to fill it in, or the run fails.
    """
    return [shlex.quote(f"{name}={text if _is_word(text) else name.upper()}") for name, text in options.items()]


def _is_word(text: str) -> bool:
    return len(text) <= _LONGEST and bool(_WORD.fullmatch(text))


def _as_text(value: Any) -> str:
    """Return a value as it is typed after ``-e``."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    if isinstance(value, Mapping):
        return ",".join(f"{key}={_as_text(item)}" for key, item in sorted(value.items()) if item is not None)
    if isinstance(value, list | tuple):
        return ",".join(map(_as_text, value))
    return str(value)
