# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A published API is compared with what the lab knows and the collection sends."""

from __future__ import annotations

import re

from pve_lab.http.router import Param, Route, check, opt
from tests.lab.conformance.apidoc import differences, read, sent

APIDOC = """const apiSchema = [{"path": "/pools", "text": "pools", "info": {"GET": {}}, "children": [
  {"path": "/pools/{pool}", "text": "{pool}", "info": {"PUT": {
    "parameters": {"properties": {
      "pool": {"type": "string"}, "size": {"type": "integer"}, "comment": {"type": "string", "optional": 1},
      "colour": {"type": "string", "optional": 1}}},
    "permissions": {"check": ["perm", "/pool/{pool}", ["Pool.Audit"]]}}}}]}];

let method2cmd = {GET: 'get'};
"""


def known(method: str, path: str, *params: Param) -> Route:
    pattern = re.compile(path.replace("{pool}", "(?P<pool>[^/]+)"))
    allowed = check("/pool/{pool}", "Pool.Allocate")
    return Route(method, path, lambda _call: None, allowed, params, None, False, (0, 0), False, pattern)


def test_what_is_different_is_listed() -> None:
    routes = [
        known("GET", "/pools"),
        known("DELETE", "/pools"),
        known("PUT", "/pools/{pool}", Param("size"), opt("comment"), opt("color")),
    ]
    put, missing = differences(read(APIDOC), routes, {"PUT /pools/{pool}": {"size"}})
    assert put.splitlines()[:4] == [
        "*PUT /pools/{pool}",
        "  *size: type is integer",
        "  color: removed",
        "  colour: new",
    ]
    assert "permission" in put and "Pool.Audit" in put
    assert "comment" not in put
    assert missing == "Not in this file: DELETE /pools"


def test_what_the_collection_sends_is_known() -> None:
    found = sent()
    assert {"node", "vmid", "target", "online"} <= found["POST /nodes/{node}/qemu/{vmid}/migrate"]
    assert "POST /nodes/{node}/qemu/{vmid}/status/reset" not in found
