# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each option that ``status`` repeats has its effect when its command is pasted."""

import copy
from dataclasses import dataclass, replace
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.move.policy import POLICY
from tests.helpers import recovery_case
from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places
from tests.helpers.inprocess import Killed
from tests.helpers.wire import scratch
from tests.integration.options.repeated_table import (
    CLUSTER,
    COMMANDS,
    DRAIN,
    HOMECOMING,
    RECOVERY,
    RETURN,
    ROWS,
    TAGGED,
)
from tests.integration.options.typed_commands import type_command

pytestmark = pytest.mark.plain_cluster("disks", "versions")

PAUSE_S = 1200
"""Until the command is pasted. By then the lease has ended, and replicas are too old for a migration."""


@dataclass
class Run:
    """:ivar paths, writes: the path and the parameters of each request that changes a guest or a job."""

    lab: Lab
    pasted: str
    result: dict
    paths: list
    writes: list
    began: int
    ran: set


def command(text, *variables):
    return " -e ".join([text, *filter(None, variables)])


def command_of(work, *variables):
    return command(f"ansible-playbook pve.mobility.{COMMANDS[work]}", *variables)


def finish(lab, work, variables):
    result = type_command(lab, command_of(work, variables))
    assert not result.get("failed"), result["msg"]
    lab.advance(120)


def lab_before(work, row):
    lab = Lab.from_dict(copy.deepcopy(CLUSTER | {"guests": row.guests} | row.cluster))
    lab.first_node = "pve2"
    lab.advance(240)
    if work == RETURN:
        finish(lab, DRAIN, row.both)
    if work in (RECOVERY, HOMECOMING):
        recovery_case.kill(lab)
    if work == HOMECOMING:
        finish(lab, RECOVERY, row.both)
        recovery_case.bring_back(lab)
    return lab


def changes_a_guest(method, path):
    is_question = path.endswith(("/monitor", "/ping", "/exec"))
    return method != "GET" and path.startswith(("/nodes/", "/cluster/ha/", "/cluster/replication")) and not is_question


def guests_of(lab):
    return {vmid: entry.node for vmid, entry in lab.cluster.fs.vmlist.items()}, places(lab)


def kill_early(lab, work, line):
    """Kill a command before it changes a guest. A recovery does that in a shell, so it dies once it has its record."""
    request, before = lab.request, guests_of(lab)

    def send(method, path, params=None, **more):
        if changes_a_guest(method, path):
            raise Killed
        answer = request(method, path, params, **more)
        if work in (RECOVERY, HOMECOMING) and (method, path) == ("PUT", "/pools"):
            raise Killed
        return answer

    with mock.patch.object(lab, "request", send), pytest.raises(Killed):
        pytest.fail(f"it was not killed: {type_command(lab, line)}")
    lab.advance(PAUSE_S)
    assert guests_of(lab) == before, "the killed run has had an effect of its own"


def printed(lab, work):
    """Return the command of ``status``. The user has to give a recovery the consent again."""
    (row,) = succeeds(lab, "status_info")["work"]
    return command(row["command"], "powered_off=pve1" if work == RECOVERY else "")


def paste(lab, line):
    began, request, paths, writes = lab.cluster.engine.now, lab.request, [], []
    ran = set(places(lab))

    def send(method, path, params=None, **more):
        if changes_a_guest(method, path):
            paths.append(path)
            writes.append(dict(params or {}))
        return request(method, path, params, **more)

    with mock.patch.object(lab, "request", send):
        result = type_command(lab, line)
    lab.advance(60)
    return Run(lab, line, result, paths, writes, int(began), ran)


def resumed(work, row, option):
    with scratch():
        lab = lab_before(work, row)
        kill_early(lab, work, command_of(work, row.both, row.again, option))
        return paste(lab, command(printed(lab, work), row.again))


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("work", "row"), [pytest.param(work, row, id=f"{work}-{row.name}") for row in ROWS for work in row.works]
)
def test_a_repeated_option_has_its_effect(work, row):
    assert row.usual != row.changed
    options = ("", f"{row.name}={row.value}")
    for option, fails, expected in zip(options, row.fails, (row.usual, row.changed), strict=True):
        run = resumed(work, row, option)
        seen = bool(run.result.get("failed")), row.look(run)
        assert seen == (fails, expected), f"{run.pasted}: {run.result.get('msg')}"


@pytest.mark.parametrize("work", [RECOVERY, HOMECOMING])
def test_a_recovery_hands_on_each_limit_although_it_has_no_effect_yet(work):
    """The record has the options of the last run, so the second command only has those that the first has given it."""
    limits = {row.name: row.value for row in ROWS if row.name in POLICY}
    with scratch():
        lab = lab_before(work, replace(ROWS[0], guests=TAGGED))
        kill_early(lab, work, command_of(work, *(f"{name}={value}" for name, value in limits.items())))
        first = printed(lab, work)
        kill_early(lab, work, first)
        assert printed(lab, work) == first
    assert [name for name in limits if f" -e {name}=" not in first] == []
