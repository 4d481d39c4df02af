# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Certificates tell nodes and clusters apart that are called alike."""

from __future__ import annotations

from typing import Any

from pve_lab.api.certificates import custom
from pve_lab.control import Control
from tests.helpers.client import Lab

PEM = "-----BEGIN CERTIFICATE-----\nYWNtZQ==\n-----END CERTIFICATE-----\n"


def info(lab: Lab, node: str) -> dict[str, str]:
    return {row["filename"]: row["fingerprint"] for row in lab.get(f"/nodes/{node}/certificates/info")}


def openssl(lab: Lab, node: str, path: str) -> Any:
    argv = ["openssl", "x509", "-noout", "-fingerprint", "-sha256", "-in", f"/etc/pve/{path}"]
    return Control(lab.cluster, lab.gateway).handle("POST", "/lab/shell", {"node": node, "argv": argv})[1]


def test_shell_and_api_show_the_same_certificates() -> None:
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"]})
    shown = {row["node"]: row["ssl_fingerprint"] for row in lab.get("/nodes")}
    assert info(lab, "pve2")["pve-ssl.pem"] == shown["pve2"] != shown["pve1"]
    assert info(lab, "localhost") == {"pve-root-ca.pem": info(lab, "pve2")["pve-root-ca.pem"]}
    assert openssl(lab, "pve2", "local/pve-ssl.pem")["output"] == f"sha256 Fingerprint={shown['pve2']}\n"
    assert openssl(lab, "pve2", "local/pveproxy-ssl.pem")["exit"] != 0


def test_a_custom_certificate_is_the_one_that_is_shown() -> None:
    lab = Lab.from_dict({"nodes": ["pve1"]})
    lab.cluster.fs.write(custom("pve1"), PEM)
    certificates = info(lab, "pve1")
    assert lab.get("/nodes")[0]["ssl_fingerprint"] == certificates["pveproxy-ssl.pem"] != certificates["pve-ssl.pem"]
