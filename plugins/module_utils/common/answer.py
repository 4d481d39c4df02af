# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The data of an answer of the API, with what Proxmox VE sends beside it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


class RowsWithChanges(list[Any]):
    """Rows of a file that is not in effect yet.

    :ivar changes: the difference from the file that is in effect, as ``diff -u`` prints it.
    """

    def __init__(self, rows: list[Any], changes: str) -> None:
        super().__init__(rows)
        self.changes = changes


def response_data(body: Mapping[str, Any]) -> Any:
    """Return the ``data`` of an API response, with any pending changes attached to a list."""
    data = body["data"]
    if isinstance(data, list) and body.get("changes"):
        return RowsWithChanges(data, str(body["changes"]))
    return data
