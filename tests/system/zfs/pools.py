# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real ZFS under a lab: the lab plays the API, and its hosts have their pools in the machine of ``tools.openzfs``.

The pool ``tank`` of ``pve2`` is ``tank_pve2`` there. Commands and their output are translated, so each host sees only
its own pools, under their usual names.
"""

from __future__ import annotations

import itertools
import re
import shlex
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

import pve_lab.guests.migrate  # noqa: F401 - replication can only be imported after it
from pve_lab import control
from pve_lab.errors import ApiFault, Die, Exit
from pve_lab.guests.replication.run import Run
from pve_lab.pve.storage import Storages
from tests.system.zfs import replication

SETTLE = "until udevadm settle; do sleep 0.1; done"
"""udev opens each new volume for a moment. On a busy machine, asking it may fail."""
MOST_DATA = 32 * 2**20
_READS = frozenset({"get", "holds", "list", "status", "version"})


@dataclass(frozen=True)
class Vdev:
    """What the pools of a host are made of. :ivar size: of each disk. :ivar options: of ``zpool create``."""

    kind: str = ""
    disks: int = 1
    size: str = "512M"
    options: str = ""


def create_pool(machine, name, vdev=Vdev()):
    files = " ".join(f"/vdev/{name}-{number}" for number in range(vdev.disks))
    options = f"-o ashift=12 -o cachefile=none {vdev.options}"
    machine.sh(f"truncate -s {vdev.size} {files}; zpool create {options} {name} {vdev.kind} {files}")


def clear(machine):
    """End whatever uses a pool, and remove all pools."""
    machine.sh(
        """
        pkill -x zfs || true
        fuser -sk /dev/zd* 2>/dev/null || true
        for pool in $(zpool list -H -o name); do
            fuser -skMm /$pool/* 2>/dev/null || true
            for attempt in 1 2 3 4 5; do zpool destroy -f $pool && continue 2; sleep 1; done
            exit 1
        done
        rm -rf /vdev/* /tmp/*
        """
    )


class RealPools:
    """After :meth:`take_over`, these go to real ZFS, which alone decides their outcome:

    - ``zfs`` and ``zpool`` on the shell of any host. The lab repeats what has succeeded, so that its API knows of it.
    - each run of a replication job, at its start.
    - the removal of a volume by the API.
    """

    def __init__(self, machine, lab):
        self.machine, self.lab = machine, lab
        self.places = {
            (host, dataset): place
            for host, dataset, place in lab.cluster.storages.backings()
            if place.kind == "zfspool" and place.online
        }
        self.pools = {}
        for host, dataset in self.places:
            self.pools.setdefault(host, set()).add(dataset.partition("/")[0])
        self._imitations = dict(control._SHELL)
        self._streams = itertools.count()

    # ------------------------------------------------------------ for tests

    def name(self, host, text):
        """Return a dataset, a path or a whole script with the names that the pools of a host have in the machine."""
        pools = "|".join(map(re.escape, self.pools.get(host, ()))) or "(?!)"
        return re.sub(rf"""((?:^|[\s='"])(?:/|/dev/zvol/)?)({pools})(?=$|[\s/@;'")])""", rf"\1\2_{host}", text)

    def sh(self, host, script):
        """Return the output of a script that must succeed. The lab does not learn of it."""
        return self._as_seen_by(host, self.machine.sh(self.name(host, script)))

    def get(self, host, dataset, name):
        """Return a property, a number as a number."""
        value = self.sh(host, f"zpool sync; zfs get -Hp -o value {name} {dataset}").strip()
        return int(value) if value.isdigit() else value

    def names(self, host, kinds="filesystem,volume"):
        """Return all datasets of a host but the pools themselves."""
        return [name for name in self.sh(host, f"zfs list -H -o name -t {kinds}").split() if "/" in name]

    def write(self, host, dataset, size=2**18):
        """Write new random data as a guest would, and return the checksum of the whole disk."""
        assert size <= MOST_DATA, "emulation is slow: give the disk a small 'used'"
        write = f"dd if=/dev/urandom of=$data bs=128k count={size} iflag=count_bytes,fullblock conv=notrunc,fsync"
        return self._on_data(host, dataset, f"{write} status=none; zpool sync")

    def checksum(self, host, dataset):
        """Return the checksum of a volume, or of the data of a container. The page cache would hide a rollback."""
        return self._on_data(host, dataset, ":")

    def _on_data(self, host, dataset, command):
        name = self.name(host, dataset)
        if "subvol-" in name or "basevol-" in name:
            # Mounts are left as they were, and so are access times.
            reach = f"data=/{name}/data; mountpoint -q /{name} || {{ zfs mount {name}; trap 'umount /{name}' EXIT; }}"
        else:
            wait = "for attempt in {1..600}; do [ -b $data ] && break; sleep 0.1; done; [ -b $data ]"
            reach = f"data=/dev/zvol/{name}; {SETTLE}; {wait}"
        read = "dd if=$data iflag=direct,noatime bs=1M status=none | md5sum"
        return self.machine.sh(f"{reach}; {command}; {read}").split()[0]

    # ------------------------------------------------------------ the start

    def create(self, vdevs):
        """Create the pools, the disks that the lab's guests have, their snapshots and their replicas."""
        for host, pools in self.pools.items():
            for pool in pools:
                create_pool(self.machine, f"{pool}_{host}", vdevs.get(host, Vdev()))
        for (host, parent), place in self.places.items():
            if folders := [name for name in (parent, *place.inventory) if "/" in name]:
                self.sh(host, "; ".join(f"zfs create -p {name}" for name in folders))
        cluster = self.lab.cluster
        for (host, parent), place in self.places.items():
            for volume in place.volumes.values():
                if (guest := cluster.guest(volume.vmid or 0)) and guest.node == host:
                    self._create_disk(host, parent, place, volume)

    def _create_disk(self, host, parent, place, volume):
        dataset = f"{parent}/{volume.name}"
        if volume.format == "subvol":
            self.sh(host, f"zfs create -o acltype=posixacl -o xattr=sa {dataset}")
        else:
            sparse = "-s" if place.thin else ""
            self.sh(host, f"zfs create {sparse} -b {volume.block_size or 16384} -V {volume.size} {dataset}")
        self.write(host, dataset, volume.used)
        steps = [f"zfs snapshot {dataset}@{snapshot.name}" for snapshot in volume.snapshots]
        if volume.format == "subvol":
            # Writing near a quota is very slow.
            steps.append(f"zfs set refquota={volume.size or 'none'} {dataset}")
        if steps:
            self.sh(host, "; ".join(steps))
        for (other, there), held in self.places.items():
            if other != host and there == parent and (replica := held.volumes.get(volume.name)) and replica.snapshots:
                names = self.name(host, dataset), self.name(other, dataset)
                replication.send(self.machine, *names, replica.snapshots[-1].name)

    # ------------------------------------------------------------ in the place of the lab's ZFS

    def take_over(self, monkeypatch):
        self._monkeypatch = monkeypatch
        self.use_real("zfs", "zpool", "wc")
        replicate, free = Run._replicate, Storages.free

        def real_run(run, state):
            if run.steps.cluster is self.lab.cluster:
                replication.run_job(self, run, int(state["last_sync"]))
            return (yield from replicate(run, state))

        def real_free(storages, volid, node):
            storage, _colon, name = volid.partition(":")
            parent = storages.backing_key(storage)
            if storages is self.lab.cluster.storages and (node, parent) in self.places:
                self._destroy(self.name(node, f"{parent}/{name.rpartition('/')[2]}"))
            free(storages, volid, node)

        monkeypatch.setattr(Run, "_replicate", real_run)
        monkeypatch.setattr(Storages, "free", real_free)

    def use_real(self, *programs):
        """Let these programs of the hosts be those of the machine."""
        for program in programs:
            for known in [name for name in control._SHELL if name.split()[0] == program]:
                self._monkeypatch.delitem(control._SHELL, known)
            self._monkeypatch.setitem(control._SHELL, program, partial(self._run, program))

    def _run(self, program, cluster, node, arguments):
        """A stream is the name of its file in the machine, and on the next line the stream of the lab."""
        words, redirection, file = [program, *arguments], "", ""
        real = list(words)
        if words[:2] == ["zfs", "send"] and not any(re.fullmatch(r"-\w*n\w*", word) for word in words):
            file = f"/tmp/stream-{next(self._streams)}"
            redirection = f" >{file}"
        elif words[:2] in (["zfs", "receive"], ["zfs", "recv"], ["wc", "-c"]):
            source, _newline, words[-1] = real.pop().partition("\n")
            redirection = f" <{shlex.quote(source or '/dev/null')}"
        elif words == ["zpool", "status"]:
            real += sorted(self.pools[node.name])
        done = self.machine.run(shlex.join(self.name(node.name, word) for word in real) + redirection)
        if done.returncode:
            raise Exit(done.returncode, self._as_seen_by(node.name, done.stdout + done.stderr))
        imitated = self._imitate(cluster, node, words) if program == "zfs" and words[1] not in _READS else ""
        return f"{file}\n{imitated}" if file else self._as_seen_by(node.name, done.stdout)

    def _imitate(self, cluster, node, words):
        for length in range(len(words), 0, -1):
            if command := self._imitations.get(" ".join(words[:length])):
                # The lab does not know what a test has done in the machine.
                with suppress(ApiFault):
                    return command(cluster, node, words[length:]) or ""
                break
        return ""

    def _as_seen_by(self, host, text):
        others = tuple(f"{pool}_{other}" for other, pools in self.pools.items() if other != host for pool in pools)
        lines = [line for line in text.splitlines(keepends=True) if not any(name in line for name in others)]
        return "".join(lines).replace(f"_{host}", "")

    def _destroy(self, dataset):
        """Proxmox VE tries it six times while the dataset is busy."""
        done = self.machine.run(f"for n in {{1..5}}; do zfs destroy -r {dataset} && exit; sleep 1; done; false")
        if done.returncode and "does not exist" not in done.stderr:
            raise Die(f"zfs error: {done.stderr.splitlines()[-1]}")
