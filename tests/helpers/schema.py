# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Is a request one that Proxmox VE publishes? Checked against the API schema where that is at hand."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from tests.helpers.published import REFERENCE, properties, published

PATHS = REFERENCE / "api-paths.txt"
"""Every path with its methods; the schemas describe the parameters of most."""
RELEASES = ("9.3", "9.2")
MAY_BE_LEFT_OUT = {"/storage/": "type", "/cluster/ha/resources/": "resource-type"}
"""Taken from the thing itself, although the schema requires it."""


class Schema:
    """The published methods, by method and path pattern."""

    def __init__(self) -> None:
        schemas = [published(release) for release in RELEASES]
        keys = {key for schema in schemas for key in schema}
        for line in PATHS.read_text(encoding="utf-8").splitlines():
            template, _space, verbs = line.partition(" ")
            keys |= {f"{verb} {template}" for verb in verbs.split(",") if verb}
        self._methods = []
        for key in keys:
            verb, template = key.split(" ", 1)
            # A volume ID may contain slashes, and Proxmox VE takes the rest of the path for it.
            regex = re.sub(r"\{(\w+)\}", r"(?P<\1>[^/]+)", template.replace("{volume}", r"(?P<volume>.+)"))
            known = [schema[key] for schema in schemas if key in schema]
            self._methods.append((verb, template.count("{"), re.compile(f"^{regex}$"), known))
        self._methods.sort(key=lambda item: item[1])

    def violations(self, requests: Iterable[Mapping[str, Any]]) -> Iterator[str]:
        """One sentence for each way in which a request departs from the schema of a release.

        An older release may lack parameters: the lab refuses them then.

        :param requests: rows of the lab's request log: ``method``, ``path``, ``params``.
        """
        for request in requests:
            verb, path, params = request["method"], request["path"], request["params"]
            found = self._find(verb, path)
            if found is None:
                yield f"{verb} {path} is not published"
                continue
            in_path, methods = found
            for number, method in enumerate(methods):
                theirs = properties(method.get("parameters", {}), params)
                for name, value in params.items():
                    known = theirs.get(name) or _numbered(theirs, name)
                    if name in in_path:
                        continue
                    if known is None and number == 0:
                        yield f"{verb} {path} has no parameter {name}"
                    elif known is not None and (complaint := _complaint(known, value)):
                        yield f"{verb} {path}: {name}={value!r} {complaint}"
                for name, known in theirs.items():
                    if not known.get("optional") and name not in {*params, *in_path, *_spared(path)}:
                        yield f"{verb} {path} lacks {name}"

    def _find(self, verb: str, path: str) -> tuple[dict[str, str], list[dict[str, Any]]] | None:
        for method_verb, _count, pattern, methods in self._methods:
            if method_verb == verb and (match := pattern.match(path)):
                return match.groupdict(), methods
        return None


def _spared(path: str) -> list[str]:
    return [name for start, name in MAY_BE_LEFT_OUT.items() if path.startswith(start)]


def _numbered(properties: Mapping[str, Any], name: str) -> Any:
    """``scsi[n]`` in the schema stands for scsi0, scsi1 …"""
    return properties.get(re.sub(r"\d+$", "[n]", name))


def _complaint(known: Mapping[str, Any], value: Any) -> str:
    text = str(value)
    match known.get("type"):
        case "integer" if not re.fullmatch(r"-?\d+", text):
            return "is not an integer"
        case "number" if not re.fullmatch(r"-?\d+(\.\d+)?", text):
            return "is not a number"
        case "boolean" if text.lower() not in {"0", "1", "true", "false"}:
            return "is not a boolean"
    if "enum" in known and text not in known["enum"]:
        return f"is none of {', '.join(known['enum'])}"
    if "minimum" in known and float(text) < float(known["minimum"]):
        return f"is below {known['minimum']}"
    if "maximum" in known and float(text) > float(known["maximum"]):
        return f"is above {known['maximum']}"
    return ""
