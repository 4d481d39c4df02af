# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options that modules share, and how the values of options are checked and converted.

PRIVATE to the collection: it may change in any release.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping
from typing import Any

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.module_utils.common.parameters import env_fallback
from ansible.module_utils.common.validation import check_type_dict
from ansible.module_utils.errors import AnsibleFallbackNotFound

from .api.connection import CREDENTIALS, api_host_of_environment, options_with_token_secret
from .api.errors import Invalid
from .common.quantity import parse_rate_mb, parse_seconds
from .common.spelling import invalid_choice_message, match_ignoring_case, suggest_name
from .execution.move.policy import UNITS
from .inputs.guests import KEYS, SELECTING, as_conditions, parse_guests
from .inputs.layouts import LAYOUT_OPTIONS, naming_place
from .model.cluster.datacenter import PROPERTIES
from .model.cluster.thresholds import Thresholds

Spec = dict[str, dict[str, Any]]
"""The options of a module, as Ansible validates them."""


def _env_fallback(*names: str) -> dict[str, Any]:
    return {"fallback": (env_fallback, [*names])}


def _api_host_fallback() -> str:
    value = api_host_of_environment()
    if value is None:
        raise AnsibleFallbackNotFound
    return value


CONNECTION_SPEC: dict[str, dict[str, Any]] = {
    "api_host": {"type": "list", "elements": "str", "fallback": (_api_host_fallback, [])},
    "api_port": {"type": "int", "default": 8006, **_env_fallback("PROXMOX_PORT")},
    "api_user": {"type": "str", **_env_fallback("PROXMOX_USER")},
    "api_password": {"type": "str", "no_log": True, **_env_fallback("PROXMOX_PASSWORD")},
    "api_token_id": {"type": "str", "no_log": False, **_env_fallback("PROXMOX_TOKEN_ID")},
    "api_token_secret": {"type": "str", "no_log": True, **_env_fallback("PROXMOX_TOKEN_SECRET")},
    "validate_certs": {"type": "bool", "default": True, **_env_fallback("PROXMOX_VALIDATE_CERTS")},
    "ca_path": {"type": "path", **_env_fallback("PROXMOX_CA_PATH")},
    "api_timeout": {"type": "str", "default": "35s", **_env_fallback("PROXMOX_API_TIMEOUT")},
}

_DURATIONS = """
    api_timeout timeout stop_timeout start_for rpo rpo_by_tag warn_after crit_after clock_offset replica_interval
    max_lifetime expire
"""
_MOST_DIGITS = 100
_ENDLESS_NUMBER = re.compile(rf"\d{{{_MOST_DIGITS + 1}}}")
_TYPED: dict[str, Callable[[Any], float]] = {
    **dict.fromkeys(_DURATIONS.split(), parse_seconds),
    **UNITS,
    "rate": parse_rate_mb,
}
"""The function that turns an option's value into a number, by the option's name, which is the same in every module."""

FINDINGS: dict[str, dict[str, Any]] = {
    "preflight": {"type": "str", "choices": ["enforce", "warn", "skip"], "default": "enforce"},
    "accept": {"type": "list", "elements": "str", "default": []},
}
"""Options of every module that checks a single change."""
IMPORT: dict[str, dict[str, Any]] = {
    "node": {"type": "str"},
    "storage": {"type": "raw"},
    "format": {"type": "str", "choices": ["raw", "qcow2", "vmdk"]},
    "working_storage": {"type": "str"},
    "networks": {"type": "raw"},
    "cpu": {"type": "str", "default": "x86-64-v2-AES"},
    "firmware": {"type": "str", "choices": ["bios", "uefi"]},
    "ostype": {"type": "str"},
    "virtio": {"type": "bool"},
    "start": {"type": "bool", "default": True},
    "live": {"type": "bool", "default": False},
    "proof": {"type": "str", "default": ""},
    "boot_timeout": {"type": "str", "default": "5m"},
    "placement": {"type": "raw"},
    **FINDINGS,
}
"""The options of a single import that a wave of imports also takes, for all of its imports."""
ONE_IMPORT: dict[str, dict[str, Any]] = {
    "source": {"type": "list", "elements": "str", "required": True},
    "name": {"type": "str"},
    "vmid": {"type": "int"},
    "port_groups": {"type": "list", "elements": "str", "default": []},
    "cores": {"type": "int"},
    "memory": {"type": "raw"},
    **IMPORT,
}
GUESTS: dict[str, Any] = {
    "type": "dict",
    "options": {name: {"type": "list", "elements": "int" if name == "vmids" else "str"} for name in KEYS},
}
THRESHOLDS: dict[str, Any] = {
    "type": "dict",
    "options": {name: {"type": "str" if name in _TYPED else "float"} for name in Thresholds.__dataclass_fields__},
}


