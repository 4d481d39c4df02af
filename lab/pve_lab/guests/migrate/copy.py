# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copying a volume that nobody uses to another node (pve-storage Storage.pm:storage_migrate).

``pvesm export`` here, ``pvesm import`` there, ssh or a plain connection between them. A copy that ends early leaves
what it wrote, except on ZFS, where an incomplete stream is thrown away (timelines 06f).
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import simpy

from pve_lab.errors import Die
from pve_lab.guests.bandwidth import cstream_rate
from pve_lab.guests.migrate.numbers import dd_line, zfs_size
from pve_lab.guests.migrate.transport import Way
from pve_lab.guests.migrate.worker import Interrupted, Lost, Steps
from pve_lab.pve import receivers, thin_pools, zfs
from pve_lab.pve.storage import Backing, Snapshot, Volume
from pve_lab.pve.storage_types import storage_type
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node
    from pve_lab.sim.network import Transfer

SSH_START = 0.5
"""Seconds from the start of a copy until the other side is ready."""
AFTER_KILL = 6.0
"""Seconds that the pipe goes on when only the worker is killed (timelines 06f)."""
MIGRATION_SNAPSHOT = "__migration__"
ENCRYPTED_SINCE = (9, 1, 3)
"""The libpve-storage-perl that sends with ``-U`` (ZFSPoolPlugin.pm:volume_export)."""
_FILES = frozenset({"dir", "nfs", "cifs", "cephfs", "glusterfs"})


