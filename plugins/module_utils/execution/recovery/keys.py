# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the keys of encrypted datasets, which a node that has just booted may lack."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache, partial

from ...api.errors import Lost
from ...common.ignoring import ignoring
from ...model.replication.replica_failure import load_key_command
from ...model.storage.disk import DiskKind
from ...model.verdicts.replica import dataset_of
from ...model.zfs.datasets import locked_roots
from ...planning.recovery.plan import Casualty
from .context import Recovery


def with_loaded_keys(run: Recovery, items: Iterable[Casualty]) -> list[Casualty]:
    """Return the guests whose disks can be opened, and fail the others. Proxmox VE would wait 300 s for each."""
    datasets = cache(partial(run.shell.datasets, run.state))
    found = []
    for item in items:
        node = item.guest.node
        names = [dataset_of(run.state, disk.volid) for disk in item.config.disks if disk.kind is not DiskKind.UNUSED]
        roots = []
        # If the node does not answer, the start will show it.
        with ignoring(Lost):
            roots = locked_roots(names, datasets(node)) if any(names) else []
        if roots:
            commands = load_key_command(roots)
            run.result.of(item.guest).fail(f"the key of its disks is not loaded (run on {node}: {commands})")
        else:
            found.append(item)
    return found
