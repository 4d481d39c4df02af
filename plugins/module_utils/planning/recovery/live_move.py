# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the disks that a live move has left on its source are one complete state of the VM.

The VM writes to them until it switches over, so they are ahead of the snapshot that the move has replicated. So are
disks that a replication run or a move towards the node has left half done, but those are of different times, or torn.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ...model.storage.disk import Disk, DiskKind
from ...model.zfs.datasets import Dataset
from .shutdown import PastTask

RETRY_S = 300
"""The fewest seconds after which a replication job that has failed is tried again."""
_FIRMWARE = (DiskKind.EFIDISK, DiskKind.TPMSTATE)
"""The kinds of disk that need not be of the same moment as the file systems."""


def end_of_move(disks: Sequence[Dataset], finished: Iterable[PastTask]) -> int:
    """Return when the move ended that was the last to use these disks; 0 if that is not proven.

    :param finished: the successful tasks of the guest on the node of the disks.
    """
    times = {disk.replicated_at for disk in disks}
    uses = [task for task in finished if task.type in ("qmigrate", "qmstart")]
    if len(times) != 1 or not uses:
        return 0
    last = max(uses, key=lambda task: task.start)
    # Each later run, also that of a move towards this node, would have brought a snapshot from after the move.
    if last.type == "qmigrate" and last.end and last.start <= times.pop() <= last.end:
        return last.end
    return 0


def are_of_one_time(disks: Sequence[tuple[Disk, Dataset]], *, first_run: int | None, died_at: int) -> bool:
    """Return whether no failed run can have changed some of the disks since the move.

    A run sends the disks in the order of their IDs, and stops at the first error. That disk is rolled back, and those
    before it have a new snapshot, until the next run deletes it.

    :param first_run: when the first run after the move was due; None if none was.
    """
    if sum(disk.kind not in _FIRMWARE for disk, _dataset in disks) < 2:
        return True
    if first_run is not None and first_run + RETRY_S <= died_at:
        return False
    drive, first = min(disks, key=lambda pair: pair[0].volid)
    if drive.kind in _FIRMWARE or first.ahead:
        return True
    # Either the VM has not written to the first disk, or that was rolled back, which tends to write a header.
    return not first.only_touched and (first_run is None or died_at < first_run)
