# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The action of a module that works through the API, and asks the shell of a node where the inventory has one."""

from __future__ import annotations

from contextlib import closing
from functools import cached_property
from typing import Any

from ..module_utils.api.errors import MobilityError, NodeUnreachable, NotFound
from ..module_utils.api.session import Session
from ..module_utils.execution.node.host import Host
from ..module_utils.inputs.guests import typed_guest_names
from ..module_utils.surface import Call, Work
from .action import Action, ClusterAccess
from .cluster_access.entry import enter
from .inventory_shell import InventoryShell, left_out_warning
from .run_marks import read_note, write_note


class InventoryAction(Action):
    """The session of its module gets ``host_of``. Nothing connects to a node before that is called."""

    _shell: InventoryShell
    _session: Session | None = None
    _remembers_failed_logins = False
    """Whether later items of a loop do without the link speed of a node that SSH has not reached."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        with closing(InventoryShell(self)) as self._shell:
            return super().run(tmp, task_vars)

    @cached_property
    def _access(self) -> ClusterAccess:
        return enter(self)

    def _perform(self, work: Work, call: Call) -> dict[str, Any]:
        self._session = call.session
        call.session.host_of = self._host_or_warning
        # A task with until may be waiting for just that node.
        if self._remembers_failed_logins and not (self._task.until or self._task.retries):
            call.session.host_for_estimates = self._host_unless_failed
        # Some tasks read the cluster through another module, which does not get their options.
        call.session.typed_names |= typed_guest_names(self._task.args)
        return work(call)

    def _host_or_warning(self, session: Session, node: str) -> Host:
        """Return the shell of a node. Checks go on without it, so a login that fails is reported here."""
        try:
            return self._shell.host(session, node)
        except NotFound:
            raise
        except MobilityError as error:
            warning = left_out_warning(node, error)
            if warning not in self._warnings:
                self.warn(warning)
            raise

    def _host_unless_failed(self, session: Session, node: str) -> Host:
        """Log in to a node, unless that has failed for this task before. Each attempt may cost the timeout of SSH."""
        # A task that is included in a loop keeps its place in its file. A task without a file has only its ID.
        key = f"failed login {self._task.get_path() or self._task._uuid} {self._api_hosts} {node}"
        if why := read_note(key).get("why"):
            raise NodeUnreachable(why)
        try:
            return self._host_or_warning(session, node)
        except NotFound:
            raise
        except MobilityError as error:
            write_note(key, {"why": error.message})
            raise
