# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Accounts and tokens, and the suite's own guards."""

from __future__ import annotations

import pytest

from tests.acceptance.cluster import Cluster, ClusterError
from tests.acceptance.stage import IDS, NAME, Unsuitable
from tests.acceptance.table import subjects
from tools.area import CHECKOUT

ACCOUNT = f"{NAME}-test@pve"


def test_every_playbook_and_role_has_a_test():
    tests = "".join(path.read_text(encoding="utf-8") for path in (CHECKOUT / "tests/acceptance").glob("test_*.py"))
    covered = "".join(line for line in tests.splitlines() if line.startswith("@pytest.mark.covers("))
    assert [subject for subject in subjects() if f'"{subject}"' not in covered] == []


def test_a_guest_of_somebody_else_is_refused(cluster, empty_stage):
    collection = f"/nodes/{cluster.nodes[0]}/qemu"
    cluster.change("POST", collection, vmid=IDS[-1])
    try:
        with pytest.raises(Unsuitable, match=f"has not created: {IDS[-1]}"):
            empty_stage.refuse_other_guests()
    finally:
        cluster.change("DELETE", f"{collection}/{IDS[-1]}")


def judge_token(cluster, user):
    """The token for the feature audit reads, but cannot write."""
    secret = (user.folder / "test.secret").read_text(encoding="utf-8").strip()
    token = {"PROXMOX_USER": ACCOUNT, "PROXMOX_TOKEN_ID": "ansible", "PROXMOX_TOKEN_SECRET": secret}
    auditor = Cluster(cluster.connection | token, {})
    assert auditor.get("/cluster/status")
    with pytest.raises(ClusterError, match="403"):
        auditor.change("POST", f"/nodes/{cluster.nodes[0]}/qemu", vmid=IDS[-1])


@pytest.fixture
def names(cluster, user, judge):
    """The options that name an account for one test. ``state=absent`` must leave nothing but the user."""
    before, options = judge.settings(), f"-e account={ACCOUNT} -e role={NAME}-test"
    yield options
    user.run(f"api_access {options} -e state=absent", admin=True)
    (user.folder / "test.secret").unlink(missing_ok=True)
    assert judge.settings()["acl"] == before["acl"]
    cluster.change("DELETE", f"/access/users/{ACCOUNT}")
    assert judge.settings() == before


@pytest.mark.covers("api_access")
def test_api_access(cluster, user, names):
    user.thrice(f"api_access {names} -e features=audit -e secret_file=test.secret", admin=True)
    judge_token(cluster, user)


@pytest.mark.covers("role api_access")
def test_the_role_api_access(cluster, user, names):
    account = {"user": ACCOUNT, "role": f"{NAME}-test", "secret_file": "test.secret"}
    user.thrice(user.role("api_access", features=["audit"], pools=None, **account), admin=True)
    judge_token(cluster, user)
