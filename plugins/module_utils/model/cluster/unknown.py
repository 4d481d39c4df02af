# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The parts of a snapshot that could not be read, and why.

They are reported, never guessed.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from ...common.names import NodeName, Path, Sentence

REPORTED = "Proxmox VE reported an error"
"""The words that begin the reason if a request was answered with an error other than missing privileges."""
GIVE_PRIVILEGES = "give the token the missing privileges"
_DENIED = re.compile(r"Permission|\b[A-Z]\w+\.[A-Z]\w+ on /")
_SILENT = re.compile(r"does not answer|did not answer|could not reach|No API host answers|gets no answer|is offline")


def remedy_for(why: str, node: str | None = None) -> str:
    """Return what to do about something that could not be read. Snapshots keep only the reason, so that decides."""
    if REPORTED in why:
        where = f"on {node}" if node else "on the API host"
        return f"fix that error (see journalctl -u pveproxy -u pvedaemon {where})"
    if _DENIED.search(why):
        return GIVE_PRIVILEGES
    if "storage is slow" in why or "pvesm status" in why:
        return f"check that all storages respond on {node or 'the nodes'} (pvesm status)"
    if why.rstrip(".") == f"{node} is unknown":
        return f"find out why {node} does not report its state (systemctl status pvestatd)"
    if _SILENT.search(why):
        return f"bring {node or 'one of the nodes in api_host'} back"
    return "remove that cause"


@dataclass(frozen=True, slots=True)
class Unknown:
    """Something that could not be read.

    :ivar part: the part of the snapshot, as in ``subset``.
    :ivar why: the reason, as one sentence.
    :ivar privileges: the privileges of which any one on ``path`` would have been enough; empty if the cause is another.
    :ivar node: the node to which the gap is limited, if any.
    :ivar vmid: the guest to which the gap is limited, if any.
    """

    part: str
    why: Sentence
    node: NodeName | None = None
    vmid: int | None = None
    path: Path | None = None
    privileges: tuple[str, ...] = ()

    @property
    def remedy(self) -> str:
        return remedy_for(self.why, self.node)
