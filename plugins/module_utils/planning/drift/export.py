# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables that describe a cluster as it is, with notes on what could be standardised."""

from __future__ import annotations

import ipaddress
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...checks.migration_network import COROSYNC, check_network_on_nodes, spare_networks
from ...common.grouped import group_by_key
from ...common.propstring import natural_sort_key, parse_list
from ...common.quantity import format_short_list, join_with_and
from ...model.cluster.resources import Guest
from ...model.guests.known_guests import format_known_guests
from ...model.guests.placement import APART, TOGETHER, PlacementRule
from ...model.ha.ha_config import HaRule, our_rules
from ...model.replication.jobs import ReplicationJob
from ...model.storage.storages import parse_bwlimits
from ...model.storage.zfs_storage import CONTENT, values_of
from ...model.verdicts.ha_placement import normalize_ha_rule
from .found import FoundCluster
from .network import NETWORKS, flat_migration_options
from .placement import rule_holds
from .replicas import ha_judgement

_JOB_DEFAULTS = {"rate": 0, "comment": "", "enabled": True, "skip_freeze": False}
_JobSettings = tuple[tuple[str, Any], ...]


@dataclass(frozen=True, slots=True)
class Section:
    """A part of the file: a heading, notes, and the variables that are not at their default."""

    heading: str
    variables: dict[str, Any] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)


def export_sections(found: FoundCluster, identities: str) -> list[Section]:
    """Return the sections of the inventory file that describes a cluster as it is.

    A file that is cut short has no rule without ``pve_guests``, and lacks ``pve_exact``, which comes last.
    """
    state = found.state
    cluster = Section("Remove this to use the file for other clusters too.")
    identity = {"name": state.name, "ca_fingerprint": state.ca_fingerprint}
    cluster.variables["pve_cluster"] = {key: value for key, value in identity.items() if value}
    guests = Section("The guests that this file knows, so that a new one is not taken for one that was deleted")
    guests.variables["pve_guests"] = format_known_guests(state.guests)
    guests.variables["pve_identities"] = identities
    exact = Section("Everything else must be at its default. Remove this to check only what the file names.")
    exact.variables["pve_exact"] = True
    replication, placement = _replication_section(found), _placement_section(found)
    for section in (replication, placement):
        for rules in section.variables.values():
            section.notes.extend(selector_notes(state.guests, rules if isinstance(rules, list) else []))
    return [cluster, _storages_section(found), _network_section(found), guests, replication, placement, exact]


def selector_notes(guests: Sequence[Guest], rules: Iterable[Mapping[str, Any]]) -> Iterator[str]:
    """Yield a note for each rule whose listed guests are exactly those of a tag or a pool."""
    selectors: dict[frozenset[int], str] = {}
    pools = group_by_key((guest.pool, guest.vmid) for guest in guests if guest.pool)
    tags = group_by_key((tag, guest.vmid) for guest in guests for tag in guest.tags)
    for key, members in (("pools", pools), ("tags", tags)):
        selectors |= {frozenset(vmids): f"{{{key}: [{word}]}}" for word, vmids in sorted(members.items(), reverse=True)}
    for rule in rules:
        listed = rule.get("guests")
        if not isinstance(listed, list) or not all(isinstance(vmid, int) for vmid in listed):
            continue
        if selector := selectors.get(frozenset(listed)):
            yield (
                f"guests: {selector} selects exactly the guests of '{rule.get('name', listed[0])}'. With it, the rule"
                " follows as guests come and go."
            )


# ---------------------------------------------------------------- storages


def _storages_section(found: FoundCluster) -> Section:
    section = Section("ZFS storages")
    if found.zfs:
        section.variables["zfs_storage_standard"] = {
            name: _export_storage(values_of(row)) for name, row in found.zfs.items()
        }
    for dataset, names in sorted(group_by_key((str(row.get("pool")), name) for name, row in found.zfs.items()).items()):
        if len(names) > 1:
            section.notes.append(
                f"{dataset} has several IDs: {join_with_and(names)}. Keep one of them here, for all their nodes, and"
                " pve.mobility.apply moves the disks to it without copying."
            )
    members = {node.name for node in found.state.nodes}
    for name, row in found.zfs.items():
        if gone := sorted(set(parse_list(row.get("nodes"))) - members):
            section.notes.append(
                f"{name} is meant for {format_short_list(gone)}, which the cluster does not have any more."
            )
        statuses = (found.state.storage_on(name, node.name) for node in found.state.nodes)
        if inactive := [status.node for status in statuses if status and status.enabled and not status.active]:
            section.notes.append(
                f"{name} is not active on {format_short_list(inactive)}, which counts as drift. Limit it with nodes."
            )
    return section


