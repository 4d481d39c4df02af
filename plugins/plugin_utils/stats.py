# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Results of the collection's playbooks as custom statistics, which AWX hands to the next job of a workflow."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

STATS = "pve_mobility"
_HELPERS = frozenset(
    {
        "cluster_info",
        "cluster_ready",
        "drain_hooks",
        "node_identity_info",
        "node_packages",
        "role_output",
        "role_turn",
        "variables",
    }
)
# Text is taken only by name, because a result may hold the secret of a new token.
_TEXTS = frozenset({"answer", "counts", "node", "report", "source", "state", "storage", "summary", "target", "title"})


def published(host: str, module: str, result: Mapping[str, Any], *, check: bool) -> dict[str, Any]:
    """Return what ``ansible.builtin.set_stats`` would return for a short form of the result."""
    if module in _HELPERS or result.get("failed"):
        return {}
    short = _short_form(result, check)
    if module == "status_info":
        # Workflows know it by the name of the playbook.
        module = "status"
    if module == "export":
        # Workflows know it by the name of the module that the playbook had in 1.0.
        module = "export_info"
    if module == "upgrade_step":
        # It would tell only of the last step.
        del short["changed"]
    found = {module: short}
    if module == "drain" and "switch" in result:
        # Workflows know the switch by the name of its module.
        found["node_maintenance"] = _short_form(result["switch"], check)
    return {"ansible_stats": {"data": {STATS: {host: found}}, "per_host": False, "aggregate": True}}


def _short_form(result: Mapping[str, Any], check: bool) -> dict[str, Any]:
    short: dict[str, Any] = {"changed": False, "check_mode": check}
    for name, value in result.items():
        if isinstance(value, list):
            short[f"{name}_count"] = len(value)
        elif name in _TEXTS or (isinstance(value, int | float) and not name.startswith("_")):
            short[name] = value
    return short
