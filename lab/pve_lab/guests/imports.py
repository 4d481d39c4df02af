# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""New disks of VMs, also those made from other images (qemu-server API2/Qemu.pm:create_disks, GuestImport.pm)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING

from pve_lab.errors import ApiFault, BadParameters, Die
from pve_lab.guests import bandwidth
from pve_lab.guests.create import ALLOC_SECONDS, NEW, allocate, existing
from pve_lab.guests.disks.convert import Convert, target_format
from pve_lab.guests.disks.volumes import file_path, formatting, path, pipes, room
from pve_lab.guests.drives import VM_DISK, Drive, parse_drive
from pve_lab.guests.migrate.worker import Steps
from pve_lab.guests.mishaps import strike
from pve_lab.guests.power import checked_start
from pve_lab.guests.start import launch, running_machine
from pve_lab.guests.vmware import parse_name, readable, vanish
from pve_lab.pve.formats import format_size, render_bytes, render_duration
from pve_lab.pve.storage import Volume
from pve_lab.pve.storage_types import storage_type
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node
    from pve_lab.pve.pmxcfs import VmEntry
    from pve_lab.pve.tasks import Task
    from pve_lab.pve.users import Identity

_IMAGES = frozenset({"raw", "qcow2", "vmdk"})
_RENAME = 1024**2
"""Bytes of the volume that reserves the name for an extracted disk."""


def check_access(cluster: Cluster, user: Identity, volid: str) -> None:
    """pve-storage Storage.pm:check_volume_access.

    :raises ApiFault: the user may not read the volume.
    """
    storage, colon, _name = volid.partition(":")
    if not colon or volid.startswith("/"):
        if not user.is_root_ticket:
            raise Die("Only root can pass arbitrary filesystem paths. at /usr/share/perl5/PVE/Storage.pm line 651.")
        return
    content, _format = parse_name(cluster, volid)
    if cluster.users.may(user, f"/storage/{storage}", "Datastore.Allocate"):
        return
    if content == "images":
        owner = _owner(volid)
        if owner is None:
            raise Die(f"missing privileges to access {volid}")
        cluster.users.require(user, f"/storage/{storage}", "Datastore.Audit")
        cluster.users.require(user, f"/vms/{owner}", "VM.Config.Disk")
        return
    cluster.users.require(user, f"/storage/{storage}", "Datastore.AllocateSpace", "Datastore.Audit", any_of=True)


def _owner(volid: str) -> int | None:
    match = re.search(r"[:/](?:vm|base)-(\d+)-[^/]*$", volid)
    return int(match[1]) if match else None


def check_sources(cluster: Cluster, node: Node, values: Mapping[str, str], user: Identity, working: str | None) -> None:
    """What is asked about the images that disks are made from, before a task starts.

    :param working: storage to which disks in archives are extracted; None: that of the archive.
    :raises ApiFault: it is no image, the working storage does not fit, or the user may not read it.
    """
    for key in sorted(filter(VM_DISK.match, values)):
        drive = parse_drive(key, values[key])
        source = drive.options.get("import-from")
        if source is None:
            continue
        if not re.search(r":0(\.0+)?$", drive.volid):
            text = "'import-from' requires special syntax - use <storage ID>:0,import-from=<source>"
            raise BadParameters({key: text})
        if not source.startswith("/"):
            content, form = parse_name(cluster, source)
            if form.removeprefix("ova+") not in _IMAGES:
                raise Die(f"volume '{source}' - not a QEMU image format '{form}'")
            if content not in {"images", "import"}:
                text = f"{source} has wrong type '{content}' - needs to be 'images' or 'import'"
                raise BadParameters({key: text})
            if form.startswith("ova+"):
                storage = working or source.partition(":")[0]
                files = storage_type(cluster.storages.definition(storage).type).files
                if not files or not cluster.storages.holds(storage, "images", node):
                    text = "does not support 'images' content type or is not file based."
                    where = "import-working-storage" if working else key
                    raise BadParameters({where: f"import working storage '{storage}' {text}"})
                cluster.users.require(user, f"/storage/{storage}", "Datastore.AllocateSpace")
        if (owner := _owner(source)) is not None:
            cluster.users.require(user, f"/vms/{owner}", "VM.Clone")
        else:
            check_access(cluster, user, source)


