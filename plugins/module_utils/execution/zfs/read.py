# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads ZFS on a node with its own commands.

Releases that lack ``-p`` or a column are asked again without it.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from ...api.errors import Invalid
from ...api.local import RunProgram
from ...common.codec import serialize
from ...common.ignoring import ignoring
from ...model.guests.guest_config import current_and_pending, with_pending_settings
from ...model.zfs.streams import LIST_STREAMS, parse_receivers
from ...model.zfs.zfs_owner import Owner
from . import output as zfs_output
from .other_tools import (
    FILES,
    PROPERTIES,
    ZSYNC_CRON,
    ZSYNC_STATE,
    Marker,
    bookmark_markers,
    config_snapshots,
    property_markers,
    sanoid_markers,
    zrepl_markers,
    zsync_jobs,
)

Files = Callable[[Sequence[str], str], dict[str, str]]
"""A function that returns the texts of files by path.

It takes patterns below the root, and the first character of the lines that matter, if any.
"""
NO_ZFS = {
    "available": False,
    **dict.fromkeys(("pools", "datasets", "snapshots", "tools", "pve_zsync_jobs", "receivers"), ()),
}

_LIST = ("zfs", "list", "-H", "-p", "-r", "-t")
_ALL_COLUMNS = (*zfs_output.DATASET_COLUMNS, *zfs_output.MORE_COLUMNS)
_POOLS = ("zpool", "list", "-H", "-p", "-o", ",".join(zfs_output.POOL_COLUMNS))
_STATUS = ("zpool", "status")
_PROPERTIES = ("zfs", "get", "-H", "-r", "-s", "local,received", "-o", "name,property,value", ",".join(PROPERTIES))
_BOOKMARKS = ("zfs", "list", "-H", "-r", "-t", "bookmark", "-o", "name")
_SNAPSHOTS = (*_LIST, "snapshot", "-s", "creation", "-o", ",".join(zfs_output.SNAPSHOT_COLUMNS))
_DATASETS = (*_LIST, "filesystem,volume", "-o", ",".join(_ALL_COLUMNS))
USUAL_COMMANDS = (_POOLS, _STATUS, _PROPERTIES, _BOOKMARKS, _SNAPSHOTS, _DATASETS, LIST_STREAMS)
_TOOL_FILES = ((*FILES, ZSYNC_CRON, ZSYNC_STATE), "")
# The files of all nodes, because replicas belong to guests that are elsewhere.
_GUEST_FILES = (("etc/pve/nodes/*/qemu-server/*.conf", "etc/pve/nodes/*/lxc/*.conf"), "[")
USUAL_FILES = (_TOOL_FILES, _GUEST_FILES)

_AT_A_TIME = 200
"""Maximum number of snapshots in one command."""
_NODE = re.compile(r"[A-Za-z0-9][A-Za-z0-9-]*")
_KEPT = re.compile(
    r"^(?:(?:ide|sata|scsi|virtio|unused|mp|net|hostpci|usb|serial|parallel|virtiofs|dev)\d+"
    r"|efidisk0|tpmstate0|rootfs|ivshmem|hookscript|machine|cpu|cores|sockets|memory)$"
)


def read_zfs(run: RunProgram, root: Path | Files, pools: Sequence[str] = (), listed: str = "foreign") -> dict[str, Any]:
    """Read pools, datasets, snapshots and traces of other tools, as the result of ``zfs_info``.

    :param pools: the pools to read; empty for all.
    :param root: the folder that has ``etc`` and ``var``, or a function that reads files below it.
    :param listed: snapshots to list: ``foreign``, ``all`` or ``none``.
    :raises Invalid: a command of ZFS fails, or a pool does not exist.
    """
    listing = _run_listing(run, _POOLS, pools)
    files = partial(_read_local_files, root) if isinstance(root, Path) else root
    texts = files(*_TOOL_FILES)
    markers = set(_markers_in_files(texts))
    result = {
        "pools": zfs_output.parse_pools(listing, run([*_STATUS, *pools])[1]),
        "datasets": [],
        "snapshots": [],
        "receivers": _read_receivers(run),
        "pve_zsync_jobs": zsync_jobs(texts.get(ZSYNC_CRON, ""), texts.get(ZSYNC_STATE, "")),
    }
    if result["pools"]:
        markers |= {*property_markers(run([*_PROPERTIES, *pools])[1])}
        markers |= {*bookmark_markers(run([*_BOOKMARKS, *pools])[1])}
        snapshots = _read_snapshots(run, files, pools)
        counts: dict[str, Counter[str]] = {}
        for item in snapshots:
            counts.setdefault(item["dataset"], Counter())[item["owner"]] += 1
        result["datasets"] = [
            row | {"snapshots": dict(counts.get(row["name"], {}))} for row in _read_datasets(run, pools)
        ]
        result["snapshots"] = [item for item in snapshots if listed == "all" or _is_noteworthy(item)]
    if listed == "none":
        del result["snapshots"]
    return result | {"tools": serialize(sorted(markers))}


