# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests whose layouts depend on each other: HA's partners, and a template and its linked clones."""

from __future__ import annotations

from ...common.quantity import join_with_and, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import our_rules, partner_groups
from ...model.state import ClusterState
from ...model.storage.disk import owner_of
from ...model.verdicts.replica import replicated_disks
from .wish import Layout


def partners_in(state: ClusterState, guest: Guest) -> list[Guest]:
    """Return the other guests of a state that HA keeps together with this one."""
    sids = partner_groups(state.ha_rules).get(guest.sid, frozenset()) - {guest.sid}
    return sorted(filter(None, map(state.guest_of, sids)), key=lambda partner: partner.vmid)


def relatives_of(state: ClusterState, guest: Guest) -> set[int]:
    """Return the VMIDs of a guest's partners, templates and linked clones."""
    vmids = {partner.vmid for partner in partners_in(state, guest)}
    if guest.template:
        vmids.update(state.clones_of(guest.vmid))
    config = state.config(guest.vmid)
    disks = config.disks if config is not None else ()
    for disk in disks:
        if disk.base and (template := owner_of(f"{disk.storage}:{disk.base}")):
            vmids.add(template)
    return vmids


def advice_for_partners(state: ClusterState, start: ClusterState, layout: Layout) -> str:
    """Return how the partners that share a guest's HA rule get the replicas that its layout needs; empty if none.

    :param start: the cluster with this guest alone, before its first step.
    """
    (guest,) = start.guests
    rule = our_rules(start.rules_of(guest.sid)).get(guest.sid)
    if rule is None or not layout.replicas:
        return ""
    going = {guest.node, *start.replicas_of(guest)} - layout.holders
    lacking, entries = [], [_entry(guest, layout.node, layout.holders)]
    for partner in partners_in(state, guest):
        holders = {partner.node, *state.replicas_of(partner)}
        if not replicated_disks(state, partner.vmid):
            entries += [f"{partner.vmid}: {{node: {layout.node}}}"]
            continue
        entries.append(_entry(partner, layout.node, layout.holders.union(holders - going)))
        has_no_failover = holders.isdisjoint(layout.replicas)
        if partner.sid in rule.sids and (has_no_failover or layout.node not in holders):
            lacking.append(partner.label)
    if not lacking:
        return ""
    need = singular_or_plural(lacking, "needs", "need")
    return (
        f"HA keeps {guest.label} together with {join_with_and(lacking)}, which {need} the same replicas, so change"
        f" them in one task, with layouts: {{{', '.join(entries)}}}"
    )


def _entry(guest: Guest, node: str, holders: frozenset[str]) -> str:
    return f"{guest.vmid}: {{node: {node}, replicas: [{', '.join(sorted(holders))}]}}"
