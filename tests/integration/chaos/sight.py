# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares what a result says about its guests with the lab at the time of the run's last look."""

from __future__ import annotations

from typing import NamedTuple

_READINGS = ("/cluster/resources", "/qemu", "/lxc", "/status/current")
_MOVING = ("migrate", "move_disk", "drain", "drain_storage")
_ROUNDING_S = 2.0


class Truth(NamedTuple):
    node: str
    status: str
    lock: str | None


class Sight:
    """:ivar moments: the time, the path and the true guests of each request of a task that has read guests."""

    def __init__(self, cluster):
        self.cluster, self.moments = cluster, []

    def begin(self):
        self.moments = []
        self._keep("")

    def after(self, request):
        if request.path.endswith(_READINGS):
            self._keep(request.path)

    def _keep(self, path):
        guests = {vmid: self._truth(entry) for vmid, entry in self.cluster.fs.vmlist.items()}
        self.moments.append((self.cluster.engine.now, path, guests))

    def _truth(self, entry):
        node = self.cluster.nodes[entry.node]
        status = getattr(node.running.get(entry.vmid), "qmpstatus", "stopped") if node.powered else "dead"
        return Truth(entry.node, status, self.cluster.config(entry).current.get("lock"))

    def last_look(self, result):
        """Return the guests at each moment since the time that the result names, or since its last list of guests."""
        self._keep("")
        lists = [time for time, path, _guests in self.moments if path == _READINGS[0]]
        named = [row["seen_at"] for row in rows_of(result).values() if row.get("seen_at")]
        since = min(named) - _ROUNDING_S if named else max(lists, default=0.0)
        return [guests for time, _path, guests in self.moments if time >= since]

    def untrue(self, name, result, writes, on_purpose):
        """:param writes: their times. :param on_purpose: guests that others have stopped or paused."""
        if name not in _MOVING:
            return
        before = [guests for time, _path, guests in self.moments if time <= min(writes, default=time)]
        look = self.last_look(result)
        for vmid, row in rows_of(result).items():
            truths = [guests[vmid] for guests in look]
            if row.get("seen_at") and row["seen_at"] + _ROUNDING_S < max(writes, default=0.0):
                yield f"{vmid} was looked at before the last write."
            if row.get("seen_at") or result.get("failed"):
                yield from _wrong_facts(vmid, row, truths)
            has_moved = row.get("moved") or row.get("state") == "moved" or row.get("moves")
            ran = all(guests[vmid].status == "running" for guests in before)
            if not has_moved or not ran or any(truth.status == "running" for truth in truths):
                continue
            if name in ("move_disk", "drain_storage") and not self._ran_at_its_turn(vmid):
                continue
            if not row.get("status"):
                yield f"{vmid} is {truths[-1].status} after its move, and the result does not say so."
            elif not result.get("failed") and vmid not in on_purpose:
                yield f"{vmid} is {truths[-1].status} after its move, and the result is ok."

    def _ran_at_its_turn(self, vmid):
        asked = (guests for _time, path, guests in self.moments if path.endswith(f"/{vmid}/status/current"))
        return next(asked, self.moments[0][2])[vmid].status == "running"


def _wrong_facts(vmid, row, truths):
    """Of a guest whose state is unknown, a result only claims the node."""
    if not row.get("node") or "status" not in row:
        return
    for key in ("node",) if row["status"] == "unknown" else Truth._fields:
        if key in row and all(row[key] != getattr(truth, key) for truth in truths):
            yield f"The {key} of {vmid} is said to be {row[key]}, and is {getattr(truths[-1], key)}."


def rows_of(result):
    """Return what the result says of each guest."""
    facts = result | result.get("failure", {})
    if "guest" in facts:
        rows = [facts]
    elif "summary" in facts:
        rows = facts["moves"]
    else:
        rows = [row.get("failure", {}) | row for row in facts.get("done") or result.get("guests") or ()]
    found = {}
    for row in rows:
        guest = row.get("vmid") or row.get("guest")
        if guest:
            found[guest["vmid"] if isinstance(guest, dict) else guest] = row
    return found
