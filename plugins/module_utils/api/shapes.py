# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the answers of Proxmox VE look like, as far as the collection relies on it.

An answer is checked when it arrives. So an error in the code that uses it is a bug, and is reported as one.
"""

from __future__ import annotations

import re
from typing import Any

_NODE = "/nodes/[^/]+"
_GUEST = rf"{_NODE}/(?:qemu|lxc)/\d+"
_LISTS = {
    "/access/acl": ("path", "roleid", "ugid", "type"),
    "/access/roles": ("roleid",),
    "/access/users": ("userid",),
    "/cluster/backup": (),
    "/cluster/config/nodes": (),
    "/cluster/ha/groups": ("group",),
    "/cluster/ha/resources": ("sid",),
    "/cluster/ha/rules": ("rule", "type"),
    "/cluster/ha/status/current": ("id", "type"),
    "/cluster/jobs/schedule-analyze": ("timestamp",),
    f"(?:/cluster|{_NODE})/replication": ("id",),
    "/cluster/resources": ("type",),
    "/cluster/status": ("type",),
    f"(?:/cluster|{_NODE})/tasks": ("upid",),
    "/nodes": ("node",),
    f"{_NODE}/certificates/info": ("filename",),
    f"{_NODE}/network": ("iface",),
    f"{_NODE}/(?:qemu|lxc)": ("vmid",),
    f"{_NODE}/services": (),
    f"{_NODE}/storage/[^/]+/content": ("volid",),
    f"{_NODE}/(?:tasks|replication)/[^/]+/log": ("t",),
    f"{_GUEST}/snapshot": ("name",),
    "/pools": ("poolid",),
    f"(?:{_NODE})?/storage": ("storage", "type"),
}
"""Answers that are lists, with the fields that each row has."""
_OBJECTS = {
    "/access/permissions": (),
    "/cluster/ha/status/manager_status": (),
    "/cluster/options": (),
    f"{_GUEST}/(?:config|migrate)": (),
    f"{_GUEST}/status/current": ("status",),
    f"{_NODE}/status": (),
    f"{_NODE}/tasks/[^/]+/status": ("status",),
    f"{_NODE}/time": ("time",),
    f"(?:{_NODE})?/version": ("version",),
}
_RESOURCES = {"qemu": ("vmid", "node"), "lxc": ("vmid", "node"), "node": ("node",)}
"""More fields of ``/cluster/resources``, by the type of the row."""
_NUMBERS = frozenset(
    "avail endtime last_sync maxdisk maxmem mem size starttime time timestamp total uptime used vmid".split()
)
_WITH_NUMBERS = re.compile(r"/cluster/(?:resources|tasks)|/nodes(?:/.*/(?:content|current|storage|tasks|time))?")
"""The paths in whose answers the fields of ``_NUMBERS`` are numbers. In a backup job, ``vmid`` is a list."""
_PATTERNS = [
    (re.compile(path), kind, fields)
    for kind, table in ((list, _LISTS), (dict, _OBJECTS))
    for path, fields in table.items()
]


def describe_defect(path: str, data: Any) -> str:
    """Return what is wrong with the answer to a GET, in a few words; empty if nothing is, or the path is unknown."""
    shape = next(((kind, fields) for pattern, kind, fields in _PATTERNS if pattern.fullmatch(path)), None)
    if shape is None:
        return ""
    kind, fields = shape
    numbers = _NUMBERS if _WITH_NUMBERS.fullmatch(path) else frozenset()
    if data is None and kind is list:
        return ""
    if not isinstance(data, kind):
        return "it is not a list" if kind is list else "it is not an object"
    rows = data if kind is list else [data]
    for row in rows:
        if not isinstance(row, dict):
            return "a row is not an object"
        more = _RESOURCES.get(str(row.get("type")), ()) if path == "/cluster/resources" else ()
        for field in (*fields, *more):
            if not isinstance(row.get(field), str | int | float):
                return f"{field} is missing"
        for field in numbers.intersection(row):
            if not _is_number(row[field]):
                return f"{field} is not a number"
    return ""


def _is_number(value: Any) -> bool:
    """Return whether a value is a number, a number as text, or empty.

    Perl writes a number as text once it has been used as text.
    """
    if value is None or isinstance(value, int | float):
        return True
    return isinstance(value, str) and re.fullmatch(r"(-?\d+(\.\d+)?(e\+?\d+)?)?", value) is not None
