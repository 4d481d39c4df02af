# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the options of migrations with the wanted ones, and checks that each node is in their networks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...checks.finding import Severity
from ...checks.links import PortSpeeds, check_link_minimums, check_unknown_links, link_of
from ...checks.migration_network import MANY, NO_ADDRESS, UNPROVEN, check_network_on_nodes
from ...common.quantity import format_short_clauses, format_short_list
from ...model.cluster.datacenter import PROPERTIES, WantedOptions, current_options, is_same_value
from ...model.cluster.options import parse_cluster_options
from ...model.cluster.thresholds import Thresholds
from .found import DRIFTED, MAINTENANCE, NETWORK, NOT_SET, OK, UNKNOWN, FoundCluster, Item, comparison_item

Options = Mapping[str, "str | None"]
"""Values of datacenter.cfg by names such as ``migration.network``; None for one that is not set."""
KEYS = tuple(f"{key}.{sub}" for key in ("migration", "replication", "bwlimit") for sub in PROPERTIES[key].subs)
NETWORKS = ("migration.network", "replication.network")


def flat_migration_options(answer: Mapping[str, Any]) -> dict[str, str | None]:
    """Return the options of migration, replication and bandwidth by names such as ``migration.type``."""
    values = {f"{key}.{sub}": value for key, subs in current_options(answer).items() for sub, value in subs.items()}
    return {key: values.get(key) for key in KEYS} | {"migration.type": parse_cluster_options(answer).migration_type}


def differing_options(found: FoundCluster, wanted: Options) -> dict[str, str | None]:
    """Return the wanted values that the cluster does not have."""
    current = flat_migration_options(found.options)
    return {
        key: value for key, value in wanted.items() if not is_same_value(key.partition(".")[2], value, current[key])
    }


def as_wanted_options(changes: Options) -> WantedOptions:
    """Convert changes by dotted name into the keys of datacenter.cfg to set and to remove."""
    values: dict[str, dict[str, str]] = {}
    for name, value in changes.items():
        if value is not None:
            key, _dot, sub = name.partition(".")
            values.setdefault(key, {})[sub] = value
    # Proxmox VE takes no network without a type.
    absent = (name.removesuffix(".type") for name, value in changes.items() if value is None)
    return WantedOptions(values, tuple(sorted(absent)))


def network_items(found: FoundCluster, wanted: Options) -> Iterator[Item]:
    """Yield a comparison for each wanted migration option, and for the addresses in each network."""
    if NETWORK in found.hidden:
        return
    current, changes = flat_migration_options(found.options), differing_options(found, wanted)
    for key, value in wanted.items():
        if value is not None or key in changes:
            texts = {"wanted": value or NOT_SET, "found": current[key] or NOT_SET}
            yield comparison_item(NETWORK, key.replace(".", " "), same=key not in changes, **texts)
    for network in networks_in(wanted):
        yield _addresses_item(found, network)


def networks_in(options: Options) -> list[str]:
    """Return the migration and replication networks that the options set."""
    return sorted({value for key in NETWORKS if (value := options.get(key))})


def _addresses_item(found: FoundCluster, network: str) -> Item:
    """Return the item that says whether each node has exactly one address in a network."""
    resting = [node.node for node in found.networks if node.node in found.resting and node.interfaces is None]
    findings = check_network_on_nodes(network, (node for node in found.networks if node.node not in resting)).findings
    subject, wanted = f"addresses in {network}", "one on each node"
    problems = [item for item in findings if item.id in (NO_ADDRESS.id, MANY.id, UNPROVEN.id)]
    certain = [item for item in problems if item.id != UNPROVEN.id and item.severity is Severity.BLOCK]
    if problems:
        messages = [item.message for item in certain or problems]
        return Item(
            NETWORK, subject, DRIFTED if certain else UNKNOWN, wanted=wanted, found=format_short_clauses(messages)
        )
    exception = f", except on {format_short_list(resting)} ({MAINTENANCE})" if resting else ""
    return Item(NETWORK, subject, OK, wanted=wanted, found=wanted + exception)


def link_items(found: FoundCluster, wanted: Options, required: Thresholds, speeds: PortSpeeds) -> Iterator[Item]:
    """Yield a comparison of each node's link with the required speed and MTU.

    It uses the wanted networks, or without any, those that are set.
    """
    if not required.min_link_mbit and not required.min_link_mtu:
        return
    minimums = [f"{required.min_link_mbit:.0f} Mbit/s"] if required.min_link_mbit else []
    if required.min_link_mtu:
        minimums.append(f"MTU {required.min_link_mtu:.0f}")
    text = f"at least {' and '.join(minimums)}"
    options = {**flat_migration_options(found.options), **wanted}
    networks = networks_in(options)
    if not networks:
        yield Item(NETWORK, "links", UNKNOWN, wanted=text, found="migrations have no network of their own")
    proofs = [check_network_on_nodes(network, found.networks) for network in networks]
    for proof in proofs:
        for finding in check_unknown_links(proof, required):
            yield Item(NETWORK, f"links in {proof.network}", UNKNOWN, wanted=text, found=finding.message)
    places = (place for proof in proofs for place in proof.places)
    for link in dict.fromkeys(link_of(place, speeds) for place in places):
        findings = list(check_link_minimums([link], required))
        certain = [item for item in findings if not item.evidence.get("unknown")]
        if certain:
            state = DRIFTED
        elif findings:
            state = UNKNOWN
        else:
            state = OK
        if state == UNKNOWN and link.node in found.resting:
            continue
        actual = f"MTU {link.mtu}"
        if required.min_link_mbit:
            speed = "unknown speed (ethtool is asked on the nodes in the inventory)"
            if link.mbit:
                speed = f"{link.mbit} Mbit/s"
            actual = f"{speed}, {actual}"
        if findings:
            actual += f" ({', '.join(item.id for item in findings)})"
        yield Item(NETWORK, f"{link.interface} of {link.node}", state, wanted=text, found=actual)
