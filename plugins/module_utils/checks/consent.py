# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The losses of data that ``accept`` allows. A consent may have been given for an earlier loss, so each is named."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from . import disks, protection, replica_loss, replication, sources, volumes, zfs
from .finding import Finding

_LOSSES = frozenset(
    kind.id
    for kind in (
        disks.ALIASED,
        disks.FOREIGN,
        protection.LAST_REPLICA,
        replica_loss.NEWER_DATA,
        replica_loss.ONLY_COPY,
        replication.HELD,
        replication.STALE_VOLUME,
        sources.IN_USE,
        volumes.IN_USE,
        zfs.SNAPSHOTS_LOST,
        zfs.SNAPSHOTS_UNKNOWN,
    )
)


def allowed_losses(findings: Iterable[Finding], accept: Collection[str]) -> list[Finding]:
    """Return those of the findings that are about a loss of data, and that the user has accepted."""
    return [found for found in findings if found.id in _LOSSES and found.id in accept]


def describe_allowed_losses(findings: Iterable[Mapping[str, Any]], accept: Collection[str]) -> list[str]:
    """Return a sentence for each such finding of a result."""
    return [_sentence(row["id"], row["message"]) for row in findings if row["id"] in _LOSSES and row["id"] in accept]


def describe_allowed(found: Finding) -> str:
    """Return the sentence about one such finding."""
    return _sentence(found.id, found.message)


def _sentence(id: str, message: str) -> str:
    return f"accept={id} allows this loss: {message}."