def spec(**own: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return a module's argument specification: its own options and those of the connection."""
    return {**own, **CONNECTION_SPEC}


def hiding_misplaced_secrets(spec: Spec, arguments: Mapping[str, Any]) -> Spec:
    """Return the specification with ``no_log`` for each option that has got a token's secret by mistake.

    Ansible returns and logs the options of a module before that can refuse them.
    """
    account = dict(arguments)
    for name, variable in CREDENTIALS.items():
        if "fallback" in spec.get(name, ()):
            account.setdefault(name, os.environ.get(variable))
    misplaced = options_with_token_secret(account)
    found = {}
    for name, row in spec.items():
        if name in misplaced:
            found[name] = row | {"no_log": True}
        elif "options" in row and isinstance(arguments.get(name), Mapping):
            found[name] = row | {"options": hiding_misplaced_secrets(row["options"], arguments[name])}
        else:
            found[name] = row
    return found


def property_option(key: str) -> dict[str, Any]:
    """Return the option that sets the sub-keys of a key of datacenter.cfg."""
    options = {}
    for sub, kind in PROPERTIES[key].subs.items():
        row = {"type": "str", "choices": list(kind)} if isinstance(kind, tuple) else {"type": kind.__name__}
        options[sub.replace("-", "_")] = row
    return {"type": "dict", "options": options}


def normalize_options(options: dict[str, Any], spec: Mapping[str, Any]) -> dict[str, Any]:
    """Make paths absolute, and turn durations and rates into numbers.

    The options are changed in place, and returned.

    :raises Invalid: a value is no duration, no rate or no path, or has an endless number.
    """
    for name, row in spec.items():
        value = options.get(name)
        if value is None:
            continue
        if not row.get("no_log") and _has_endless_number(value):
            raise Invalid(f"{name} has a number of more than {_MOST_DIGITS} digits. Check its VMIDs and other numbers.")
        if name in _TYPED:
            options[name] = _parse_quantity(name, value)
        elif row.get("type") == "path":
            if "\0" in value:
                raise Invalid(f"{name}: a path cannot have a null character.")
            options[name] = value and os.path.abspath(value)
        elif row.get("elements") == "path":
            options[name] = [os.path.abspath(item) for item in value]
        elif row.get("options"):
            items = value if isinstance(value, list) else [value]
            for item in items:
                normalize_options(item, row["options"])
    return options


def _has_endless_number(value: Any) -> bool:
    """Return whether a value has a number that is too long for anything. Python refuses to convert the longest."""
    if isinstance(value, str):
        return len(value) > _MOST_DIGITS and _ENDLESS_NUMBER.search(value) is not None
    if isinstance(value, dict):
        return any(map(_has_endless_number, (*value, *value.values())))
    if isinstance(value, list):
        return any(map(_has_endless_number, value))
    return isinstance(value, int) and abs(value) >= 10**_MOST_DIGITS


def with_policy(spec: Spec, options: dict[str, Any]) -> dict[str, Any]:
    """Merge the entries of the option ``policy`` into the other options.

    The options are changed in place, and returned.

    :raises Invalid: the module lacks an option that ``policy`` names, or a value is of the wrong type.
    """
    if "policy" not in spec or not options["policy"]:
        return options
    of_module = {name: row for name, row in spec.items() if name != "policy" and name not in CONNECTION_SPEC}
    _require_known_names(of_module, options["policy"], "policy")
    # Roles leave what is not set empty.
    given = {name: value for name, value in options["policy"].items() if value not in (None, "")}
    with naming_place("policy"):
        options.update(_checked_options(of_module, given))
    return options


def with_checked_layouts(spec: Spec, options: dict[str, Any]) -> dict[str, Any]:
    """Check and convert the entries of the option ``layouts`` like the options of a task.

    The options are changed in place, and returned.

    :raises Invalid: an entry has an unknown option, or one with a wrong value or none.
    """
    if "layouts" not in spec or not isinstance(options["layouts"], Mapping):
        return options
    of_entry = {name: spec[name] for name in LAYOUT_OPTIONS}
    checked: dict[str, Any] = {}
    for guest, entry in options["layouts"].items():
        where = f"layouts: {guest}"
        if not isinstance(entry, Mapping):
            raise Invalid(f"{where} needs a dictionary of options, such as {{node: pve1}}, or {{}} for the defaults.")
        _require_known_names(of_entry, entry, where)
        for name in (name for name, value in entry.items() if value is None or value == ""):
            raise Invalid(f"{where}: {name} has no value. Give it one, or delete the key.")
        if str(guest).strip() in checked:
            raise Invalid(f"layouts has {guest} twice. Delete one entry.")
        with naming_place(where):
            checked[str(guest).strip()] = normalize_options(_checked_options(of_entry, entry), of_entry)
    options["layouts"] = checked
    return options


def _require_known_names(spec: Spec, entries: Mapping[str, Any], where: str) -> None:
    names = [alias for name, row in spec.items() for alias in (name, *row.get("aliases", ()))]
    for name in (name for name in entries if name not in names):
        raise Invalid(f"{where}: this task has no option {name}, and would ignore it.{suggest_name(str(name), names)}")


def _checked_options(spec: Spec, entries: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of a dictionary, checked as Ansible checks those of a task."""
    names = {alias: name for name, row in spec.items() for alias in (name, *row.get("aliases", ()))}
    given = {names[name]: value for name, value in entries.items()}
    rows = {name: spec[name] | {"aliases": []} for name in given}
    given = normalize_arguments(rows, given)
    if wrong := describe_bad_value(rows, given):
        raise Invalid(wrong)
    checked = ArgumentSpecValidator(rows).validate(given)
    if checked.error_messages:
        raise Invalid(checked.error_messages[0])
    return dict(checked.validated_parameters)


def normalize_arguments(spec: Spec, arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return a task's arguments with selectors as dictionaries and choices in their proper case.

    That is the form in which Ansible checks them.

    :raises Invalid: a selector of guests is empty, or :func:`parse_guests` refuses it.
    """
    found = dict(arguments)
    for name, row in spec.items():
        if name in SELECTING and row.get("type") == "list":
            for typed in (name, *row.get("aliases", ())):
                if isinstance(found.get(typed), Mapping):
                    found[typed] = as_conditions(found[typed], typed)
        value = found.get(name)
        is_json = isinstance(value, str) and value.startswith("{")
        if row is GUESTS and value is not None and not is_json:
            selector = found[name] = parse_guests(value, name)
            if not selector and not isinstance(value, Mapping):
                raise Invalid(f"{name} is empty. Omit it to select all guests, or add values.")
        elif value is not None and ("options" in row or "choices" in row):
            if isinstance(value, list):
                found[name] = [_normalize_value(row, item) for item in value]
            else:
                found[name] = _normalize_value(row, value)
    return found


def _normalize_value(row: Mapping[str, Any], value: Any) -> Any:
    """Return a value in the letter case of the option's choices, also within nested options."""
    if isinstance(value, Mapping):
        return normalize_arguments(row.get("options", {}), value)
    if isinstance(value, str):
        return match_ignoring_case(value, list(map(str, row.get("choices", ()))))
    return value


def _parse_quantity(name: str, value: Any) -> Any:
    """Convert a duration or rate, or a dictionary of them, to numbers in the option's unit."""
    if isinstance(value, Mapping):
        return {key: _parse_quantity(name, item) for key, item in value.items() if item is not None}
    try:
        return _TYPED[name](value)
    except ValueError as problem:
        raise Invalid(f"{name}: {problem}") from None


def describe_bad_value(spec: Spec, options: Any) -> str:
    """Return what is wrong with a value that Ansible's own check handles badly; empty if nothing.

    That check lets some values through, crashes on others, or gives no hint.
    """
    for name, row in spec.items():
        value = options.get(name)
        if value is None:
            continue
        kind = row.get("elements") or row.get("type")
        choices = list(map(str, row.get("choices", ())))
        near_choices = [text for text in _strings_in_value(row, value) if suggest_name(text, choices)]
        if wrong := invalid_choice_message(name, near_choices, choices):
            return wrong
        items = value if isinstance(value, list) else [value]
        for item in items:
            if kind in ("int", "float") and str(item).strip("+-").lower() in ("inf", "infinity", "nan"):
                return f"{name}: {item} is not a finite number."
            if "options" in row:
                try:
                    inner = check_type_dict(item)
                except TypeError:
                    # It may be a secret, and those are not known yet.
                    return f"{name}: this value is not a dictionary."
                if other := [key for key in inner if not isinstance(key, str)]:
                    return f"{name}: {other[0]} is not the name of an option."
                if found := describe_bad_value(row["options"], inner):
                    return found
    return ""


def _strings_in_value(row: Mapping[str, Any], value: Any) -> list[str]:
    """Return the texts in the value of an option. Like Ansible, it splits a list at commas."""
    if isinstance(value, str):
        return value.split(",") if row.get("type") == "list" else [value]
    if isinstance(value, list):
        return [item for item in value if isinstance(item, str)]
    return []
