# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What it costs to read a whole cluster and to make a copy of it, and how that grows with the cluster."""

from __future__ import annotations

import json
import resource
import time

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.inputs.files import read_document
from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import (
    deserialize_snapshot,
    serialize_snapshot,
)
from pve_lab.cluster_file.generate import generate
from tests.helpers.harness import Lab, running_lab
from tools.area import AREA

NODES = 32
SIZES = (200, 2000, 5000)


def measure(tiny: bool = False) -> dict[str, float]:
    figures: dict[str, float] = {}
    for guests in (10,) if tiny else SIZES:
        # Checking the requests against the schema would take longer than sending them.
        with running_lab(generate(3 if tiny else NODES, guests), 1.0, check=False) as lab:
            figures |= {f"snapshot_{guests}_{name}": value for name, value in _read(lab).items()}
    figures["snapshot_rss_mb"] = round(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024)
    return figures


def _read(lab: Lab) -> dict[str, float]:
    user, _mark, name = lab.info["token_id"].partition("!")
    session = Session(
        from_options(
            {
                "api_host": lab.info["hosts"][:3],
                "api_user": user,
                "api_token_id": name,
                "api_token_secret": lab.info["token_secret"],
                "ca_path": lab.info["ca"],
            }
        )
    )
    lab.control("DELETE", "/requests")
    started, busy = time.monotonic(), time.process_time()
    state = collect_snapshot(session, SnapshotParts())
    read, worked = time.monotonic(), time.process_time()
    text = json.dumps(serialize_snapshot(state))
    assert read_document(text, "snapshot", deserialize_snapshot) == state
    encoded = time.process_time()
    return {
        "requests": lab.control("GET", "/requests")["count"],
        # On a machine that others use too, only the time of the processor tells how it grows.
        "seconds": round(read - started, 1),
        "cpu_seconds": round(worked - busy, 1),
        "json_seconds": round(encoded - worked, 1),
        "json_mb": round(len(text) / 2**20, 1),
        "copy_seconds": round(_copied(text), 1),
    }


def _copied(snapshot: str) -> float:
    """Seconds from the file to the first answer of the copy."""
    path = AREA / "bench-snapshot.json"
    path.write_text(snapshot, encoding="utf-8")
    started = time.monotonic()
    with running_lab(path, 1.0, check=False, option="snapshot") as copy:
        assert copy.api("/cluster/resources?type=vm")
        return time.monotonic() - started