def _read_receivers(run: RunProgram) -> list[dict[str, Any]] | None:
    """Return the running processes that receive ZFS streams; None if they cannot be listed."""
    code, output, _errors = run(list(LIST_STREAMS))
    return None if code else [serialize(item) for item in parse_receivers(output)]


def _is_noteworthy(snapshot: Mapping[str, Any]) -> bool:
    """Return whether a snapshot belongs to another tool or to a migration, or has a hold."""
    owner = Owner(snapshot["owner"])
    return owner.foreign or snapshot["held"] or owner is Owner.MIGRATION


def _run_listing(run: RunProgram, command: Sequence[str], names: Sequence[str]) -> str:
    """Run a command of ZFS and return its output, trying again without ``-p`` if it fails.

    That gives exact numbers where the release has them.
    """
    code, output, _errors = run([*command, *names])
    if code != 0:
        code, output, errors = run([*(word for word in command if word != "-p"), *names])
        if code != 0:
            why = " ".join(errors.split()) or f"exit {code}"
            raise Invalid(f"{command[0]} {command[1]} failed on this node: {why}.")
    return output


def _read_datasets(run: RunProgram, pools: Sequence[str]) -> list[zfs_output.Row]:
    code, output, _errors = run([*_DATASETS, *pools])
    if code == 0:
        return zfs_output.parse_dataset_rows(output, _ALL_COLUMNS)
    return zfs_output.parse_dataset_rows(
        _run_listing(run, [*_DATASETS[:-1], ",".join(zfs_output.DATASET_COLUMNS)], pools)
    )


def _read_snapshots(run: RunProgram, files: Files, pools: Sequence[str]) -> list[zfs_output.Row]:
    listing = _run_listing(run, _SNAPSHOTS, pools)
    in_configs = {}
    for path, text in files(*_GUEST_FILES).items():
        stem = Path(path).stem
        if stem.isdecimal():
            in_configs[int(stem)] = config_snapshots(text)
    found = zfs_output.parse_snapshots(listing, in_configs)
    held = {f"{item['dataset']}@{item['name']}": item for item in found if item["held"]}
    for start in range(0, len(held), _AT_A_TIME):
        names = list(held)[start : start + _AT_A_TIME]
        tags = zfs_output.parse_holds(run(["zfs", "holds", "-H", *names])[1])
        for name in names:
            held[name]["holds"] = tags.get(name, [])
    return found


def _read_local_files(root: Path, patterns: Sequence[str], _start: str) -> dict[str, str]:
    return {
        str(path.relative_to(root)): _read_text_or_empty(path) for pattern in patterns for path in root.glob(pattern)
    }


def _markers_in_files(texts: Mapping[str, str]) -> Iterator[Marker]:
    for pattern, tool in FILES.items():
        yield from (Marker(tool, "file", f"/{path}") for path in texts if Path(path).match(pattern))
    yield from sanoid_markers(texts.get("etc/sanoid/sanoid.conf", ""))
    yield from zrepl_markers(texts.get("etc/zrepl/zrepl.yml", ""))


def _guest_files(root: Path, node: str) -> Iterator[tuple[int, str, str]]:
    """Return ID, type and configuration file of each guest of a node."""
    for folder, kind in (("qemu-server", "qemu"), ("lxc", "lxc")):
        for path in sorted(root.glob(f"etc/pve/nodes/{node}/{folder}/*.conf")):
            if path.stem.isdecimal():
                yield int(path.stem), kind, _read_text_or_empty(path)


def read_guests(root: Path, nodes: Sequence[str]) -> list[dict[str, Any]]:
    """Return the guests of the given nodes with their disks and devices, read from ``/etc/pve``.

    Every node has the configurations of all nodes, including offline ones. Only lines that say where a guest can start
    are kept: others may hold passwords.

    :raises Invalid: an entry of ``nodes`` is not the name of a node.
    """
    found = []
    for node in nodes:
        if not _NODE.fullmatch(node):
            raise Invalid(f"guests_of: '{node}' is not the name of a node.")
        for vmid, kind, text in _guest_files(root, node):
            current, pending = current_and_pending(text)
            config = {key: value for key, value in with_pending_settings(current, pending).items() if _KEPT.match(key)}
            row = {"vmid": vmid, "type": kind, "node": node, "config": config}
            if pending:
                row["pending"] = {key: value for key, value in pending.items() if key == "delete" or _KEPT.match(key)}
            found.append(row)
    return found


def _read_text_or_empty(path: Path) -> str:
    """Return the text of a file; empty if it cannot be read.

    Guests move while their files are read.
    """
    with ignoring(OSError):
        return path.read_text(encoding="utf-8", errors="replace")
    return ""
