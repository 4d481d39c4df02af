# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` and ``preflight`` warn of a target that is drained, and prefer any other."""

import pytest

from tests.helpers.by_action import action
from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places
from tests.helpers.wire import scratch


@pytest.fixture
def lab():
    guests = {vmid: {"node": "pve1", "disk": "shared:2G"} for vmid in (100, 101)}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    with scratch():
        succeeds(lab, "drain", node="pve1", to=["pve2"])
        yield lab


def warns(result):
    return "node-drained" in [found["id"] for found in result["findings"]]


@pytest.mark.parametrize("guest", ["100", ["100", "101"]], ids=str)
def test_a_drained_target_is_named_but_not_refused(lab, guest):
    assert warns(action(lab, "preflight", guest=guest, target="pve1"))
    assert warns(succeeds(lab, "migrate", guest=guest, target="pve1", features=["everyday"]))
    assert places(lab)[100] == "pve1"


@pytest.mark.parametrize("guest", ["100", ["100", "101"]], ids=str)
def test_a_drained_target_comes_last(lab, guest):
    assert not warns(succeeds(lab, "migrate", guest=guest, target=["pve1", "pve3"]))
    assert places(lab)[100] == "pve3" and "pve1" not in places(lab).values()


def test_a_return_does_not_warn(lab):
    assert not warns(succeeds(lab, "drain", node="pve1", state="returned"))


def test_a_node_that_is_back_in_service_is_not_named(lab):
    succeeds(lab, "drain", node="pve1", state="restored")
    assert not warns(succeeds(lab, "migrate", guest="100", target="pve1"))
