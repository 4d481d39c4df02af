# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For guests without a replica: the newest backup or offsite copy, and the command that restores it."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from ...model.guests.backup import guest_type_of_backup, match_copy_to_guest
from ...model.guests.guest_config import config_path, parse_config_file
from ...model.guests.identity import Sameness, compare_identities
from ...model.records.record import format_utc
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import DISK_CONTENT, Storage, accepted_disk_content
from ...planning.offsite.copies import offsite_copies, unread_servers
from ...planning.recovery.plan import Casualty
from ..guest.identity import read_deletions
from .context import Recovery


def report_newest_backups(run: Recovery, items: Sequence[Casualty]) -> None:
    """Add to the result each guest's newest backup or offsite copy, and the command that restores it."""
    if not items:
        return
    unread = list(unread_servers(run.request.offsite))
    backups = list(_list_backups(run, unread))
    state = replace(run.state, guest_configs=tuple(item.config for item in items))
    deleted_at = read_deletions(run.session, state.nodes)
    copies = [copy for copy in offsite_copies(run.request.offsite, state, deleted_at) if copy.last]
    for item in items:
        guest, row = item.guest, run.result.of(item.guest)
        found = []
        with_id = [
            (int(backup.get("ctime") or 0), node, backup["volid"])
            for node, backup in backups
            if str(backup.get("vmid")) == str(guest.vmid) and guest_type_of_backup(backup["volid"]) in ("", guest.type)
        ]
        if with_id:
            time, node, volid = max(with_id)
            source = _identify_backup(run, item, node, volid)
            source = source or match_copy_to_guest(item.config, time, deleted_at.get(guest.vmid, 0))
            if source is Sameness.SAME:
                found.append((time, "backup", f" on {node}", _restore_command(run, item, node, volid)))
            else:
                verb = "is" if source is Sameness.ANOTHER else "may be"
                row.notes.append(f"{volid} {verb} of an earlier guest with its ID")
        for copy in (copy for copy in copies if copy.guest.vmid == guest.vmid):
            node, storage = _first_zfs_storage(run, item)
            values = {"guest": guest.vmid, "node": node, "storage": storage, "host": copy.host, "dataset": copy.dataset}
            values |= {"job": copy.name, "powered_off": run.node}
            words = " ".join(f"-e {shlex.quote(f'{key}={value}')}" for key, value in values.items())
            found.append((copy.last, "offsite copy", "", f"ansible-playbook pve.mobility.offsite_restore {words}"))
        if found:
            time, kind, where, row.restore = max(found)
            row.notes.append(
                f"its newest {kind} is of {format_utc(time)}; once {run.node} is off, run{where}: {row.restore}"
            )
        else:
            row.notes.append("no backup or offsite copy of it was found")
    if unread:
        run.result.notes.append(f"There may be newer backups on {', '.join(unread)}, which could not be read.")


def _first_zfs_storage(run: Recovery, item: Casualty) -> tuple[str, str]:
    """Return a node and a ZFS storage of it that can take the guest, or placeholders if there is none."""
    for node in _online_nodes(run):
        for storage in _usable_storages(run, item, node):
            if storage.type == ZFS:
                return node, storage.id
    return "NODE", "STORAGE"


def _identify_backup(run: Recovery, item: Casualty, node: str, volid: str) -> Sameness | None:
    """Return whether a backup is of this guest, by its saved configuration; None if it is unreadable.

    The tasks of the dead node no longer show deletions.
    """
    text = run.shell.config_in_backup(node, volid)
    if not text:
        return None
    saved = parse_config_file(item.guest.vmid, item.guest.type, node, text).after_restart
    return compare_identities(saved.identity, item.config.identity)


def _online_nodes(run: Recovery) -> list[str]:
    """Return the online nodes, those with the most free memory first."""
    return [node.name for node in sorted(run.state.nodes, key=lambda node: node.mem - node.maxmem) if node.online]


def _list_backups(run: Recovery, unread: list[str]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each backup with its node, and add the storages that cannot be read to ``unread``.

    A shell is used, because the API would hide them from a token that may not also create backups.
    """
    for storage in (item for item in run.state.storages if "backup" in item.content):
        nodes = [node for node in _online_nodes(run) if storage.on(node)]
        if storage.shared:
            # Every node lists the same backups.
            nodes = nodes[:1]
        for node in nodes:
            rows = run.shell.api(f"/nodes/{node}/storage/{storage.id}/content", "--content", "backup")
            if rows is None:
                unread.append(f"{storage.id} of {node}")
            yield from ((node, row) for row in rows or ())


def _usable_storages(run: Recovery, item: Casualty, node: str) -> list[Storage]:
    """Return the node's storages that can take the guest's disks, its own first."""
    kind = DISK_CONTENT[item.guest.type]
    usable = [
        storage for storage in run.state.storages if storage.on(node) and kind in accepted_disk_content(storage.content)
    ]
    return sorted(usable, key=lambda storage: storage.id not in item.config.storages)


def _restore_command(run: Recovery, item: Casualty, node: str, volid: str) -> str:
    """Return the shell command that restores the guest from a backup."""
    guest = item.guest
    path = config_path(guest.node, guest.type, guest.vmid)
    words = (
        ["qmrestore", volid, str(guest.vmid)] if guest.type == "qemu" else ["pct", "restore", str(guest.vmid), volid]
    )
    storage = next((storage.id for storage in _usable_storages(run, item, node)), "STORAGE")
    # A job would turn towards the dead node, and delete the disks there that the restored guest does not have.
    steps = [["pvesr", "disable", job.id] for job in run.state.jobs_of(guest.vmid) if not job.disabled]
    return " && ".join(map(shlex.join, [*steps, ["mv", path, f"{path}.lost"], [*words, "--storage", storage]]))