class NewDisks(Steps):
    """Makes the disks that a request asks for.

    :ivar live: by key the volumes from which a VM runs until they are copied, and whether they go afterwards.
    """

    def __init__(
        self, cluster: Cluster, node: Node, task: Task, *, entry: VmEntry, user: Identity, working: str | None = None,
        live: bool = False,
    ) -> None:  # fmt: skip
        super().__init__(cluster, node, node, task)
        self.entry, self.user, self.working = entry, user, working
        self.live: dict[str, tuple[str, bool]] | None = {} if live else None
        self._made: list[str] = []

    def lock(self) -> str | None:
        """What locks a VM whose disks are not complete."""
        return "import" if self.live else None

    def make(self, values: dict[str, str]) -> Sim:
        """Replace ``storage:size`` by the volume that it stands for.

        :raises Die: what was made so far is gone.
        """
        try:
            for key in sorted(filter(VM_DISK.match, values)):
                drive = parse_drive(key, values[key])
                if NEW.match(drive.volid):
                    yield from self.interruptible(self._make(drive, values))
                    self.task.log(f"{key}: successfully created disk '{values[key]}'")
                else:
                    values[key] = existing(self.cluster, self.node, drive)
        except ApiFault:
            for volid in self._made:
                self.cluster.storages.free(volid, self.node.name)
            raise

    def _make(self, drive: Drive, values: dict[str, str]) -> Sim:
        source = drive.options.pop("import-from", None)
        if source is None:
            yield from self.pause(ALLOC_SECONDS)
            values[drive.key] = allocate(self.cluster, self.node, self.entry, drive, self.task)
            self._made.append(values[drive.key].partition(",")[0])
            return
        storage, form = drive.volid.partition(":")[0], drive.options.pop("format", None)
        by_path = source.startswith("/")
        volid = self._at(source) if by_path else source
        extracted = not by_path and parse_name(self.cluster, source)[1].startswith("ova+")
        if extracted:
            volid = yield from self._extract(source)
        image = self._image(volid)
        if self.live is not None and drive.key != "efidisk0":
            default = self.cluster.storages.definition(storage).values.get("format", "raw")
            new = yield from self._room(storage, form or default, image)
            self.live[drive.key] = volid, extracted
        else:
            try:
                new = yield from self._copy(storage, volid, image, form, by_path)
            except ApiFault as fault:
                raise fault if by_path else Die(f"cannot import from '{volid}' - {fault.reason}") from fault
            if extracted:
                self.cluster.storages.free(volid, self.node.name)
                self.task.log(f"cleaned up extracted image {volid}")
        drive.options["size"] = format_size(image.size)
        values[drive.key] = Drive(drive.key, new, drive.options).print()

    def _at(self, file: str) -> str:
        """The volume that lies at a path."""
        storages = self.cluster.storages
        for name, section in storages.definitions().items():
            if storage_type(section.type).files:
                for volume in storages.volumes(name, self.node.name):
                    if path(self.cluster, f"{name}:{volume.name}") == file:
                        return f"{name}:{volume.name}"
        raise Die(f"can't find file '{file}'")

    def _image(self, volid: str) -> Volume:
        volume = self.cluster.storages.find(volid, self.node.name)
        if parse_name(self.cluster, volid)[0] == "import" and volume is None:
            raise Die(f"failed to stat '{path(self.cluster, volid)}'")
        active = self.cluster.storages.active(volid.partition(":")[0], self.node.name)
        if volume is None or not active or (volume.vm or {}).get("error"):
            raise Die(f"cannot import from '{volid}' - could not get size of {volid}")
        extent = re.sub(r"\.vmdk$", "-s001.vmdk", volid)
        if extent != volid and self.cluster.storages.find(extent, self.node.name):
            # pve-storage Plugin.pm:file_size_info, for images that are not trusted.
            raise Die(f"{path(self.cluster, volid)}: multiple children or extents are not allowed!")
        return volume

    def _extract(self, source: str) -> Sim:
        """Take a disk out of an OVA; its volume on the working storage."""
        cluster, node, vmid, log = self.cluster, self.node.name, self.entry.vmid, self.task.log
        archive, _slash, file = source.rpartition("/")
        storage = self.working or source.partition(":")[0]
        inner = cluster.storages.find(source, node)
        log(f"extracting {source}")
        temporary = f"{path(cluster, f'{storage}:{vmid}')}/tmp_{self.task.pid}_{vmid}"
        problem = f"{file}: Not found in archive" if inner is None else ""
        if inner is not None:
            fits = room(cluster, storage, node)
            total = min(inner.used, fits)
            yield from self._carry(source, storage, total)
            problem = f"{file}: Wrote only {fits % 10240} of 10240 bytes" if fits < inner.used else ""
        if inner is None or problem:
            log(f"tar: {problem}", "tar: Exiting with failure status due to previous errors")
            command = f"tar -x --force-local --no-same-owner -C {temporary} -f {path(cluster, archive)} {file}"
            # Two line breaks follow, of which Proxmox VE keeps a blank.
            raise Die(f"error during extraction: command '{command}' failed: exit code 2 ")
        name = cluster.storages.free_name(storage, node, vmid, inner.format)
        volid = f"{storage}:{name}"
        copy = Volume(name, "images", inner.format, inner.size, inner.used, vmid, system=inner.system)
        cluster.storages.alloc(storage, node, copy)
        self._made.append(volid)
        log(
            formatting(file_path(cluster, volid), inner.format, _RENAME),
            f"renaming {temporary}/{file} to {path(cluster, volid)}",
            f"finished extracting to {volid}",
        )
        return volid

    def _carry(self, source: str, storage: str, total: int) -> Sim:
        origin, node = source.partition(":")[0], self.node.name
        transfer = self.cluster.network.start(pipes(self.cluster, origin, storage, node), total)
        try:
            yield from self.wait(transfer.finished)
        finally:
            self.cluster.network.stop(transfer)

    def _room(self, storage: str, form: str, image: Volume) -> Sim:
        """An empty volume for an image."""
        cluster, node, vmid = self.cluster, self.node.name, self.entry.vmid
        yield from self.pause(ALLOC_SECONDS)
        name = cluster.storages.free_name(storage, node, vmid, form)
        block = 16384 if cluster.storages.definition(storage).type == "zfspool" else None
        volume = Volume(name, "images", form, image.size, 0, vmid, block_size=block, system=image.system)
        volume.data = image.data
        cluster.storages.alloc(storage, node, volume)
        volid = f"{storage}:{name}"
        self._made.append(volid)
        if storage_type(cluster.storages.definition(storage).type).files:
            self.task.log(formatting(file_path(cluster, volid), form, image.size))
        return volid

    def _copy(self, storage: str, volid: str, image: Volume, form: str | None, by_path: bool) -> Sim:
        cluster = self.cluster
        if not by_path:
            self.task.log(f"create full clone of drive ({volid})")
        new = yield from self._room(
            storage, target_format(cluster, storage, "" if by_path else image.format, form, self.task), image
        )
        if not by_path:
            self.task.log(f"allocated target volume '{new}'")
        limit = bandwidth.limit(cluster, "clone", [volid.partition(":")[0], storage], None, self.user)
        yield from Convert(self, volid, new, limit).run()
        return new

    # ------------------------------------------------------------ a VM that runs before its disks are copied

    def run_live(self) -> Sim:
        """QemuServer.pm:live_import_from_files.

        :raises Die: ``live-restore failed``. The VM is stopped, and keeps its disks and its lock.
        """
        cluster, node, problem, live = self.cluster, self.node, "", self.live or {}
        try:
            yield from self.interruptible(self._run(live))
        except ApiFault as fault:
            problem = fault.reason
        for source, extracted in live.values():
            if extracted:
                cluster.storages.free(source, node.name)
                self.task.log(f"cleaned up extracted image {source}")
        if problem:
            self.task.log(f"An error occurred during live-restore: {problem}", "")
            node.running.pop(self.entry.vmid, None)
            raise Die("live-restore failed")
        cluster.set_lock(self.entry, None)

    def _run(self, live: Mapping[str, tuple[str, bool]]) -> Sim:
        cluster, node, config = self.cluster, self.node, self.cluster.config(self.entry)
        machine = running_machine(node, config)
        yield from checked_start(cluster, node, self.entry.vmid, config, machine, self.task)
        launch(cluster, node, self.entry, config, machine)
        for key, (source, _extracted) in sorted(live.items()):
            yield from self._stream(key, source, config.current[key].partition(",")[0])
        self.task.log("restore-drive jobs finished successfully, removing all tracking block devices")

    def _stream(self, key: str, source: str, target: str) -> Sim:
        cluster, node, began = self.cluster, self.node.name, self.engine.now
        image, volume = cluster.storages.find(source, node), cluster.storages.find(target, node)
        assert image is not None and volume is not None
        transfer = cluster.network.start(
            pipes(cluster, source.partition(":")[0], target.partition(":")[0], node), image.size
        )
        failed, fits = f"block job (stream) error: restore-{key}", room(cluster, target.partition(":")[0], node)
        try:
            fault = strike(cluster, self.task, "disks")
            while not transfer.finished.triggered:
                yield from self.wait(transfer.finished | self.engine.sleep(1.0))
                if fault == "lose-source" and transfer.done * 2 >= image.size:
                    vanish(cluster, source.partition(":")[0], node)
                if not readable(cluster, source, node):
                    raise Die(f"{failed}: Input/output error (io-status: ok)")
                volume.used = min(fits, int(transfer.done) * image.used // image.size)
                if volume.used == fits:
                    raise Die(f"{failed}: No space left on device (io-status: nospace)")
                done, total = render_bytes(transfer.done), render_bytes(image.size)
                share, lasted = 100 * transfer.done / image.size, render_duration(int(self.engine.now - began))
                self.task.log(f"restore-{key}: transferred {done} of {total} ({share:.2f}%) in {lasted}")
        finally:
            cluster.network.stop(transfer)
        self.task.log(f"restore-{key}: stream-job finished")
