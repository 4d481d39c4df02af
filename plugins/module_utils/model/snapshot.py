# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Serializes a snapshot of the cluster, and reads it back."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ..common.codec import Malformed, deserialize, serialize
from ..common.errors import Invalid
from .cluster.unknown import Cause, Unknown
from .state import PARTS, SCHEMA, ClusterState

ALWAYS = ("schema", "parts", "all_guests", "unknown")
_CAUSES_SINCE = 5
_OLD_REASONS = {
    Cause.ERROR: r"Proxmox VE reported an error",
    Cause.DENIED: r"Permission|\b[A-Z]\w+\.[A-Z]\w+ on /",
    Cause.SLOW_STORAGE: r"storage is slow",
    Cause.NO_STATE: r"^\S+ is unknown\.$",
    Cause.SILENT: r"does not answer|is offline",
}
"""Snapshots of earlier schemas have only these words for why something is unknown."""


def serialize_snapshot(state: ClusterState) -> dict[str, Any]:
    """Serialize the requested parts of a snapshot, and the fields that every snapshot has.

    This is the result of ``cluster_info``. Guests carry their ``label`` too, for people.
    """
    wanted = {*ALWAYS, *(name for part in state.parts for name in PARTS.get(part, ()))}
    result = {name: serialize(getattr(state, name)) for name in ClusterState.__dataclass_fields__ if name in wanted}
    for row, guest in zip(result.get("guests", ()), state.guests, strict=False):
        row["label"] = guest.label
    return result


def deserialize_snapshot(value: Any) -> ClusterState:
    """Create a snapshot from the result of ``cluster_info``.

    Other keys of a registered result are ignored.

    :raises Invalid: the value is not a snapshot, is damaged, or has a newer schema.
    """
    if not isinstance(value, Mapping) or "schema" not in value:
        raise Invalid(
            "This is not a cluster snapshot from cluster_info: it has no schema. Give the whole registered result, or"
            " a file that holds it as JSON."
        )
    schema = value["schema"]
    if not isinstance(schema, int) or isinstance(schema, bool) or schema < 1:
        raise Invalid(
            f"This is not a cluster snapshot from cluster_info: its schema is {schema!r}, not a whole number."
        )
    if schema > SCHEMA:
        raise Invalid(
            f"The cluster snapshot has schema {schema}, and this release reads schemas up to {SCHEMA}: use the release"
            " of pve.mobility that wrote it, or a newer one."
        )
    try:
        state = deserialize(ClusterState, {**value, "schema": SCHEMA})
    except Malformed as problem:
        raise Invalid(f"The cluster snapshot is damaged: {problem}. Collect it again with cluster_info.") from None
    if schema < _CAUSES_SINCE:
        return replace(state, unknown=tuple(map(_with_cause_of_old_reason, state.unknown)))
    return state


def _with_cause_of_old_reason(gap: Unknown) -> Unknown:
    for cause, words in _OLD_REASONS.items():
        if re.search(words, gap.why):
            return replace(gap, cause=cause)
    return gap
