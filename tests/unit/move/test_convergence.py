# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the log of a live migration shows of disks that do not catch up, and of a throttled VM."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.progress import Progress
from pve_lab.pve.formats import render_bytes, render_duration

MIB, GIB, TIB = 2**20, 2**30, 2**40
NEVER_READY = """\
mirror-virtio0: transferred 32.0 MiB of 256.0 MiB (12.50%) in 15s
mirror-virtio0: transferred 95.0 MiB of 301.0 MiB (31.56%) in 41s
mirror-virtio0: transferred 144.0 MiB of 320.0 MiB (45.00%) in 1m 7s
mirror-virtio0: transferred 192.0 MiB of 320.0 MiB (60.00%) in 1m 33s
mirror-virtio0: transferred 240.0 MiB of 320.0 MiB (75.00%) in 2m
mirror-virtio0: transferred 304.0 MiB of 352.0 MiB (86.36%) in 2m 26s
mirror-virtio0: transferred 352.0 MiB of 400.0 MiB (88.00%) in 2m 52s
mirror-virtio0: transferred 400.0 MiB of 448.0 MiB (89.29%) in 3m 18s
mirror-virtio0: transferred 448.0 MiB of 493.0 MiB (90.87%) in 3m 44s
mirror-virtio0: transferred 512.0 MiB of 560.0 MiB (91.43%) in 4m 10s
mirror-virtio0: transferred 560.0 MiB of 608.0 MiB (92.11%) in 4m 37s
mirror-virtio0: transferred 608.0 MiB of 656.0 MiB (92.68%) in 5m 3s
mirror-virtio0: transferred 670.0 MiB of 720.0 MiB (93.06%) in 5m 29s
mirror-virtio0: transferred 720.0 MiB of 768.0 MiB (93.75%) in 5m 56s
""".splitlines()
"""Lines from Proxmox VE 9.2. The mirror was cancelled after 15 minutes."""
THROTTLED = """\
2026-12-30 11:17:04 migration active, transferred 279.1 MiB of 320.8 MiB VM-state, 4.1 MiB/s
2026-12-30 11:17:08 auto-increased downtime to continue migration: 200 ms
2026-12-30 11:17:12 migration active, transferred 308.0 MiB of 320.8 MiB VM-state, 4.0 MiB/s
2026-12-30 11:18:57 migration active, transferred 730.2 MiB of 320.8 MiB VM-state, 4.1 MiB/s
2026-12-30 11:19:01 average migration speed: 1.8 MiB/s - downtime 125 ms
""".splitlines()
"""Lines from Proxmox VE 9.2. The VM's own work was slower from 11:17:05 on."""


def fed(lines):
    progress = Progress()
    progress.feed(lines, 0.0)
    return progress


def mirror(size, rate, writes, most_s=86400):
    """Yield the seconds and the progress of a mirror until it is ready. ``writes`` gives bytes/s by the second."""
    progress, sent, backlog = Progress(), 0, size
    for second in range(20, most_s, 20):
        sent += 20 * rate
        backlog = min(size, backlog + 20 * (writes(second) - rate))
        if backlog <= 0:
            return
        total = sent + backlog
        amount = f"{render_bytes(sent)} of {render_bytes(total)} ({100 * sent / total:.2f}%)"
        progress.feed([f"mirror-scsi0: transferred {amount} in {render_duration(second)}"], second)
        yield second, progress


def test_a_recorded_mirror_first_has_a_time_left_then_lags_and_then_is_hopeless():
    early, later, last = fed(NEVER_READY[:4]), fed(NEVER_READY[:9]), fed(NEVER_READY)
    assert early.eta and not early.lagging_disks
    assert (later.eta, later.lagging_disks, later.hopeless_disks) == (None, ["virtio0"], [])
    assert last.hopeless_disks == ["virtio0"]


def test_a_mirror_that_gets_ready_after_all_is_not_hopeless():
    progress = fed([*NEVER_READY, "mirror-virtio0: transferred 1.0 GiB of 1.0 GiB (100.00%) in 7m, ready"])
    assert not progress.hopeless_disks and not progress.lagging_disks


@pytest.mark.parametrize("size", [2 * GIB, 100 * GIB, TIB])
@pytest.mark.parametrize("written_mib", [0, 50, 80])
def test_a_mirror_that_gains_never_lags(size, written_mib):
    steps = mirror(size, 100 * MIB, lambda _second: written_mib * MIB)
    assert not any(progress.lagging_disks for _second, progress in steps)


def test_the_time_left_counts_what_the_vm_writes():
    steps = mirror(6000 * MIB, 10 * MIB, lambda _second: 5 * MIB)
    left = next(progress.eta for second, progress in steps if second == 600)
    assert left == pytest.approx(600, rel=0.1)


@pytest.mark.parametrize(("size", "within_s"), [(GIB, 300), (100 * GIB, 1200), (2 * TIB, 6.5 * 3600)])
def test_a_mirror_that_does_not_gain_is_hopeless_before_it_has_sent_much_more_than_its_disk(size, within_s):
    steps = mirror(size, 100 * MIB, lambda _second: 120 * MIB)
    assert next(second for second, progress in steps if progress.hopeless_disks) <= within_s


def test_a_mirror_that_works_off_a_burst_is_left_alone():
    steps = mirror(100 * GIB, 100 * MIB, lambda second: 180 * MIB if 1000 < second < 1900 else 0)
    assert not any(progress.hopeless_disks for _second, progress in steps)


def test_throttling_counts_from_the_first_sign_to_the_switch():
    assert fed(THROTTLED).throttling.seconds == 113


def test_a_raised_pause_alone_shows_no_throttling():
    assert fed([*THROTTLED[:3], THROTTLED[-1]]).throttling.seconds == 0
