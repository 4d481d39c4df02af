# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``role_turn``: lets one host do the work of a role for all hosts of the play that ask for the same."""

from __future__ import annotations

import json
from typing import Any

from ansible.errors import AnsibleError

from ..module_utils.api.errors import Blocked
from ..module_utils.common.errors import Invalid
from ..module_utils.common.ignoring import ignoring
from ..plugin_utils.action import ROLES
from ..plugin_utils.extra_vars import role_variables
from ..plugin_utils.inventory_action import InventoryAction
from ..plugin_utils.run_marks import claim, read_mark

_IN_LOCKSTEP = ("linear", "debug", "mitogen_linear")
"""Strategies under which no host begins a task before all have ended the one before."""


class ActionModule(InventoryAction):
    """Works on the controller, where the hosts leave marks for each other."""

    _supports_async = False

    def act(self) -> dict[str, Any]:
        options = self.options()
        role = options["role"]
        try:
            if options["step"] == "choose":
                leader = self._choose_leader(role)
                return {"changed": False, "leads": leader == self._host, "leader": leader, "call": self._key()}
            if options["step"] == "finish":
                claim(self._key("finished", self._host), "yes")
                return {"changed": False}
            return {"changed": False, "variables": self._results_of_leader(role)}
        except OSError as problem:
            raise Invalid(f"The temporary folder of Ansible cannot be written ({problem}). Make room there.") from None

    @property
    def _host(self) -> str:
        return str(self._vars["inventory_hostname"])

    def _key(self, *parts: str) -> str:
        """Return the name of a mark that belongs to this call of the role."""
        # A task that no role has included takes its turn for the whole play.
        call = self._task.get_first_parent_include() or self._task.get_play()
        return "\n".join([call._uuid, *parts])

    def _choose_leader(self, role: str) -> str:
        request = self._request(role)
        # Each batch of serial has its own leader. ansible_play_batch lacks the failed hosts, which still run "always".
        batch = sorted(host.name for host in self._task.get_variable_manager()._inventory.get_hosts())
        leader = self._host if request is None else claim(self._key("request", request, *batch), self._host)
        return claim(self._key("leader", self._host), leader)

    def _request(self, role: str) -> str | None:
        """Return the cluster and the variables of the role as text, or None if this host has to work by itself."""
        if self._task.get_play().strategy.rpartition(".")[2] not in _IN_LOCKSTEP:
            return None
        cluster = self.snapshot("cluster").get("ca_fingerprint")
        names = [name for name in (*role_variables(ROLES)[role], "pve_placement") if name in self._vars]
        if cluster:
            # The work itself reports a variable that is not defined.
            with ignoring(AnsibleError):
                values = self._templar.template({name: self._vars[name] for name in names})
                return json.dumps([cluster, values], default=str)
        return None

    def _results_of_leader(self, role: str) -> dict[str, Any]:
        """Return what the role has registered on the host that has done its work.

        :raises Blocked: that work has failed, so this host must not go on either.
        """
        leader = read_mark(self._key("leader", self._host)) or self._host
        if leader == self._host:
            return {}
        if read_mark(self._key("finished", leader)) is None:
            raise Blocked(f"The role {role} runs once for the cluster, and has failed on {leader}; see above.")
        known = self._vars["hostvars"][leader]
        options = role_variables(ROLES)[role]
        return {name: known[name] for name in known if name.startswith(f"{role}_") and name not in options}
