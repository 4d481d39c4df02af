# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hook scripts and cloud-init snippets, which the API only lists for users who may delete any volume."""

from __future__ import annotations

import json

from ...api.session import Session
from ...common.ignoring import ignoring
from ..node.host import Host
from ..zfs.logins import ask_shell


def list_scripts(session: Session, node: str, storages: list[str]) -> list[str] | None:
    """Return the volume IDs of the scripts on some storages of a node, as root sees them; None if that is unknown."""

    def ask(host: Host) -> list[str] | None:
        paths = (f"/nodes/{node}/storage/{storage}/content" for storage in storages)
        commands = [("pvesh", "get", path, "--content", "snippets", "--output-format", "json") for path in paths]
        # Warnings of Perl come before the answer.
        answers = [output.text.strip().rpartition("\n")[2] for output in host.run_on(session, node, *commands)]
        with ignoring(ValueError):
            return [row["volid"] for answer in answers for row in json.loads(answer)]
        return None

    return ask_shell(session, node, ask)
