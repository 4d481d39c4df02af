# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set options in datacenter.cfg.

Requests: the choice of the API host, and 1 if nothing has to change. The file has no digest, so it is read just before
the write, and again after it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from ...api.errors import Conflict, MaybeSent, Unsupported
from ...api.read import datacenter_options
from ...api.session import Session
from ...checks.finding import Finding, warn
from ...checks.judge import move_kinds
from ...checks.migration_network import INSECURE, block_if_unsure, check_kernel_was_asked, check_network_on_nodes
from ...common.propstring import natural_sort_key, parse_bool
from ...common.quantity import join_with_and, singular_or_plural
from ...model.cluster import datacenter
from ...model.cluster.datacenter import DatacenterChange, WantedOptions, parse_wanted_options
from ...model.software.release import DATACENTER, Version, format_version
from ...planning.loans.loan import BALANCER_KEYS
from ..changes import file_diff, refuse_blocking, warnings_of
from ..common_options import parse_accept
from ..guest.kept_data import guests_with_kept_data
from ..rights import read_rights, require_privileges
from ..snapshot.networks import Care
from .network_info import node_networks, with_address_evidence
from .newest_node import (
    UNPROVEN,
    NewestHost,
    advice_to_reach,
    newest_host,
    refuse_if_keys_would_be_lost,
    refuse_without_quorum,
)

FORGOTTEN = "options-forgotten"
"""The ID of the finding that older nodes will drop what is written."""
OLDEST_WRITER = (9, 0)


@dataclass(frozen=True, slots=True)
class OptionsRequest:
    """The options of ``cluster_options``.

    :ivar preflight: ``enforce``, ``warn`` or ``skip``.
    :ivar accept: findings that do not stop the change; None if the user cannot accept any.
    """

    wish: WantedOptions
    preflight: str = "enforce"
    accept: frozenset[str] | None = frozenset()


def from_options(options: Mapping[str, Any]) -> OptionsRequest:
    """Validate the options of ``cluster_options``, and return them as a request.

    :raises Invalid: an option is not valid.
    """
    wanted = parse_wanted_options(options, options.get("absent") or ())
    return OptionsRequest(
        wanted, options.get("preflight") or "enforce", parse_accept(options, [*move_kinds(), FORGOTTEN, UNPROVEN])
    )


def run(session: Session, request: OptionsRequest, check: bool = False) -> dict[str, Any]:
    """Bring datacenter.cfg to the wanted state, and return the module's result.

    :raises MobilityError: datacenter.cfg cannot be changed as wanted, or must not be.
    """
    host = newest_host(session)
    answer = datacenter_options(host.session)
    change = datacenter.plan_datacenter_change(answer, request.wish)
    wish, warnings = _sparing_kept_data(host.session, request.wish, change)
    if warnings:
        change = datacenter.plan_datacenter_change(answer, wish)
    if not change.changed:
        _refuse_what_the_host_cannot_see(host, request)
        return _result(change, host, ()) | {"warnings": warnings}
    _refuse_what_is_too_new(host, request.wish)
    refuse_without_quorum(host.session)
    require_privileges(read_rights(host.session), ["cluster_options"], "to write datacenter.cfg")
    versions = refuse_if_keys_would_be_lost(host, DATACENTER, request.accept)
    findings = check_network_change(host.session, change) if request.preflight != "skip" else []
    refuse_blocking("datacenter.cfg cannot be changed", findings, request.accept or frozenset(), request.preflight)
    findings += _old_node_findings(request.wish, versions)
    if not check:
        answer = _write(host, answer, change)
        change = DatacenterChange(change.before, datacenter.current_options(answer))
    return _result(change, host, findings) | {"warnings": [*warnings, *warnings_of(findings)]}


def _sparing_kept_data(
    session: Session, wish: WantedOptions, change: DatacenterChange
) -> tuple[WantedOptions, list[str]]:
    """Return the wish with HA's balancer off while a recovery keeps data that it would overwrite, and a warning."""
    before, after = change.before.get("crs", {}), change.after.get("crs", {})
    keys = [key for key in BALANCER_KEYS if parse_bool(after.get(key)) and not parse_bool(before.get(key))]
    kept = guests_with_kept_data(session) if keys else []
    if not kept:
        return wish, []
    guest, node = kept[0]
    crs = {**wish.values["crs"], **dict.fromkeys(keys, "0")}
    warning = (
        f"{join_with_and(keys)} {singular_or_plural(keys, 'stays', 'stay')} off, because HA could migrate"
        f" {guest.label} to {node}, over the data that its recovery keeps. Run this again when that recovery has ended."
    )
    return replace(wish, values={**wish.values, "crs": crs}), [warning]


