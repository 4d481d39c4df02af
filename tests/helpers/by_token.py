# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run modules on a lab in the same process, with a documented token, and with or without the shells of the nodes."""

import importlib
import re
import shlex
from contextlib import contextmanager
from functools import partial
from unittest import mock

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils import surface
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Bug
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot import reader
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import read_zfs
from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import deserialize_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_facts import parse_zfs_facts
from ansible_collections.pve.mobility.plugins.module_utils.planning.access import AccessScope, least_grants
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from ansible_collections.pve.mobility.plugins.plugin_utils.judging import with_replicas
from pve_lab.control import execute
from tests.helpers.as_user import MODULES, grant
from tests.helpers.inprocess import LabSession
from tests.helpers.lab_host import LabHost
from tests.helpers.session import AtOnce
from tests.helpers.wire import ACCESS


def token_for(lab, *features):
    """Return a token that has exactly these features of ``api_access``."""
    return grant(
        lab, ((item.path, name) for item in least_grants(features, AccessScope(), "") for name in item.privileges)
    )


@contextmanager
def failing(lab, fault):
    """Give the lab a fault for a while."""
    added = lab.cluster.faults.add(fault)
    yield
    lab.cluster.faults.clear(added.id)


def session_of(lab, features=(), shells=True, privileges=()):
    """:param features: none for root. :param privileges: pairs of a path and a privilege, instead of features."""
    node = next(node.name for node in lab.cluster.nodes.values() if node.up)
    auth = token_for(lab, *features) if features else "root-token"
    session = LabSession(lab, auth=grant(lab, privileges) if privileges else auth, node=node)
    if shells:
        session.host_of = lambda _session, name: LabHost(lab.cluster, name)
    return session


def task(lab, name, *, features=(), shells=True, privileges=(), check=False, of_action=None, **options):
    """Return the result of a module, also that of a failure. :param of_action: what its action plugin adds."""
    module = importlib.import_module(f"{MODULES}.{name}")
    checked = ArgumentSpecValidator(module.SPEC).validate({**ACCESS, "api_host": ["lab"], **options})
    assert not checked.error_messages
    session = session_of(lab, features, shells, privileges)
    with (
        mock.patch.object(surface, "Session", lambda _connection: session),
        mock.patch.object(reader, "ThreadPoolExecutor", AtOnce),
    ):
        result = surface.run_module_work(
            module.SPEC,
            partial(module.work, **of_action or {}),
            checked.validated_parameters,
            check=check,
            report=SILENT,
        )
    assert result.get("failure", {}).get("kind") != Bug.kind, result["exception"]
    return result | {"sent": session.sent}


def succeeds(lab, name, **options):
    result = task(lab, name, **options)
    assert not result.get("failed"), result["msg"]
    return result


def fails(lab, name, **options):
    """Return the message of a module that must fail."""
    result = task(lab, name, **options)
    assert result.get("failed"), result
    return result["msg"]


def sh(lab, node, line):
    """Run commands that are joined by ``&&`` on a node, and return their output."""
    done = execute(lab.cluster, lab.cluster.nodes[node], ["sh", "-c", line])
    assert done["exit"] == 0, done["output"]
    return done["output"]


def audit(lab, *, features=(), shells=True):
    """Return the findings of the playbook ``audit``."""
    state = deserialize_snapshot(succeeds(lab, "cluster_info", features=features, subset=["all"]))
    facts = {name: _zfs_info(lab, name) for name, node in lab.cluster.nodes.items() if shells and node.up}
    options = {"scope": "cluster", "host_facts": [{"node": node, "zfs": zfs} for node, zfs in facts.items()]}
    session = session_of(lab, features, shells)
    state = with_replicas(session, state, options)
    return list(judge_scope(Scope(state, zfs={node: parse_zfs_facts(zfs) for node, zfs in facts.items()})))


def _zfs_info(lab, node):
    def run(command):
        done = execute(lab.cluster, lab.cluster.nodes[node], list(command))
        return done["exit"], done["output"], ""

    return read_zfs(run, lambda _patterns, _start: {})


def run_printed_repair(lab, text, **options):
    """Run the command ``pve.mobility.replicate`` that a message prints, as its playbook hands the variables on."""
    (command,) = set(re.findall(r"ansible-playbook pve\.mobility\.replicate(?: -e [\w=,]+)+", text))
    variables = dict(word.split("=") for word in shlex.split(command) if "=" in word)
    return succeeds(lab, "replication_job", features=["replication"], wait_for_sync=True, **variables, **options)


def run_printed_job_command(lab, text, **login):
    """Run the first ad hoc command for ``replication_job`` that a message prints."""
    arguments = re.search(r"`ansible localhost -m pve\.mobility\.replication_job -a '([^']+)'`", text)[1]
    return succeeds(lab, "replication_job", **dict(word.split("=") for word in arguments.split()), **login)
