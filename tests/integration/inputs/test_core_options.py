# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options of the core modules have their effect on VMs and on containers."""

import pytest

from tests.helpers.by_action import action
from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab

pytestmark = pytest.mark.main_path


@pytest.fixture(params=["vm", "ct"])
def lab(request):
    guest = {"node": "pve1", "type": request.param, "memory": "1G", "disk": "local-zfs:1G"}
    return Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": {100: guest}})


@pytest.mark.parametrize(
    ("module", "options"),
    [("migrate", {"target": "pve2"}), ("move_disk", {"disk": "all", "storage": "shared", "allow_stop": True})],
)
def test_a_copy_keeps_its_bandwidth_limit(lab, module, options):
    began = lab.now
    succeeds(lab, module, guest="100", bwlimit="1MiB/s", **options)
    assert lab.now - began > 200


def test_a_disk_move_without_a_wait_leaves_no_guest_off(lab):
    succeeds(lab, "move_disk", guest="100", disk="all", storage="shared", allow_stop=True, wait=False)
    lab.advance(300)
    assert 100 in lab.cluster.nodes["pve1"].running


def test_an_accepted_finding_leaves_the_guest_its_target():
    guest = {"node": "pve1", "memory": "16G", "memory_used": "15G", "disk": "shared:1G"}
    lab = Lab.from_dict({"nodes": {"pve1": {}, "pve2": {"memory": "8G"}}, "guests": {100: guest}})
    question = {"guest": "100", "target": "pve2", "fail_on": "never"}
    refused = action(lab, "preflight", **question)
    assert [move["target"] for move in refused["moves"]] == [None]
    accept = [finding["id"] for finding in refused["findings"]]
    accepted = action(lab, "preflight", accept=accept, **question)
    assert [move["target"] for move in accepted["moves"]] == ["pve2"]
