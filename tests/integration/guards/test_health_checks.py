# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each running guest that a run moves passes its health check at the end, and a check that none passes is refused."""

import re
from contextlib import contextmanager
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import ModeOptions
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest import boot
from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, prefers, tasks, together
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch

NODES = {"pve1": {"release": "9.2", "upgrade": "9.3"}, "pve2": {"release": "9.2"}, "pve3": {"release": "9.2"}}
CHECK = {"proof": "{name}:443", "boot_timeout": 20}
PAIR = {"pair": together("vm:100,vm:101")}
HOME = {"home": prefers("vm:100,vm:101")}
MODE = {"of_action": {"mode": ModeOptions(wanted=True)}}
VMIDS = {"web": 100, "db": 101}


@contextmanager
def cluster(rules=None, **db):
    """Yield the lab, and the pairs of name and node for which the check fails."""
    guest = {"node": "pve1", "memory": "1G", "disk": "shared:2G", "ha": bool(rules)}
    guests = {100: guest | {"name": "web"}, 101: guest | {"name": "db"} | db}
    lab = Lab.from_dict({"nodes": NODES, "guests": guests, "ha": {"master": "pve3", "rules": rules or {}}})
    lab.advance(240)
    sick = set()

    def connect(address, *_timeout, **_options):
        if (address[0], places(lab).get(VMIDS[address[0]])) in sick:
            raise ConnectionRefusedError
        return mock.MagicMock()

    with scratch(), mock.patch.object(boot.socket, "create_connection", connect):
        yield lab, sick


ELSEWHERE = {("db", "pve2"), ("db", "pve3")}
EVERYWHERE = {(name, node) for name in VMIDS for node in NODES}


def names_db(message):
    return re.search(r"health check \(proof\) of 101 db on pve|101 db is on pve\d, but has not proved", message)


@pytest.mark.parametrize("guest", ["web", ["web", "db"]], ids=str)
def test_migrate_checks_the_partner_that_ha_takes_along(guest):
    with cluster(PAIR) as (lab, sick):
        sick.add(("db", "pve2"))
        assert names_db(fails(lab, "migrate", guest=guest, target="pve2", **CHECK))
        sick.clear()
        succeeds(lab, "migrate", guest=guest, target="pve3", **CHECK)


def test_a_partner_whose_check_cannot_run_is_refused():
    with cluster({"pair": together("vm:100,ct:101")}, type="ct") as (lab, _sick):
        lab.cluster.config(lab.cluster.guest(100)).current["agent"] = "1"
        assert "cannot run for 101 db" in fails(lab, "migrate", guest="web", target="pve2", proof="443")
        assert not tasks(lab, "hamigrate")


@pytest.mark.parametrize(("rules", "mode"), [(None, {}), (PAIR, {}), (HOME, MODE)], ids=["request", "partner", "mode"])
def test_a_drain_fails_until_each_moved_guest_has_passed(rules, mode):
    with cluster(rules) as (lab, sick):
        sick.update(ELSEWHERE)
        for _controller in range(2):
            with scratch():
                assert names_db(fails(lab, "drain", node="pve1", **mode, **CHECK))
        assert "drop_safeguards=proof" in fails(lab, "drain", node="pve1", **mode)
        sick.clear()
        assert succeeds(lab, "drain", node="pve1", **mode, **CHECK)["empty"]
        succeeds(lab, "drain", node="pve1", state="returned", **mode)
        assert not succeeds(lab, "status_info")["work"]


@pytest.mark.parametrize("way_out", [CHECK, {"drop_safeguards": ["proof"]}], ids=["repaired", "dropped"])
@pytest.mark.parametrize(("rules", "mode"), [(None, {}), (PAIR, {}), (HOME, MODE)], ids=["request", "partner", "mode"])
def test_so_does_a_return(rules, mode, way_out):
    with cluster(rules) as (lab, sick):
        succeeds(lab, "drain", node="pve1", **mode, **CHECK)
        sick.add(("db", "pve1"))
        for _run in range(2):
            assert names_db(fails(lab, "drain", node="pve1", state="returned", **mode, **CHECK))
        sick.clear()
        succeeds(lab, "drain", node="pve1", state="returned", **mode, **way_out)
        assert places(lab) == {100: "pve1", 101: "pve1"} and not succeeds(lab, "status_info")["work"]


@pytest.mark.parametrize("rules", [None, PAIR], ids=["request", "partner"])
@pytest.mark.parametrize("homes_later", [False, True])
@pytest.mark.many_cases
def test_so_does_the_homing_of_an_upgrade(rules, homes_later):
    with cluster(rules) as (lab, sick), connected(lab):

        def fall_sick(step, _node):
            if step == "complete":
                sick.add(("db", "pve1"))

        if homes_later:
            Job(lab, nodes=["pve1"], **CHECK).succeed()
        for _controller in range(2):
            assert "101 db" in Job(lab, nodes=["pve1"], homing="end", before_step=fall_sick, **CHECK).run().error
        sick.clear()
        assert Job(lab, nodes=["pve1"], homing="end", **CHECK).succeed().result["finished"]


def run(lab, command, check=False):
    """Return the error of a command, or an empty text."""
    if command == "upgrade":
        with connected(lab):
            return Job(lab, check=check, nodes=["pve1"], homing="end", **CHECK).run().error
    options = {"node": "pve1"} if command == "drain" else {"guest": ["web", "db"], "target": "pve2"}
    result = task(lab, command, check=check, **options, **CHECK)
    return result["msg"] if result.get("failed") else ""


@pytest.mark.parametrize("check", [False, True])
@pytest.mark.parametrize("command", ["migrate", "drain", "upgrade"])
def test_a_check_that_fails_for_all_guests_refuses_the_run(command, check):
    with cluster() as (lab, sick):
        sick.update(EVERYWHERE)
        assert "already fails for each of 100 web, 101 db" in run(lab, command, check)
        assert not tasks(lab, "qmigrate") and outdated(lab) == ["pve1"] and not succeeds(lab, "status_info")["work"]


@pytest.mark.parametrize("command", ["migrate", "drain", "upgrade"])
@pytest.mark.many_cases
def test_one_sick_guest_is_excused(command):
    with cluster(PAIR) as (lab, sick):
        sick.update(("db", node) for node in NODES)
        assert run(lab, command) == "" and tasks(lab, "qmigrate")


def test_a_return_is_not_stranded_by_guests_that_are_all_sick():
    with cluster() as (lab, sick):
        succeeds(lab, "drain", node="pve1", **CHECK)
        sick.update(EVERYWHERE)
        succeeds(lab, "drain", node="pve1", state="returned", **CHECK)
        assert places(lab) == {100: "pve1", 101: "pve1"}
