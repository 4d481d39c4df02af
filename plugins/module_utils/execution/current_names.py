# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Names of guests that have just been created or renamed. The list of the cluster shows them ten seconds late."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..api.errors import ApiError
from ..api.session import Session
from ..common.ignoring import ignoring
from ..inputs.guests import matching_names

Row = Mapping[str, Any]
_KINDS = ("qemu", "lxc")


def with_current_names(session: Session, rows: Sequence[Row]) -> Sequence[Row]:
    """Return the rows of ``/cluster/resources``, corrected by the nodes if the task selects guests by name.

    The nodes are asked once, and only if a name is missing from the list, or a guest of an online node has none.
    """
    if session.typed_names:
        typed, session.typed_names = session.typed_names, set()
        for node in _nodes_to_ask(rows, typed):
            session.new_rows |= _read_guests(session, node)
        listed = {row["vmid"]: row.get("name") for row in rows if row["type"] in _KINDS}
        session.new_rows = {vmid: row for vmid, row in session.new_rows.items() if row["name"] != listed.get(vmid)}
    if not session.new_rows:
        return rows
    return [_corrected_row(row, session.new_rows.get(row["vmid"])) if row["type"] in _KINDS else row for row in rows]


def _nodes_to_ask(rows: Sequence[Row], typed: Iterable[str]) -> list[str]:
    """Return the online nodes with unnamed guests, or all with guests if a typed name is unknown."""
    online = {row["node"] for row in rows if row["type"] == "node" and row.get("status") == "online"}
    guests = [row for row in rows if row["type"] in _KINDS and row["node"] in online]
    names = {str(row["name"]) for row in rows if row["type"] in _KINDS and row.get("name")}
    if all(word in names or matching_names(word, names) for word in typed):
        guests = [row for row in guests if _is_unnamed(row)]
    return sorted({row["node"] for row in guests})


def _is_unnamed(row: Row) -> bool:
    """Return whether the list has no name for a guest, or the one that it gives while the guest is being created."""
    return row.get("name") in (None, "", f"VM {row['vmid']}", f"CT{row['vmid']}")


def _read_guests(session: Session, node: str) -> dict[int, dict[str, Any]]:
    """Return what a node says of its guests, in the fields of the cluster's list. Nothing if it does not answer."""
    found = {}
    with ignoring(ApiError):
        for kind in _KINDS:
            for row in session.get(f"/nodes/{node}/{kind}") or ():
                fields = {name: row[name] for name in ("status", "maxmem", "maxdisk", "template") if name in row}
                found[int(row["vmid"])] = fields | {"name": row.get("name"), "maxcpu": row.get("cpus", 0)}
    return found


def _corrected_row(row: Row, of_node: Row | None) -> Row:
    """Return a row with the node's name for the guest, and with its other values while the list has none."""
    if of_node is None:
        return row
    return {**row, "name": of_node["name"]} if row.get("name") else {**row, **of_node}
