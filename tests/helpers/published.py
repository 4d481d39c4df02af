# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The API schemas that Proxmox VE publishes with its releases, where they are at hand."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from tools.area import CHECKOUT

REFERENCE = CHECKOUT.parent / "shared" / "reference"


def published(version: str) -> dict[str, dict[str, Any]]:
    """Return the methods of a release, such as 9.3 or 9.3.1, by verb and path; none if its schema is not at hand."""
    path = REFERENCE / f"api-schema-{'.'.join(version.split('.')[:2])}.json"
    methods: dict[str, dict[str, Any]] = json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}
    return methods


def properties(schema: Mapping[str, Any], given: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Return the parameters of a method: of the type that a request names (``given``), or else of all types together.

    What not every type requires is optional.
    """
    found = dict(schema.get("properties", {}))
    for part in schema.get("allOf", ()):
        found |= properties(part, given)
    types = schema.get("oneOf", ())
    type = (given or {}).get(schema.get("type-property", ""))
    alternatives = [part for part in types if part["instance-type"] == type] or types
    for part in alternatives:
        for name, known in properties(part).items():
            others = [properties(other).get(name, {"optional": 1}) for other in alternatives]
            found[name] = {**known, "optional": any(other.get("optional") for other in others)}
    if types:
        found[schema["type-property"]] = {"enum": [part["instance-type"] for part in types]}
    return found