def _export_storage(values: Mapping[str, str]) -> dict[str, Any]:
    """Return the options of a ZFS storage that differ from their defaults, as inventory variables."""
    pool = values.get("pool", "")
    found: dict[str, Any] = {"pool": pool}
    content = sorted(parse_list(values.get("content"))) or ["none"]
    if content != sorted(CONTENT):
        found["content"] = content
    if "nodes" in values:
        found["nodes"] = sorted(parse_list(values["nodes"]), key=natural_sort_key)
    if values.get("sparse") == "1":
        found["sparse"] = True
    if "blocksize" in values:
        found["blocksize"] = values["blocksize"]
    if values.get("mountpoint", f"/{pool}") != f"/{pool}":
        found["mountpoint"] = values["mountpoint"]
    if bwlimit := parse_bwlimits(values.get("bwlimit")):
        found["bwlimit"] = {name: _int_if_whole(value) for name, value in bwlimit.items()}
    if "disable" in values:
        found["disable"] = True
    return found


def _int_if_whole(value: float | str) -> float | int:
    return int(float(value)) if float(value).is_integer() else float(value)


# ---------------------------------------------------------------- migrations


def _network_section(found: FoundCluster) -> Section:
    """Return the section with the networks, types and bandwidth limits of migration and replication."""
    section = Section("Migrations")
    options = {key: value for key, value in flat_migration_options(found.options).items() if value is not None}
    # The web interface writes the address of a node where the network is meant.
    options |= {key: str(ipaddress.ip_network(options[key], strict=False)) for key in NETWORKS if key in options}
    groups = {key: _sub_options(options, key) for key in ("migration", "replication", "bwlimit")}
    spare = " or ".join(spare_networks(found.networks))
    if "network" in groups["migration"]:
        section.variables["migration_network_network"] = groups["migration"]["network"]
    elif spare and len(found.state.nodes) > 1:
        section.notes.append(
            "Migrations have no network of their own, so they use the nodes' own addresses, as corosync often does."
            f" Set migration_network_network to {spare}."
        )
    if groups["migration"]["type"] != "secure":
        section.variables["migration_network_type"] = groups["migration"]["type"]
    if groups["replication"]:
        section.variables["migration_network_replication"] = groups["replication"]
    if groups["bwlimit"]:
        section.variables["migration_network_bwlimit"] = {
            key: _int_if_whole(value) for key, value in groups["bwlimit"].items()
        }
    if "insecure" in options.values():
        section.notes.append(
            "insecure sends memory and disks unencrypted. If nobody else can listen to the network, add"
            " migration_network_isolated: true. Otherwise use secure."
        )
    for network in sorted({options[key] for key in NETWORKS if key in options}):
        if any(item.id == COROSYNC.id for item in check_network_on_nodes(network, found.networks).findings):
            section.variables["migration_network_accept"] = [COROSYNC.id]
            fix = f"Use {spare}" if spare else "Keep migration_network_bwlimit below the speed of the link"
            section.notes.append(f"Corosync uses {network} too, and a large migration can disturb it. {fix}.")
    return section


def _sub_options(options: Mapping[str, str], key: str) -> dict[str, str]:
    """Return the options whose names begin with ``key.``, without that prefix."""
    return {name.partition(".")[2]: value for name, value in options.items() if name.startswith(f"{key}.")}


# ---------------------------------------------------------------- replication


def _replication_section(found: FoundCluster) -> Section:
    """Return the section with one replication rule for each group of guests whose jobs are alike."""
    section = Section("Replication")
    members = {node.name for node in found.state.nodes}
    alike: dict[tuple[tuple[str, ...], _JobSettings, tuple[tuple[str, _JobSettings], ...]], list[int]] = {}
    for guest in found.state.guests:
        jobs = sorted(found.jobs_of(guest), key=lambda job: natural_sort_key(job.target))
        for job in (job for job in jobs if job.target not in members):
            section.notes.append(f"Job {job.id} leads to {job.target}, which is gone. It counts as drift.")
        if settings := {job.target: _job_settings(job) for job in jobs if job.target in members}:
            usual = Counter(settings.values()).most_common(1)[0][0]
            nodes = tuple(sorted({found.replica_node(guest), *settings}, key=natural_sort_key))
            others = tuple((target, job_settings) for target, job_settings in settings.items() if job_settings != usual)
            alike.setdefault((nodes, usual, others), []).append(guest.vmid)
    rules = [_replication_rule(*key, vmids) for key, vmids in alike.items()]
    rules.sort(key=lambda rule: (natural_sort_key(rule["name"]), rule["guests"]))
    if rules:
        section.variables["replication_rules"] = list(_with_unique_names(rules))
    _add_ha_of_replicas(section, found, [vmid for vmids in alike.values() for vmid in vmids])
    return section


