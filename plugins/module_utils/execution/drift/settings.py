# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that change the definitions of storages and the options of the cluster."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ...api.errors import Conflict
from ...common.propstring import parse_list
from ...common.quantity import join_with_and
from ...model.storage.storages import parse_bwlimits
from ...model.storage.zfs_storage import Fixed, StorageChange, ZfsDefinition, plan_storage_change
from ...planning.drift.found import NETWORK, STORAGES
from ...planning.drift.network import Options, as_wanted_options, differing_options, flat_migration_options
from ...planning.drift.storages import describe_storage_change, unlisted_storages
from ..datacenter import cluster_options
from ..storage import zfs_storage
from .run import REMOVALS, ApplyRun, ApplyStep, impossible_step

_HOLDS_COPIES = "storage-holds-copies"
_CONSENT = frozenset({REMOVALS})


def definition_steps(run: ApplyRun) -> dict[str, ApplyStep]:
    """Return a step for each storage that is created or changed. Nodes are taken out by :func:`narrowing_steps`."""
    steps = {}
    for want in run.seen.storages:
        row = run.seen.found.definitions.get(want.id)
        widened = _with_present_nodes(run, want)
        try:
            change = plan_storage_change(row, widened)
        except Fixed as fixed:
            why = f"Proxmox VE cannot change the {fixed.key} of a storage. Give the wanted storage another ID."
            steps[want.id] = impossible_step(STORAGES, f"Change the {fixed.key} of {want.id} to {fixed.wanted}", why)
            continue
        if change.creates:
            values = ", ".join(f"{key} {value}" for key, value in sorted(change.put.items()))
            steps[want.id] = _definition_step(run, f"Define {want.id} on {want.pool} ({values})", want, change)
        elif change.changed:
            # The definition may name a node that is gone, which zfs_storage would refuse.
            to_write = widened if "nodes" in (*change.put, *change.delete) else replace(widened, nodes=None)
            what = f"Change {want.id}: {describe_storage_change(change)}"
            steps[want.id] = _definition_step(run, what, to_write, change)
    return steps


def _nodes_taken_out(run: ApplyRun, want: ZfsDefinition) -> list[str]:
    """Return the nodes that have the storage now, and are not in its wanted definition."""
    row = run.seen.found.zfs.get(want.id)
    if row is None or not want.nodes or row.get("pool") != want.pool:
        return []
    members = [node.name for node in run.seen.found.state.nodes]
    present = parse_list(row.get("nodes")) or members
    return [name for name in members if name in present and name not in want.nodes]


def _with_present_nodes(run: ApplyRun, want: ZfsDefinition) -> ZfsDefinition:
    """Return the wanted definition, changed so that no node loses the storage yet."""
    taken_out = _nodes_taken_out(run, want)
    if not taken_out:
        return want
    present = parse_list(run.seen.found.zfs[want.id].get("nodes"))
    if not present or set(want.nodes or ()) <= set(present):
        return replace(want, nodes=None)
    return replace(want, nodes=tuple(sorted({*(want.nodes or ()), *taken_out})))


def narrowing_steps(
    run: ApplyRun, defined: Mapping[str, ApplyStep], by_node: Mapping[str, Sequence[ApplyStep]]
) -> Iterator[ApplyStep]:
    """Yield the steps that take nodes out of the definitions of storages.

    They come last: a node only deletes the replicas on storages that it has.

    :param by_node: the steps that remove a replica from each node.
    """
    for want in run.seen.storages:
        nodes = _nodes_taken_out(run, want)
        if not nodes:
            continue
        narrow = ZfsDefinition(want.id, nodes=want.nodes)
        change = plan_storage_change(run.seen.found.zfs[want.id], narrow)
        step = _definition_step(run, f"Take {join_with_and(nodes)} out of the storage {want.id}", narrow, change)
        earlier = [defined[want.id]] if want.id in defined else []
        yield step.depend_on([*earlier, *(removal for node in nodes for removal in by_node.get(node, ()))])


