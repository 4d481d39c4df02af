# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the file systems of a node have room for an upgrade."""

from __future__ import annotations

import re
import shlex
from collections import Counter

from ...api.errors import Blocked
from ...common.quantity import format_size
from ...model.software.kernel import kernels_in
from .apt import Apt, PendingUpgrade

RESERVE_BYTES = 256 * 2**20
"""dpkg keeps the old files of a package until the new ones are unpacked."""
KERNEL_BYTES = 100 * 10**6
"""The assumed size of a kernel with its initramfs, if the running one cannot be measured."""
DF = ("df", "-B1", "--output=avail,target")


def free_bytes(text: str) -> list[tuple[str, int]]:
    """Return the mount point and free bytes of each line of :data:`DF`."""
    return [(mount, int(free)) for free, mount in re.findall(r"^ *(-?\d+) +(/.*)$", text, re.M)]


def require_space(apt: Apt, pending: PendingUpgrade) -> list[str]:
    """Check that the node's file systems and boot partitions have room for the upgrade.

    :return: a note for each boot partition that cannot be read.
    :raises Blocked: a file system is too full.
    """
    kernel_bytes, partitions = 0, []
    if kernels := kernels_in(change.name for change in pending.changes if change.old is None):
        running = apt.host.read("uname", "-r").strip()
        sizes, listed = apt.host.run(
            ("stat", "-c", "%s", f"/boot/vmlinuz-{running}", f"/boot/initrd.img-{running}"),
            ("cat", "/etc/kernel/proxmox-boot-uuids"),
        )
        kernel_bytes = len(set(kernels)) * (KERNEL_BYTES if sizes.rc else sum(map(int, sizes.text.split())))
        partitions = re.findall(r"^[0-9A-Fa-f-]+$", listed.text, re.M)
    needs = {
        "/usr": pending.growth_bytes + RESERVE_BYTES,
        "/var/cache/apt": pending.download_bytes,
        "/boot": kernel_bytes,
    }
    mounts = free_bytes(apt.host.read(*DF, *needs))
    free, needed, notes = dict(mounts), Counter[str](), []
    for (mount, _free), size in zip(mounts, needs.values(), strict=True):
        needed[mount] += size
    for uuid in partitions:
        # proxmox-boot-tool keeps them unmounted. This mount is private, and ends with the command.
        script = f"mount -o ro /dev/disk/by-uuid/{uuid} /mnt && {shlex.join(DF)} /mnt"
        output, name = apt.host.run(("unshare", "--mount", "sh", "-c", script))[0], f"the boot partition {uuid}"
        if output.rc:
            notes.append(f"The free space on {name} is unknown: {output.reason}.")
        else:
            free[name], needed[name] = free_bytes(output.text)[0][1], kernel_bytes
    for place, size in needed.items():
        if free[place] < size:
            raise Blocked(
                f"{apt.node} has {format_size(free[place])} free on {place}, and the upgrade needs {format_size(size)}."
                " Remove old kernels (apt autoremove) or other files."
            )
    return notes
