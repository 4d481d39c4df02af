# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the collection's commands in this process, as a controller that has no files of earlier runs."""

import importlib
import os
import tempfile
from contextlib import contextmanager
from functools import cache, partial
from unittest import mock

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils import surface
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable, NotFound
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.printer import Terminal
from tests.helpers.as_user import ACCOUNT, TOKEN
from tests.helpers.by_token import token_for
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import ACCESS
from tests.integration.witness.goals import SOURCE
from tests.integration.witness.logins import ROOT

_NEED_A_HOST = ("recover_node", "node_maintenance")


class Failed(Exception):
    """The command exits with a status other than 0."""


class Crashed(Exception):
    """The command has met a bug."""


@cache
def module_code(name):
    return importlib.import_module(f"ansible_collections.pve.mobility.plugins.modules.{name}")


class Screen(Terminal):
    """The real terminal, whose lines go to a function."""

    def __init__(self, say):
        super().__init__()
        self._say = say

    def say(self, text, colour=None):
        self._say(text)


class Controller:
    """:param take_over: whether an earlier run may still hold the record.

    :ivar left: the guests that the last result lists as staying where they are.
    """

    def __init__(self, world, say, take_over, login=ROOT):
        self.world, self.say, self.take_over, self.login = world, say, take_over, login
        self.left = []
        os.environ["XDG_STATE_HOME"] = tempfile.mkdtemp(dir=os.getcwd())

    @contextmanager
    def _logged_in(self):
        """Let the lab see the token of the login, and yield the options that name it."""
        lab = self.world.lab
        if not self.login.features:
            yield ACCESS
            return
        with mock.patch.object(lab, "request", partial(lab.request, auth=token_for(lab, *self.login.features))):
            yield ACCESS | {"api_user": ACCOUNT, "api_token_id": TOKEN.partition("!")[2]}

    def _by_ssh(self, _session, node):
        if not self.login.has_ssh:
            raise NodeUnreachable(f"{node} cannot be reached by SSH.")
        return LabHost(self.world.cluster, node)

    def _by_inventory(self, session, node):
        if not self.login.has_inventory:
            raise NotFound(f"the inventory has no host for {node}")
        return self._by_ssh(session, node)

    def module(self, name, of_action=None, check=False, **options):
        """Return the result of a module. :raises Failed: it has failed."""
        return self.checked(self.result_of(name, of_action, check, options))

    def result_of(self, name, of_action, check, options):
        cluster, code = self.world.cluster, module_code(name)
        options = options | ({"take_over": self.take_over} if "take_over" in code.SPEC else {})

        def work(call):
            call.session.host_of = self._by_inventory
            if name in _NEED_A_HOST:
                return code.work(call, LabHost(cluster, self.world.healthy_node()) if self.login.has_ssh else None)
            return code.work(call, **of_action or {})

        with self._logged_in() as access:
            checked = ArgumentSpecValidator(code.SPEC).validate({**access, "api_host": list(cluster.nodes), **options})
            assert not checked.error_messages, checked.error_messages
            params = checked.validated_parameters
            return surface.run_module_work(code.SPEC, work, params, check=check, report=Screen(self.say))

    def checked(self, result):
        if "exception" in result:
            raise Crashed(result["exception"])
        if result.get("failed"):
            raise Failed(result["msg"])
        self.left = [row["vmid"] for row in result.get("left", ()) if "vmid" in row]
        return result

    def drain_node(self, state, maintenance=None, **options):
        """Make the one call with which the role ``drain_node`` changes the cluster."""
        mode = module_code("drain").ModeOptions(wanted=maintenance, timeout=300, log_in=self._by_ssh)
        result = self.module("drain", {"mode": mode}, node=SOURCE, state=state, **options)
        if result.get("in_the_way"):
            raise Failed(f"{SOURCE} is not empty")
        return result

    def upgrade(self, **variables):
        """Run the role. :raises Failed: it has failed."""
        job = Job(self.world.lab, take_over=self.take_over, **variables)
        job.looked["shell"] = self.world.healthy_node()
        job.say = job.confirm = Screen(self.say).say
        with self._logged_in():
            self.run_job(job)
        if job.error:
            raise Failed(job.error)

    def run_job(self, job):
        job.run()
