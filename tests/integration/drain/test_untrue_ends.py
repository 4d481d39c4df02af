# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A return or an abandoned drain or upgrade only ends well if no guest is worse off."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import ModeOptions
from tests.helpers.by_token import fails, sh, succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, prefers
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

NAS = {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,backup"}
OWN = {"type": "dir", "path": "/own", "content": "images", "nodes": ["pve1"]}
BOUND = {"first": {"schedule": "21:00", "storage": "nas", "node": "pve1", "all": 1}}
DB = {"node": "pve1", "name": "db", "memory": "1G", "disk": "nas:1G"}
PINNED = {"node": "pve1", "name": "old", "memory": "1G", "disk": "own:1G"}
ABANDON = {"node": "pve1", "state": "abandoned"}


@pytest.fixture(autouse=True)
def _own_files():
    with scratch():
        yield


def cluster(guests, **more):
    base = {"nodes": ["pve1", "pve2", "pve3"], "storages": {"nas": NAS, "own": OWN}, "guests": guests}
    lab = Lab.from_dict(base | {"node_defaults": {"release": "9.1", "upgrade": "9.2"}} | more)
    lab.advance(240)
    return lab


def has_work(lab):
    return bool(succeeds(lab, "status_info")["work"])


def break_start(lab, vmid):
    lab.cluster.faults.add({"match": {"path": f"/{vmid}/status/start$"}, "effect": {"status": 500, "reason": "no"}})


@pytest.mark.many_cases
@pytest.mark.parametrize("check", [False, True])
def test_a_drain_is_not_given_up_at_the_cost_of_backups(check):
    lab = cluster({100: DB, 101: PINNED}, backup_jobs=BOUND)
    succeeds(lab, "drain", node="pve1", to=["pve2"], pinned="stop")
    assert "accept=backup-lost" in fails(lab, "drain", check=check, **ABANDON)
    assert has_work(lab) and places(lab) == {100: "pve2"}
    succeeds(lab, "drain", accept=["backup-lost"], **ABANDON)
    assert not has_work(lab) and places(lab) == {100: "pve2", 101: "pve1"}


def test_nor_at_the_cost_of_offsite_copies():
    lab = cluster({100: DB})
    succeeds(lab, "offsite_note", guests={"pve1": [100]})
    succeeds(lab, "drain", node="pve1", to=["pve2"])
    assert "accept=offsite-lost" in fails(lab, "drain", **ABANDON)
    succeeds(lab, "offsite_note", guests={"pve1": [], "pve2": [100]})
    succeeds(lab, "drain", **ABANDON)


def test_a_dead_node_is_given_up_with_a_warning():
    lab = cluster({100: DB, 101: PINNED}, backup_jobs=BOUND)
    succeeds(lab, "drain", node="pve1", pinned="stop")
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(240)
    assert "100 db is backed up by job first on pve1" in str(succeeds(lab, "drain", **ABANDON)["warnings"])


@pytest.mark.many_cases
def test_a_guest_that_ha_brings_home_loses_nothing():
    ha = {"rules": {"home": prefers("vm:100")}, "settled": True}
    lab = cluster({100: DB | {"ha": True}}, backup_jobs=BOUND, ha=ha)
    role = {"of_action": {"mode": ModeOptions(wanted=True)}}
    succeeds(lab, "drain", node="pve1", maintenance=True, **role)
    assert places(lab) != {100: "pve1"}
    succeeds(lab, "drain", **ABANDON, **role)
    lab.advance(300)
    assert places(lab) == {100: "pve1"}


def test_giving_a_drain_up_fails_if_a_guest_stays_off():
    lab = cluster({101: PINNED})
    succeeds(lab, "drain", node="pve1", pinned="stop")
    break_start(lab, 101)
    assert "101 old on pve1 is still off" in fails(lab, "drain", **ABANDON)
    assert not has_work(lab)


@pytest.mark.many_cases
def test_an_upgrade_is_not_given_up_at_the_cost_of_backups():
    lab = cluster({100: DB}, backup_jobs=BOUND)
    with connected(lab):
        Job(lab, max_nodes=1, order=["pve1"], homing="end").run()
        assert places(lab) != {100: "pve1"}
        assert "accept=backup-lost" in Job(lab, state="abandoned").run().error
        assert has_work(lab)
        Job(lab, state="abandoned", accept=["backup-lost"]).succeed()
    assert not has_work(lab)


def test_giving_an_upgrade_up_fails_if_a_guest_stays_off():
    lab = cluster({101: PINNED})
    break_start(lab, 101)
    with connected(lab):
        assert Job(lab, nodes=["pve1"], pinned="stop").run().error
        assert "101 old on pve1 is still off" in Job(lab, state="abandoned").run().error
    assert not has_work(lab)


@pytest.mark.many_cases
def test_a_return_fails_for_each_guest_that_stays_away_unless_it_is_excluded():
    lab = cluster({100: DB, 101: DB | {"name": "web"}})
    succeeds(lab, "drain", node="pve1", to=["pve2"])
    sh(lab, "pve2", "qm set 100 --lock snapshot")
    lab.advance(30)
    failure = fails(lab, "drain", node="pve1", state="returned")
    assert "100 db cannot return" in failure and "qm unlock 100" in failure
    assert places(lab) == {100: "pve2", 101: "pve1"}
    succeeds(lab, "drain", node="pve1", state="returned", exclude=["100"])
