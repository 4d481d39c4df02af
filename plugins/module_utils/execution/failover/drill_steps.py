# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What takes time in a drill, as steps.

Everything that a drill creates belongs to a temporary guest. Its configuration is written first, and destroying it
destroys its clones. So the list of guests shows what an interrupted drill has left.
"""

from __future__ import annotations

import shlex
from dataclasses import dataclass

from ...api.errors import ApiError, NotFound, TaskFailed
from ...common.ignoring import log_ignored
from ...planning.failover.drill import drill_guest_marker
from ...work.steps import ClusterSteps, Steps
from ..node.host import Host
from ..node.shell import ssh_command_to_node
from ..power.reading import POLL
from ..volume_gate import require_vmid_unused

PATIENCE = 120.0
"""Seconds for which the removal of a temporary guest is tried again. After a stop, a guest may be locked for 30 s."""


@dataclass(frozen=True, slots=True)
class Site(ClusterSteps):
    """The cluster, and a shell on one of its nodes.

    :ivar here: the node on which the shell runs.
    :ivar epoch: Unix time in the cluster when the clock was 0, if known.
    :ivar allowed_vmids: the IDs that the datacenter allows for new guests; None for any.
    """

    host: Host
    here: str
    epoch: float | None
    allowed_vmids: range | None = None

    def age(self, last_sync: int) -> int | None:
        """Return the age of a copy in seconds."""
        return None if self.epoch is None else max(0, round(self.epoch + self.session.clock.monotonic() - last_sync))

    def run_on(self, node: str, command: str) -> None:
        """Run a command as root on a node.

        :raises MobilityError: the command fails.
        """
        if node != self.here:
            command = shlex.join(ssh_command_to_node(self.session, node, command))
        self.host.shell(self.session, self.here, command)

    def remove(self, path: str) -> Steps:
        """Stop and destroy a temporary guest with its disks, however far that has come already.

        Return whether there was one. A guest that only has its number is left alone.
        """
        until = self.session.clock.monotonic() + PATIENCE
        _root, _nodes, node, _type, vmid = path.split("/")
        found = False
        while True:
            try:
                row = yield from self.ask(self.session.get, f"{path}/config")
                if row.get("lock") == "create" and self.session.clock.monotonic() < until:
                    # Its description is written last.
                    yield POLL
                    continue
                if drill_guest_marker(int(vmid)) not in str(row.get("description")):
                    return found
                found = True
                if (yield from self.ask(self.session.get, f"{path}/status/current"))["status"] != "stopped":
                    yield from self.task(self.session.post, f"{path}/status/stop")
                yield from self.ask(require_vmid_unused, self.session, int(vmid), node)
                yield from self.task(self.session.delete, path, {"purge": True, "destroy-unreferenced-disks": True})
            except NotFound as error:
                log_ignored(error)
                return found
            except (ApiError, TaskFailed):
                if self.session.clock.monotonic() > until:
                    raise
                yield 5.0
