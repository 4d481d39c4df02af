# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a typed ``ansible-playbook`` command in this process, in virtual time.

The variables take their real way: Ansible parses them, the playbook's first task reads them, and the templates of
the playbook and of its role hand them on. Only the task that does the work is run.
"""

import shlex
from contextlib import contextmanager
from functools import cache
from unittest import mock

from ansible import context
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.parsing.dataloader import DataLoader
from ansible.playbook.task import Task
from ansible.template import Templar
from ansible.utils.vars import load_extra_vars

from ansible_collections.pve.mobility.plugins.module_utils.argument_spec import normalize_options
from ansible_collections.pve.mobility.plugins.plugin_utils.action import Action
from tests.helpers.by_action import action
from tests.helpers.by_token import task
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected
from tests.helpers.worker import load_ansible, run_task
from tools.area import CHECKOUT

_DRAIN = "pve.mobility.drain"


def type_command(lab, command):
    """Return the result of the work. It has ``failed`` if the playbook would fail."""
    playbook, _arguments = _parse(command)
    work = {"evacuate_node": _evacuate, "rolling_upgrade": _upgrade, "recover_node": _recover}[playbook]
    return work(lab, command)


@contextmanager
def as_command_line(command):
    """Let Ansible and the collection see the variables of a command as those of this run."""
    playbook, arguments = _parse(command)
    load_ansible()
    with (
        mock.patch.object(context, "CLIARGS", {"extra_vars": arguments, "args": (f"pve.mobility.{playbook}",)}),
        mock.patch.object(load_extra_vars, "extra_vars", None, create=True),
        mock.patch.object(Action, "playbook", CHECKOUT / f"playbooks/{playbook}.yml"),
    ):
        yield load_extra_vars(DataLoader())


def upgrade_variables(command):
    """Return the variables that the role ``rolling_upgrade`` gets, without its prefix."""
    variables = _role_variables(command, "rolling_upgrade")
    spec = _load("roles/rolling_upgrade/meta/argument_specs.yml")["argument_specs"]["main"]["options"]
    given = _template({name: variables[name] for name in spec if name in variables}, variables)
    checked = ArgumentSpecValidator(spec).validate({name: value for name, value in given.items() if value is not None})
    assert not checked.error_messages, checked.error_messages
    options = normalize_options(checked.validated_parameters, spec)
    return {name.removeprefix("rolling_upgrade_"): value for name, value in options.items()}


def _parse(command):
    """Return the playbook, and the argument of each ``-e``."""
    program, playbook, *words = shlex.split(command)
    assert program == "ansible-playbook" and set(words[::2]) <= {"-e"}, command
    return playbook.removeprefix("pve.mobility."), tuple(words[1::2])


@cache
def _load(file):
    load_ansible()
    return DataLoader().load_from_file(str(CHECKOUT / file), trusted_as_template=True)


def _template(value, variables):
    return Templar(loader=DataLoader(), variables=variables).template(value)


def _play_of(command):
    playbook, _arguments = _parse(command)
    return _load(f"playbooks/{playbook}.yml")[-1]


def _play_variables(command):
    """Return the typed variables, and what the playbook's first task has registered."""
    arguments = _template(_play_of(command)["tasks"][0]["pve.mobility.variables"], {"groups": {}})
    with as_command_line(command) as typed:
        result = run_task("variables", arguments, variables=typed)
    assert not result.get("failed"), result["msg"]
    return {**typed, "variables": result}


def _role_variables(command, role):
    """Return the variables inside the role, in Ansible's order of precedence."""
    (include,) = (step for step in _play_of(command)["tasks"] if "ansible.builtin.include_role" in step)
    own = _load(f"roles/{role}/defaults/main.yml") | _load(f"roles/{role}/vars/main.yml")
    return own | include["vars"] | _play_variables(command)


def _tasks_in(steps):
    for step in steps:
        yield step
        yield from _tasks_in(step.get("block", ()))


def _evacuate(lab, command):
    variables = _role_variables(command, "drain_node")
    file = "drain.yml" if variables["variables"]["given"]["state"] == "drained" else "undo.yml"
    steps = _tasks_in(_load(f"roles/drain_node/tasks/{file}"))
    (step,) = (step for step in steps if _DRAIN in step and not step.get("check_mode"))
    load = Task.load

    def with_variables(*given, **named):
        loaded = load(*given, **named)
        loaded.vars = _template(step["vars"], variables)
        return loaded

    with mock.patch.object(Task, "load", with_variables):
        return action(lab, "drain", **_template(step[_DRAIN], variables))


def _upgrade(lab, command):
    with connected(lab):
        job = Job(lab, **upgrade_variables(command)).run()
    return {"failed": bool(job.error), "msg": job.error, "text": job.text, "report": job.report}


def _recover(lab, command):
    options = _template(_play_of(command)["module_defaults"]["pve.mobility.recover_node"], _play_variables(command))
    given = {name: value for name, value in options.items() if value is not None}
    return task(lab, "recover_node", of_action={"host": LabHost(lab.cluster, "pve2")}, **given)
