# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the devices of resource mappings are plugged in. One request for each kind in use, and each of its nodes."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial

from ...api.read import get_or_none
from ...model.cluster.mapping import MAPPING_KINDS, ResourceMapping, parse_mapping_error
from ...model.guests.guest_config import GuestConfig
from .reader import Reader


class MappingReading:
    """Lets nodes compare the mappings that guests use with their hardware. Without an answer, no error is known."""

    def __init__(self, reader: Reader, mappings: Sequence[ResourceMapping]) -> None:
        self._reader, self._mappings = reader, mappings
        self._errors: dict[tuple[str, str], dict[str, str]] = {(item.kind, item.name): {} for item in mappings}

    def steps(self, configs: Iterable[GuestConfig], nodes: Collection[str]) -> list[Callable[[], None]]:
        """Return a function for each kind of mapping and each of these nodes that has an entry in use."""
        used = set()
        for config in configs:
            for device in (*config.devices, *config.after_restart.devices):
                used.add((MAPPING_KINDS.get(device.kind), device.mapping))
        asked = set()
        for mapping in self._mappings:
            if (mapping.kind, mapping.name) in used:
                asked |= {(mapping.kind, device.node) for device in mapping.devices if device.node in nodes}
        return [partial(self._read, kind, node) for kind, node in sorted(asked)]

    def found(self) -> tuple[ResourceMapping, ...]:
        """Return the mappings with their errors."""
        return tuple(
            replace(item, errors=dict(sorted(self._errors[item.kind, item.name].items()))) for item in self._mappings
        )

    def _read(self, kind: str, node: str) -> None:
        for row in get_or_none(self._reader.session(), f"/cluster/mapping/{kind}", {"check-node": node}) or ():
            if (kind, row["id"]) in self._errors and (error := parse_mapping_error(row)):
                self._errors[kind, row["id"]][node] = error
