# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each kind of run is wrong if it does not end."""

from dataclasses import replace
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.clock import Clock
from tests.integration.witness import endless
from tests.integration.witness.caller import Caller
from tests.integration.witness.calls import Call
from tests.integration.witness.endless import ENDLESS, Endless, time_limit
from tests.integration.witness.journeys import Journey
from tests.integration.witness.logins import ROOT
from tests.integration.witness.outcome import WRONG
from tests.integration.witness.scenes import PLAIN, SCENES, cluster
from tests.integration.witness.trial import Trial, names_of
from tests.integration.witness.user import User
from tests.integration.witness.world import World

pytestmark = pytest.mark.main_path

HOUR = 3600


@pytest.fixture(autouse=True)
def _short_limit(monkeypatch):
    monkeypatch.setattr(endless, "LIMIT_S", HOUR)


def wait_too_long(*_given):
    """Wait as the collection does. Without a limit, this ends the test instead of hanging it."""
    for _minute in range(120):
        Clock(1.0).sleep(60)
    pytest.fail("the run was not broken off")


def play_call():
    return Caller(Call(cluster(PLAIN), [("migrate", {"guest": str(PLAIN), "target": "pve2"})], ROOT)).outcome("0/call")


def play_drain():
    return Journey(cluster(PLAIN) | {"datacenter": {}}, 0, login="root").outcome("drain")


@pytest.mark.parametrize("play", [play_call, play_drain])
def test_an_endless_drawn_run_is_wrong_and_its_task_has_failed(play):
    with mock.patch.object(User, "_by_action", wait_too_long):
        outcome = play()
    assert (outcome.verdict, outcome.is_finished, outcome.why) == (WRONG, False, str(ENDLESS))
    assert outcome.tasks[-1].error


def test_an_endless_scene_has_one_row_which_is_wrong():
    def write_and_wait(controller):
        SCENES[0].run(controller)
        wait_too_long()

    scene = replace(SCENES[0], run=write_and_wait)
    names = names_of(scene)
    assert names == [f"{scene.name}/undisturbed/none/nobody"]
    assert Trial(scene, names.__contains__).play() == {names[0]: [str(ENDLESS)]}


def test_a_run_that_only_sends_requests_is_broken_off_too():
    lab = World(cluster(PLAIN)).lab
    with time_limit(lab):
        lab.advance(HOUR - 1)
        lab.get("/version")
        lab.advance(2)
        with pytest.raises(Endless):
            lab.get("/version")
