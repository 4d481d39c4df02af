# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How many requests long work sends, those that follow it included: aim at no more than 20 for each of 100 guests."""

from __future__ import annotations

from tests.bench import disks, drain

GUESTS = (30, 100)
DISKS = 60
MUST_BE_ZERO = ("drains_over_21_requests_per_guest", "drain_of_100_over_20_requests_per_guest")


def measure(tiny: bool = False) -> dict[str, float]:
    sizes = (3,) if tiny else GUESTS
    figures = {f"drain_requests_per_guest_{size}": drain.drained(drain.cluster(size))[1] for size in sizes}
    figures["drains_over_21_requests_per_guest"] = 0 if tiny else sum(value > 21 for value in figures.values())
    figures["drain_of_100_over_20_requests_per_guest"] = figures.get("drain_requests_per_guest_100", 0) > 20
    return figures | {"drain_storage_requests_per_disk": disks.emptied(3 if tiny else DISKS)[1]}
