# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cause of a failed run as text."""

from __future__ import annotations

from ...api.replication_log import read_failure
from ...api.session import Session
from ...model.replication import ReplicationJob


def cause(session: Session, job: ReplicationJob) -> str:
    """Return why the last run failed, and the cure."""
    return read_failure(session, job).with_cure
