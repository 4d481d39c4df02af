# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a task has ended: finds out from both clusters where the guest is, and completes or undoes the move."""

from __future__ import annotations

import shlex
from dataclasses import dataclass, replace
from functools import partial

from ...api import read, tasks
from ...api.errors import ApiError, Lost, MaybeSent, MobilityError, TaskFailed
from ...common.ignoring import ignoring
from ...common.propstring import parse_list
from ...model.cluster.resources import Guest
from ...model.guests.backup import BackupJob
from ...model.moves.remote import GuestCopy, Transfer
from ...model.storage.storages import accepted_disk_content
from ...planning.placement.options import Options
from ...work.owner import NotOwner
from ...work.steps import ClusterSteps, Steps
from ..power.start import start_guest
from . import belongings, deletion
from .attempt import Attempt, Reception, read_reception
from .result import TransferResult
from .side import Side


@dataclass(slots=True, kw_only=True)
class Settlement:
    """Find out where a guest is after its migration task, and complete or undo the move.

    :ivar old: the guest in the source cluster, if it is there.
    :ivar new: the guest in the target cluster, if it is there.
    :ivar stub: the guest that has the wanted VMID in the target, if it is still empty and locked for its creation.
    :ivar received: the target's task; only read if the move went wrong.
    :ivar owed: whether the move has to stay in the record.
    :ivar backup_jobs: the backup jobs of the source cluster, as this run found them.
    """

    source: Side
    target: Side
    transfer: Transfer
    result: TransferResult
    delete: bool
    backup_jobs: tuple[BackupJob, ...] = ()
    accept: frozenset[str] = frozenset()
    attempt: Attempt | None = None
    old: GuestCopy | None = None
    new: GuestCopy | None = None
    stub: GuestCopy | None = None
    received: Reception | None = None
    owed: bool = True

    def run(self) -> Steps:
        """Complete the move if the target has the current disks, and undo it if the source has."""
        yield from self.observe()
        if self.result.current_disks == "target" and self.new is not None:
            yield from self._complete(self.new)
        elif self.result.current_disks == "source" and self.old is not None:
            yield from self._undo(self.old)

    def observe(self) -> Steps:
        """Read both copies, and set ``runs_on`` and ``current_disks`` of the result. Changes no cluster."""
        transfer, attempt, result = self.transfer, self.attempt, self.result
        # A task that has ended well is proof enough when its log has been removed.
        switched = attempt is not None and (attempt.switched or (attempt.good and not attempt.log.lines))
        target_unread = False
        found = yield from self.source.ask(self.source.find, transfer.origin)
        old = self.old = found if found is not None and found.belongs_to(transfer) else None
        try:
            found = yield from self.target.ask(self.target.find, transfer.arrival)
            self.new = found if found is not None and found.belongs_to(transfer) else None
            self.stub = found if found is not None and found.guest.lock == "create" else None
            if attempt is not None and (not attempt.good or (self.new is not None and self.new.guest.lock)):
                self.received = yield from self.target.ask(read_reception, self.target.session, attempt.tunnel)
            if self.received is not None and not switched:
                switched = yield from self.target.ask(self.received.took_over, self.target.session)
        except (ApiError, Lost) as error:
            target_unread = True
            self.new = self.stub = None
            self.received = None
            result.problems.append(f"Cluster {self.target.name} could not be read: {error.message}")
        new = self.new
        runs_on_source = old is not None and old.guest.status == "running"
        runs_on_target = new is not None and new.guest.status == "running"
        if runs_on_source and runs_on_target:
            result.runs_on = "both"
        elif runs_on_source:
            result.runs_on = "source"
        elif runs_on_target:
            result.runs_on = "target"
        else:
            result.runs_on = "unknown" if target_unread else "nowhere"
        source_unlocked = old is not None and old.guest.lock != "migrate"
        target_unlocked = new is not None and new.guest.lock not in ("create", "migrate")
        untouched = self.received is not None and not self.received.started and not self.received.later
        target_used = runs_on_target or (target_unlocked and (switched or not untouched))
        if source_unlocked and not target_used and (not switched or (new is None and not target_unread)):
            result.current_disks = "source"
        elif (
            new is not None
            and (switched or (target_used and self._is_settled_long_ago()))
            and not source_unlocked
            and not runs_on_source
        ):
            result.current_disks = "target"
        elif old is not None and self.received is not None and not switched and not target_used:
            result.current_disks = "source"
        elif not target_unread and old is not None and new is None and switched:
            result.problems.append(
                f"It was handed over to a node called {transfer.target}, but is not in cluster {self.target.name}."
                " Check target_cluster. Unlock the source only if the guest exists in no other cluster."
            )
        elif not target_unread and new is not None and not switched:
            result.problems.append(
                f"In cluster {self.source.name} it is {_describe_copy(old)}, in cluster {self.target.name}"
                f" {_describe_copy(new)}. No task has handed it over, so the disks in the target may be incomplete."
                " Remove the copy there and run this again. If you know that it is complete, give the migration up with"
                " state=abandoned."
            )
        elif not target_unread:
            although = ", although it was handed over" if switched else ""
            result.problems.append(
                f"In cluster {self.source.name} it is {_describe_copy(old)}, in cluster {self.target.name}"
                f" {_describe_copy(new)}{although}. Find out which copy is current, remove the other one, unlock the"
                " current one, and run this again."
            )

    def _is_settled_long_ago(self) -> bool:
        """Whether the guest is a kept source whose task is forgotten. Then nothing is started, stopped or deleted."""
        forgotten = self.attempt is None or self.attempt.tunnel is None
        return forgotten and not self.transfer.status and self.old is not None and not self.old.guest.running

    def _run_or_suggest(self, side: Side, node: str, command: str, purpose: str) -> bool:
        """Run a command as root on the node, or list it for the user. Return whether it ran."""
        if side.host_of is not None and not side.shell_problem(node):
            try:
                side.write(side.host_of(side.session, node).shell, side.session, node, command)
            except NotOwner:
                raise
            except MobilityError as error:
                is_gone = "could not find any snapshots" in error.message or "dataset does not exist" in error.message
                if command.startswith("zfs destroy") and is_gone:
                    return True
                self.result.problems.append(error.message)
            else:
                return True
        self.result.commands.append({"cluster": side.name, "node": node, "command": command, "purpose": purpose})
        return False

    def _unlock_and_start(self, side: Side, guest: Guest, ours: bool = True) -> Steps:
        """Unlock the current copy, and start or resume it if it ran before. Return whether it is as it was."""
        wanted = self.transfer.status
        if guest.lock == "migrate":
            unlocked = ours and self._run_or_suggest(side, guest.node, f"{guest.tool} unlock {guest.vmid}", "unlock it")
            if not unlocked:
                self.result.problems.append(f"It is still locked on {guest.node}.")
                return False
        if wanted != "running" or guest.status == "running":
            return True
        action = "resume" if guest.running else "start"
        try:
            ask = partial(side.write, side.session.post, f"{guest.path}/status/{action}")
            yield from start_guest(ClusterSteps(side.session), guest.path, ask=ask)
        except (ApiError, MaybeSent, TaskFailed) as error:
            self.result.problems.append(f"It did not {action} on {guest.node}: {error.message}")
            return False
        if action == "start" and guest.type == "qemu":
            self.result.notes.append("It had stopped during the migration, and was started again.")
        self.result.runs_on = self.result.current_disks
        return True

    def _complete(self, new: GuestCopy) -> Steps:
        """Start the guest in the target, rebuild its HA and jobs there, and delete or retire the source."""
        result, old, guest = self.result, self.old, new.guest
        result.target = guest.node
        if old is not None and old.guest.running:
            # The source is frozen since the switch, and must never be resumed.
            stop = f"qm stop {old.guest.vmid} --skiplock 1"
            if self._run_or_suggest(self.source, old.guest.node, stop, "end the frozen process of the source"):
                old = replace(old, guest=replace(old.guest, status="stopped"))
        if old is not None:
            why = yield from self._why_copy_may_be_replaced(old, new)
            if why:
                result.current_disks = "unknown"
                result.problems.append(
                    f"It was not started, because {why}. Check it, start it yourself, and run this again."
                )
                return
        lock_is_ours = self.received is not None and not self.received.later
        healthy = yield from self._unlock_and_start(self.target, guest, lock_is_ours)
        if not healthy:
            if old is not None and not result.commands:
                yield from self._return_to_source(old, guest)
            return
        result.rebuilt, failed = yield from belongings.attach(
            self.target, guest, self.transfer.gets, self.source, result.notes
        )
        result.not_rebuilt = list(self.transfer.omitted)
        result.problems += [f"Setting up {name} failed: {why}." for name, why in failed.items()]
        result.state = "moved"
        result.source_copy = "deleted" if old is None else "kept"
        self.owed = bool(failed)
        if old is not None and self.delete and not failed:
            yield from self._delete_source(old)
        if old is not None and result.source_copy == "kept":
            _done, stuck = yield from belongings.retire(self.source, old.guest, self.transfer.had, result.notes)
            result.notes += [f"The locked source is still in {name}: {why}." for name, why in stuck.items()]

    def _why_copy_may_be_replaced(self, old: GuestCopy, new: GuestCopy) -> Steps:
        """Return why a copy that would have to be started is perhaps not that of the move; empty if it is."""
        if self.attempt is None or self.transfer.status != "running" or new.guest.status == "running":
            return ""
        return (yield from self.target.ask(deletion.why_target_may_be_replaced, self.target, old, new, self.attempt))

    def _return_to_source(self, old: GuestCopy, arrival: Guest) -> Steps:
        """Remove a copy that does not start and return to the source, if no data can be lost; else say how."""
        source, target, result = self.source, self.target, self.result
        new = yield from target.ask(target.read_copy, arrival)
        if new.guest.status == "running" or new.guest.lock:
            return
        shells = not (source.shell_problem(old.guest.node) or target.shell_problem(arrival.node))
        if not shells or not (yield from self.never_ran(new)):
            unlock = f"{'qm' if arrival.type == 'qemu' else 'pct'} unlock {old.guest.vmid}"
            result.notes.append(
                "Fix the cause and run this again. Or return to the source, and lose whatever it wrote on the target:"
                f" run `{new.removal()}` on {arrival.node} of {target.name}, then `{unlock}` on {old.guest.node} of"
                f" {source.name}, then this with state=abandoned."
            )
            return
        self._run_or_suggest(target, arrival.node, new.removal(), "remove the copy that does not start")
        if (yield from target.ask(target.find, arrival)) is None:
            self.new, result.current_disks = None, "source"
            result.notes.append("Its copy in the target had never run, and was removed.")
            yield from self._undo(old)

    def never_ran(self, new: GuestCopy) -> Steps:
        """Return whether the copy in the target is known never to have run.

        That is only known of a container whose move has just ended. Later, somebody may have worked on its disks.
        """
        attempt = self.attempt
        if new.guest.type != "lxc" or self.result.task is None or attempt is None or not attempt.start_refused:
            return False
        received = yield from self.target.ask(read_reception, self.target.session, attempt.tunnel)
        return received is not None and not received.later and not received.started

    def may_delete(self, old: GuestCopy) -> Steps:
        """Return whether it is proven that the source is no longer needed. Otherwise the result says why not."""
        why = yield from self.source.ask(
            deletion.reason_to_keep_source, self.source, self.target, self.transfer, self.attempt
        )
        if why:
            self.result.problems.append(
                f"The source is not deleted, because {why}. Only if you have checked that the target has all its data,"
                f" run this as root on {old.guest.node} of {self.source.name}: {old.removal()} --purge 1"
            )
            return False
        findings = yield from self.source.ask(deletion.judge_source_snapshots, self.source, old, self.transfer)
        blocking = Options(self.accept).blocking(findings)
        self.result.problems += [f"The source is not deleted: {item.with_remedy}." for item in blocking]
        self.result.notes += dict.fromkeys(f"Warning: {item.message}." for item in findings if item not in blocking)
        return not blocking

    def _delete_source(self, old: GuestCopy) -> Steps:
        """Delete the source if it is unprotected and proven unneeded, and end its backup exclusions."""
        guest, result = old.guest, self.result
        if old.config.protection or not (yield from self.may_delete(old)):
            return
        self._run_or_suggest(self.source, guest.node, f"{old.removal()} --purge 1", "delete the source")
        left = yield from self.source.ask(self.source.find, guest)
        if left is None:
            result.source_copy = "deleted"
            _done, stuck = yield from belongings.forget(self.source, guest, self.backup_jobs)
            result.problems += [f"ID {guest.vmid} is still excluded from {name}: {why}." for name, why in stuck.items()]
        elif guest.type == "lxc" and not left.guest.lock:
            lock = f"pct set {guest.vmid} --lock migrate"
            self._run_or_suggest(self.source, guest.node, lock, "keep the source from starting")

    def _undo(self, old: GuestCopy) -> Steps:
        """Restore the guest on the source with its HA and replication, and remove its remains in the target."""
        result, guest = self.result, old.guest
        result.state, result.source = "stayed", guest.node
        # Without a task, nothing has touched the guest, and a stop was somebody's wish.
        healthy = self.attempt is None or (yield from self._unlock_and_start(self.source, guest))
        if healthy or guest.status == "running":
            had = replace(self.transfer.had, pool=None, backups=())
            result.restored, failed = yield from belongings.attach(self.source, guest, had, self.source, result.notes)
            result.problems += [f"Restoring {name} failed: {why}." for name, why in failed.items()]
            self.owed = bool(failed) or not healthy
        if self.attempt is not None and self.received is not None and not self.received.later:
            yield from self._remove_remains(self.attempt, self.received)

    def _remove_remains(self, attempt: Attempt, received: Reception) -> Steps:
        """Remove the locked guest that the tunnel of this attempt created, and the volumes that its log names."""
        target, node, remains = self.target, received.upid.node, self.new or self.stub
        if remains is None or remains.guest.node != node or attempt.switched:
            return
        if attempt.snapshot:
            command = f"zfs destroy {shlex.quote(attempt.snapshot)}"
            self._run_or_suggest(self.source, attempt.log.upid.node, command, "remove the snapshot of the broken copy")
        if received.running:
            with ignoring(ApiError):
                target.write(tasks.cancel, target.session, received.upid)
            yield 6.0
        now = yield from target.ask(target.find, remains.guest)
        if now is None:
            return
        if now.guest.lock not in ("create", "migrate") or now.config.digest != remains.config.digest:
            self.result.problems.append(
                f"Somebody has unlocked or changed the incomplete copy on {node} of {target.name}, so it was not"
                f" removed. Never start it. To remove it, run `{now.removal()}` there."
            )
            return
        steps = []
        rows = yield from target.ask(target.session.get, f"/nodes/{node}/storage")
        storages = [
            row["storage"]
            for row in rows
            if row.get("active") and accepted_disk_content(parse_list(row.get("content")))
        ]
        # Both clusters may use the same shared storage, which then lists the disks of the source too.
        shared = {row["storage"] for row in rows if row.get("shared")}
        own = {disk.volid.partition(":")[2] for disk in self.old.volumes} if self.old is not None else set()
        # Once the configuration has arrived, it names all volumes.
        for storage in storages if self.new is None else ():
            for volume in (yield from target.ask(read.volumes, target.session, node, storage, remains.guest.vmid)):
                if volume.volid in attempt.volumes:
                    steps.append(f"pvesm free {shlex.quote(volume.volid)}")
                elif volume.content != "backup" and not (storage in shared and volume.volid.partition(":")[2] in own):
                    self.result.notes.append(f"{volume.volid} on {node} may be a partial copy, and was not removed.")
        if not self._run_or_suggest(
            target, node, " && ".join([*steps, remains.removal()]), "remove the incomplete copy"
        ):
            self.result.problems.append(f"An incomplete, locked copy remains on {node}.")


def _describe_copy(copy: GuestCopy | None) -> str:
    """Return a phrase with a copy's status, lock and node, or ``missing``."""
    if copy is None:
        return "missing"
    lock = "locked" if copy.guest.lock else "unlocked"
    return f"{copy.guest.status} and {lock} on {copy.guest.node}"
