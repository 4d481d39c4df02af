# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands on all surviving nodes, through the shell of one of them."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from ...api.errors import Lost, MobilityError
from ...api.session import Session
from ...model.state import ClusterState
from ...model.storage.storage_types import ZFS
from ...model.zfs.datasets import Dataset, list_datasets_command, parse_datasets
from ..node.host import Argv, Host, Output
from ..node.processes import LIST_GUESTS, running_guests


@dataclass(frozen=True, slots=True)
class ClusterShell:
    """Run commands on any surviving node, through the shell of one of them.

    The host has to prove that it is a node of the cluster before anything runs. Nodes know each other's keys.

    :ivar members: the nodes that are online. Only their /etc/pve is current.
    """

    session: Session
    host: Host
    members: tuple[str, ...] = ()

    @property
    def here(self) -> str:
        """The member for commands that any of them can run."""
        return self.entry if self.entry in self.members or not self.members else self.members[0]

    @property
    def entry(self) -> str:
        """The node to which Ansible connects."""
        return self._prove_host()

    def _prove_host(self) -> str:
        try:
            return self.host.prove(self.session, None)
        except MobilityError as error:
            error.message += " A recovery needs the shell of a surviving node (node_host, or delegate_to in a task)."
            raise

    def run(self, node: str, *commands: Argv) -> list[Output]:
        if not commands:
            return []
        self._prove_host()
        return self.host.run_on(self.session, node, *commands)

    def api(self, path: str, *options: str) -> list[dict[str, Any]] | None:
        """Read a list from the API as root with ``pvesh``; None if it cannot be read.

        The API shortens some lists for anyone but root.
        """
        rows = re.search(r"^\[(\{.*\})?\]$", self._get(path, *options), re.M)
        return list(json.loads(rows[0])) if rows else None

    def config_in_backup(self, node: str, volid: str) -> str:
        """Return the configuration that a backup holds; empty if it cannot be read."""
        text = self._get(f"/nodes/{node}/vzdump/extractconfig", "--volume", volid)
        quoted = re.search(r'^".*"$', text, re.M)
        return str(json.loads(quoted[0])) if quoted else ""

    def _get(self, path: str, *options: str) -> str:
        """Return the text that ``pvesh get`` prints for the path, as JSON."""
        (output,) = self.run(self.here, ("timeout", "30", "pvesh", "get", path, *options, "--output-format", "json"))
        return output.text

    def datasets(self, state: ClusterState, node: str) -> dict[str, Dataset]:
        """Return the datasets of the node's ZFS storages, without pools that it lacks.

        :raises Lost: the datasets cannot be listed, as when the node does not answer.
        """
        pools = sorted({item.where for item in state.storages if item.type == ZFS and item.where and item.on(node)})
        outputs = self.run(node, *map(list_datasets_command, pools))
        for output in outputs:
            if output.rc and not re.search("does not exist|not found", output.text):
                raise Lost(f"The datasets of {node} cannot be read from {self.entry}: {output.reason}.")
        return parse_datasets("\n".join(output.text for output in outputs))

    def running_on(self, node: str, vmids: Iterable[int]) -> set[int]:
        """Return those of the guests that run or start on a node. The API only shows guests that belong there."""
        return running_guests(node, self.run(node, LIST_GUESTS)[0]) & set(vmids)
