# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How the API is reached, and what its refusals become."""

from __future__ import annotations

from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api import connection
from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    ApiError,
    Invalid,
    TransientError,
    error_from_answer,
)
from ansible_collections.pve.mobility.plugins.module_utils.argument_spec import (
    CONNECTION_SPEC,
    hiding_misplaced_secrets,
)


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"api_host": ["a"]}, "No user"),
        ({"api_host": ["a"], "api_user": "root"}, "no realm"),
        ({"api_host": ["a"], "api_user": "a@pve", "api_token_id": "t"}, "api_token_secret is not"),
        ({"api_host": ["a"], "api_user": "a@pve"}, "No credentials for a@pve"),
        ({"api_host": ["a"], "api_user": "a@pve", "api_token_id": "b@pve!t"}, "belongs to b@pve"),
    ],
)
def test_incomplete_credentials(options: dict[str, Any], words: str) -> None:
    with pytest.raises(Invalid, match=words):
        from_options(options)


@pytest.mark.parametrize(
    "account",
    [
        {"api_token_id": "a@pve!t=SECRET"},
        {"api_token_id": "PVEAPIToken=a@pve!t=SECRET", "api_token_secret": "other"},
        {"api_user": "a@pve", "api_token_id": "t=SECRET", "api_token_secret": "other"},
        {"api_user": "a@pve!t=SECRET"},
    ],
)
def test_a_token_that_is_pasted_whole_is_refused_without_its_secret(account: dict[str, str]) -> None:
    with pytest.raises(Invalid, match="contains the token's secret") as raised:
        from_options({"api_host": ["a"], **account})
    assert "SECRET" not in raised.value.message


def test_an_api_host_has_the_time_to_say_that_another_node_is_silent() -> None:
    way = {"api_host": ["pve1"], "api_user": "a@pve", "api_password": "x"}
    recorded = 30.07
    assert from_options(way).timeout > recorded + 1


def test_a_line_break_at_the_end_of_a_token_does_not_count() -> None:
    found = from_options({"api_host": ["a"], "api_token_id": "a@pve!t\n", "api_token_secret": "s\r\n"})
    assert (found.user, found.token_name, found.token_secret) == ("a@pve", "t", "s")


@pytest.mark.parametrize(
    ("status", "reason", "kind"),
    [
        (403, "Permission check failed (/vms/100, VM.Migrate)", "permission"),
        (401, "Authentication failed!", "permission"),
        (595, "No route to host", "node_unreachable"),
        (500, "VM is locked (backup)", "locked"),
        (500, "cfs-lock 'file-storage_cfg' error: no quorum!", "no_quorum"),
        (500, "cluster not ready - no quorum?", "no_quorum"),
        (500, "no such cluster node 'x'", "not_found"),
        (501, "Method 'GET /x' not implemented", "unsupported"),
        (500, "can't lock file '/var/lock/qemu-server/lock-100.conf' - got timeout", "locked"),
        (500, "anything else", "invalid"),
    ],
)
def test_answers_become_kinds(status: int, reason: str, kind: str) -> None:
    error = error_from_answer(status, reason, None, "POST", "/nodes/pve1/qemu/100/migrate", "pve1:8006")
    assert isinstance(error, ApiError)
    assert error.kind == kind
    assert error.message.endswith(".")


def test_a_node_whose_storages_hang_is_not_called_down() -> None:
    error = error_from_answer(596, "Connection timed out", None, "GET", "/nodes/pve1/storage", "pve2:8006")
    assert "check that all storages respond (pvesm status)" in error.message


def test_who_reads_waits_for_a_lock() -> None:
    # Nodes read their replication jobs under a lock. If one fails that holds it, it stays for two minutes.
    reason = "cfs-lock 'file-replication_cfg' error: got lock request timeout"
    assert isinstance(error_from_answer(500, reason, None, "GET", "/nodes/pve1/replication", "pve1"), TransientError)
    assert error_from_answer(500, reason, None, "POST", "/cluster/replication", "pve1").kind == "locked"


def test_a_missing_privilege_is_named_with_its_path() -> None:
    error = error_from_answer(403, "Permission check failed (/vms/100, VM.Migrate)", None, "POST", "/x", "pve1")
    assert "VM.Migrate on /vms/100" in error.message
    assert (error.details["path"], error.details["privileges"]) == ("/vms/100", ["VM.Migrate"])


@pytest.mark.parametrize("name", ["api_user", "api_password", "api_token_id", "api_token_secret"])
def test_an_empty_credential_is_not_root_on_a_node(name, monkeypatch):
    monkeypatch.setattr(connection, "CA", __file__)
    with pytest.raises(Invalid):
        from_options({name: ""})


def test_a_token_without_a_host_is_used_on_a_node_and_refused_elsewhere(monkeypatch):
    token = {"api_token_id": "a@pve!t", "api_token_secret": "s"}
    monkeypatch.setattr(connection, "CA", f"{__file__}.missing")
    with pytest.raises(Invalid, match="needs api_host"):
        from_options(token)
    monkeypatch.setattr(connection, "CA", __file__)
    found = from_options(token)
    assert (found.hosts, found.user, found.token_name) == (("localhost:8006",), "a@pve", "t")


@pytest.mark.parametrize(
    ("environment", "host"),
    [
        ({"PROXMOX_URL": "https://pve1:8006/"}, "pve1:8006"),
        ({"PROXMOX_URL": "https://proxy.example.org"}, "proxy.example.org:443"),
        ({"PROXMOX_URL": "https://pve1:8006", "PROXMOX_HOST": "pve2"}, "pve2"),
        ({"PROXMOX_URL": "https://pve1:8006", "PROXMOX_HOST": ""}, ""),
        ({"PROXMOX_URL": "not a URL"}, None),
    ],
)
def test_the_url_of_a_dynamic_inventory_is_the_last_api_host(environment, host, monkeypatch):
    monkeypatch.setattr("os.environ", environment)
    assert connection.api_host_of_environment() == host


def test_a_token_may_be_named_like_a_secret() -> None:
    name, secret = "aaaaaaaa-4444-4555-8666-777777777777", "33333333-4444-4555-8666-777777777777"
    options = {"api_host": ["a"], "api_token_id": f"a@pve!{name}", "api_token_secret": f"{secret}\n"}
    assert from_options(options).token_name == name
    assert hiding_misplaced_secrets(CONNECTION_SPEC, options) == CONNECTION_SPEC
