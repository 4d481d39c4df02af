# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The import of one VM: create it, copy one disk after the other, start it, wait until it proves that it boots.

The VM comes first, and its notes say what it is made from. So whatever interrupts an import, the next run finds the VM
and continues with what is missing. Each step is decided by a look at the VM.

Runs of the same import share that VM. Each takes the next free ID before it looks for the VM of another run, so it
either sees that VM or competes for the same ID. Each change names the digest of the configuration that it is based on.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...api.errors import ApiError, Conflict, Locked, MaybeSent, MobilityError, NotFound, TaskFailed
from ...api.progress import Progress
from ...api.task_list import (
    guest_history,
    newest_tasks,
)
from ...checks.imports import RESTART, SPLIT
from ...common.ignoring import ignoring, log_ignored
from ...common.quantity import format_count
from ...model.guests.foreign_vm import ForeignVm, ImportNote, NewDisk, NewVm, parse_import_note
from ...planning.imports import changed_settings, describe_import_result, likely_boot_problem
from ...work.engine import OUTAGE
from ...work.owner import require_controller
from ...work.record import Lease
from ...work.report import Report, Row
from ...work.steps import ClusterSteps, Steps
from ..guest.boot import Boot
from ..node.cordon import require_in_service, require_uncordoned
from ..power.reading import POLL
from ..power.start import start_and_watch
from .existing import ImportedVms, copied_disks, may_be_used, why_disks_may_be_outdated
from .live_lock import acquire_lock, remove_stale_lock
from .prepare import ImportPlan
from .sources import SourceCatalog

TRIES = 3
"""How often a request without an answer is sent again, once it is clear that it had no effect."""
_TASKS = ("qmcreate", "qmconfig", "qmstart", "qmdestroy")
_OVERTAKEN = re.compile(r"checksum mis+match|modified configuration|can't lock file '[^']*lock-\d+|already running")
"""How Proxmox VE refuses a change because another run has made one, or is making one."""
_OVERTAKEN_TRIES = 10
_SEVERAL_FILES = re.compile(r"multiple children or extents|backing file not allowed|'data-file' references")
_STATES = {"boots": "boots", "imported": "imported, not proven to boot", "failed": "not imported"}
_COLOURS = {"boots": "green", "imported": "yellow", "failed": "red"}


