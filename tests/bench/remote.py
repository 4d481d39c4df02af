# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves to another cluster: what faults on either side leave behind, and requests per guest."""

from __future__ import annotations

import sys

from tests.helpers.two_clusters import TwoClusters, shipped
from tests.integration.chaos import remote_operator
from tests.integration.chaos.remote import campaign

_VIOLATIONS = ("lost", "ran_twice", "late_refusals", "unprotected", "untrue")
MUST_BE_ZERO = tuple(f"remote_{name}" for name in _VIOLATIONS)


def requests_per_guest(number: int) -> float:
    """To both clusters. Each guest runs, and has 32 GiB, HA, a replica, a pool and a backup job."""
    each = {"memory": "2G", "disk": "tank:32G", "ha": True}
    guests = {
        100 + n: {
            **each,
            "node": f"pve{n % 3 + 1}",
            "type": "vm" if n % 5 else "ct",
            "replicate": f"pve{(n + 1) % 3 + 1}",
        }
        for n in range(number)
    }
    jobs = {"nightly": {"storage": "nas", "vmid": list(guests)}}
    lab = TwoClusters(shipped(guests=guests, pools={"shop": {"guests": list(guests)}}, backup_jobs=jobs))
    result = lab.migrate(guests="pool=shop")
    assert [len(row["rebuilt"]) for row in result["guests"]] == [4] * number, result["printed"]
    return round(len(lab.sent) / number, 1)


def measure(tiny: bool = False) -> dict[str, float]:
    """``remote_unfinished``: runs whose last result still names something for a person to fix."""
    counts, lines = campaign(0, 3 if tiny else 200)
    meddled, more_lines = campaign(0, 3 if tiny else 500, remote_operator.run)
    counts, lines = counts + meddled, lines + more_lines
    sys.stderr.writelines(f"{line}\n" for line in lines)
    figures = {f"remote_{name}": counts[name] for name in ("runs", "guests", "blocked", "unfinished", *_VIOLATIONS)}
    return {**figures, "remote_requests_per_guest": requests_per_guest(3 if tiny else 30)}
