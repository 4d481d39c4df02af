# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Migrations of a guest that may have failed over."""

from __future__ import annotations

from .fixtures import Fixture
from .made import down, job, move


def to_replica(replica_job, **state):
    config = {"scsi0": "tank:vm-104-disk-0,size=8G"}
    return move(config=config, target="pve2", state={"replication_jobs": (replica_job,), **state})


FIXTURES = [
    Fixture(
        "replica-newer-data",
        lambda: to_replica(job(disabled=True, last_sync=0)),
        lambda: to_replica(job(disabled=True)),
    ),
    Fixture(
        "guest-failed-over",
        lambda: to_replica(job(last_sync=0), **down("pve2")),
        lambda: to_replica(job(), **down("pve2")),
    ),
]
