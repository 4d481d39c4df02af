# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Giving another storage ID to the volumes that the API cannot reach, such as those of snapshots.

A snapshot that keeps the old ID makes replication fail, and a rollback would bring that ID back. So root edits the
configuration file, under the lock of Proxmox VE. ``move_disk``, ``apply`` and the role ``zfs_storage`` all do it here.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Collection, Sequence
from functools import partial

from ...api.errors import Blocked, MobilityError, NotFound
from ...api.session import Session
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ..node.host import Host

_FILES = {
    "qemu": ("/var/lock/qemu-server/lock-{}.conf", "/etc/pve/nodes/{}/qemu-server/{}.conf"),
    "lxc": ("/run/lock/lxc/pve-config-{}.lock", "/etc/pve/nodes/{}/lxc/{}.conf"),
}
"""By type of guest, the paths of the lock that Proxmox VE holds while it writes a configuration, and of that file."""


def plan_rewrite(
    session: Session, guest: Guest, places: Sequence[str], *, old: str, new: str, only: Collection[str] = ()
) -> Callable[[], object]:
    """Return the function that changes the storage ID in the guest's configuration file.

    :param places: what has the old ID, for the refusal.
    :param only: the names of the volumes that get the new ID; empty for all that have the old one.
    :raises Blocked: the task has no shell on the guest's node.
    """
    try:
        if session.host_of is None:
            raise NotFound("the task does not run on the controller")
        host: Host = session.host_of(session, guest.node)
    except MobilityError as problem:
        raise Blocked(
            f"Only root on {guest.node} can change the storage ID in {format_short_list(places)} of"
            f" {guest.label}: {problem.message.rstrip('.')}. Add the node to the inventory, with SSH as root."
        ) from None
    return partial(host.shell, session, guest.node, storage_rename_command(guest, old, new, only))


def storage_rename_command(guest: Guest, old: str, new: str, only: Collection[str] = ()) -> str:
    """Return the command that changes the storage ID of volumes that are not in use."""
    lock, config = _FILES[guest.type]
    pattern = _literal(old)
    if only:
        names = "|".join(map(_literal, sorted(only)))
        scripts = [rf"s/^([a-z]+[0-9]*): {pattern}:({names})(,|$)/\1: {new}:\2\3/"]
    else:
        scripts = [
            rf"s/^([a-z]+[0-9]*): {pattern}:/\1: {new}:/",
            rf"s/^vmstatestorage: {pattern}$/vmstatestorage: {new}/",
        ]
    edit = ["sed", "-i", "-E", *(word for script in scripts for word in ("-e", script))]
    return shlex.join(["flock", "-w", "10", lock.format(guest.vmid), *edit, config.format(guest.node, guest.vmid)])


def _literal(text: str) -> str:
    """Return a pattern of ``sed -E`` that only matches this text."""
    return re.sub(r"[][.*+?^$(){}|/\\]", r"\\\g<0>", text)
