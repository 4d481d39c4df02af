# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of ``apply`` that only write a file of the cluster: storage definitions and the options of migrations."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from ...model.zfs_storage import Fixed, ZfsDefinition, plan
from ...planning.drift.found import NETWORK, NOT_SET, STORAGES
from ...planning.drift.network import as_wish, differing
from ...planning.drift.storages import definition_item, unwanted
from ..datacenter import cluster_options
from ..storage import zfs_storage
from .disks import emptying
from .run import ApplyRun, ApplyStep, impossible


def definition_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    found = run.seen.found
    for want in run.seen.storages:
        row = found.definitions.get(want.id)
        try:
            change = plan(row, want)
        except Fixed as fixed:
            why = f"Proxmox VE cannot change the {fixed.key} of a storage. Give the wanted storage another ID."
            yield impossible(STORAGES, f"Change the {fixed.key} of {want.id} to {fixed.wanted}", why)
            continue
        if change.creates:
            yield _creation(run, want)
        elif change.changed:
            # The definition may name a node that is gone, which zfs_storage would refuse.
            own = want if "nodes" in (*change.put, *change.delete) else replace(want, nodes=None)
            yield ApplyStep(
                STORAGES, f"Set {want.id} to {definition_item(want, row).wanted}", partial(_define, run, own)
            )


def _creation(run: ApplyRun, want: ZfsDefinition) -> ApplyStep:
    """A second ID of a dataset is only created if the first one can go."""
    found = run.seen.found
    replaced = [name for name in unwanted(found, run.seen.storages) if found.zfs[name].get("pool") == want.pool]
    later = [step for name in replaced for step in emptying(run, name)]
    return ApplyStep(
        STORAGES,
        f"Define {want.id} on {want.pool}",
        partial(_define, run, want),
        needs=frozenset().union(*(step.needs for step in later)),
        why=next((step.why for step in later if step.why), ""),
    )


def _define(run: ApplyRun, want: ZfsDefinition) -> None:
    accept = run.seen.wanted.storage_accept | {"storage-twice"}
    request = zfs_storage.ZfsStorageRequest(want, absent=False, preflight="enforce", accept=accept)
    run.warnings += zfs_storage.run(run.session, request)["warnings"]


def option_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    wanted = run.seen.wanted
    changes = differing(run.seen.found, wanted.options)
    if not changes:
        return
    why = ""
    if "insecure" in changes.values() and not wanted.isolated:
        why = (
            "insecure sends memory and disks unencrypted. Set migration_network_isolated: true if nobody else can"
            " listen to the network."
        )
    request = cluster_options.OptionsRequest(as_wish(changes), accept=wanted.network_accept)
    values = ", ".join(f"{key.replace('.', ' ')}: {value or NOT_SET}" for key, value in changes.items())
    yield ApplyStep(NETWORK, f"Change {values}", partial(cluster_options.run, run.session, request), why=why)
