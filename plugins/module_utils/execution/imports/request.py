# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What can be asked of an import."""

from __future__ import annotations

import csv
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ...api.errors import Invalid
from ...checks.judge import import_kinds
from ...planning.imports import ImportWish, networks
from ...planning.preflight.request import storage_map
from ..accepting import accepted, requested


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportRequest:
    """One VM.

    :ivar source: ``STORAGE:NAME`` or a volume ID; several for disk images. :ivar node: None for the one with the most
        free memory. :ivar working: storage to which an OVA is extracted, None to choose one.
    :ivar live: start the VM while it is copied. :ivar boot_timeout: seconds until it has to prove that it boots.
    """

    source: tuple[str, ...]
    wish: ImportWish
    node: str | None = None
    vmid: int | None = None
    working: str | None = None
    start: bool = True
    live: bool = False
    proof: str = ""
    boot_timeout: float = 300.0
    preflight: str = "enforce"
    accept: frozenset[str] = frozenset()

    @property
    def outside(self) -> bool:
        """Whether ``proof`` is an address that has to accept connections, and not something inside the guest."""
        return re.fullmatch(r"[\w.{}-]+:\d+", self.proof) is not None

    def proof_of(self, name: str) -> str:
        return self.proof.replace("{name}", name)


def from_options(options: Mapping[str, Any]) -> ImportRequest:
    """Read the options of ``import_vm``. :raises Invalid: one is wrong."""
    if not options["storage"]:
        raise Invalid(f"storage is missing for {options['source'][0]}.")
    source = tuple(str(item).strip() for item in options["source"])
    for item in source:
        if not all(item.partition(":")):
            raise Invalid(f"source is {item}: give a storage and a name, for example esx:{item.strip(':')}.")
    storages = storage_map(options["storage"], "storage")
    return requested(
        ImportRequest,
        options,
        source=source,
        wish=requested(
            ImportWish,
            options,
            storages={"" if name == "default" else name: storage for name, storage in storages.items()},
            networks=networks(options["networks"]),
            port_groups=tuple(options["port_groups"]),
        ),
        working=options["working_storage"],
        accept=accepted(options, import_kinds()),
    )


def rows_of(item: Any) -> Sequence[dict[str, Any]]:
    """Return the options of the VMs that are meant. :raises Invalid: it is a file without any."""
    if isinstance(item, dict):
        return [{str(name): value for name, value in item.items()}]
    if not str(item).lower().endswith(".csv"):
        return [{"source": item}]
    try:
        rows = table(Path(item).expanduser().read_text(encoding="utf-8-sig"))
    except (OSError, ValueError) as problem:
        raise Invalid(f"{item} cannot be read: {problem}.") from None
    if not rows:
        raise Invalid(f"{item} has no VMs: the first line needs at least the word source, the next ones a VM each.")
    return rows


def table(text: str) -> list[dict[str, str]]:
    """Read the VMs of a wave from a table (CSV). Empty cells are left out."""
    lines = [line for line in text.splitlines() if line.strip() and not line.startswith("#")]
    # Spreadsheets use semicolons where numbers have decimal commas.
    semicolons = bool(lines) and lines[0].count(";") > lines[0].count(",")
    rows = csv.DictReader(lines, delimiter=";" if semicolons else ",", restval="", skipinitialspace=True)
    return [{key.strip().lower(): cell.strip() for key, cell in row.items() if key and cell.strip()} for row in rows]
