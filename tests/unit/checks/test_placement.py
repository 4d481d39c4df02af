# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Placement rules."""

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.inputs.placement import build_placement, parse_placement
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import APART, Placement, PlacementRule

from .fixtures import Fixture
from .made import CT, VM, move, scope


def apart(strict=False):
    return Placement((PlacementRule("pair", frozenset({VM.vmid, CT.vmid}), APART, strict=strict),))


def towards(target, strict):
    return move(target=target, state={"guests": (VM, replace(CT, node="pve2"))}, placement=apart(strict))


def with_container_on(node):
    return replace(scope(guests=(VM, replace(CT, node=node))), placement=apart())


def naming(*vmids):
    seen = with_container_on("pve2")
    rules = parse_placement([{"guests": list(vmids), "keep": "apart"}])
    return replace(seen, placement=build_placement(rules, {}, seen.state.guests, ["pve1", "pve2"]))


FIXTURES = [
    Fixture("placement-strict", lambda: towards("pve2", strict=True), lambda: towards("pve3", strict=True)),
    Fixture("placement-preferred", lambda: towards("pve2", strict=False), lambda: towards("pve3", strict=False)),
    Fixture("placement-broken", lambda: with_container_on("pve1"), lambda: with_container_on("pve2")),
    Fixture("placement-guest-gone", lambda: naming(104, 999), lambda: naming(104)),
]
