# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``offsite_info``: what the server has, read on the server itself."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from ...api.errors import Invalid
from ...planning.offsite.layout import Datasets
from ...planning.offsite.restore import SavedCopy
from .hosts import Command, GuestCopies, ZfsHost, checked


def run(command: Command, options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the module's result."""
    server, dataset, job = ZfsHost(command), checked("dataset", options["dataset"]), checked("name", options["name"])
    datasets = server.datasets(dataset)
    copies = []
    if options["guest"] is not None:
        vmid = guest_id(options["guest"])
        copies = list(GuestCopies(server=server, dataset=dataset, job=job, vmid=vmid).newest_first(datasets))
    return {
        "changed": False,
        "datasets": [
            {"name": name, "snapshots": [{"name": snapshot, "guid": guid} for snapshot, guid in held.items()]}
            for name, held in datasets.items()
        ],
        "copies": [{**asdict(copy), "complete": not copy.problem, "problem": copy.problem} for copy in copies],
    }


def guest_id(value: object) -> int:
    """:raises Invalid: it is not the ID of a guest."""
    text = str(value).strip()
    if not (text.isdecimal() and len(text) <= 9):
        raise Invalid(f"guest is '{text[:80]}': give one ID, such as 104. Offsite copies are stored by ID.")
    return int(text)


def from_result(result: Mapping[str, Any]) -> tuple[Datasets, list[SavedCopy]]:
    """Read the option ``server_facts``. :raises Invalid: it is not what :func:`run` returns."""
    try:
        datasets = {
            row["name"]: {item["name"]: item["guid"] for item in row["snapshots"]} for row in result["datasets"]
        }
        copies = [
            SavedCopy(time=row["time"], type=row["type"], datasets=tuple(row["datasets"]), volumes=dict(row["volumes"]))
            for row in result["copies"]
        ]
    except (KeyError, TypeError, ValueError):
        raise Invalid("server_facts must be a result of pve.mobility.offsite_info.") from None
    return datasets, copies
