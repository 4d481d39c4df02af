# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ZFS commands of a replication run (docs/proxmox-ve.md §6), without ``-U``, which only Proxmox's build has."""

from __future__ import annotations

from pve_lab.errors import Die
from pve_lab.guests.replication.jobs import replicatable_volumes, snapshot_name


def send(machine, source, target, snapshot, base=None):
    """Datasets have their names in the machine. :raises Die: it failed, and the target has been set back."""
    since = f"-I {base}" if base else ""
    undo = f"zfs rollback -r {target}@{base}" if base else f"zfs destroy -r {target}"
    # Without -U, ZFS refuses to send the properties of an encrypted dataset.
    whole = f"$([ $(zfs get -H -o value encryption {source}) != off ] || echo -Rp)"
    line = f"zfs send {whole} {since} -- {source}@{snapshot} | zfs recv -F -x encryption -- {target}"
    done = machine.run(f"{line} || {{ {undo}; false; }}")
    if done.returncode:
        raise Die(f"command '{line}' failed: exit code 1 {done.stderr}".strip())


def run_job(pools, run, last_sync):
    """Do to the real datasets what a run of the lab is about to do to its own. :raises Die: the run fails."""
    cluster, job, machine = pools.lab.cluster, run.job, pools.machine
    guest = cluster.guest(job.guest)
    if guest is None or job.removal or run.start <= last_sync or not cluster.nodes[job.target].up:
        return
    pairs = []
    for volid in replicatable_volumes(cluster, guest, cluster.config(guest), False):
        storage, _colon, name = volid.partition(":")
        dataset = f"{cluster.storages.backing_key(storage)}/{name.rpartition('/')[2]}"
        pairs.append((pools.name(run.steps.node.name, dataset), pools.name(job.target, dataset)))
    last, new = snapshot_name(job.id, last_sync), snapshot_name(job.id, run.start)
    both = [dataset for pair in pairs for dataset in pair]
    held = _prune(machine, both, job.id, last)
    bases = [_base(held.get(source, {}), held.get(target), last) for source, target in pairs]
    try:
        done = machine.run(" && ".join(f"zfs snapshot {source}@{new}" for source, _target in pairs))
        if done.returncode:
            raise Die(f"zfs error: {done.stderr.strip()}")
        for (source, target), base in zip(pairs, bases, strict=True):
            send(machine, source, target, new, base)
    except Die:
        machine.run("; ".join(f"zfs destroy {source}@{new}" for source, _target in pairs))
        raise
    _prune(machine, both, job.id, new)


def _prune(machine, datasets, job, keep):
    """Try to destroy the job's other snapshots where ``keep`` exists. Return the GUIDs of the rest, oldest first."""
    listing = machine.run(f"zfs list -H -d 1 -t all -s createtxg -o name,guid {' '.join(datasets)}").stdout
    held = {}
    for name, guid in map(str.split, listing.splitlines()):
        dataset, _at, snapshot = name.partition("@")
        held.setdefault(dataset, {}).update({snapshot: guid} if snapshot else {})
    for dataset, snapshots in held.items():
        stale = [name for name in snapshots if name.startswith(f"__replicate_{job}_") and name != keep]
        if keep in snapshots and stale:
            machine.run("; ".join(f"zfs destroy {dataset}@{name}" for name in stale))
            held[dataset] = {name: guid for name, guid in snapshots.items() if name not in stale}
    return held


def _base(here, there, last):
    if there is None:
        return None
    common = [name for name, guid in here.items() if there.get(name) == guid]
    if not common:
        raise Die("No common base snapshot on volume(s)")
    return last if last in common else common[-1]
