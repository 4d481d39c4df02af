# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the reboot of a node does to each type of task (docs/proxmox-ve.md §9)."""

from __future__ import annotations

import enum


class Reach(enum.Enum):
    """The nodes whose reboot damages a task."""

    NONE = "none"
    OWN = "own"
    TARGET = "own, and the target that its log names"
    ALL = "all"


_CONSOLES = ("vncproxy", "vncshell", "spiceproxy", "spiceshell")
_POWER = (
    *("qmstart", "qmstop", "qmshutdown", "qmreboot", "qmreset", "qmpause", "qmresume"),
    *("vzstart", "vzstop", "vzshutdown", "vzreboot", "vzsuspend", "vzresume"),
    *("startall", "stopall"),
)
"""Their guest runs meanwhile, which prevents the reboot by itself."""
_REQUESTS_TO_HA = ("hastart", "hastop", "hamigrate")
_REPEATED_BY_THE_NODE = ("aptupdate", "srvstart", "srvstop")

_REACH = {
    **dict.fromkeys((*_CONSOLES, *_POWER, *_REQUESTS_TO_HA, *_REPEATED_BY_THE_NODE), Reach.NONE),
    **dict.fromkeys(("qmigrate", "vzmigrate", "imgcopy"), Reach.TARGET),
    **dict.fromkeys(("migrateall", "bulk-migrate", "reloadnetworkall", "clusterjoin"), Reach.ALL),
}
_LABELS = {
    "a backup": ("vzdump",),
    "a migration": ("qmigrate", "vzmigrate", "hamigrate"),
    "a bulk migration": ("migrateall", "bulk-migrate"),
    "a remote migration": ("qmtunnel", "vzmtunnel"),
    "a disk move": ("qmmove", "move_volume"),
    "a disk resize": ("resize",),
    "a clone": ("qmclone", "vzclone"),
    "a restore": ("vzrestore", "qmrestore"),
    "a snapshot": ("qmsnapshot", "vzsnapshot"),
    "the deletion of a snapshot": ("qmdelsnapshot", "vzdelsnapshot"),
    "a rollback": ("qmrollback", "vzrollback"),
    "the creation": ("qmcreate", "vzcreate"),
    "the destruction": ("qmdestroy", "vzdestroy"),
    "the template conversion": ("qmtemplate", "vztemplate"),
    "an upload": ("imgcopy",),
    "a download": ("download", "ociregistrypull"),
}
_LABEL_OF = {name: label for label, names in _LABELS.items() for name in names}


def reach_of(task_type: str, subject: str) -> Reach:
    """Return the nodes that a task needs. One of a type that is not known to be harmless needs its own."""
    if task_type == "srvrestart" and subject.startswith("cluster-"):
        # It restarts the daemons of Ceph on one node after the other.
        return Reach.ALL
    return _REACH.get(task_type, Reach.OWN)


def label_of(task_type: str) -> str:
    """Return what a task does, such as ``a disk move``."""
    return _LABEL_OF.get(task_type, f"task {task_type}")
