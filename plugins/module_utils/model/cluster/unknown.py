# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The parts of a snapshot that could not be read, and why.

They are reported, never guessed.
"""

from __future__ import annotations

import enum
from dataclasses import dataclass

from ...common.names import NodeName, Path, Sentence

REPORTED = "Proxmox VE reported an error"
"""The words that begin the reason if a request was answered with an error other than missing privileges."""
GIVE_PRIVILEGES = "give the token the missing privileges"


class Cause(enum.Enum):
    """What kept something from being read."""

    ERROR = "error"
    DENIED = "denied"
    SLOW_STORAGE = "slow-storage"
    NO_STATE = "no-state"
    """The node runs, but does not report its state."""
    SILENT = "silent"
    OTHER = "other"

    def remedy(self, node: str | None = None) -> str:
        match self:
            case Cause.ERROR:
                return f"fix that error (see journalctl -u pveproxy -u pvedaemon on {node or 'the API host'})"
            case Cause.DENIED:
                return GIVE_PRIVILEGES
            case Cause.SLOW_STORAGE:
                return f"check that all storages respond on {node or 'the nodes'} (pvesm status)"
            case Cause.NO_STATE:
                return f"find out why {node} does not report its state (systemctl status pvestatd)"
            case Cause.SILENT:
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
    cause: Cause = Cause.OTHER

    @property
    def remedy(self) -> str:
        return self.cause.remedy(self.node)
