# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Progress lines on the controller, one per step, with the most important number first."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...module_utils.common.quantity import format_count, format_duration, format_short_list
from ...module_utils.work.report import format_downtime, format_throttling, label_of
from .ways import rounded

_UNITS = ("B", "KiB", "MiB", "GiB", "TiB", "PiB")


def line(row: Mapping[str, Any]) -> str:
    """Return the line for a row of progress. Its keys are those of ``guests`` in the result of ``follow``."""
    state = row["state"]
    if state == "total":
        return _total(row)
    if state == "waiting":
        return f"  waiting for {format_count(len(row['held_by']), 'migration')} that began before this run"
    label = label_of(row)
    if state == "there":
        return f"  {label}  had already left"
    what = f"  {row['disk']}" if row.get("disk") else ""
    if row.get("doing"):
        return f"  {label}{what}  {row['doing']} …"
    head = f"  {label}{what}  {row['source']} → {row['target']}"
    if state == "planned":
        down = "no shutdown"
        if row["downtime_s"]:
            down = f"down for about {rounded(row['downtime_s'])}"
        elif row.get("restarting"):
            down = f"HA restarts {format_short_list(row['restarting'])} for that"
        return f"{head}  {size(row['bytes'])}, {about(row['seconds'], row)}, {down}"
    if state == "done":
        paused = format_downtime(row) + format_throttling(row)
        took = row.get("duration_s") or row.get("elapsed_s")
        return f"{head}  done" + (f" in {format_duration(took)}{paused}" if took is not None else paused)
    if state == "missed":
        return f"{head}  did not succeed: {row['msg']}"
    if state == "failed":
        return f"{head}  failed: {row['msg']}"
    if row.get("waiting_for"):
        return f"{head}  waiting for {row['waiting_for']} …"
    if row.get("waiting_for_ha"):
        return f"{head}  waiting for the HA manager, which acts every 10 s …"
    return f"{head}  {_progress(row['progress'])}"


def _total(row: Mapping[str, Any]) -> str:
    """``pve1: 12 of 41 guests, 96 of 318 GiB, 3 migrating, about 7 min left``."""
    parts = [f"{row['done']} of {format_count(row['guests'], 'guest')}"] if row["guests"] else []
    if row["bytes"]:
        parts.append(amount(row["sent"], row["bytes"]))
    parts += [
        f"{row[key]} {word}"
        for key, word in (("moving", "migrating"), ("syncing", "replicating"), ("failed",) * 2)
        if row[key]
    ]
    if row["held_by"]:
        parts.append(f"waiting for {format_count(len(row['held_by']), 'migration')} that began before this run")
    if row["eta_s"]:
        parts.append(f"about {format_duration(row['eta_s'])} left")
    return f"  {row['name'] or 'migrating guests back'}: {', '.join(parts)}"


def _progress(values: Mapping[str, Any]) -> str:
    if values["phase"] == "memory" and (values.get("allowed_pause_ms") or values.get("dirty_rate_bytes_s")):
        return _not_converging(values)
    if values.get("lagging_disks"):
        return _not_catching_up(values)
    parts = [str(values["phase"])]
    if values.get("percent") is not None:
        parts[0] += f" {values['percent']} %"
        parts.append(f"{amount(values['done_bytes'], values['total_bytes'])}")
    elif values.get("done_bytes"):
        parts.append(size(values["done_bytes"]))
    if values.get("rate_bytes_s") and values.get("done_bytes"):
        parts.append(f"{size(values['rate_bytes_s'])}/s")
    if values.get("eta_s"):
        parts.append(f"{format_duration(values['eta_s'])} left")
    return "  ".join(parts)


def _not_converging(values: Mapping[str, Any]) -> str:
    """Leave out the percentage and the time left, which mean nothing while memory is sent again and again."""
    parts = [f"{size(values['done_bytes'])} sent at {size(values['rate_bytes_s'])}/s"]
    if values["dirty_rate_bytes_s"]:
        parts.append(f"the VM changes {size(values['dirty_rate_bytes_s'])}/s")
    if values["allowed_pause_ms"]:
        parts.append(f"allowed pause raised to {values['allowed_pause_ms']} ms")
    return f"memory does not converge: {', '.join(parts)}"


def _not_catching_up(values: Mapping[str, Any]) -> str:
    """Leave out the percentage, which stays near 100 while the total grows."""
    disks = ", ".join(values["lagging_disks"])
    sent = f"{size(values['done_bytes'])} sent at {size(values['rate_bytes_s'])}/s"
    return f"the copy of {disks} does not catch up with the VM's writes: {sent}"


def about(seconds: float, estimate: Mapping[str, Any]) -> str:
    """Return an estimated time, with the speed behind it unless earlier migrations have shown that speed."""
    if estimate.get("bytes") and estimate.get("limit"):
        return f"about {format_duration(seconds)} at {estimate['limit']}"
    is_assumed = estimate.get("bytes") and estimate.get("rate") and not estimate.get("observed")
    return f"about {format_duration(seconds)}" + (f" at an assumed {size(estimate['rate'])}/s" if is_assumed else "")


def amount(done: float, total: float) -> str:
    """``41.2 of 110 GiB``: both in the unit of the total."""
    index = _unit(total)
    return f"{_number(done / 1024**index)} of {_number(total / 1024**index)} {_UNITS[index]}"


def size(value: float) -> str:
    """``212 MiB``."""
    index = _unit(value)
    return f"{_number(value / 1024**index)} {_UNITS[index]}"


def _unit(value: float) -> int:
    index = 0
    while value >= 1024 and index < len(_UNITS) - 1:
        value /= 1024
        index += 1
    return index


def _number(value: float) -> str:
    """Three digits are enough to read."""
    if value >= 100 or value == int(value):
        return f"{value:.0f}"
    return f"{value:.1f}"
