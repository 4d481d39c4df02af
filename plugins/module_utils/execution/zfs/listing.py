# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the datasets of storages through a node's shell. A pool can have thousands of snapshots, and a guest has few."""

from __future__ import annotations

from collections.abc import Sequence

from ...model.zfs.datasets import (
    list_datasets_command,
    list_with_snapshots_command,
    list_without_snapshots_command,
    parse_datasets,
)
from ..node.host import Host, Output


def run_listing(host: Host, roots: Sequence[str], vmid: int | None = None) -> list[Output]:
    """List the datasets below these roots, and return the outputs for :func:`parse_datasets`, also those that failed.

    :param vmid: the only guest whose snapshots are listed, at the cost of a second round trip; None for all.
    :raises NodeUnreachable: the connection failed.
    """
    if vmid is None:
        return host.run(*map(list_datasets_command, roots))

    outputs = host.run(*map(list_without_snapshots_command, roots))
    datasets = parse_datasets("\n".join(output.text for output in outputs))
    volumes = [item.name for item in datasets.values() if item.owner == vmid and item.parent in roots]
    if not volumes:
        return outputs

    (with_snapshots,) = host.run(list_with_snapshots_command(volumes))
    if with_snapshots.rc:
        # A volume may have vanished since. Its first row would pass for a volume that has lost its snapshots.
        return run_listing(host, roots)
    return [*outputs, with_snapshots]
