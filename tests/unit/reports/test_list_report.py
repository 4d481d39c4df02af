# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reports about copies include those outside the cluster."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.reports.lists import write_copies, write_failover

COPY = {"label": "104 billing-db", "host": "backup1", "dataset": "vault/off", "state": "failing", "copies": 14}
FACTS = {
    "offsite": [{**COPY, "last_sync": 1_795_000_000, "age_s": 7200, "problems": ["it lacks scsi1"]}],
    "cluster": {"name": "prod", "version": "9.2.11", "collected_at": 1_795_007_200},
}


@pytest.mark.parametrize("write", [write_copies, write_failover])
def test_offsite_copies_have_a_table(write: Callable[[str, dict[str, Any]], None], tmp_path: Path) -> None:
    write(str(tmp_path / "report.md"), FACTS)
    lines = (tmp_path / "report.md").read_text(encoding="utf-8").splitlines()
    (line,) = [line for line in lines if "billing-db" in line]
    cells = [cell.strip() for cell in line.strip("|").split("|")]
    assert cells == ["failing", "104 billing-db", "backup1", "vault/off", "14", "2 h 0 min", "it lacks scsi1"]
