# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rules and options of a VM's firewall as PVE/API2/Firewall/Rules.pm and VM.pm write them."""

from __future__ import annotations

from tests.helpers.client import Lab

FIREWALL = "/nodes/pve1/qemu/100/firewall"


def test_a_new_rule_comes_first_and_is_disabled() -> None:
    text = "[OPTIONS]\nenable: 0\n\n[RULES]\nIN ACCEPT -p tcp -dport 22"
    lab = Lab.from_dict({"nodes": ["pve1"], "guests": {100: {"node": "pve1"}}, "firewall": {100: text}})
    lab.post(f"{FIREWALL}/rules", {"type": "out", "action": "DROP", "proto": "udp", "dport": "53"})
    lab.put(f"{FIREWALL}/options", {"enable": 1})
    rules = [(row["type"], row["dport"], row["enable"]) for row in lab.get(f"{FIREWALL}/rules")]
    assert rules == [("out", "53", 0), ("in", "22", 1)]
    assert lab.get(f"{FIREWALL}/options") == {"enable": 1}
    lab.put(f"{FIREWALL}/options", {"policy_in": "DROP", "delete": "enable"})
    assert lab.get(f"{FIREWALL}/options") == {"policy_in": "DROP"}
