# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of work in a cluster that is halfway from 8.4 to 9."""

from __future__ import annotations

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.work.stores import PoolStore
from tests.integration.harness import running_lab

CLUSTER = {"nodes": {"old": {"release": "8.4"}, "new": {"release": "9.2"}}, "roles": {"Copier": ["VM.Replicate"]}}


def test_roles_keep_the_privileges_of_9() -> None:
    with running_lab(CLUSTER) as lab:
        options = {"api_host": lab.info["hosts"], "ca_path": lab.info["ca"], "api_user": "root@pam"}
        options |= {"api_token_id": "lab", "api_token_secret": lab.info["token_secret"]}
        store = PoolStore(Session(from_options(options)))
        store.create("pve-mobility/trial", "text")
        assert store.read()["pve-mobility/trial"] == "text"
        store.delete("pve-mobility/trial")
        assert lab.api("/access/roles/Copier", host=1) == {"VM.Replicate": 1}