def _definition_step(run: ApplyRun, what: str, want: ZfsDefinition, change: StorageChange) -> ApplyStep:
    """Return the checked step that writes the definition of a storage."""
    accept = run.seen.wanted.storage_accept | {"storage-twice"}
    request = zfs_storage.ZfsStorageRequest(want, absent=False, preflight="enforce", accept=accept)
    facts = ("define storage", change.id, change.before, change.after)
    step = ApplyStep(STORAGES, what, lambda: _define(run, step, request, change), facts=facts)
    if _lifts_limit(change):
        step.needs = _CONSENT
    result = run.rehearse(step, partial(zfs_storage.run, run.session, request, check=True))
    if result is not None:
        step.warnings += result["warnings"]
        if _holds_copies(result):
            step.needs = _CONSENT
    return step


def _lifts_limit(change: StorageChange) -> bool:
    """Return whether the change removes a bandwidth limit."""
    before, after = (parse_bwlimits((values or {}).get("bwlimit")) for values in (change.before, change.after))
    return any(value and not after.get(name) for name, value in before.items())


def _holds_copies(result: Mapping[str, Any]) -> bool:
    """Return whether ``zfs_storage`` has found replicas on a node that would lose the storage."""
    return any(item["id"] == _HOLDS_COPIES for item in result["findings"])


def _define(
    run: ApplyRun, step: ApplyStep, request: zfs_storage.ZfsStorageRequest, change: StorageChange
) -> Mapping[str, Any]:
    """Write a storage definition, unless that would now cut off replicas without consent."""
    if _holds_copies(zfs_storage.run(run.session, request, check=True)) and REMOVALS not in step.needs:
        raise Conflict(f"A node that would lose {change.id} has got a replica since the plan was made. Run this again.")
    return zfs_storage.run(run.session, request)


def unnamed_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    """Yield, with ``pve_exact``, an impossible step for each storage that the file leaves out.

    The file may be older than such a storage, so it is never touched.
    """
    seen = run.seen
    if not seen.wanted.exact:
        return
    for name in unlisted_storages(seen.found, seen.storages, seen.leaving):
        why = (
            f"The file does not name {name}, so it stays as it is. Add it with pve.mobility.export and update=true. To"
            f" remove it, write {name}: {{state: absent, move_to: STORAGE}}."
        )
        yield impossible_step(STORAGES, f"Make the file and the storage {name} agree", why)


def option_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    """Yield the steps that set and unset options of the cluster.

    Unsetting a network or a limit is a step of its own, because it needs consent.
    """
    changes = differing_options(run.seen.found, run.seen.wanted.options)
    lifted = {key: value for key, value in changes.items() if value in (None, "0")}
    others = {key: value for key, value in changes.items() if key not in lifted}
    if others:
        values = ", ".join(f"{key.replace('.', ' ')} to {value}" for key, value in others.items())
        yield _option_step(run, f"Set {values}", others)
    if lifted:
        current = flat_migration_options(run.seen.found.options)
        values = ", ".join(f"{key.replace('.', ' ')} (was {current[key]})" for key in lifted)
        step = _option_step(run, f"Unset {values}", lifted)
        step.needs = _CONSENT
        yield step


def _option_step(run: ApplyRun, what: str, changes: Options) -> ApplyStep:
    wanted = run.seen.wanted
    request = cluster_options.OptionsRequest(as_wanted_options(changes), accept=wanted.network_accept)
    write = partial(cluster_options.run, run.session, request)
    before = flat_migration_options(run.seen.found.options)
    step = ApplyStep(NETWORK, what, write, facts=("set options", {key: before.get(key) for key in changes}, changes))
    if "insecure" in changes.values() and not wanted.isolated:
        step.why = (
            "insecure sends memory and disks unencrypted. Set migration_network_isolated: true if nobody else can"
            " listen to the network."
        )
    elif result := run.rehearse(step, partial(write, check=True)):
        step.warnings += result.get("warnings", ())
    return step