def _add_ha_of_replicas(section: Section, found: FoundCluster, vmids: Iterable[int]) -> None:
    """Add ``replication_ha`` if the rules are as it would write them, and a note about guests that need it."""
    members = {node.name for node in found.state.nodes}
    judgement = ha_judgement(found, vmids)
    changing = (sid for item in judgement.proposals if not members <= set(item.nodes) for sid in item.added)
    ours = our_rules(found.state.ha_rules)
    if unguarded := [sid for sid in changing if sid not in ours or not _names_only_holders(found, sid, ours[sid])]:
        section.notes.append(
            f"HA may start {format_short_list(unguarded)} on a node without a copy. Add replication_ha: create."
        )
    has_our_rules = any(rule.is_for_replicas for rule in found.state.ha_rules)
    if has_our_rules and not judgement.proposals and not judgement.contradictions:
        section.variables["replication_ha"] = "create"


def _names_only_holders(found: FoundCluster, sid: str, rule: HaRule) -> bool:
    """Return whether a rule is safe, although it has yet to grow by a replica."""
    guest = found.state.guest_of(sid)
    holders = {guest.node, *(job.target for job in found.jobs_of(guest))} if guest is not None else set()
    return rule.strict and rule.nodes.keys() <= holders


def _job_settings(job: ReplicationJob) -> _JobSettings:
    return (
        ("schedule", job.schedule),
        ("rate", _int_if_whole(job.rate or 0)),
        ("comment", job.comment or ""),
        ("enabled", not job.disabled),
        ("skip_freeze", job.skip_freeze),
    )


def _replication_rule(
    nodes: Sequence[str], usual: _JobSettings, others: Sequence[tuple[str, _JobSettings]], vmids: list[int]
) -> dict[str, Any]:
    """Return the inventory rule for guests that have the same replicas and job settings."""
    rule: dict[str, Any] = {
        "name": exported_rule_name(nodes, dict(usual)["schedule"]),
        "guests": vmids,
        "replicas": list(nodes),
    }
    rule |= dict(item for item in usual if item not in _JOB_DEFAULTS.items())
    # Otherwise the role would shift the schedules.
    rule["spread"] = False
    if others:
        rule["per_replica"] = [
            {"node": node, **dict(item for item in settings if item not in usual)} for node, settings in others
        ]
    return rule


def exported_rule_name(nodes: Sequence[str], schedule: str) -> str:
    """Return the name of an exported replication rule, such as ``pve1 and pve2 at */15``."""
    return f"{join_with_and(nodes)} at {schedule}"


def _with_unique_names(rules: Sequence[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the rules, with the first VMID appended to each name that occurs more than once."""
    times = Counter(rule["name"] for rule in rules)
    for rule in rules:
        if times[rule["name"]] > 1:
            yield rule | {"name": f"{rule['name']} ({rule['guests'][0]})"}
        else:
            yield rule


# ---------------------------------------------------------------- placement


def _placement_section(found: FoundCluster) -> Section:
    """Return the section with a placement rule for each HA rule that holds."""
    section = Section(
        "Placement, from the HA rules. Add your own, such as {name: dns, guests: {tags: [dns]}, keep: apart}"
    )
    rules = []
    for ha_rule in found.state.ha_rules:
        rule = _placement_rule_from_ha(found, ha_rule)
        if rule is None or ha_rule.is_for_replicas:
            continue
        if not rule_holds(found, rule):
            section.notes.append(f"The HA rule {ha_rule.id} does not hold at the moment, so it is left out.")
            continue
        row: dict[str, Any] = {"name": rule.name, "guests": sorted(rule.guests), "keep": rule.keep}
        row |= {"nodes": sorted(rule.nodes, key=natural_sort_key), "strict": rule.strict, "ha": True}
        row["priorities"] = dict(rule.priorities)
        rules.append({key: value for key, value in row.items() if value})
    if rules:
        section.variables["pve_placement"] = rules
    return section


def _placement_rule_from_ha(found: FoundCluster, rule: HaRule) -> PlacementRule | None:
    """Convert an HA rule to a placement rule; return None if it has no effect."""
    guests = frozenset(guest.vmid for guest in map(found.state.guest_of, rule.sids) if guest and not guest.template)
    if not rule.active or not guests:
        return None
    if rule.type != "node-affinity":
        return PlacementRule(rule.id, guests, TOGETHER if rule.positive else APART, strict=True)
    nodes = normalize_ha_rule(found.state, rule).nodes
    priorities = {node: number for node, number in nodes.items() if number}
    if not nodes:
        return None
    return PlacementRule(rule.id, guests, nodes=frozenset(nodes), strict=rule.strict, priorities=priorities)
