# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the automatic ``bwlimit`` costs with HA and one link, and whether plans know that.

Each cell has the time by default ÷ that without a limit, and the estimate ÷ the time.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product
from typing import Any, NamedTuple

from tests.helpers.one_link import FIRST, Watch, estimated, one_link_lab, timed

MUST_BE_ZERO = ("one_link_cells_wrong",)
MOST_COST = 1.6
MOST_ERROR = 0.2
FENCED_AFTER_S = 60
LINKS = ((1, 1, 1), (10, 10, 10), (25, 25, 25), (10, 10, 1), (1, 10, 10), (25, 25, 10))
"""The Gbit/s of pve1, which the guests leave, and of the two targets."""
BUSY = ("memory", "disk")


class Cell(NamedTuple):
    cost: float
    estimate: float
    full_s: float
    is_busy: bool = False
    """No estimate can know which VM writes, so only cost and room are judged then."""

    @property
    def error(self) -> float:
        return 0 if self.is_busy else abs(self.estimate - 1)

    @property
    def is_right(self) -> bool:
        return self.cost <= MOST_COST and self.error <= MOST_ERROR and self.full_s < FENCED_AFTER_S


def guests_of(kind: str, gbit: int) -> list[dict[str, Any]]:
    """Return guests with local disks. They grow with the link, so that they keep it busy for minutes."""
    if kind in BUSY:
        return busy_guests(kind, gbit)
    sizes = {"small": [2] * 12, "large": [30], "mixed": [30, 16, 8, 4, 2, 2, 1, 1]}[kind]
    return [{"disk": f"thin:{size * gbit}G"} for size in sizes]


def busy_guests(kind: str, gbit: int) -> list[dict[str, Any]]:
    """Return a VM that writes 45 MB/s to its memory or to its disk, and two idle ones like it."""
    size = f"{3 * gbit}G"
    if kind == "memory":
        idle = {"disk": "nas:1G", "memory": f"{4 * gbit}G", "memory_used": size}
        return [idle | {"dirty_rate": "45M", "working_set": size}, idle, idle]
    disk = {"storage": "thin", "size": size}
    return [{"disk": disk | {"write_rate": "45M"}}, {"disk": disk}, {"disk": disk}]


def measure_cell(module: str, gbits: Sequence[int], guests: Sequence[dict[str, Any]], **more: Any) -> Cell:
    options: dict[str, Any] = {"node": "pve1"}
    if module == "migrate":
        options = {"guest": [str(FIRST + number) for number in range(len(guests))], "target": ["pve2"]}
    unlimited_s = timed(one_link_lab(gbits, guests, **more), module, accept=["corosync-flooded"], **options)
    lab = one_link_lab(gbits, guests, **more)
    estimate_s = estimated(lab, module, **options)
    watch = Watch(lab)
    seconds = timed(lab, module, **options)
    is_busy = any("dirty_rate" in guest or "write_rate" in guest["disk"] for guest in guests)
    return Cell(seconds / unlimited_s, estimate_s / seconds, watch.full_s, is_busy)


def measure(tiny: bool = False) -> dict[str, float]:
    columns = list(product(("drain", "migrate"), ("large",) if tiny else ("small", "large", "mixed")))
    columns += [] if tiny else [("drain", kind) for kind in BUSY]
    print(f"  {'Gbit/s':10}", *(f"{f'{module} {kind}':>14}" for module, kind in columns))
    cells: list[Cell] = []
    for gbits in LINKS[:1] if tiny else LINKS:
        row = [measure_cell(module, gbits, guests_of(kind, min(gbits[:2]))) for module, kind in columns]
        texts = (f"{'' if cell.is_right else '! '}{cell.cost:.2f}  {cell.estimate:.2f}" for cell in row)
        print(f"  {'/'.join(map(str, gbits)):10}", *(f"{text:>14}" for text in texts), flush=True)
        cells += row
    return {
        "one_link_cost_most": round(max(cell.cost for cell in cells), 2),
        "one_link_estimate_error_most": round(max(cell.error for cell in cells), 2),
        "one_link_full_s_most": round(max(cell.full_s for cell in cells)),
        "one_link_cells_wrong": sum(not cell.is_right for cell in cells),
    }