@dataclass(slots=True)
class Copy:
    """What to copy and how.

    :ivar storage: on the target. :ivar limit: bytes/s. :ivar say: gets the lines of the log.
    :ivar snapshot, base: replication: the snapshot to send, and the one that the target has already.
    :ivar read_error: why ``zfs send`` cannot read the last block of the stream; empty if it can.
    """

    steps: Steps
    way: Way
    volid: str
    storage: str
    say: Callable[[str], None]
    limit: float | None = None
    with_snapshots: bool = False
    allow_rename: bool = True
    snapshot: str | None = None
    base: str | None = None
    read_error: str = ""

    def run(self) -> Sim:
        """Copy; the value is the new volume ID.

        :raises Die: the storages do not fit together, no space, interrupted, connection lost.
        """
        cluster, source = self.steps.cluster, self.steps.node.name
        storages = cluster.storages
        origin, _colon, name = self.volid.partition(":")
        kind, other = storages.definition(origin).type, storages.definition(self.storage).type
        volume = storages.find(self.volid, source)
        if volume is None:
            raise Die(f"volume '{self.volid}' does not exist")
        if kind != other and volume.format not in storages.formats(self.storage):
            raise Die(f"unsupported format '{volume.format}' for storage type {other}")
        stream = stream_format(kind, other, volume, self.with_snapshots)
        if stream is None:
            raise Die(f"cannot migrate from storage type '{kind}' to '{other}'")
        if self.limit:
            self.say(f"using a bandwidth limit of {int(self.limit)} bytes per second for transferring '{self.volid}'")
        wanted = name if kind == other else renamed(other, volume)
        try:
            yield from self.steps.pause(SSH_START)
            yield from self.steps.connect()
            if stream == "zfs":
                return (yield from self._zfs(volume, wanted))
            return (yield from self._plain(volume, wanted, stream, other))
        except Interrupted as fault:
            raise Die(f"{self._command(stream, wanted)} failed: interrupted by signal") from fault
        except Lost as fault:
            raise Die(f"{self._command(stream, wanted)} failed: exit code 255") from fault

    # ------------------------------------------------------------ ZFS

    def _zfs(self, volume: Volume, wanted: str) -> Sim:
        cluster = self.steps.cluster
        storages, target = cluster.storages, self.way.target.name
        pool = storages.definition(self.volid.partition(":")[0]).values.get("pool", "rpool")
        sent = self.snapshot or MIGRATION_SNAPSHOT
        size = volume.dirty if self.base is not None else volume.used
        dataset = f"{pool}/{volume.name}"
        here = storages.backing(self.volid.partition(":")[0], self.steps.node.name)
        is_encrypted = here is not None and zfs.is_encrypted(cluster, self.steps.node, here, volume)
        if is_encrypted and not _sends_encrypted(self.steps.node):
            self._refuse_encrypted(dataset, sent)
            raise Die(f"{self._command('zfs', wanted)} failed: exit code 1")
        for line in self._estimates(volume, dataset, sent, size):
            self.say(line)
        there = storages.backing(self.storage, target)
        if there is None or not there.online:
            remote = storages.definition(self.storage).values.get("pool", "rpool")
            self.say(f"could not activate storage '{self.storage}', zfs error: cannot import "
                     f"'{remote.partition('/')[0]}': no such pool available")  # fmt: skip
            raise Die(f"{self._command('zfs', wanted)} failed: exit code 2")
        new = wanted
        if self.base is None and wanted in there.volumes:
            path = f"{storages.definition(self.storage).values.get('pool', 'rpool')}/{wanted}"
            if not self.allow_rename:
                self.say(f"volume '{path}' already exists")
                raise Die(f"{self._command('zfs', wanted)} failed: exit code 255")
            self.say(f"volume '{path}' already exists - importing with a different name")
            prefix = "subvol" if volume.format == "subvol" else "vm"
            new = storages.free_name(self.storage, target, volume.vmid or 0, volume.format, prefix)
        if self.base is None and volume.parent is not None and volume.parent not in there.volumes:
            # zfs send -R sends a clone as the difference from its origin.
            self.say(f"cannot receive: local origin for clone {pool}/{new.rpartition('/')[2]}@{sent} does not exist")
            raise Die(f"{self._command('zfs', wanted)} failed: exit code 1")
        path = f"{there.name}/{new.rpartition('/')[2]}"
        if refused := self._refusal(pool, there, path, size):
            self.say(refused)
            receivers.clean_up(cluster, self.way.target, path, self.base)
            raise Die(f"{self._command('zfs', wanted)} failed: exit code 1")
        receiver = receivers.start(
            cluster, self.steps.node, self.way.target, path, self.base, self._command("zfs", wanted)
        )
        transfer = self.steps.carry(self.way.stream(), size, cstream_rate(self.limit))
        try:
            while not transfer.finished.triggered:
                yield from self.steps.arrival(transfer, 1.0)
                if receiver.killed:
                    raise Lost
                if not transfer.finished.triggered:
                    clock = f"{cluster.when():%H:%M:%S}"
                    self.say(f"{clock}   {zfs_size(transfer.done):>5}   {dataset}@{sent}")
        finally:
            cluster.network.stop(transfer)
            receiver.sender_ends(complete=transfer.done >= size)
        if self.read_error:
            self._report_read_error(dataset, sent)
        if self.read_error or not self._receive(volume, there, new):
            receivers.clean_up(cluster, self.way.target, path, self.base)
            self.say(f"command 'zfs recv -F -x encryption -- {path}' failed: exit code 1")
            raise Die(f"{self._command('zfs', wanted)} failed: exit code 255")
        yield from self.steps.pause(0.2)
        self._imported(new)
        return f"{self.storage}:{new}"

    def _report_read_error(self, dataset: str, sent: str) -> None:
        self.say(f"warning: cannot send '{dataset}@{sent}': {self.read_error}")
        self.say(f"cannot send '{dataset}': I/O error")
        self.say(f"command 'zfs send -Rpv -- {dataset}@{sent}' failed: exit code 1")
        self.say("cannot receive incremental stream: checksum mismatch or incomplete stream")

    def _refuse_encrypted(self, dataset: str, sent: str) -> None:
        """Log what both ends say when ``zfs send -R`` has neither ``-w`` nor ``-U``."""
        snapshot = f"{dataset}@{sent}"
        self.say(
            f"cannot send {snapshot}: encrypted dataset {dataset} may not be sent with properties without the raw flag"
        )
        self.say(f"warning: cannot send '{snapshot}': backup failed")
        self.say(f"command 'zfs send -Rpv -- {snapshot}' failed: exit code 1")
        self.say("cannot receive: failed to read from stream")

    def _refusal(self, pool: str, there: Backing, path: str, size: int) -> str | None:
        """Return why ZFS does not take the stream."""
        cluster, target = self.steps.cluster, self.way.target
        failed = f"cannot receive {'incremental' if self.base else 'new filesystem'} stream"
        if zfs.lacks_key(cluster, self.steps.node, pool):
            return f"{failed}: dataset key must be loaded"
        if zfs.lacks_key(cluster, target, path):
            return f"{failed}: inherited key must be loaded"
        if any(item.dataset == path and item.receiving for item in receivers.on(cluster, target)):
            return f"{failed}: dataset is busy"
        volume = cluster.storages.find(self.volid, self.steps.node.name)
        taken = there.charged(volume, size) if volume is not None else size
        here = cluster.storages.backing(self.volid.partition(":")[0], self.steps.node.name)
        reservation = here.reservation(volume) if here is not None and volume is not None and not self.base else 0
        # The reservation is set before the data arrives. If it does not fit, the volume arrives without it.
        if reservation <= there.avail:
            taken += reservation
        return f"{failed}: out of space" if taken > there.avail else None

    def _receive(self, volume: Volume, there: Backing, new: str) -> bool:
        """Put the stream of ``zfs send -R`` in place. Return whether ``zfs recv -F`` is content."""
        cluster = self.steps.cluster
        here = cluster.storages.backing(self.volid.partition(":")[0], self.steps.node.name)
        reservation = here.reservation(volume) if here is not None else 0
        copy = replace(volume, name=new, dirty=0, origin=None, shared=0, touched=0, busy=False, rolled_back=0.0)
        old = there.volumes.get(new) if self.base is not None else None
        if old is None:
            copy.created, copy.reservation, copy.overrides = cluster.engine.now, 0, []
            copy.snapshots = [zfs.as_received(cluster, item) for item in volume.snapshots]
            copy.properties = self._received_properties(volume, zfs.path_of(there, copy))
            there.volumes[new] = copy
            if reservation <= there.avail:
                copy.reservation = reservation
            else:
                name = zfs.path_of(there, copy)
                self.say(f"cannot receive refreservation property on {name}: size is greater than available space")
            return True
        dataset = zfs.Dataset(cluster, self.way.target, there, old)
        content = dataset.drop_unsent(volume.snapshots)
        base = dataset.snapshot(str(self.base))
        if base is not None and any(map(dataset.pinned, dataset.after(base))):
            self.say("cannot receive incremental stream: dataset is busy")
            return False
        own = {item.guid: item for item in old.snapshots}
        copy.snapshots = [item for item in old.snapshots if item.doomed]
        copy.snapshots += [own.get(item.guid) or zfs.as_received(cluster, item) for item in volume.snapshots]
        copy.created, copy.reservation, copy.busy = old.created, old.reservation, old.busy
        there.volumes[new] = copy
        copy.overrides = old.overrides or []
        copy.properties = _with_encryption_off(copy, (old.properties or {}).get("encryption") == "off")
        if "refreservation" not in copy.overrides and reservation - there.reservation(copy) <= there.avail:
            copy.reservation = reservation
        return content

    def _received_properties(self, volume: Volume, path: str) -> dict[str, str] | None:
        """An older node receives without ``-x encryption``, so the copy is clear also below an encrypted dataset."""
        target = self.way.target
        is_forced = not _sends_encrypted(target) and zfs.encryption_root(self.steps.cluster, target, path) is not None
        return _with_encryption_off(volume, is_forced)

    def _estimates(self, volume: Volume, dataset: str, sent: str, size: int) -> list[str]:
        """``zfs send -v`` says what it is going to send, snapshot by snapshot; the bulk is in the first step."""
        names = [snap.name for snap in volume.snapshots if snap.name != sent]
        if self.base is not None:
            steps = [*(names[names.index(self.base) + 1 :] if self.base in names else []), sent]
            lines, previous, share = [], self.base, size
        else:
            steps = [*names[1:], sent] if names else []
            previous, share = names[0] if names else sent, 624
            lines = [f"full send of {dataset}@{previous} estimated size is {zfs_size(size)}"]
        for name in steps:
            lines.append(f"send from @{previous} to {dataset}@{name} estimated size is {zfs_size(share)}")
            previous, share = name, 624
        return [*lines, f"total estimated size is {zfs_size(size)}", f"TIME        SENT   SNAPSHOT {dataset}@{sent}"]

    # ------------------------------------------------------------ dd and tar

    def _plain(self, volume: Volume, wanted: str, stream: str, other: str) -> Sim:
        cluster = self.steps.cluster
        storages, target = cluster.storages, self.way.target.name
        there = storages.backing(self.storage, target)
        if there is None or not storages.active(self.storage, target):
            self.say(f"storage '{self.storage}' is not online")
            raise Die(f"{self._command(stream, wanted)} failed: exit code 255")
        new = wanted
        if wanted in there.volumes:
            what = f"file '{self._path(wanted)}'" if other in _FILES else f"volume {self._path(wanted)}"
            if not self.allow_rename:
                self.say(f"{what} already exists")
                raise Die(f"{self._command(stream, wanted)} failed: exit code 255")
            self.say(f"{what} already exists - importing with a different name")
            new = free_disk_name(cluster, self.storage, target, volume, wanted)
        volume.active = True
        copy = replace(
            volume, name=new, used=0, snapshots=[replace(item) for item in volume.snapshots], dirty=0, parent=None,
            created=cluster.engine.now, block_size=None, zeroes=0, shared=0,
        )  # fmt: skip
        full = volume.size if not storage_type(other).thin else thin_pools.data_bytes(volume)
        if other == "lvmthin":
            self._require_thin_room(there, new, full, self._command(stream, wanted))
        if full > there.avail:
            self.say(f"no space left on storage '{self.storage}'")
            raise Die(f"{self._command(stream, wanted)} failed: exit code 255")
        there.volumes[new] = copy
        if stream != "tar+size":
            self.say(self._allocated(new, volume, other))
        length = _stream_length(volume, stream)
        transfer = self.steps.carry(self.way.stream(), length, cstream_rate(self.limit))
        block = 65536 if storages.definition(self.volid.partition(":")[0]).type in {"lvm", "lvmthin"} else 4096
        began = cluster.engine.env.now
        try:
            yield from self._watch(transfer, began, stream)
        except simpy.Interrupt:
            cluster.engine.spawn(_pipe_goes_on(cluster, transfer, copy, volume.used))
            raise
        except Die:
            copy.used = int(volume.used * transfer.done / max(1.0, length))
            cluster.network.stop(transfer)
            raise
        copy.used = full
        self._finished(new, length, cluster.engine.env.now - began, block, stream)
        return f"{self.storage}:{new}"

    def _require_thin_room(self, pool: Backing, name: str, size: int, command: str) -> None:
        """:raises Die: lvcreate refuses the volume, or dd fills the pool."""
        try:
            thin_pools.require_below_threshold(pool, name)
        except Die as refusal:
            self.say(refusal.reason)
            raise Die(f"{command} failed: exit code 255") from None
        if size > pool.avail:
            thin_pools.halt_writers(self.steps.cluster, self.storage, self.way.target.name)
            self.say(f"dd: error writing '/dev/{self._path(name)}': No space left on device")
            raise Die(f"{command} failed: exit code 255")

    def _watch(self, transfer: Transfer, began: float, stream: str) -> Sim:
        """dd's lines are let through every 3, 10 or 30 seconds."""
        elapsed = 0
        while not transfer.finished.triggered:
            step = 3 if elapsed < 57 else 10 if elapsed < 590 else 30
            due = (elapsed // step + 1) * step
            yield from self.steps.arrival(transfer, began + due - self.steps.engine.env.now)
            elapsed = due
            if not transfer.finished.triggered and stream != "tar+size":
                self.say(dd_line(transfer.done, elapsed))

    def _finished(self, new: str, length: float, seconds: float, block: int, stream: str) -> None:
        if stream == "tar+size":
            self._imported(new)
            return
        records = int(length) // block
        line = dd_line(length, max(seconds, 1e-3), final=True)
        self.say(f"{records}+0 records in")
        self.say(f"{records}+0 records out")
        self.say(line)
        self._imported(new)
        partial = int(length) // 65536
        self._remote(f"{partial // 2}+{partial} records in")
        self._remote(f"{partial // 2}+{partial} records out")
        self._remote(dd_line(length, max(seconds - 0.01, 1e-3), final=True))

    def _imported(self, new: str) -> None:
        self._remote(f"successfully imported '{self.storage}:{new}'")

    def _remote(self, line: str) -> None:
        """Without ssh as carrier the other side's lines are marked."""
        self.say(line if self.way.secure else f"[{self.way.target.name}] {line}")

    def _allocated(self, name: str, volume: Volume, other: str) -> str:
        if other in {"lvm", "lvmthin"}:
            return f'  Logical volume "{name}" created.'
        if volume.format == "qcow2":
            return (
                f"Formatting '{self._path(name)}', fmt=qcow2 cluster_size=65536 extended_l2=off preallocation=metadata "
                f"compression_type=zlib size={volume.size} lazy_refcounts=off refcount_bits=16"
            )
        return f"Formatting '{self._path(name)}', fmt={volume.format} size={volume.size} preallocation=off"

    def _path(self, name: str) -> str:
        values = self.steps.cluster.storages.definition(self.storage).values
        if "path" in values:
            return f"{values['path']}/images/{name}"
        return f"{values.get('vgname', self.storage)}/{name}"

    def _command(self, stream: str, wanted: str) -> str:
        """The pipeline as run_command prints it."""
        flag = int(self.with_snapshots)
        snapshot = self.snapshot or (MIGRATION_SNAPSHOT if stream == "zfs" else None)
        words = f"pvesm export {self.volid} {stream} - -with-snapshots {flag}"
        words += f" -snapshot {snapshot}" if snapshot else ""
        words += f" -base {self.base}" if self.base else ""
        words += f" | /usr/bin/cstream -t {int(self.limit)}" if self.limit else ""
        words += f" | {self.way.ssh} -- pvesm import {self.storage}:{wanted} {stream} - -with-snapshots {flag}"
        words += f" -snapshot {snapshot}" if snapshot else ""
        words += f" -delete-snapshot {snapshot}" if snapshot and self.snapshot is None else ""
        words += f" -allow-rename {int(self.allow_rename)}"
        words += f" -base {self.base}" if self.base else ""
        return f"command 'set -o pipefail && {words}'"


def _sends_encrypted(node: Node) -> bool:
    version = re.findall(r"\d+", node.packages.get("libpve-storage-perl", "99"))
    return tuple(map(int, version)) >= ENCRYPTED_SINCE


def _with_encryption_off(volume: Volume, is_off: bool) -> dict[str, str] | None:
    """Return the properties of a received volume. No stream brings ``encryption``: the receiver decides."""
    if not is_off and "encryption" not in (volume.properties or {}):
        return volume.properties
    others = {name: value for name, value in zfs.own_properties(volume).items() if name != "encryption"}
    return others | {"encryption": "off"} if is_off else others


def _pipe_goes_on(cluster: Cluster, transfer: Transfer, copy: Volume, used: int) -> Sim:
    """The worker is dead, the pipe it started writes a little longer."""
    yield transfer.finished | cluster.engine.sleep(AFTER_KILL)
    copy.used = int(used * transfer.done / max(1.0, transfer.total))
    cluster.network.stop(transfer)


def _stream_length(volume: Volume, stream: str) -> float:
    match stream:
        case "qcow2+size":
            return volume.size + volume.size // 2730
        case "tar+size":
            return volume.used
    return volume.size


# ---------------------------------------------------------------- formats and names


def stream_format(kind: str, other: str, volume: Volume, with_snapshots: bool) -> str | None:
    """How a volume can travel between storages of two types, None when it cannot (volume_transfer_formats)."""
    if kind == "zfspool" or other == "zfspool":
        return "zfs" if kind == other else None
    if other in {"iscsi", "iscsidirect", "zfs"}:
        return None
    if kind in _FILES or kind == "btrfs":
        if with_snapshots:
            fits = volume.format in {"qcow2", "vmdk"} and other in _FILES
            return f"{volume.format}+size" if fits else ("btrfs" if kind == other == "btrfs" else None)
        if volume.format == "subvol":
            return "tar+size" if other in _FILES or other == "btrfs" else None
        return "raw+size" if volume.format == "raw" else None
    if with_snapshots or kind not in {"lvm", "lvmthin"}:
        return None
    return "raw+size" if volume.format == "raw" else None


def renamed(other: str, volume: Volume) -> str:
    """A volume's name in the scheme of another storage type."""
    base = volume.name.rpartition("/")[2]
    if storage_type(other).files:
        return f"{volume.vmid}/{base if '.' in base else f'{base}.{volume.format}'}"
    return base.partition(".")[0]


def free_disk_name(cluster: Cluster, storage: str, node: str, volume: Volume, wanted: str) -> str:
    """The lowest free name; files keep their suffix."""
    backing = cluster.storages.backing(storage, node)
    taken = backing.volumes if backing is not None else {}
    folder, slash, base = wanted.rpartition("/")
    prefix = "subvol" if base.startswith("subvol-") else "vm"
    suffix = f".{base.partition('.')[2]}" if "." in base else ""
    stems = {re.sub(r"\.\w+$", "", name) for name in taken}
    for number in itertools.count():
        name = f"{folder}{slash}{prefix}-{volume.vmid}-disk-{number}"
        if name not in stems:
            return name + suffix
    raise AssertionError("unreachable")


def take_snapshot(cluster: Cluster, volume: Volume, name: str) -> Snapshot:
    snapshot = Snapshot(name, cluster.storages.new_guid(), cluster.engine.now, volume.used, data=volume.data)
    volume.snapshots.append(snapshot)
    volume.touched = 0
    return snapshot
