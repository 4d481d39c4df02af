# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Secrets are in no output, however much is said, and in no file that is written."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import certifi
import pytest

from ansible_collections.pve.mobility.plugins.action.upgrade_report import _with_drain
from tests.helpers.harness import INTEGRATION, Lab, play, running_lab

PASSWORD = "Kf7-hush-orchard"
SECRET = "33333333-4444-4555-8666-777777777777"
WRONG = "44444444-5555-4666-8777-888888888888"
TICKET = re.compile(r"PVE:[^\s:]+@\w+:[0-9A-F]{8}::")
CSRF = re.compile(r"\b[0-9A-F]{8}:[A-Za-z0-9+/]{43}=")
CLUSTER: dict[str, Any] = {
    "name": "secrets",
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {"ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "1T"}},
    "guests": {
        100: {"node": "pve1", "name": "web", "memory": "512M", "disk": "ceph:4G"},
        101: {"node": "pve1", "name": "ha", "memory": "512M", "disk": "ceph:4G", "ha": True},
        102: {"node": "pve2", "name": "bound", "memory": "512M", "disk": "ceph:4G", "serial0": "/dev/ttyS0"},
    },
    "ha": {"settled": True},
    "users": {"admin@pve": {"password": PASSWORD, "tokens": {"deploy": {"secret": SECRET, "privsep": False}}}},
    "acl": [{"path": "/", "who": "admin@pve", "role": "Administrator"}],
}
NO_CREDENTIALS = dict.fromkeys(("PROXMOX_USER", "PROXMOX_TOKEN_ID", "PROXMOX_TOKEN_SECRET"), "")
WAYS: dict[str, dict[str, Any]] = {
    "token-from-environment": {
        "environment": {
            "PROXMOX_USER": "admin@pve",
            "PROXMOX_TOKEN_ID": "deploy",
            "PROXMOX_TOKEN_SECRET": SECRET,
        },
        "variables": {"account": "one@pve", "wrong_secret": WRONG},
    },
    "password-from-variables-for-ordinary-modules": {
        "environment": NO_CREDENTIALS,
        "variables": {
            "user": "admin@pve",
            "password": PASSWORD,
            "account": "two@pve",
            "wrong_password": f"not-{PASSWORD}",
            "pve_run_on_host": True,
        },
    },
}


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with running_lab(CLUSTER, speed=60.0) as running:
        yield running


def found(texts: Mapping[str, str], secrets: Mapping[str, str]) -> list[str]:
    """Where which secret is."""
    seen = [f"{what} in {where}" for where, text in texts.items() for what, value in secrets.items() if value in text]
    seen += [f"a ticket in {where}" for where, text in texts.items() if TICKET.search(text)]
    return seen + [f"a CSRF token in {where}" for where, text in texts.items() if CSRF.search(text)]


@pytest.mark.parametrize("name", WAYS)
def test_no_secret_is_said_or_written(name: str, lab: Lab, tmp_path: Path) -> None:
    way = WAYS[name]
    (tmp_path / "work").mkdir()
    faults: list[dict[str, Any]] = [
        {"guest": "nobody"},
        {"guest": "bound"},
        {"target": "pve9"},
        {"host": "127.0.0.1:1"},
        {"ca": certifi.where()},
    ]
    outcome = play(
        INTEGRATION / "playbooks" / "secrets.yml",
        lab,
        "-vvv",
        "--diff",
        variables={
            "folder": str(tmp_path / "work"),
            "source": "pve1",
            "target": "pve3",
            "wrong": faults,
            **way["variables"],
        },
        environment={
            **way["environment"],
            "ANSIBLE_LOG_PATH": str(tmp_path / "ansible.log"),
            "XDG_STATE_HOME": str(tmp_path / "state"),
            # Options of modules, which newer releases of Ansible show on request only.
            "ANSIBLE_INJECT_INVOCATION": "1",
        },
    )
    assert outcome.code == 0, outcome.text[-3000:]
    account = (tmp_path / "work" / "account.secret").read_text(encoding="utf-8").strip()
    texts = {
        str(path.relative_to(tmp_path)): path.read_text(encoding="utf-8")
        for path in sorted(tmp_path.rglob("*"))
        if path.is_file() and path.name != "account.secret"
    }
    kept = {
        "ansible.log",
        *(f"work/{file}" for file in ("audit.json", "plan.json", "state.json", "drain.jsonl", "results.json")),
    }
    assert kept <= set(texts)
    assert any(name.startswith("work/async/") for name in texts)
    assert any(name.startswith("state/pve.mobility/traces/") for name in texts)
    assert "GET /cluster/resources on " in outcome.text, "the trace is shown"
    texts["the output"] = outcome.text
    secrets = {"the secret": SECRET, "the password": PASSWORD, "the new secret": account, "the wrong secret": WRONG}
    assert found(texts, secrets) == []
    # Everything was really said: the options of modules, with something else where the secrets were.
    assert "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER" in outcome.text
    for words in ("refused the", "nobody", "serial0", "pve9", "No API host answers", "is not trusted"):
        assert words in outcome.text, words


def test_a_secret_would_be_found() -> None:
    ticket = "Cookie: PVEAuthCookie=PVE:admin@pve:65A1B2C3::c2lnbmF0dXJl"
    csrf = f"CSRFPreventionToken: 65A1B2C3:{'a' * 43}="
    texts = {"log": f"x{SECRET}y", "state": ticket, "report": csrf, "plan": "UPID:pve1:00000412:062E0800:6B03D660:"}
    assert found(texts, {"the secret": SECRET}) == ["the secret in log", "a ticket in state", "a CSRF token in report"]


def test_a_journal_does_not_repeat_what_ansible_masks() -> None:
    secrets = pytest.importorskip("ansible.module_utils.secrets", reason="needs ansible-core 2.22")
    secrets.register_secret(PASSWORD)
    node = _with_drain({"name": "pve1", "state": "failed", "why": f"cannot reach http://me:{PASSWORD}@proxy"})
    assert node["why"].startswith("cannot reach http://me:") and PASSWORD not in node["why"]


@pytest.mark.parametrize("on_host", [False, True])
def test_a_secret_in_another_option_is_refused_and_not_shown(on_host: bool, lab: Lab, tmp_path: Path) -> None:
    swapped = {"api_user": "admin@pve", "api_token_id": SECRET, "api_token_secret": "deploy"}
    accounts = [
        swapped,
        {"api_user": "", "api_token_id": SECRET, "api_token_secret": "admin@pve!deploy"},
        swapped | {"api_token_id": f"admin@pve!{SECRET}\n"},
        swapped | {"api_token_id": f"admin@pve!deploy={SECRET}"},
        {"api_user": SECRET, "api_token_id": "deploy", "api_token_secret": "admin@pve"},
    ]
    remote = {"guests": "100", "target_cluster": swapped | {"api_host": lab.info["nodes"]["pve1"]}}
    own = {"api_user": "admin@pve", "api_token_id": "deploy", "api_token_secret": WRONG}
    tasks = [
        *({"pve.mobility.status_info": account} for account in accounts),
        {"pve.mobility.status_info": {}, "vars": {f"pve_{name}": value for name, value in swapped.items()}},
        # The environment has the token.
        {"pve.mobility.status_info": {}},
        {"pve.mobility.preflight": {}},
        {"pve.mobility.remote_migrate": own | remote},
    ]
    refused = {"register": "result", "failed_when": "'contains the token' not in result.msg"}
    playbook = tmp_path / "play.yml"
    plays = [{"hosts": "localhost", "gather_facts": False, "tasks": [task | refused for task in tasks]}]
    playbook.write_text(json.dumps(plays), encoding="utf-8")
    environment = {
        "PROXMOX_TOKEN_ID": SECRET,
        "PROXMOX_TOKEN_SECRET": "deploy",
        "ANSIBLE_LOG_PATH": str(tmp_path / "ansible.log"),
        "ANSIBLE_INJECT_INVOCATION": "1",
    }
    outcome = play(playbook, lab, "-vvv", variables={"pve_run_on_host": on_host}, environment=environment)
    assert outcome.code == 0, outcome.text[-3000:]
    assert '"api_token_id": "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER"' in outcome.text
    texts = {"the output": outcome.text, "the log": (tmp_path / "ansible.log").read_text(encoding="utf-8")}
    assert found(texts, {"the secret": SECRET}) == []
