# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The VMs of an import from a table: one with the options of ``import_vm`` as columns, or vInfo of RVTools."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from ..common.errors import Invalid
from ..common.quantity import format_short_list, parse_seconds
from ..common.spelling import likely_intended_names
from ..model.guests.foreign_vm import ANY_ESXI
from .cells import parse_choice_cell, parse_int_cell, parse_list_cell, parse_mib_cell, parse_yes_no_cell
from .tables import FORMULA_ERROR, UserTable, clean_cell, column_key, read_table


def _parse_text(text: str) -> str:
    """Return the text of a cell unchanged, unless it has control characters.

    :raises ValueError: the text has control characters.
    """
    if re.search(r"[\x00-\x1f\x7f-\x9f]", text):
        raise ValueError("write it on one line, without tabs or control characters")
    return text


def _parse_sources(text: str) -> list[str]:
    """Parse a cell into a list of sources such as ``esx:web1``."""
    if not all(all(item.partition(":")) for item in parse_list_cell(text)):
        raise ValueError("write a storage and a name, such as esx:web1")
    return parse_list_cell(text)


def _parse_network(text: str) -> str:
    """Validate a bridge with an optional VLAN tag, and return it as ``vmbr0,tag=20``."""
    match = re.fullmatch(r"([\w.-]+)(?: *, *tag *= *(\d+))?", text, re.IGNORECASE)
    if match is None:
        raise ValueError('write a bridge such as vmbr0, or "vmbr0,tag=20" with a VLAN')
    return f"{match[1]},tag={_vlan(match[2])}" if match[2] else match[1]


def _parse_cpu_type(text: str) -> str:
    """Return a CPU type, and refuse a number of cores in its place."""
    if text.isdigit() and text != "486":
        raise ValueError("cpu is the CPU type, so call the column cores")
    return _parse_text(text)


def _parse_duration(text: str) -> str:
    """Parse a duration such as ``10m``, and return its seconds as text."""
    try:
        return str(parse_seconds(text))
    except ValueError:
        raise ValueError("write seconds, or for example 10m") from None


_vlan = partial(parse_int_cell, least=1, most=4094)
_OPTIONS: dict[str, Callable[[str], Any]] = {
    **dict.fromkeys(("name", "node", "storage", "working_storage", "ostype"), _parse_text),
    **dict.fromkeys(("virtio", "start", "live"), parse_yes_no_cell),
    **dict.fromkeys(("port_groups", "accept"), parse_list_cell),
    "source": _parse_sources,
    "vmid": partial(parse_int_cell, least=100),
    "cores": partial(parse_int_cell, most=8192),
    "memory": parse_mib_cell,
    "cpu": _parse_cpu_type,
    "networks": _parse_network,
    "vlan": _vlan,
    "proof": str,
    "boot_timeout": _parse_duration,
    "firmware": partial(
        parse_choice_cell, values={"bios": "bios", "seabios": "bios", **dict.fromkeys(("uefi", "efi", "ovmf"), "uefi")}
    ),
    "format": partial(parse_choice_cell, values={name: name for name in ("raw", "qcow2", "vmdk")}),
    "preflight": partial(parse_choice_cell, values={name: name for name in ("enforce", "warn", "skip")}),
}
_KEYS = {
    **{column_key(name).removesuffix("s") + plural: name for name in _OPTIONS for plural in ("", "s")},
    **dict.fromkeys(("cpus", "vcpu", "vcpus"), "cores"),
    **dict.fromkeys(("vlanid", "vlantag"), "vlan"),
    "bridge": "networks",
}
_VM_NAME = ("vm", "vmname", "vinfovmname")
_MEMORY = re.compile(r"(?:memory|mem|ram)(?:in)?(?:([mgt])(?:i?b)?)?")
_NO_VM = ("template", "srmplaceholder")
_TOTAL = re.compile(r"(?:Grand [Tt]otal|Totals?|TOTAL|Sum|Summe|Gesamt|Ergebnis):?")
_CARDS = tuple(f"network{number}" for number in range(1, 11))
_Column = tuple[str, Callable[[str], Any]]


