# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long it takes to start 50 guests of a dead node, and what goes wrong in random recoveries."""

from __future__ import annotations

from collections import Counter

from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import DISK, copies, dead, recover, vm
from tests.integration.chaos.recovery import Night
from tests.integration.chaos.recovery_judge import KINDS

LIMIT_S = 120
MUST_BE_ZERO = ("recovery_start_over_limit_s", "recovery_not_booted", *(f"recovery_chaos_{kind}" for kind in KINDS))
COSTS_S = {"ssh ": 0.3, "zfs ": 0.2, "ping ": 1.0, "ConnectTimeout=3": 3.0}
"""Assumed times of programs, which take none in the lab. Each call of the host is one more SSH connection."""


class SlowHost(LabHost):
    def run(self, *commands):
        text = " ".join(["ssh", *(word for command in commands for word in command)])
        self.cluster.engine.advance(sum(seconds * text.count(word) for word, seconds in COSTS_S.items()))
        return super().run(*commands)


def start_time(size: int) -> dict[str, float]:
    """Guests with two disks that boot at once, in three rounds."""
    common = {"disks": {"scsi0": DISK, "scsi1": DISK}, "boot_time": "0s"}
    guests = {
        100 + n: vm(replicate=copies(**{f"pve{2 + n % 2}": "5m"}), startup=f"order={n % 3}", **common)
        for n in range(size)
    }
    lab = dead(guests)
    began = lab.engine.now
    result = recover(lab, host=SlowHost(lab.cluster, "pve2"))
    seconds = max(process.started for node in lab.cluster.nodes.values() for process in node.running.values()) - began
    return {
        "recovery_guests": size,
        "recovery_start_s": round(seconds, 1),
        "recovery_start_over_limit_s": max(0, seconds - LIMIT_S),
        "recovery_not_booted": size - sum(row["state"] == "booted" for row in result["guests"]),
    }


def measure(tiny: bool = False) -> dict[str, float]:
    runs = 2 if tiny else 1000
    found = Counter()
    for seed in range(runs):
        if bad := Night(seed).play():
            print(f"  seed {seed}: {bad}")
            found.update(list(bad))
    chaos = {f"recovery_chaos_{kind}": found[kind] for kind in KINDS}
    return {**start_time(4 if tiny else 50), "recovery_chaos_runs": runs, **chaos}
