# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the planner of an upgrade needs: the options as a policy, and a complete snapshot."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, replace
from typing import Any

from ...api.errors import HOW_TO_GRANT, Invalid, PermissionDenied
from ...common.codec import Malformed, deserialize
from ...model.state import ClusterState
from ...planning.upgrade.policy import Homing, NodeNeeds, UpgradePolicy
from ...planning.upgrade.rounds import parse_parallel_nodes
from ..move.policy import parse_move_policy

NEEDS = frozenset(item.name for item in fields(NodeNeeds))
"""The keys that the planner takes from a result of ``node_packages``."""


def upgrade_policy(options: Mapping[str, Any]) -> UpgradePolicy:
    """Return the policy for the options of ``upgrade_plan``.

    :raises Invalid: an option has an invalid value.
    """
    return replace(
        UpgradePolicy.of(parse_move_policy(options)),
        homing=Homing(options["homing"]),
        only=tuple(options["nodes"]) if options["nodes"] else None,
        order=tuple(options["order"]),
        last=tuple(options["last"]),
        goal=options["goal"],
        needs=_parse_needs(options["needs"]),
        restart=options["restart_seconds"],
        install=options["install_seconds"],
        parallel_nodes=parse_parallel_nodes(options["parallel_nodes"]),
    )


def _parse_needs(given: Mapping[str, Any]) -> dict[str, NodeNeeds]:
    found = {}
    for node, row in given.items():
        if not isinstance(row, Mapping) or not NEEDS.issuperset(row):
            raise Invalid(f"needs: {node} must have upgrade and reboot (true or false) and why, not {row!r}.")
        values = {name: row[name] for name in ("upgrade", "reboot") if name in row}
        if not all(isinstance(value, bool) for value in values.values()):
            raise Invalid(f"needs: upgrade and reboot of {node} must be true or false, not {dict(row)!r}.")
        try:
            known = {name: value for name, value in row.items() if value is not None}
            found[str(node)] = deserialize(NodeNeeds, known | {"why": str(row.get("why", ""))})
        except Malformed as problem:
            raise Invalid(f"needs of {node}: {problem}. See the results of node_packages.") from None
    return found


def require_complete_snapshot(state: ClusterState) -> None:
    """Refuse to plan if missing privileges have hidden a relevant part of the cluster.

    A plan that knows nothing of some guests would look as good as any other.

    :raises PermissionDenied: a part of the cluster could not be read. The error names the missing privileges.
    """
    # Volumes that no guest uses do not matter to a plan, and a lost backup is only a warning.
    minor = ("storages.volumes", "backup.pools")
    hidden = next((item for item in state.unknown if item.privileges and item.part not in minor), None)
    if hidden is not None:
        path, privileges = hidden.path or "/", list(hidden.privileges)
        raise PermissionDenied(
            f"Permission is missing: {' or '.join(privileges)} on {path} is needed for a complete plan ({hidden.part}"
            f" could not be read). {HOW_TO_GRANT}.",
            path=path,
            privileges=privileges,
        )
