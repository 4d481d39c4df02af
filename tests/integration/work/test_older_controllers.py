# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""This release and the two before it share a cluster. Each sees the drains and upgrades of the others."""

from itertools import permutations

import pytest

from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import outdated
from tests.helpers.wire import scratch
from tests.integration.upgrade.steps import places
from tests.integration.witness.releases import COMMITS, has_history
from tests.integration.work.older_controllers import controller_of, load_release

pytestmark = pytest.mark.always

CHECKOUT, RELEASES = "checkout", list(COMMITS)[-2:]
PAIRS = list(permutations((CHECKOUT, *RELEASES), 2))
WITHOUT_OPTIONS = "1.10.0"
"""It neither records options nor repeats them."""


@pytest.fixture(scope="module")
def controllers(tmp_path_factory):
    if not has_history():
        pytest.skip("this checkout lacks the history")
    folder = tmp_path_factory.mktemp("releases")
    return {CHECKOUT: controller_of()} | {release: load_release(release, folder) for release in RELEASES}


@pytest.fixture
def lab():
    guest = {"memory": "1G", "disk": "shared:2G"}
    cluster = {
        "node_defaults": {"release": "9.2", "upgrade": "9.3"},
        "nodes": ["pve1", "pve2", "pve3"],
        "guests": {100: guest | {"node": "pve1"}, 101: guest | {"node": "pve1"}, 110: guest | {"node": "pve2"}},
    }
    with scratch():
        lab = Lab.from_dict(cluster)
        lab.advance(240)
        yield lab


def with_options(first, second, **options):
    """Options make 1.11.0 write format 11, which 1.10.0 cannot read."""
    return {} if (first, second) == ("1.11.0", WITHOUT_OPTIONS) else options


def assert_avoids_pve1(controller, lab):
    controller.succeeds(lab, "migrate", guest="110", target=["pve1", "pve3"])
    assert places(lab)[110] == "pve3"


@pytest.mark.parametrize(("first", "second"), PAIRS)
def test_a_drain_is_seen_and_ended(controllers, lab, first, second):
    controllers[first].succeeds(lab, "drain", node="pve1", **with_options(first, second, parallel=1))
    with scratch():
        (work,) = controllers[second].succeeds(lab, "status_info")["work"]
        assert (work["state"], [guest["vmid"] for guest in work["away"]]) == ("waiting", [100, 101])
        assert ("parallel=1" in work["command"]) == (WITHOUT_OPTIONS not in (first, second))
        assert_avoids_pve1(controllers[second], lab)
        controllers[second].succeeds(lab, "drain", node="pve1", state="returned")
    assert (places(lab)[100], places(lab)[101]) == ("pve1", "pve1")
    assert not controllers[first].succeeds(lab, "status_info")["work"]


@pytest.mark.parametrize(("first", "second"), PAIRS)
def test_an_interrupted_upgrade_is_seen_and_finished(controllers, lab, first, second):
    def kill(step, _node):
        if step == "finish_installation":
            raise Killed

    with controllers[first].connected(lab), pytest.raises(Killed):
        options = with_options(first, second, max_nodes=1)
        controllers[first].Job(lab, order=["pve1"], before_step=kill, **options).run()
    (work,) = controllers[second].succeeds(lab, "status_info")["work"]
    assert work["cordoned"] == ["pve1"]
    assert ("max_nodes=1" in work["command"]) == (WITHOUT_OPTIONS not in (first, second))
    assert_avoids_pve1(controllers[second], lab)
    with controllers[second].connected(lab):
        controllers[second].Job(lab, take_over=True).succeed()
    assert not outdated(lab)
    assert not controllers[first].succeeds(lab, "status_info")["work"]
