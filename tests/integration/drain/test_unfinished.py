# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For ``cluster_ready``, an unfinished drain is a node that is away."""

import re
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import ModeOptions
from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.wire import scratch


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def start(*, ha=False):
    guests = {100: {"node": "pve2", "disk": "shared:1G", "ha": ha}}
    nodes = [f"pve{number}" for number in range(1, 6)]
    lab = Lab.from_dict({"node_defaults": {"release": 9.3}, "nodes": nodes, "guests": guests})
    lab.advance(120)
    return lab


def interrupt(lab, **options):
    request, source = lab.request, lab.cluster.guest(100).node

    def until_it_has_left(*arguments, **more):
        if lab.cluster.guest(100).node != source:
            raise Killed
        return request(*arguments, **more)

    with mock.patch.object(lab, "request", until_it_has_left), pytest.raises(Killed):
        task(lab, "drain", node="pve2", **options)
    lab.advance(1800)


def advice(lab):
    """Return the variables of the command with which the play is stopped at pve1."""
    problem = task(lab, "cluster_ready", without=["pve1"], features=["everyday"])["failure"]["problems"][0]
    assert (problem["check"], problem["node"]) == ("nodes", "pve2")
    return dict(re.findall(r"-e (\w+)=(\w+)", problem["remedy"]))


def test_an_interrupted_drain_stops_the_next_node_until_it_is_finished_as_advised():
    lab = start()
    interrupt(lab, pinned="stop")
    for on_purpose in ({"without": ["pve2"]}, {"without": ["pve1", "pve2"]}, {"accept": ["nodes:pve2"]}):
        succeeds(lab, "cluster_ready", **on_purpose)
    succeeds(lab, "drain", **advice(lab))
    interrupt(lab, state="returned")
    succeeds(lab, "drain", **advice(lab))
    assert not succeeds(lab, "cluster_ready", without=["pve1"])["warnings"]


@pytest.mark.parametrize("ha", [False, True])
def test_a_node_that_was_drained_for_maintenance_is_away_until_its_return(ha):
    lab = start(ha=ha)
    succeeds(lab, "drain", node="pve2", of_action={"mode": ModeOptions(wanted=True)})
    assert advice(lab) == {"node": "pve2", "state": "returned"}
    succeeds(lab, "drain", node="pve1")


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
def test_a_play_that_never_returns_its_nodes_gets_a_warning(ha):
    lab = start(ha=ha)
    succeeds(lab, "drain", node="pve2", maintenance=True)
    for state in ("active", "inactive"):
        succeeds(lab, "node_maintenance", node="pve2", state=state)
    assert len(succeeds(lab, "cluster_ready", without=["pve1"])["warnings"]) == 1