@dataclass(slots=True)
class VmList:
    """The VMs that a table lists.

    :ivar rows: the place of each VM for messages, and its options.
    :ivar notes: sentences about the rows and columns that were left out.
    """

    rows: list[tuple[str, dict[str, Any]]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


def read_vm_table(path: str, networks: Any = None) -> VmList:
    """Read the VMs to import, with their options, from a CSV or xlsx file.

    :param networks: the option ``networks``, which is the default for all VMs.
    :raises Invalid: the table cannot be read, or has a wrong heading or cell. The message names file, line and column.
    """
    known = {*_KEYS, *_NO_VM, *_CARDS, "powerstate"}
    table = read_table(path, needed=("source", "sources", *_VM_NAME), known=known, sheets=("vinfo", "tabvinfo"))
    columns, ignored = _identify_columns(table)
    found = VmList()
    skipped = []
    at = next(at for at, column in columns.items() if column[0] == "source")
    unnamed = [place for place, heading in enumerate(table.headings) if not heading]
    for line, cells in table.rows():
        if _TOTAL.fullmatch(_cell_at(cells, at)):
            found.notes.append(f"{table.place(line)} is left out as a total.")
            continue
        row = _parse_row(table, line, cells, columns)
        for place in [place for place in unnamed if _cell_at(cells, place)]:
            unnamed.remove(place)
            ignored.append(f"column {place + 1} without a heading")
        if "source" not in row:
            raise Invalid(f"{table.place(line, at)} is empty. Name the VM, or delete the row.")
        marks = [row.pop(name, False) for name in _NO_VM]
        if any(marks) or row["source"][0].startswith((f"{ANY_ESXI}:vCLS-", f"{ANY_ESXI}:vCLS (")):
            skipped.append(row["source"][0].partition(":")[2])
        else:
            found.rows.append((table.place(line), _with_networks(row, networks, table.place(line))))
    if not found.rows:
        only_templates = ", only templates" if skipped else ""
        raise Invalid(f"The table {table.name} has no VMs{only_templates}: add a row for each.")
    if ignored:
        found.notes.append(f"{table.name}: unknown columns are ignored: {format_short_list(ignored, 20)}.")
    if skipped:
        found.notes.append(
            f"{table.name}: templates, placeholders and vCLS VMs are left out: {format_short_list(skipped)}."
        )
    return found


def _identify_columns(table: UserTable) -> tuple[dict[int, _Column], list[str]]:
    """Return the option and the reader of each column that is used, and the headings to report as ignored."""
    keys = [column_key(heading).removeprefix("vinfo") for heading in table.headings]
    by_name = not any(_KEYS.get(key) == "source" for key in keys)
    rvtools = "powerstate" in keys and not set(keys).isdisjoint(_VM_NAME)
    columns: dict[int, _Column] = {}
    ignored = []
    for at, (heading, key) in enumerate(zip(table.headings, keys, strict=True)):
        if key in _VM_NAME and by_name:
            columns[at] = ("source", lambda name: [f"{ANY_ESXI}:{_parse_text(name)}"])
        elif memory := _MEMORY.fullmatch(key):
            columns[at] = ("memory", partial(parse_mib_cell, unit=memory[1] or "M"))
        elif key in _CARDS or (key in _NO_VM and (by_name or rvtools)):
            columns[at] = (key, _parse_text if key in _CARDS else parse_yes_no_cell)
        # "VM ID" of RVTools is that of vCenter, such as vm-42.
        elif key in _KEYS and not (rvtools and heading.casefold() == "vm id"):
            columns[at] = (_KEYS[key], _OPTIONS[_KEYS[key]])
        elif close := _likely_intended_options(key, rvtools=rvtools) - {_KEYS.get(other) for other in keys}:
            raise Invalid(
                f"{table.place(table.line, at)}: unknown column. Did you mean {min(close)}? Otherwise remove it."
            )
        elif heading and not rvtools:
            ignored.append(heading[:40])
    first: dict[str, int] = {}
    for at, (option, _reader) in columns.items():
        if first.setdefault(option, at) != at:
            raise Invalid(f"{table.place(table.line, at)}: column {first[option] + 1} sets {option} too. Remove one.")
    return columns, ignored


def _likely_intended_options(key: str, *, rvtools: bool) -> set[str]:
    """Return the options that a heading was probably meant to set. Ignoring it would change the VM."""
    if "vlan" in key or key == "tag":
        return {"vlan"}
    if rvtools or not 4 < len(key) < 30:
        return set()
    names = likely_intended_names(key, _KEYS)
    return {_KEYS[names[0]]} if names else set()


def _cell_at(cells: list[str], column: int) -> str:
    """Return the cleaned text of a cell; empty if the row is too short to have it."""
    return clean_cell(cells[column]) if column < len(cells) else ""


def _parse_row(table: UserTable, line: int, cells: list[str], columns: Mapping[int, _Column]) -> dict[str, Any]:
    """Parse the cells of one row into options, skipping empty ones."""
    row: dict[str, Any] = {}
    for at, (option, reader) in columns.items():
        text, following = _cell_at(cells, at), _cell_at(cells, at + 1)
        if not text:
            continue
        cut_list = reader is parse_list_cell and following and len(cells) > len(table.headings)
        try:
            if cut_list or re.match(r"tag *=", following, re.IGNORECASE):
                raise ValueError(f"it seems to continue in the next cell ({following[:40]}), so put both in quotes")
            if FORMULA_ERROR.fullmatch(text):
                raise ValueError("correct its formula")
            row[option] = reader(text)
        except ValueError as problem:
            raise Invalid(f"{table.place(line, at)} is {text[:60]!r}: {problem}.") from None
    return row


def _with_networks(row: dict[str, Any], default: Any, place: str) -> dict[str, Any]:
    """Turn the columns ``Network #1``… and ``vlan`` into options."""
    groups = [row.pop(name, "") for name in _CARDS]
    if any(groups):
        last_used = max(number for number, group in enumerate(groups, 1) if group)
        row.setdefault("port_groups", groups[:last_used])
    if "vlan" in row:
        bridge = row.get("networks", default)
        if not isinstance(bridge, str):
            raise Invalid(f"{place}: its vlan needs one bridge. Add the column networks, with for example vmbr0.")
        tagged = f"{bridge.partition(',')[0]},tag={row.pop('vlan')}"
        if "," in row.get("networks", "") and bridge != tagged:
            raise Invalid(f"{place}: networks and vlan name different VLANs. Remove one.")
        row["networks"] = tagged
    return row
