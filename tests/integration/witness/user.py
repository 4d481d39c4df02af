# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs tasks as a play does, through their action plugins, and notes what the user sees of each."""

import os
from contextlib import ExitStack, contextmanager
from importlib import import_module
from pathlib import Path
from unittest import mock

from ansible import constants
from ansible.playbook.task import Task as AnsibleTask

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable
from tests.helpers.lab_host import LabHost
from tests.helpers.worker import run_task
from tests.integration.witness.controller import Controller, Crashed, Failed, Screen
from tests.integration.witness.goals import works
from tests.integration.witness.outcome import Task, keys_of

CORE = ("migrate", "move_disk", "replication_job", "preflight")
_WITHOUT_ACTION = ("recover_node", "node_maintenance", "status_info")
SSH_TIMEOUT = 10


def plugin_code(name):
    return import_module(f"ansible_collections.pve.mobility.plugins.plugin_utils.{name}")


class HostVariables(dict):
    raw_get = dict.__getitem__


class User(Controller):
    """One run of Ansible. Its calls of one module are the items of one loop.

    :param tasks: the list that gets each ``Task``. :param mishap: says whether a login fails.
    """

    def __init__(self, world, say, login, tasks, mishap):
        super().__init__(world, self._print, take_over=False, login=login)
        self._show, self._tasks, self._mishap = say, tasks, mishap
        self._printed, self._logins, self._result = [], set(), {}
        self._folder = os.environ["XDG_STATE_HOME"]

    def _print(self, text):
        self._printed.append(text)
        self._show(text)

    def module(self, name, of_action=None, check=False, **options):
        """Return the result of a task. :raises Failed: it has failed."""
        command = "return" if name == "drain" and options.get("state", "drained") != "drained" else name
        with self._watched(command, options | ({"check": True} if check else {})):
            if name not in _WITHOUT_ACTION:
                self._result = self._by_action(name, options, check, (of_action or {}).get("mode"))
            else:
                self._result = self.result_of(name, of_action, check, options)
            return self.checked(self._result)

    def call(self, command, work, **options):
        """Return the result of a function that stands for a module. :raises Failed: it has failed."""
        with self._watched(command, options):
            self._result = work(**options)
            return self.checked(self._result)

    def upgrade(self, **variables):
        with self._watched("upgrade", variables):
            super().upgrade(**variables)

    def run_job(self, job):
        """Also print the warnings that Ansible would take from the result of each step."""
        take_step = job.step

        def step(*given, **named):
            result = take_step(*given, **named)
            self._warn(result.get("warnings", ()))
            return result

        job.step = step
        job.run()

    def _warn(self, warnings):
        for warning in warnings:
            self._print(f"Warning: {warning}")

    @contextmanager
    def _watched(self, command, options):
        cluster, run, began, error = self.world.cluster, LabHost.run, self.world.lab.now, ""
        self._printed, self._logins, self._result = [], set(), {}
        self._show(f"$ {command} {options}")

        def log_in(host, *commands):
            self._logins.add(host.name)
            if not self.login.has_ssh:
                self.world.lab.advance(SSH_TIMEOUT if self.login.has_inventory else 0)
                raise NodeUnreachable(f"{host.name} cannot be reached by SSH (Connection timed out).")
            if self._mishap.fails_login(len(self._tasks)):
                raise NodeUnreachable(f"{host.name} cannot be reached by SSH (Connection reset by peer).")
            return run(host, *commands)

        try:
            with mock.patch.object(LabHost, "run", log_in):
                yield
        except (Failed, Crashed) as failure:
            error = " ".join(str(failure).split())
            raise
        finally:
            self._warn(self._result.get("warnings", ()))
            self._warn(row["msg"] for row in self._result.get("deprecations", ()))
            if command == "preflight":
                # It prints them as a table.
                warned = (row for row in self._result.get("findings", ()) if row["severity"] == "warn")
                self._warn(f"{row['message']} ({row['id']})." for row in warned)
            findings = [f"({found['id']})" for found in self._result.get("findings", ())]
            failures = [
                row.get("failure") for row in [self._result, *self._result.get("guests", ())] if isinstance(row, dict)
            ]
            task = Task(
                command,
                options,
                error,
                said=" ".join(" ".join([*self._printed, *findings]).split()),
                seconds=round(self.world.lab.now - began),
                logins=sorted(self._logins),
                keys=sorted(keys_of(self._result)),
                sure_keys=sorted(keys_of(self._result, set.intersection)),
                kinds=sorted({failure["kind"] for failure in failures if failure}),
                off=[vmid for vmid in sorted(cluster.fs.vmlist) if not works(cluster, vmid)],
                warnings=[" ".join(line.split()) for line in self._printed if line.lstrip().startswith("Warning")],
            )
            self._tasks.append(task)

    def _by_action(self, name, options, check, mode):
        """:param mode: the wishes of the role ``drain_node``, if the task is one of its own."""
        cluster, shells, action = self.world.cluster, plugin_code("inventory_shell"), plugin_code("action")
        nodes = list(cluster.nodes) if self.login.has_inventory else []
        inventory = {"groups": {"all": nodes, "pve_nodes": nodes}}
        inventory["hostvars"] = HostVariables({node: {} for node in cluster.nodes})
        load = AnsibleTask.load

        def load_task(*given, **named):
            task = load(*given, **named)
            task._uuid = f"{self._folder} {name}"
            if mode is not None:
                task.vars = {"drain_node_switch": {"maintenance": mode.wanted, "timeout": mode.timeout, "host": ""}}
            return task

        def screen(plugin):
            if mode is not None:
                # Only now: Ansible would look for the variables and the files of a role.
                plugin._task._role = mock.Mock()
                plugin._task.get_path = lambda: f"{Path(action.ROLES, 'drain_node/tasks/drain.yml')}:1"
                vars(plugin).pop("_role_advice", None)
            return Screen(self.say)

        with ExitStack() as stack:
            access = stack.enter_context(self._logged_in())
            stack.enter_context(mock.patch.object(AnsibleTask, "load", load_task))
            stack.enter_context(mock.patch.object(action.Action, "_report", screen))
            stack.enter_context(mock.patch.object(shells, "connect", lambda _task, host, _login: mock.Mock(host=host)))
            stack.enter_context(mock.patch.object(shells, "host_of", lambda there: LabHost(cluster, there.host)))
            # The tasks of one run share notes in this folder.
            stack.enter_context(mock.patch.dict(vars(constants), DEFAULT_LOCAL_TMP=self._folder))
            arguments = {**access, "api_host": self.api_hosts(), **options}
            return run_task(name, arguments, check=check, variables=inventory)

    def api_hosts(self):
        """Those without quorum come last."""
        cluster = self.world.cluster
        return sorted(
            cluster.nodes, key=lambda name: not (cluster.nodes[name].up and cluster.quorate(cluster.nodes[name]))
        )