def check_network_change(session: Session, change: DatacenterChange) -> list[Finding]:
    """Return findings about the networks that the change sets, and about newly insecure transfers.

    Each kind and node is reported once.
    """
    networks = sorted({network for key in datacenter.NETWORKED if (network := change.network(key))})
    findings: list[Finding] = []
    if networks:
        require_privileges(read_rights(session), ["cluster_options.network"], "to check the network on every node")
        nodes = with_address_evidence(session, node_networks(session), networks, Care.ASK_KERNEL)
        for network in networks:
            findings += map(block_if_unsure, check_network_on_nodes(network, nodes).findings)
        findings += check_kernel_was_asked(nodes)
    for key in datacenter.NETWORKED:
        new = change.after.get(key, {})
        if new.get("type") == "insecure" and change.before.get(key, {}).get("type") != "insecure":
            findings.append(
                INSECURE.found(
                    f"{key} will send memory and disks unencrypted",
                    "use it only in a network that no one else can listen to",
                    key=key,
                    network=new.get("network"),
                )
            )
    return findings


def _old_node_findings(wanted: WantedOptions, versions: Mapping[str, Version]) -> list[Finding]:
    """Return a warning about nodes that are too old for a setting, and will drop it when they write."""
    needed, what = wanted.needs()
    names = sorted((name for name, version in versions.items() if version < needed), key=natural_sort_key)
    if not names:
        return []
    writes = singular_or_plural(names, "it writes", "they write")
    message = f"{', '.join(names)} cannot read {what} and will erase it the next time {writes} datacenter.cfg"
    remedy = "upgrade the nodes soon, and do not change datacenter.cfg through them"
    return [warn(FORGOTTEN, message, remedy, nodes=names, key=what, since=format_version(needed))]


def _refuse_what_is_too_new(host: NewestHost, wanted: WantedOptions) -> None:
    """Refuse a change that the newest API host cannot make yet."""
    release, what = wanted.needs()
    if host.version < release:
        raise Unsupported(
            f"{what} needs Proxmox VE {format_version(release)}, and the newest API host, {host.session.host}, runs"
            f" {format_version(host.version)}. {advice_to_reach(host, release)}, or omit the option.",
            release=format_version(host.release),
        )
    if host.release < OLDEST_WRITER:
        raise Unsupported(
            f"A change of datacenter.cfg needs Proxmox VE 9.0 or newer, and {host.session.host} runs"
            f" {format_version(host.release)}. {advice_to_reach(host, OLDEST_WRITER)}, or make the change in the web"
            " interface, under Datacenter > Options.",
            release=format_version(host.release),
        )


def _refuse_what_the_host_cannot_see(host: NewestHost, request: OptionsRequest) -> None:
    """Refuse to report a key as absent if only newer nodes than the API host could see it.

    Through an older host a key that is there looks absent, so "nothing to do" would be a guess.
    """
    absent = [datacenter.PROPERTIES[entry.partition(".")[0]] for entry in request.wish.absent]
    if any(host.version < max(item.since, item.whole) for item in absent):
        refuse_if_keys_would_be_lost(host, DATACENTER, request.accept)


def _write(host: NewestHost, before: Mapping[str, Any], change: DatacenterChange) -> dict[str, Any]:
    """Write the change, and return what the file contains afterwards.

    :raises Conflict: the file differs from what was written, because somebody else wrote too.
    """
    params: dict[str, Any] = dict(change.put)
    if change.delete:
        params["delete"] = ",".join(change.delete)
    lost: MaybeSent | None = None
    try:
        host.session.put("/cluster/options", params)
    except MaybeSent as unanswered:
        lost = unanswered
    after = datacenter_options(host.session)
    found = datacenter.current_options(after)
    different = sorted(
        key
        for key in {*found, *change.after}
        if not datacenter.same_values(found.get(key, {}), change.after.get(key, {}))
    )
    if different and lost is not None:
        raise lost
    gone = sorted(set(before) - set(after) - set(change.delete))
    if different or gone:
        raise Conflict(
            f"datacenter.cfg was written, but {', '.join(sorted({*different, *gone}))} differs, because another user"
            f" changed the file at the same time. Check the file and run this again.",
            keys=sorted({*different, *gone}),
        )
    return after


def _result(change: DatacenterChange, host: NewestHost, findings: Iterable[Finding]) -> dict[str, Any]:
    before, after = datacenter.format_options(change.before), datacenter.format_options(change.after)
    return {
        "changed": before != after,
        "options": {
            key: values[datacenter.SCALAR] if datacenter.SCALAR in values else dict(values)
            for key, values in sorted(change.after.items())
        },
        "updated": sorted(change.put),
        "removed": change.delete,
        "findings": [item.as_dict() for item in findings],
        "through": {"host": host.session.host, "release": format_version(host.release)},
        "diff": file_diff(DATACENTER.name, before, after),
    }
