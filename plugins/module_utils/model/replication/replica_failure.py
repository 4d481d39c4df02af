# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Why a replication job fails, and what cures that (docs/proxmox-ve.md §6.6)."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from ...common.quantity import join_with_and, singular_or_plural
from ..cluster.move_failure import DAMAGED_KEY, encryption_upgrade_advice, new_root_key_command
from ..zfs.streams import busy_disk, kill_receiver_command
from .jobs import ReplicationJob

NO_BASE = "no-base"
NO_ORIGINAL = "no-original"
FAILED_OVER = "failed-over"
READ_ERROR = re.compile(r"cannot send '([^'@]+)@[^']*': (?:Input/output error|I/O error|insufficient replicas)")
"""What ``zfs send`` says of a dataset that it cannot read. Without a snapshot, these words follow each failure."""
_FAILED_COMMAND = re.compile(r"command '.*' failed: (?:exit code \d+|got signal \d+|got timeout)")
_BLOCKING_VOLUMES = re.compile(r"No common base snapshot on volume\(s\) (\S+)")
_ADVICE_OF_PROXMOX = re.compile(r" Please remove the problematic volume.*")
"""Advice in an error of Proxmox VE that is cut out: it says to create the job again, which leaves the volume on
the target."""

_KINDS = (
    (NO_BASE, r"No common base snapshot|volume '\S+' already exists"),
    ("key", r"key must be loaded|key is not loaded|key not loaded"),
    ("source-space", r"cannot create snapshots?\b.*(?:out of space|quota)"),
    ("space", r"out of space|No space left|quota exceeded"),
    ("busy", r"dataset is busy"),
    ("origin", r"local origin for clone"),
    ("encrypted", r"without the raw flag"),
    ("root-key", DAMAGED_KEY),
    ("ssh-key", r"Host key verification failed|IDENTIFICATION HAS CHANGED|Permission denied \(publickey"),
    (
        "network",
        r"No route to host|Connection (?:refused|timed out|closed|reset)|is unreachable|(?:migration|target) ip",
    ),
    ("storage", r"storage '\S+' is (?:not available on node|disabled)"),
    ("pool", r"no such pool|could not activate storage"),
    ("disk-type", r"missing replicate feature|unable to replicate|is not replicatable"),
    (NO_ORIGINAL, r"cannot open '\S+': dataset does not exist"),
)
"""The kinds of failure, and the words by which each is recognized. The first that matches counts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class JobFailure:
    """Why the last run of a job failed, and the cure, each as a part of a sentence.

    :ivar kind: one of ``_KINDS``, ``gone`` or ``failed-over``; empty for other failures.
    :ivar blocking: the volumes that the error names as being in the way on the target.
    """

    kind: str
    cause: str
    cure: str
    blocking: tuple[str, ...] = ()

    @property
    def with_cure(self) -> str:
        """The cause and the fix in one line."""
        return f"{self.cause}; {self.cure}"


def repair_command(vmid: int, replicas: Sequence[str] = ()) -> str:
    """Return the command that repairs the jobs of a guest. With ``replicas``, it also creates them."""
    nodes = f" -e replicas={','.join(replicas)}" if replicas else ""
    return f"ansible-playbook pve.mobility.replicate -e guest={vmid}{nodes} -e repair=true"


def replication_job_command(job: ReplicationJob, options: str) -> str:
    """Return the command that gives one job these options of ``replication_job``."""
    return f"ansible localhost -m pve.mobility.replication_job -a 'guest={job.guest} target={job.target} {options}'"


def load_key_command(roots: Sequence[str]) -> str:
    """Return the command that loads the keys of encryption roots, or all keys if the roots are unknown."""
    return " && ".join(f"zfs load-key {shlex.quote(root)}" for root in roots) or "zfs load-key -a"


def explain_failure(job: ReplicationJob, cause: str | None = None, locked_by: Sequence[str] = ()) -> JobFailure:
    """Return the kind, the cause and the fix of a replication job's last failure.

    :param cause: the cause according to the job's log. The error of a job is often only a long command with its exit
        code.
    :param locked_by: the encryption roots whose keys the target has not loaded, if that is known.
    """
    text = " ".join((cause or job.error or "no reason given").split())
    text = _ADVICE_OF_PROXMOX.sub("", _FAILED_COMMAND.sub("a command failed", text)).rstrip(".")
    kind = next((kind for kind, pattern in _KINDS if re.search(pattern, text)), "")
    named = _BLOCKING_VOLUMES.search(text)
    return JobFailure(
        kind=kind,
        cause=text,
        cure=_remedy(kind, job, text, locked_by),
        blocking=tuple(named[1].split(",")) if named else (),
    )


def predict_failure(job: ReplicationJob, blocking: Sequence[str], locked_by: Sequence[str]) -> JobFailure | None:
    """Return why the next run of a job will fail, by what its target has. None if nothing is in its way."""
    if locked_by:
        kind = "key"
        cause = f"the key of {join_with_and(locked_by)} is not loaded on {job.target}"
    elif blocking:
        verb = singular_or_plural(blocking, "has", "have")
        kind = NO_BASE
        cause = f"{join_with_and(blocking)} on {job.target} {verb} no snapshot in common with the original"
    else:
        return None
    return JobFailure(kind=kind, cause=cause, cure=_remedy(kind, job, cause, locked_by), blocking=tuple(blocking))


def explain_gone_target(job: ReplicationJob) -> JobFailure:
    """Return why a job can neither run nor finish a full removal: both need SSH to its target."""
    return JobFailure(kind="gone", cause=f"{job.target} has left the cluster", cure=how_to_remove(job))


def explain_waiting_removal(job: ReplicationJob, status: str) -> JobFailure:
    """Return why the removal of a job waits for its target."""
    cure = f"bring {job.target} back, or {how_to_remove(job)}"
    return JobFailure(kind="network", cause=f"{job.target} is {status}", cure=cure)


def how_to_remove(job: ReplicationJob) -> str:
    """Return the advice that removes a job, and touches nothing on its target."""
    command = replication_job_command(job, "state=absent cleanup=keep")
    return f"remove job {job.id} with cleanup: keep (`{command}`)"


def _remedy(kind: str, job: ReplicationJob, cause: str, locked_by: Sequence[str]) -> str:
    """Return the advice for this kind of failure, including the command to run."""
    repair = repair_command(job.guest)
    if kind == NO_BASE:
        return f"set the old volumes on {job.target} aside and copy them again: {repair}"
    if kind == NO_ORIGINAL and job.removing:
        return f"{job.source} lacks a disk of the guest, so {how_to_remove(job)}"
    if kind == NO_ORIGINAL:
        return f"{job.source} lacks a disk of the guest, so keep the replica, and see pve.mobility.status"
    return f"{_first_step(kind, job, cause, locked_by)}, then run: {repair}"


def _first_step(kind: str, job: ReplicationJob, cause: str, locked_by: Sequence[str]) -> str:
    """Return what the operator has to do before the job can work again."""
    source, target = job.source, job.target
    if kind == "busy" and (disk := busy_disk(cause)):
        return (
            f"a receiver of an interrupted copy may still wait, so end it on {target} (`{kill_receiver_command(disk)}`)"
        )
    steps = {
        "key": f"load the key on {target} (`{load_key_command(locked_by)}`)",
        "source-space": f"free space in the pool on {source}",
        "space": f"free space in the pool on {target}",
        "ssh-key": f"renew the SSH keys of the cluster on {target} and on {source} (`pvecm updatecerts`)",
        "root-key": f"replace the damaged SSH key of root on {source} (`{new_root_key_command()}`)",
        "origin": f"replicate the template of this linked clone to {target}",
        "encrypted": encryption_upgrade_advice(f"{target} and then {source}"),
        "network": f"bring {target} back, or fix the network between {source} and {target}",
        "storage": f"enable the storage, and add {target} to its nodes",
        "pool": f"import or create the pool on {target}",
        "disk-type": "move that disk to ZFS or shared storage, or set replicate=0 for it",
    }
    return steps.get(kind, f"see the log of job {job.id} on {source} and fix the cause")
