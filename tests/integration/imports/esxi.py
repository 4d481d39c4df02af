# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab with an ESXi host, and how to import its VMs."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

import pve_lab
from ansible_collections.pve.mobility.plugins.module_utils.argument_spec import ONE_IMPORT
from ansible_collections.pve.mobility.plugins.module_utils.execution.imports.request import from_options
from ansible_collections.pve.mobility.plugins.module_utils.execution.imports.wave import import_wave
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, LabSession

CLUSTER = yaml.safe_load((Path(pve_lab.__file__).parent / "clusters" / "vmware.yml").read_text(encoding="utf-8"))
DEFAULTS = {name: row.get("default") for name, row in ONE_IMPORT.items()}
SMALL = {"memory": "1G", "disks": ["1G", "2G"], "guest_agent": True}


def lab(**changes: Any) -> Lab:
    made = Lab.from_dict({**CLUSTER, **changes})
    made.advance(30.0)
    return made


def wave(
    lab: Lab, *sources: str, step: Callable[[int], None] | None = None, check: bool = False, **options: Any
) -> dict[str, Any]:
    """Import VMs with the same options. :param step: called before and after each request."""
    shared = {**DEFAULTS, "storage": "tank", "networks": "vmbr0", "boot_timeout": 300.0, **options}
    session = LabSession(lab, step, step)
    return import_wave(
        session,
        [from_options({**shared, "source": source.split(" + ")}) for source in sources],
        SILENT,
        parallel=2,
        rate=1e8,
        check=check,
    )


def results(lab: Lab, *sources: str, **options: Any) -> dict[str, tuple[str, str | None]]:
    """State and problem of each VM, without sizes."""
    rows = wave(lab, *sources, **options)["vms"]
    return {
        row["name"]: (row["state"], row["problem"] and re.sub(r"[\d.]+ GiB", "N GiB", row["problem"])) for row in rows
    }


def small(count: int) -> dict[str, Any]:
    return {"esxi": {"10.0.0.50": {"vms": {f"vm{number}": SMALL for number in range(count)}}}}


def vms(cluster):
    return sorted(vmid for vmid in cluster.cluster.fs.vmlist if vmid != 100)


def copies(cluster):
    return sum(task.type == "qmconfig" for task in cluster.cluster.tasks.of_node("pve1"))


def interrupt(cluster, source, pause=3600):
    """Leave a VM that gets one of its two disks."""

    def step(_number):
        if copies(cluster):
            raise Killed

    with pytest.raises(Killed):
        wave(cluster, source, step=step, node="pve1")
    cluster.advance(pause)