@dataclass(slots=True, kw_only=True)
class VmImport:
    """The import of one VM, from its creation to the proof that it boots.

    :ivar row: the VM's row in the result.
    :ivar copying: whether the import still needs the link to the old host.
    :ivar known: whether the import has a result.
    :ivar error: the error with which the import has failed, if any.
    :ivar brief: whether only the state is printed at the end, because the result is shown later, with those of the
        others.
    """

    cluster: ClusterSteps
    plan: ImportPlan
    row: dict[str, Any]
    report: Report
    imported: ImportedVms
    brief: bool = False
    copying: bool = True
    known: bool = False
    changed: bool = False
    error: MobilityError | None = None
    progress: Progress = field(default_factory=Progress)
    disk: NewDisk | None = None
    copied: int = 0

    @property
    def path(self) -> str:
        return f"/nodes/{self.plan.node}/qemu/{self.row['vmid']}"

    def steps(self) -> Steps:
        """Copy the VM if needed and boot it, and turn an error into its result."""
        try:
            if self.plan.vm is not None and self.plan.original is not None:
                self.changed = True
                yield from self._copy(self.plan.vm, self.plan.original)
            self.copying = False
            yield from self._boot()
        except MobilityError as error:
            self.copying, self.error = False, error
            self.end("failed" if self.row["state"] == "planned" else self.row["state"], error.message)

    def end(self, state: str, problem: str | None = None, **facts: Any) -> None:
        """Set and print the result of the import."""
        self.row |= {"state": state, "problem": problem, **facts}
        self.known = True
        text = _STATES[state] if self.brief else describe_import_result(self.row)
        self.report.say(f"  {self.row['vmid'] or ''} {self.row['name']}  {text}", _COLOURS[state])

    @property
    def sent(self) -> int:
        """Return how much of its disks has been copied, in bytes."""
        return self.copied + min(self.progress.done, self.disk.source.size) if self.disk is not None else self.copied

    def rows(self) -> Iterator[Row]:
        """Yield a row of progress while the VM is being copied or is booting."""
        if self.known or not self.row["vmid"]:
            return
        row = {"vmid": self.row["vmid"], "name": self.row["name"], "state": "running", "kind": "import"}
        if self.disk is None:
            if not self.copying:
                yield row | {"doing": f"booting on {self.plan.node}"}
            return
        source = self.plan.source.partition(":")[0]
        yield row | {
            "disk": self.disk.key,
            "source": source,
            "target": self.disk.storage,
            "progress": self.progress.values(),
        }

    # ------------------------------------------------------------ copying

    def _copy(self, vm: NewVm, source: ForeignVm) -> Steps:
        """Create the VM and copy its missing disks, until its notes say that it is complete."""
        tries, until = 0, self.cluster.session.clock.monotonic() + OUTAGE
        overtaken, trusted = 0, RESTART.id in self.plan.request.accept
        while True:
            config = yield from self._config()
            if config is None:
                yield from self._create(vm, source)
                until = self.cluster.session.clock.monotonic() + OUTAGE
                continue
            if config.get("lock") == "create" and self.cluster.session.clock.monotonic() < until:
                # Its notes are written last.
                yield POLL
                continue
            note = parse_import_note(str(config.get("description") or ""), self.row["vmid"])
            if note is not None and note.source != self.plan.source and not self.plan.request.vmid:
                # The VM was removed, and another import got its ID.
                self.row["vmid"] = None
                continue
            if note is None or note.source != self.plan.source:
                raise Conflict(f"Another user has created {self.row['vmid']} at the same time. Run this again.")
            if note.vmid is None:
                self.row |= {"state": "imported"}
                return
            if (yield from self._await_earlier_tasks()):
                continue
            if not trusted:
                trusted = True
                # An older version of the collection did not note the version of the source, and chose other keys.
                own = _disk_keys(vm)
                if not (note.version or note.live):
                    own |= set(copied_disks(config))
                why = yield from self.cluster.ask(
                    why_disks_may_be_outdated, self.cluster.session, self.plan.node, note, config, source
                )
                if why:
                    yield from self.discard_vm(why, own)
                    continue
                if own - _disk_keys(vm):
                    yield from self.discard_vm("an older version of pve.mobility chose another disk controller", own)
                    continue
            if note.live and not (yield from self._live_is_complete(vm, config)):
                continue
            missing = [] if note.live else [disk for disk in vm.disks if disk.key not in config]
            try:
                if missing:
                    yield from self._import_disk(missing[0], vm, config)
                else:
                    yield from self._finish(vm, source, note, config)
                overtaken = 0
            except MaybeSent:
                # The next look shows whether it was carried out.
                tries += 1
                if tries > TRIES:
                    raise
                yield POLL
            except (ApiError, TaskFailed) as failure:
                if not _OVERTAKEN.search(failure.message):
                    raise
                # Tasks of other users may be invisible, so they cannot be waited for.
                overtaken += 1
                if overtaken > _OVERTAKEN_TRIES:
                    raise Conflict(f"Another run is importing it as {self.row['vmid']}. Wait for that run.") from None
                yield POLL

    def _finish(self, vm: NewVm, source: ForeignVm, note: ImportNote, config: Mapping[str, Any]) -> Steps:
        """Mark the VM as complete in its notes, and set its boot order.

        :raises Conflict: the files of the source were replaced meanwhile.
        """
        session = self.cluster.session
        if not (source.on_esxi or note.live):
            version = yield from self.cluster.ask(lambda: SourceCatalog(session).version(self.plan.node, source))
            if version != source.version:
                raise Conflict(
                    f"{source.source} has changed during the import. Run this again to copy all disks again."
                )
        notes = replace(note, vmid=None).within(str(config["description"]))
        done = {"description": notes, "boot": vm.boot, "digest": config.get("digest")}
        if note.live:
            remove_stale_lock(session)
        elif self.plan.note is not None:
            done |= changed_settings(vm, config)
        yield from self.cluster.ask(session.put, f"{self.path}/config", done)

    def discard_vm(self, why: str, own: Collection[str]) -> Steps:
        """Destroy the VM with what an earlier run has copied.

        :raises Conflict: the VM may hold the only copy of some data.
        """
        if not (yield from self.remove_vm(own)):
            raise Conflict(
                f"The import as {self.row['vmid']} cannot be resumed, because {why}. That VM may have been used"
                f" meanwhile: delete it, or accept {RESTART.id} to keep its disks."
            )

    def _find_duplicate(self, source: ForeignVm, lock: Lease | None = None) -> Steps:
        """Return the VM that another run of this import has created, if there is one."""
        request = self.plan.request
        # A live import extracts its archive before the notes are written.
        patience_s = 3600 if request.live and source.archive else 60
        while not (yield from self.cluster.ask(self.imported.refresh, patience_s)):
            if lock is not None:
                yield from self.cluster.ask(lock.keep_alive)
            yield POLL
        found = (vm.guest for vm in self.imported.made_from(self.plan.source) if vm.matches_request(request))
        return next((guest for guest in found if guest.vmid != self.row["vmid"]), None)

    def _config(self) -> Steps:
        """Return the configuration of the VM, None if it does not exist."""
        if not self.row["vmid"]:
            return None
        with ignoring(NotFound):
            return (yield from self.cluster.ask(self.cluster.session.get, f"{self.path}/config", {"current": True}))
        return None

    def _create(self, vm: NewVm, source: ForeignVm) -> Steps:
        """Create the VM, without disks unless it is to run meanwhile."""
        live = self.plan.request.live
        lock = (yield from acquire_lock(self.cluster)) if live else None
        with lock or contextlib.nullcontext():
            task = yield from self._request_vm(vm, source, lock)
        if task is None:
            return
        number = self.row["vmid"]
        self.imported.own.add(number)
        try:
            yield from self._follow(task)
        except TaskFailed as failure:
            if (config := (yield from self._config())) and config.get("lock") == "import":
                raise self._locked_error(failure.message) from None
            self.row["vmid"] = None
            raise
        finally:
            self.imported.own.discard(number)
        # A lower ID may have become free just then, so that two runs did not compete for the same.
        if twin := (yield from self._find_duplicate(source)):
            if live:
                raise Conflict(
                    f"It runs as {number}, but another run has imported it as {twin.vmid} at the same time. Stop and"
                    " delete one of them, and run this again."
                )
            yield from self.discard_vm(f"another run has imported it as {twin.vmid}", _disk_keys(vm))

    def _request_vm(self, vm: NewVm, source: ForeignVm, lock: Lease | None) -> Steps:
        """Request the creation of the VM and return its task; None if it has to be looked for again."""
        session, request = self.cluster.session, self.plan.request
        require_controller()
        yield from self.cluster.ask(require_uncordoned, session, self.plan.node)
        yield from self.cluster.ask(require_in_service, session, self.plan.node)
        number = request.vmid or int((yield from self.cluster.ask(session.get, "/cluster/nextid")))
        self.row["vmid"] = None
        if twin := (yield from self._find_duplicate(source, lock)):
            self.plan.node = twin.node
            self.row |= {"vmid": twin.vmid, "node": twin.node}
            return None
        note = ImportNote(self.plan.source, vmid=number, live=request.live, name=vm.name, version=source.version)
        params: dict[str, Any] = {"vmid": number, **vm.settings, "description": str(note)}
        if request.live:
            params |= {disk.key: disk.value for disk in vm.disks}
            params |= {"boot": vm.boot, "live-restore": True, "import-working-storage": self.plan.working}
            self.disk = vm.disks[0]
        if lock is not None:
            yield from self.cluster.ask(lock.check)
        try:
            task = yield from self.cluster.ask(session.post, f"/nodes/{self.plan.node}/qemu", params)
        except MaybeSent as error:
            log_ignored(error)
            self.row["vmid"] = number
            yield POLL
            return None
        except ApiError as refusal:
            taken = "already exists" in refusal.reason or _OVERTAKEN.search(refusal.reason)
            if taken and (not request.vmid or (yield from self._find_duplicate(source, lock))):
                return None
            raise
        self.row["vmid"] = number
        return task

    def _import_disk(self, disk: NewDisk, vm: NewVm, config: Mapping[str, Any]) -> Steps:
        """Copy a disk. If the first one fails, the VM is removed again."""
        there = copied_disks(config)
        if other := sorted(set(there) - {item.key for item in vm.disks}):
            raise Conflict(
                f"An earlier run started to import it as {self.row['vmid']} with other options ({other[0]}). Use the"
                " same options, or delete that VM."
            )
        self.disk, self.progress = disk, Progress()
        session, params = self.cluster.session, {disk.key: disk.value, "import-working-storage": self.plan.working}
        try:
            task = yield from self.cluster.ask(
                session.post, f"{self.path}/config", params | {"digest": config.get("digest")}
            )
            yield from self._follow(task)
            self.copied += disk.source.size
        except MaybeSent:
            raise
        except (ApiError, TaskFailed) as failure:
            if _OVERTAKEN.search(failure.message):
                raise
            failure.message = f"{disk.key} could not be copied: {failure.message}"
            if _SEVERAL_FILES.search(failure.message):
                failure.message += f" The image has several files: {SPLIT.remedy}."
            if there:
                kept = f"{format_count(len(there), 'disk')} of {len(vm.disks)}"
                failure.message += f" {self.row['vmid']} keeps {kept}. Run this again to continue, or delete it."
            elif not (yield from self.remove_vm(_disk_keys(vm))):
                failure.message += f" {self.row['vmid']} is kept, because it may have been used."
            raise
        finally:
            self.disk = None

    def remove_vm(self, own: Collection[str]) -> Steps:
        """Destroy the VM unless it may have been used, and return whether it is gone.

        :param own: the keys of the disks that the import creates.
        """
        if (yield from self.cluster.ask(may_be_used, self.cluster.session, self.plan.node, self.row["vmid"], own)):
            return False
        yield from self.cluster.task(self.cluster.session.delete, self.path, {"purge": True})
        self.row["vmid"] = None
        return True

    def _follow(self, task: str) -> Steps:
        """Follow a task to its end, and update the progress from its log."""

        def feed_progress(lines: list[str]) -> None:
            self.progress.feed(lines, self.cluster.session.clock.monotonic())

        yield from self.cluster.follow(task, feed_progress)

    def _await_earlier_tasks(self) -> Steps:
        """Wait for what an earlier run has left running. Return whether there was something."""
        session, vmid = self.cluster.session, self.row["vmid"]
        newest = yield from self.cluster.ask(newest_tasks, session, self.plan.node)
        running = newest.of_guest(vmid).of_type(*_TASKS).running()
        for task in running:
            # What is missing after a failure shows at the next look.
            with ignoring(TaskFailed):
                yield from self._follow(task.upid)
        return bool(running)

    def _live_is_complete(self, vm: NewVm, config: Mapping[str, Any]) -> Steps:
        """Return whether a live import has copied everything, and remove the VM if it has not.

        :raises MobilityError: the VM cannot be removed, because it is locked or may have been used, or it is unknown
            whether the copy is complete.
        """
        history = yield from self.cluster.ask(guest_history, self.cluster.session, self.row["vmid"], self.plan.node)
        ended = history.of_type("qmcreate").first()
        if ended is None:
            vmid = self.row["vmid"]
            raise Conflict(
                f"It is unknown whether {vmid} was copied completely while it was running. If it works, remove the"
                " first line of its notes. Otherwise delete it, and run this again."
            )
        if ended.good:
            return True
        if config.get("lock"):
            raise self._locked_error(f"{ended.exitstatus}.")
        if not (yield from self.remove_vm(_disk_keys(vm))):
            raise Conflict(
                f"The live import as {self.row['vmid']} has failed, and that VM may have been used meanwhile. Delete it"
                " if nothing on it is needed, and run this again."
            )
        return False

    def _locked_error(self, why: str) -> Locked:
        """Return the error for a VM that a failed live import has left locked."""
        vmid, node = self.row["vmid"], self.plan.node
        return Locked(
            f"{why} Proxmox VE keeps {vmid} locked after a failed live import. Run qm unlock {vmid} on {node},"
            " then run this again: it removes the VM and imports it again.",
            lock="import",
        )

    # ------------------------------------------------------------ booting

    def _boot(self) -> Steps:
        """Start the VM unless it runs, and note the proof."""
        request, session = self.plan.request, self.cluster.session
        if not (request.start or request.live):
            self.end("imported")
            return
        yield from self._await_earlier_tasks()
        config = yield from self._config()
        status = yield from self.cluster.ask(session.get, f"{self.path}/status/current")
        running, proof = status["status"] == "running", request.proof_of(self.row["name"])
        boot = Boot(
            cluster=self.cluster,
            path=self.path,
            proof=proof,
            outside=request.outside,
            timeout=max(0, request.boot_timeout - int(status.get("uptime") or 0)),
            agent=True,
            windows=str(config.get("ostype", "")).startswith("w"),
        )
        self.changed |= not running
        try:
            if running:
                result = yield from boot.watch(session.clock.monotonic())
            else:
                result = yield from start_and_watch(boot)
        except (ApiError, TaskFailed) as failure:
            if not _OVERTAKEN.search(failure.message):
                raise
            result = yield from boot.watch(session.clock.monotonic())
        if result.state != "booted":
            self.end("imported", likely_boot_problem(config, result.read, proof), proof=result.proof)
            return
        self.changed = True
        before = str(config.get("description") or "")
        note = parse_import_note(before, self.row["vmid"]) or ImportNote(self.plan.source)
        notes = replace(note, proof=result.proof).within(before)
        yield from self.cluster.ask(session.put, f"{self.path}/config", {"description": notes})
        self.end("boots", proof=result.proof, boot_s=result.seconds)


def _disk_keys(vm: NewVm) -> set[str]:
    return {disk.key for disk in vm.disks}
