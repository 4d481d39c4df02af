# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""All modules wait for a job by one rule: for time, dead and silent nodes, and jobs that somebody changes."""

from functools import partial
from unittest import mock

import pytest

from pve_lab.pve.pvestatd import Pvestatd
from tests.helpers.by_token import sh, task
from tests.helpers.client import Lab
from tests.helpers.recovery_case import job_states
from tests.helpers.wire import scratch

pytestmark = pytest.mark.plain_cluster("disks", "links", "limits")

POLL_S = 5
RULES = [{"replicas": ["pve1", "pve2"], "rate": 1}]
FIRST_COPIES = {
    "replication_job": {"guest": "100", "target": "pve2", "rate": 1, "wait_for_sync": True},
    "guest_layout": {"guest": "100", "replicas": ["pve2"], "rate": 1},
    "replication_policy": {"rules": RULES, "ha": "create"},
    "apply": {"wanted": {"replication_rules": RULES, "replication_ha": "create"}},
}
MOVES = {
    "move_disk": {"guest": "100", "disk": ["all"], "storage": "fast", "delete": True},
    "guest_layout": {"guest": "100", "storage": "fast"},
    "drain_storage": {"storage": "tank", "targets": ["fast"]},
}
WAITS = pytest.mark.parametrize(
    ("module", "moves"), [*((name, False) for name in FIRST_COPIES), *((name, True) for name in MOVES)]
)


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(moves, size="600M", small=None):
    """Return an HA-managed VM whose copy takes ten minutes. One that moves has its job already."""
    pool = {"type": "zfspool", "sparse": True, "size": "100G"}
    guest = {"node": "pve1", "memory": "1G", "ha": True, "disk": {"storage": "tank", "size": "8G", "used": size}}
    guest |= {"replicate": {"pve2": {"rate": 1, "schedule": "sat 03:00"}}} if moves else {}
    storages = {"tank": pool | {"pool": "tank"} | (small or {}), "fast": pool | {"pool": "fast"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": {100: guest}})
    lab.advance(100)
    return lab


def timed(lab, module, moves):
    began = lab.now
    result = task(lab, module, **(MOVES if moves else FIRST_COPIES)[module])
    return result, lab.now - began


def is_copying(lab):
    return "pid" in lab.cluster.nodes["pve1"].replication_state.get("100-0", {})


def once(lab, is_due, event):
    """Let something happen in the first pause between two polls in which a condition is true."""
    advance, happened = lab.advance, []

    def pause(seconds):
        if seconds >= POLL_S and not happened and is_due():
            happened.append(True)
            event()
        advance(seconds)

    lab.advance = pause


@WAITS
@pytest.mark.parametrize("command", ["disable 100-0", "delete 100-0 --force"])
def test_a_job_that_somebody_changes_ends_the_wait_and_fails_the_task(module, moves, command):
    lab = cluster(moves)
    has_begun = partial(lab.cluster.storages.volumes, "fast", "pve1") if moves else partial(job_states, lab)
    once(lab, has_begun, partial(sh, lab, "pve1", f"pvesr {command}"))
    result, seconds = timed(lab, module, moves)
    assert result.get("failed") and seconds < 120


@WAITS
def test_a_dead_target_ends_the_wait(module, moves):
    lab = cluster(moves)
    once(lab, partial(is_copying, lab), partial(lab.cluster.power_off, lab.cluster.nodes["pve2"]))
    result, seconds = timed(lab, module, moves)
    assert result.get("failed") and seconds < 240


@WAITS
@pytest.mark.parametrize("silent", ["pve1", "pve2"])
def test_a_node_whose_pvestatd_is_silent_still_replicates(module, moves, silent):
    lab, tell = cluster(moves), Pvestatd._tell

    def tell_unless_silent(daemon, node):
        if node.name != silent or not 200 < lab.now < 620:
            tell(daemon, node)

    with mock.patch.object(Pvestatd, "_tell", tell_unless_silent):
        result, seconds = timed(lab, module, moves)
    assert not result.get("failed") and seconds > 600


@pytest.mark.parametrize("module", FIRST_COPIES)
@pytest.mark.parametrize("timeout", [None, "1h"])
def test_only_an_unset_timeout_grows_with_the_copy(module, timeout):
    lab = cluster(moves=False, size="4G")
    result = task(lab, module, **FIRST_COPIES[module], timeout=timeout)
    assert bool(result.get("failed")) == bool(timeout)


@pytest.mark.parametrize("module", FIRST_COPIES)
def test_a_disabled_job_whose_first_copy_does_not_fit_stays_disabled(module):
    lab = cluster(moves=False, size="6G", small={"per_node": {"pve2": {"size": "4G"}}})
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2", "disable": 1})
    task(lab, module, **FIRST_COPIES[module])
    assert job_states(lab) == {"100-0": ("pve2", "disabled")}
