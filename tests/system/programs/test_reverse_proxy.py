# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab behind Caddy, which replaces the status line in which Proxmox VE gives the reason of an error."""

from __future__ import annotations

import json
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import requests

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Locked, NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from tests.helpers.harness import Lab, running_lab
from tests.helpers.prerequisites import require
from tests.system.programs.waiting import TIED, free_port

CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "guests": {100: {"node": "pve1", "lock": "backup"}, 101: {"node": "pve1", "running": False}},
}


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    require("caddy", "openssl")
    with running_lab(CLUSTER) as running:
        yield running


@contextmanager
def behind_caddy(lab: Lab, upstream: str, folder: Path) -> Iterator[Session]:
    host = f"127.0.0.1:{free_port()}"
    certify = "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -subj /CN=proxy -addext"
    subprocess.run([*certify.split(), "subjectAltName=IP:127.0.0.1"], cwd=folder, check=True, capture_output=True)
    transport = {"protocol": "http", "tls": {"root_ca_pem_files": [lab.info["ca"]]}}
    server = {
        "listen": [host],
        "protocols": ["h1"],
        "automatic_https": {"disable": True},
        "tls_connection_policies": [{}],
        "routes": [
            {"handle": [{"handler": "reverse_proxy", "transport": transport, "upstreams": [{"dial": upstream}]}]}
        ],
    }
    tls = {"certificates": {"load_files": [{"certificate": "cert", "key": "key"}]}}
    config = {"admin": {"disabled": True}, "apps": {"http": {"servers": {"pve": server}}, "tls": tls}}
    (folder / "caddy.json").write_text(json.dumps(config), encoding="utf-8")
    command = [*TIED, "/usr/bin/caddy", "run", "--config", "caddy.json"]
    with subprocess.Popen(command, cwd=folder, env={"HOME": str(folder)}, stderr=subprocess.PIPE, text=True) as caddy:
        try:
            assert any("serving initial configuration" in line for line in caddy.stderr)
            token = {"api_token_id": lab.info["token_id"], "api_token_secret": lab.info["token_secret"]}
            yield Session(from_options({"api_host": host, "ca_path": str(folder / "cert"), **token}))
        finally:
            caddy.kill()


def test_errors_keep_their_cause(lab: Lab, tmp_path: Path) -> None:
    with behind_caddy(lab, lab.info["hosts"][0], tmp_path) as session:
        path = "/nodes/pve1/qemu/100/migrate"
        token = {"Authorization": f"PVEAPIToken={lab.info['token_id']}={lab.info['token_secret']}"}
        raw = requests.get(f"https://{session.host}/api2/json{path}", headers=token, verify=session.connection.verify)
        assert raw.reason == "Internal Server Error"
        with pytest.raises(Locked, match=r"VM is locked \(backup\)"):
            session.get(path)
        assert migrate_one(session, MoveRequest("101", ("pve2",)))["moved"]


def test_a_proxy_without_its_upstream_is_not_taken_for_a_dead_node(lab: Lab, tmp_path: Path) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with (
            behind_caddy(lab, f"127.0.0.1:{closed.getsockname()[1]}", tmp_path) as session,
            pytest.raises(NodeUnreachable, match=r"reverse proxy .* check its upstream"),
        ):
            session.get("/nodes/pve2/status")
