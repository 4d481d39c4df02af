# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Take a cluster snapshot of a lab, and audit it."""

from __future__ import annotations

from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from tests.helpers.inprocess import LabSession


def snapshot(lab):
    session = LabSession(lab)
    return collect_snapshot(session, SnapshotParts())


def audit(lab, finding):
    return [found for found in judge_scope(Scope(snapshot(lab))) if found.id == finding]
