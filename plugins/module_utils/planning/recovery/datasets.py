# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The datasets of a node, as a recovery plans with them. They are defined in :mod:`model.datasets`."""

from __future__ import annotations

from ...model.datasets import (
    Dataset,
    DatasetSnapshot,
    NodeDatasets,
    PoolRoom,
    SpaceNeed,
    lacking_space,
    listing,
    locked_roots,
    newest_common,
    parse_datasets,
    unpin_commands,
)

__all__ = [
    "Dataset",
    "DatasetSnapshot",
    "NodeDatasets",
    "PoolRoom",
    "SpaceNeed",
    "lacking_space",
    "listing",
    "locked_roots",
    "newest_common",
    "parse_datasets",
    "unpin_commands",
]
