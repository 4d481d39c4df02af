# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``drift_info``: each item with what is wanted and what was found."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from ...api.session import Session
from ...checks.links import PortSpeeds
from ...checks.placement import check_rules_known_to_ha
from ...checks.replica_loss import check_failed_over
from ...checks.scope import Scope
from ...common.codec import serialize
from ...common.quantity import format_count, format_short_list
from ...model.guests.placement import Placement
from ...model.verdicts.ha_placement import as_ha_rules
from ...planning.drift.found import DRIFTED, NETWORK, NO_NAMES, OK, PLACEMENT, REPLICAS, STORAGES, UNKNOWN, Item
from ...planning.drift.ha_placement import ha_rule_items, ha_warnings
from ...planning.drift.network import link_items, network_items
from ...planning.drift.placement import placement_items
from ...planning.drift.replicas import failure_warnings, guests_without_rule, ha_items, ha_judgement, replica_items
from ...planning.drift.storages import storage_items
from ..changes import warnings_of
from .debts import describe_unfinished
from .identity import identity_warnings
from .read import why_unknown
from .resolve import Comparison, may_select_unnamed_guest, read_comparison
from .wanted import Wanted


def run(session: Session, wanted: Wanted, speeds: PortSpeeds) -> dict[str, Any]:
    """Compare the cluster with what is wanted, and return the result of ``drift_info``."""
    seen = read_comparison(session, wanted, lenient=True)
    return {
        "changed": False,
        "cluster": cluster_row(seen),
        **verdict(list(compared_items(seen, speeds))),
        "uncovered": guests_without_rule(seen.found, seen.rules) if wanted.rules is not None else [],
        "not_compared": [area for area, is_wanted in _wanted_areas(wanted).items() if not is_wanted],
        "warnings": warnings_about(seen),
    }


def warnings_about(seen: Comparison) -> list[str]:
    """Return warnings about the file's identity, rules that HA does not know, and failing replicas."""
    state = seen.found.state
    # A rule with ha: true that HA lacks is drift.
    ours = Placement(tuple(rule for rule in seen.placement if not rule.ha))
    warnings = [
        *identity_warnings(seen.wanted),
        *warnings_of(list(check_rules_known_to_ha(Scope(state, placement=ours)))),
    ]
    for rule in seen.placement:
        if rule.ha and rule.keep and not rule.strict:
            warnings += [text for wanted in as_ha_rules(state, rule) for text in ha_warnings(state, rule, wanted)]
    if seen.wanted.ha:
        warnings += ha_judgement(seen.found, seen.rules).cannot_start
    for guest in state.guests if state.offline else ():
        failovers = check_failed_over(guest, seen.found.jobs_of(guest), state.offline)
        warnings += [f"{found.with_remedy}." for found in failovers]
    return warnings + failure_warnings(seen.found.doubtful_replicas.values())


def cluster_row(seen: Comparison) -> dict[str, Any]:
    """Return the cluster's name, version and time of reading, for a result."""
    state = seen.found.state
    return {"name": state.name, "version": state.version, "collected_at": state.collected_at}


def _wanted_areas(wanted: Wanted) -> dict[str, bool]:
    """Return whether something is wanted of each area."""
    return {
        STORAGES: wanted.storages is not None,
        NETWORK: bool(wanted.options or wanted.links.min_link_mbit or wanted.links.min_link_mtu),
        REPLICAS: wanted.rules is not None,
        PLACEMENT: bool(wanted.placement),
    }


def compared_items(seen: Comparison, speeds: PortSpeeds) -> Iterator[Item]:
    """Yield an item for each thing that is compared, with what is wanted and what was found."""
    wanted, found = seen.wanted, seen.found
    for area, is_wanted in _wanted_areas(wanted).items():
        if is_wanted and area in found.hidden:
            yield Item(area, "all", UNKNOWN, wanted="as the variables say", found=found.hidden[area])
    if wanted.storages is not None:
        yield from storage_items(found, seen.storages, seen.leaving, wanted.exact)
    yield from network_items(found, wanted.options)
    yield from link_items(found, wanted.options, wanted.links, speeds)
    if wanted.rules is not None:
        yield from replica_items(found, seen.rules, wanted.exact)
    if wanted.ha and (why := why_unknown(found.state, "ha")):
        yield Item(REPLICAS, "HA rules", UNKNOWN, wanted="rules for the nodes with the data", found=why)
    elif wanted.ha:
        yield from ha_items(ha_judgement(found, seen.rules))
    if PLACEMENT not in found.hidden:
        unsure = [rule.name for rule in wanted.placement if may_select_unnamed_guest(found, rule.guests)]
        yield from placement_items(found, [rule for rule in seen.placement if rule.name not in unsure])
        yield from (Item(PLACEMENT, name, UNKNOWN, wanted="as the rule says", found=NO_NAMES) for name in unsure)
    if any(rule.ha for rule in seen.placement) and (why := why_unknown(found.state, "ha")):
        yield Item(PLACEMENT, "HA rules", UNKNOWN, wanted="as the placement rules say", found=why)
    else:
        yield from ha_rule_items(found.state, seen.placement)
    yield from seen.stale
    for debt in describe_unfinished(found):
        yield Item(STORAGES, "an earlier apply", DRIFTED, wanted="finished", found=debt)


def verdict(items: list[Item]) -> dict[str, Any]:
    """Return the items, the worst first, with their overall state, summary and counts.

    Drift counts more than what is unknown.
    """
    order = (DRIFTED, UNKNOWN, OK)
    items = sorted(items, key=lambda item: order.index(item.state))
    counts = Counter(item.state for item in items)
    parts = []
    for state, word in ((DRIFTED, "drifted"), (UNKNOWN, "unknown")):
        subjects = [item.subject for item in items if item.state == state]
        if subjects:
            parts.append(f"{len(subjects)} {word} ({format_short_list(subjects, 3)})")
    total = format_count(len(items), "item")
    return {
        "state": items[0].state if items else OK,
        "summary": f"Of {total}: {', '.join(parts)}." if parts else f"No drift: {total} in order.",
        "counts": {state: counts[state] for state in order},
        # Jinja would take "items" for the method of a dictionary.
        "compared": serialize(items),
    }
