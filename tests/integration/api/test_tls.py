# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Certificates: checked unless told otherwise, and by the CA that was named, whatever the environment says."""

from __future__ import annotations

import socket
import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import certifi
import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api import connection
from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid, MobilityError, PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from pve_lab.cluster_file import load
from pve_lab.http.ca import Authority
from pve_lab.state_dir import save
from tests.helpers.adhoc import call
from tests.helpers.harness import Lab, running_lab

BUNDLES = ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")
WORLD = certifi.where()
"""CAs of the world, of which none has signed a certificate of the lab."""
WAYS: list[dict[str, Any]] = [
    {"api_user": "root@pam", "api_password": "lab"},
    {"api_token_id": "root@pam!lab"},
]


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with running_lab({"name": "tls", "nodes": ["pve1", "pve2"]}) as running:
        yield running


@pytest.fixture(params=WAYS, ids=["password", "token"])
def way(request: pytest.FixtureRequest, lab: Lab) -> dict[str, Any]:
    secret = {} if "api_password" in request.param else {"api_token_secret": lab.info["token_secret"]}
    return {"api_host": lab.info["hosts"], **request.param, **secret}


@pytest.fixture(autouse=True)
def bundles(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in BUNDLES:
        monkeypatch.delenv(name, raising=False)


def version(options: dict[str, Any]) -> str:
    return str(Session(from_options(options)).get("/version")["version"])


@pytest.mark.parametrize("bundle", ["", *BUNDLES])
def test_the_ca_that_is_named_counts_whatever_the_environment_says(
    lab: Lab, way: dict[str, Any], bundle: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if bundle:
        monkeypatch.setenv(bundle, WORLD)
    assert version({**way, "ca_path": lab.info["ca"]}) == "9.2.10"


def connect_strictly(lab: Lab) -> str | None:
    strict = ssl.create_default_context(cafile=lab.info["ca"])
    strict.verify_flags |= ssl.VERIFY_X509_STRICT
    host, _colon, port = lab.info["hosts"][0].rpartition(":")
    with socket.create_connection((host, int(port))) as wire, strict.wrap_socket(wire, server_hostname=host) as tls:
        return tls.version()


def test_strict_clients_accept_the_ca_of_the_lab(lab: Lab) -> None:
    assert connect_strictly(lab) == "TLSv1.3"


def test_a_ca_without_key_usage_is_trusted_whatever_the_python(way: dict[str, Any], tmp_path: Path) -> None:
    # So are those of all clusters from before April 2026. Python 3.13 and later refuse them by default.
    cluster = {"name": "tls", "nodes": ["pve1", "pve2"]}
    save(load(cluster), tmp_path)
    Authority(tmp_path / "tls", key_usage=False)
    with running_lab(cluster, state=tmp_path) as old:
        with pytest.raises(ssl.SSLCertVerificationError, match="key usage"):
            connect_strictly(old)
        assert (
            version({**way, "api_host": old.info["hosts"], "ca_path": old.info["ca"]}) == old.api("/version")["version"]
        )


@pytest.mark.parametrize("bundle", ["", *BUNDLES])
@pytest.mark.parametrize("ca", [None, WORLD], ids=["none", "wrong"])
def test_without_the_right_ca_nobody_is_trusted(
    way: dict[str, Any], ca: str | None, bundle: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if bundle:
        monkeypatch.setenv(bundle, WORLD)
    with pytest.raises(PermissionDenied, match=r"The certificate of \S+ is not trusted \(.+\): set ca_path") as caught:
        version({**way, "ca_path": ca})
    assert "\n" not in caught.value.message


def test_a_ca_that_is_wrong_wins_over_a_bundle_that_is_right(
    lab: Lab, way: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", lab.info["ca"])
    with pytest.raises(PermissionDenied, match="is not trusted"):
        version({**way, "ca_path": WORLD})


def test_without_ca_path_a_bundle_stands_for_the_cas_of_the_system(
    lab: Lab, way: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", lab.info["ca"])
    assert version(way) == "9.2.10"


def test_only_who_says_so_goes_without(way: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", WORLD)
    assert version({**way, "validate_certs": False}) == "9.2.10"


def test_a_file_that_is_not_there_is_named(way: dict[str, Any], tmp_path: Path) -> None:
    with pytest.raises(Invalid, match=r"gone\.pem.*check ca_path"):
        version({**way, "ca_path": str(tmp_path / "gone.pem")})


def test_a_file_without_a_certificate_is_named(way: dict[str, Any], tmp_path: Path) -> None:
    key = tmp_path / "ca.key"
    key.write_text("-----BEGIN PRIVATE KEY-----\nMIIE\n-----END PRIVATE KEY-----\n", encoding="utf-8")
    with pytest.raises(Invalid, match=r"No certificate can be read from ca_path .*ca\.key"):
        version({**way, "ca_path": str(key)})


def test_a_module_says_it_in_one_sentence(lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", lab.info["ca"])
    result = call(lab, "pve.mobility.cluster_info", {"ca_path": WORLD}).result
    assert result["failure"]["kind"] == "permission"
    assert result["msg"].startswith("The certificate of ")
    assert "/etc/pve/pve-root-ca.pem" in result["msg"] and "Traceback" not in str(result)
    assert not call(lab, "pve.mobility.cluster_info", {}).result.get("failed")


@pytest.mark.parametrize("is_own", [True, False])
def test_a_node_with_its_own_certificate_only_trusts_that_and_no_proxy(lab, way, is_own, tmp_path, monkeypatch):
    host, _colon, port = lab.info["hosts"][0].rpartition(":")
    other = Path(lab.info["ca"]).read_text()
    (tmp_path / "own.pem").write_text(ssl.get_server_certificate((host, int(port))) + other if is_own else other)
    monkeypatch.setattr(connection, "CA", lab.info["ca"])
    monkeypatch.setattr(connection, "OWN_CERTIFICATE", str(tmp_path / "own.pem"))
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        monkeypatch.setenv("no_proxy", "")
        on_node = way | {"api_host": None, "api_port": int(port), "api_timeout": 5}
        if is_own:
            assert version(on_node) == "9.2.10"
        else:
            with pytest.raises(MobilityError, match="not that of this node"):
                version(on_node)
