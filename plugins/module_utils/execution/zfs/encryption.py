# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which datasets ZFS encrypts. The API does not tell, so this asks the shell of a node."""

from __future__ import annotations

from collections.abc import Callable

from ...api.errors import MobilityError
from ...api.session import Session
from ..node.host import Host

HostOf = Callable[[Session, str], Host]


class Encryption:
    """Asks once for each node and storage. Answers are None where there is no shell, or no such dataset."""

    def __init__(self, session: Session, host_of: HostOf | None) -> None:
        self._session = session
        self._host_of = host_of
        self._listed: dict[tuple[str, str], dict[str, bool]] = {}
        self._without_shell: set[str] = set()

    def of(self, node: str, dataset: str, volid: str | None) -> bool | None:
        """:param dataset: of the storage. :param volid: None for a new volume, which inherits from the dataset."""
        listed = self._below(node, dataset)
        # The ID of a linked clone begins with that of its base.
        name = (volid or "").partition(":")[2].rpartition("/")[2]
        return listed.get(f"{dataset}/{name}", listed.get(dataset))

    def _below(self, node: str, dataset: str) -> dict[str, bool]:
        if (node, dataset) not in self._listed:
            self._listed[node, dataset] = self._ask(node, dataset)
        return self._listed[node, dataset]

    def _ask(self, node: str, dataset: str) -> dict[str, bool]:
        if self._host_of is None or node in self._without_shell:
            return {}
        command = ["zfs", "list", "-H", "-o", "name,encryption", "-d", "1", dataset]
        try:
            output = self._host_of(self._session, node).run(command)[0]
        except MobilityError:
            self._without_shell.add(node)
            return {}
        rows = [line.split("\t") for line in output.text.splitlines()]
        return {row[0]: row[1] != "off" for row in rows if len(row) == 2}
