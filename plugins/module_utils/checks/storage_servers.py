# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes and guests that serve the storage of other guests. While they are off, those guests hang or get I/O errors."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from ..common.quantity import format_short_list, singular_or_plural
from ..model.moves.shutdown import GuestShutdown
from ..model.state import ClusterState
from ..model.verdicts.storage_servers import storages_served_by_guest, storages_served_by_node, users_of
from .finding import Finding, Kind, Severity

SERVER = Kind(
    "storage-server",
    Severity.BLOCK,
    "shut those guests down first, or move their disks to another storage; if they can wait for their disks, set"
    " accept=storage-server",
)


def check_shutdown_of_server(shutdown: GuestShutdown) -> Iterator[Finding]:
    """Report that running guests lose their disks while this guest is off."""
    state, guest = shutdown.state, shutdown.guest
    storages = storages_served_by_guest(state, guest)
    if harm := _describe_harm(state, storages, shutdown.together):
        what = "its shutdown" if shutdown.stays else "its migration"
        message = f"{guest.label} serves {_named(storages)}, so during {what} {harm}"
        yield SERVER.found(message, guest=guest.vmid, storage=storages[0], storages=storages)


def check_node_restart(
    state: ClusterState, node: str, off: Collection[int] = (), severity: Severity | None = None
) -> Iterator[Finding]:
    """Report that running guests lose their disks while a node restarts, wherever they have moved.

    :param off: the guests that are shut down for the restart.
    """
    storages = storages_served_by_node(state, node)
    if harm := _describe_harm(state, storages, off):
        message = f"node {node} serves {_named(storages)}, so while it is off {harm}"
        remedy = None if severity is None else f"before you reboot {node}, shut those guests down or move their disks"
        yield SERVER.found(message, remedy, severity=severity, node=node, storage=storages[0], storages=storages)


def _describe_harm(state: ClusterState, storages: Sequence[str], off: Collection[int]) -> str:
    """Return who loses the storages, as the end of a sentence; empty if nobody does."""
    if not storages:
        return ""
    users = users_of(state, storages, without=off)
    if labels := [guest.label for guest in users.guests]:
        return f"{format_short_list(labels)} would lose {singular_or_plural(labels, 'its', 'their')} disks"
    return "" if users.complete else "any guest that runs from there would lose its disks"


def _named(storages: Sequence[str]) -> str:
    return f"{singular_or_plural(storages, 'the storage', 'the storages')} {format_short_list(storages)}"
