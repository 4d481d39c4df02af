# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the collection's commands in this process, as a controller that has no files of earlier runs."""

import importlib
import os
import tempfile
from functools import cache

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils import surface
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.printer import Terminal
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import ACCESS
from tests.integration.witness.goals import SOURCE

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

    def __init__(self, world, say, take_over):
        self.world, self.say, self.take_over = world, say, take_over
        self.left = []
        os.environ["XDG_STATE_HOME"] = tempfile.mkdtemp(dir=os.getcwd())

    def module(self, name, of_action=None, **options):
        """Return the result of a module. :raises Failed: it has failed."""
        cluster, code = self.world.cluster, module_code(name)
        options |= {"take_over": self.take_over} if "take_over" in code.SPEC else {}
        checked = ArgumentSpecValidator(code.SPEC).validate({**ACCESS, "api_host": list(cluster.nodes), **options})
        assert not checked.error_messages, checked.error_messages

        def work(call):
            call.session.host_of = lambda _session, node: LabHost(cluster, node)
            if name in _NEED_A_HOST:
                return code.work(call, LabHost(cluster, self.world.healthy_node()))
            return code.work(call, **of_action or {})

        params = checked.validated_parameters
        result = surface.run_module_work(code.SPEC, work, params, check=False, report=Screen(self.say))
        if "exception" in result:
            raise Crashed(result["exception"])
        if result.get("failed"):
            raise Failed(result["msg"])
        self.left = [row["vmid"] for row in result.get("left", ()) if "vmid" in row]
        return result

    def drain_node(self, state, maintenance=None, **options):
        """Make the one call with which the role ``drain_node`` changes the cluster."""
        mode = module_code("drain").ModeOptions(wanted=maintenance, timeout=300)
        result = self.module("drain", {"mode": mode}, node=SOURCE, state=state, **options)
        if result.get("in_the_way"):
            raise Failed(f"{SOURCE} is not empty")
        return result

    def upgrade(self, **variables):
        """Run the role. :raises Failed: it has failed."""
        job = Job(self.world.lab, take_over=self.take_over, **variables)
        job.looked["shell"] = self.world.healthy_node()
        job.say = job.confirm = Screen(self.say).say
        if job.run().error:
            raise Failed(job.error)
