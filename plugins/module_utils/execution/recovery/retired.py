# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``state=retired``: the node is lost for good, and the cluster goes on without it."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import ApiError, Blocked
from ...common.quantity import format_count, format_short_list
from ...model.records.recovery import recover_node_command, unsaved_copies
from ...planning.loans.loan import held_jobs
from ...planning.recovery.leftovers import references_to_node, two_node_warning
from ..node.ceph import read_ceph_of
from ..replication.job_wait import JobWait
from ..time_limit import TimeLimit
from . import holds
from .context import Recovery
from .finder import DiskFinder
from .ha import give_back_to_ha
from .misplaced import find_misplaced
from .receivers import WaitingReceivers
from .redundancy import restore_redundancy
from .standstill import release_ha
from .starts import Starter, owed_starts, unsettled_starts

REMOVAL_S = 300.0
"""Seconds to wait for the nodes to remove jobs, which they do at a full minute."""


def retire_node(run: Recovery) -> None:
    """Move replica sets to other nodes, and list what still names the node. Its disks are not touched."""
    node, session, result = run.node, run.session, run.result
    member = run.state.node(node) is not None
    if member and node not in run.state.offline and run.state.guests_on(node):
        raise Blocked(f"{node} is online and has guests. Migrate them with pve.mobility.evacuate_node first.")
    run.save()
    receivers = WaitingReceivers(run)
    receivers.end()
    starter = Starter(run)
    misplaced = find_misplaced(run, DiskFinder(run))
    starter.start(
        receivers.safe_to_start(owed_starts(run, run.selected_vmids() - {one.guest.vmid for one in misplaced}))
    )
    starter.finish()
    give_back_to_ha(run)
    for one in misplaced:
        row = result.of(one.guest)
        origin = node if member else one.guest.node
        row.state, row.start = "blocked", one.item.start
        row.problem = f"{one.situation} (see {recover_node_command(origin)})"
    removed = restore_redundancy(run)
    for job in removed:
        holds.change_job(run, job, None)
    if not run.check:
        _await_removals(run)
    jobs = [job for guest in run.state.guests if guest.node != node for job in holds.jobs_of(run, guest)]
    copies = {(job.guest, job.target) for job in jobs}
    run.save(
        held=held_jobs(run.record) & {job.id for job in run.state.replication_jobs if job.removing is None},
        awaited=(),
        unsaved=[copy for copy in unsaved_copies(run.record) if (copy.vmid, copy.node) in copies],
        away=set(run.record.away) & set(unsettled_starts(run)),
        stopped=unsettled_starts(run),
    )
    if removed:
        verb = "Would remove" if run.check else "Removed"
        result.headline = f"{verb} {format_count(len(removed), 'replication job')} to {node}."
    else:
        result.headline = f"No replication job to {node} was removed."
    release_ha(run, is_finished=True)
    run.note_held_jobs()
    kinds = sorted({mapping.kind for mapping in run.state.mappings})
    mappings = {kind: session.retry(partial(session.get, f"/cluster/mapping/{kind}")) for kind in kinds}
    try:
        ceph = read_ceph_of(session, [item.name for item in run.state.nodes if item.online])
    except ApiError as error:
        ceph = None
        result.warnings.append(f"It is unknown whether {node} has Ceph daemons: {error.message}")
    result.leftovers += references_to_node(run.state, node, run.shell.api("/access/acl") or (), mappings, ceph)
    result.leftovers += _leftover_files(run)
    if not member:
        nodes = format_short_list([item.name for item in run.state.nodes])
        result.notes.append(f"{node} is not a member of the cluster ({nodes}).")
    if warning := two_node_warning(run.state, node):
        result.warnings.append(warning)
    if removed:
        result.notes.append(f"If the rules of the role replication name {node}, change them too.")


def _await_removals(run: Recovery) -> None:
    marked = {job.id for job in read.replication_jobs(run.session) if job.removing and job.target == run.node}
    JobWait(run.session, marked, lambda job: not job.removing).finish(TimeLimit(REMOVAL_S), run)
    run.state = replace(run.state, replication_jobs=read.replication_jobs(run.session))


def _leftover_files(run: Recovery) -> Iterator[tuple[str, str]]:
    """Yield the node's SSH key and folder, each with the command that removes it.

    ``pvecm delnode`` leaves them. They are listed unless they are known to be gone.
    """
    node = run.node
    keys = "/etc/pve/priv/authorized_keys"
    folder = f"/etc/pve/nodes/{node}"
    has_key = has_folder = True
    if run.state.node(node) is None:
        listed, found = run.shell.run(run.shell.here, ("cat", keys), ("realpath", "-e", folder))
        has_key = any(line.endswith(f" root@{node}") for line in listed.text.splitlines())
        has_folder = "No such file" not in found.text
    if has_key:
        yield "its SSH key", shlex.join(["sed", "-i", f"/ root@{node}$/d", keys])
    if has_folder and not run.state.guests_on(node):
        yield "its folder", shlex.join(["rm", "-r", folder])
