# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A strict node rule also binds the partners of its guests after a failure, but no guest without HA."""

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import prefers, together
from tests.helpers.recovery_case import STORAGES


def test_a_partner_is_not_offered_a_copy_that_the_rule_bars():
    rules = {"home": prefers("vm:100", "pve1,pve2", strict=True), "pair": together("vm:100,vm:101")}
    replicated = {"disk": "tank:1G", "replicate": ["pve3"]}
    lab = Lab.from_dict(
        {
            "nodes": ["pve1", "pve2", "pve3"],
            "storages": STORAGES,
            "guest_defaults": {"node": "pve1"},
            "guests": {100: {"ha": True, "disk": "nas:1G"}, 101: {"ha": True, **replicated}, 102: replicated},
            "ha": {"rules": rules},
        }
    )
    lab.advance(120)
    best = {row["vmid"]: row["best"] for row in succeeds(lab, "failover_info", node="pve1")["guests"]}
    assert (best[101], best[102]) == (None, "pve3")
