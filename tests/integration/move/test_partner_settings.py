# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that HA takes along keeps its own settings. The two partners of each test differ in one."""

import pytest

from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, prefers, tasks, together, without_failback
from tests.helpers.recovery_case import STORAGES
from tests.integration.drain.role_case import role
from tests.integration.own_folder import _own_folder

__all__ = ["_own_folder"]

LEADER, PARTNER, OTHER = 100, 200, 300
CONTAINER = {"type": "ct"}
REPLICATED = {"disk": "tank:1G", "replicate": ["pve2"]}
ARRIVED = {LEADER: "pve2", PARTNER: "pve2"}


def pair(leader=None, partner=None, other=None, rules=None, **more):
    guests = {LEADER: leader or {}, PARTNER: partner or {}}
    sids = [f"{guest.get('type', 'vm')}:{vmid}" for vmid, guest in guests.items()]
    if other is not None:
        guests[OTHER] = other
    lab = Lab.from_dict(
        {
            "nodes": {"pve1": {"pci": ["0000:41:00.0"], "memory": "256G"}, "pve2": {}, "pve3": {}},
            "node_defaults": {"release": "9.3", "memory": "64G"},
            "storages": STORAGES,
            "guest_defaults": {"node": "pve1", "memory": "1G", "disk": "nas:1G", "ha": True},
            "guests": guests,
            "ha": {"master": "pve3", "rules": {"pair": together(sids), **(rules or {})}},
            **more,
        }
    )
    lab.advance(600)
    return lab


def migrate(lab, **options):
    return succeeds(lab, "migrate", guest=str(LEADER), target="pve2", **options)


def refusals(lab, **options):
    """Return the IDs of the blocking findings of a migration that must not begin."""
    result = task(lab, "migrate", guest=str(LEADER), target="pve2", **options)
    assert result["failure"]["kind"] == "blocked" and not tasks(lab, "hamigrate", "qmigrate")
    return {row["id"] for row in result["findings"] if row["severity"] == "block"}


def guests_with(lab, *task_types):
    return sorted({int(item.id) for item in tasks(lab, *task_types)})


def config_of(lab, vmid):
    return lab.cluster.config(lab.cluster.guest(vmid)).current


def requests_for(lab, ending):
    """Return the parameters of the last request with this ending, by guest."""
    rows = (row for row in lab.gateway.log.since(0) if row.path.endswith(ending))
    return {int(row.path.split("/")[-3]): row.params for row in rows}


def slow(seconds):
    """Return a guest that needs most of the time that its ``down=`` gives it."""
    return {"startup": f"down={seconds}", "shutdown": f"{seconds - 30}s"}


@pytest.mark.many_cases
@pytest.mark.parametrize("kind", [{}, CONTAINER], ids=["vm", "container"])
@pytest.mark.parametrize(("of_leader", "of_partner"), [(None, 600), (600, None), (300, 600), (600, 300)])
def test_each_has_its_own_time_to_shut_down(kind, of_leader, of_partner):
    lab = pair(of_leader and slow(of_leader), kind | (slow(of_partner) if of_partner else {}))
    migrate(lab, mode="restart")
    assert places(lab) == ARRIVED
    limits = {vmid: int(sent.get("timeout", 0)) for vmid, sent in requests_for(lab, "/status/shutdown").items()}
    own = {LEADER: of_leader, PARTNER: of_partner}
    assert limits.keys() == own.keys()
    for vmid, limit in limits.items():
        if own[vmid]:
            assert limit == own[vmid], limits
        else:
            assert limit < 300, limits


@pytest.mark.parametrize("mode", ["auto", "restart"])
@pytest.mark.parametrize(("stopped", "running"), [(LEADER, PARTNER), (PARTNER, LEADER)])
def test_each_arrives_in_its_own_state(mode, stopped, running):
    lab = pair()
    lab.put(f"/cluster/ha/resources/vm:{stopped}", {"state": "stopped"})
    lab.advance(120)
    migrate(lab, mode=mode)
    lab.advance(120)
    assert places(lab) == {running: "pve2"}
    assert lab.cluster.guest(stopped).node == "pve2"


@pytest.mark.parametrize(("leader", "partner", "container"), [(CONTAINER, {}, LEADER), ({}, CONTAINER, PARTNER)])
def test_only_the_container_restarts(leader, partner, container):
    lab = pair(leader, partner)
    foretold = migrate(lab, check=True)["partners"][0]["mode"]
    assert migrate(lab)["partners"][0]["mode"] == foretold == ("restart" if partner else "online")
    assert places(lab) == ARRIVED
    assert guests_with(lab, "qmshutdown", "vzshutdown") == [container]


@pytest.mark.parametrize("of_leader", [{}, {"ide0": "local:iso/leader.iso,media=cdrom"}], ids=["none", "another"])
def test_each_gets_its_own_iso_back(of_leader):
    booting = {"agent": 1, "boot": "order=scsi0"}
    lab = pair(booting | of_leader, booting | {"ide2": "local:iso/partner.iso,media=cdrom"})

    def isos():
        drives = ((vmid, key) for vmid in ARRIVED for key in ("ide0", "ide2"))
        return {(vmid, key): config_of(lab, vmid).get(key, "").partition(",")[0] for vmid, key in drives}

    before = isos()
    assert not role(lab, "drained", pinned="auto", to=["pve2"]).get("failed")
    assert places(lab) == ARRIVED and not guests_with(lab, "qmshutdown")
    assert isos()[PARTNER, "ide2"] == "none"
    assert not role(lab, "returned").get("failed")
    assert isos() == before


def test_the_replica_of_the_leader_does_not_count_for_the_partner():
    assert refusals(pair(REPLICATED, REPLICATED | {"replicate": ["pve3"]})) == {"ha-partner-stuck"}


def test_a_partner_with_a_replica_follows_a_leader_that_has_none():
    lab = pair({}, REPLICATED)
    migrate(lab)
    assert places(lab) == ARRIVED


def test_a_device_of_the_partner_holds_both_back():
    assert refusals(pair({}, {"hostpci0": "0000:41:00.0"})) == {"ha-partner-stuck"}


def test_a_rival_of_the_partner_holds_both_back():
    apart = {"type": "resource-affinity", "affinity": "negative", "resources": f"vm:{PARTNER},vm:{OTHER}"}
    assert refusals(pair(other={"node": "pve2"}, rules={"apart": apart})) == {"ha-rule"}


def test_a_strict_node_rule_of_the_partner_holds_both_back():
    lab = pair(rules={"home": prefers(f"vm:{PARTNER}", "pve1,pve3", strict=True)})
    assert refusals(lab) == {"ha-rule", "ha-node-affinity"}


def test_the_memory_of_the_partner_has_to_fit():
    assert "memory" in " ".join(refusals(pair({}, {"memory": "128G", "memory_used": "120G"})))


def test_a_lock_of_the_partner_holds_both_back():
    lab = pair()
    lab.cluster.set_lock(lab.cluster.guest(PARTNER), "snapshot")
    lab.advance(20)
    assert refusals(lab, mode="restart") == {"ha-partner-stuck"}


@pytest.mark.parametrize(("of_leader", "of_partner"), [(1, 0), (0, 1)])
def test_only_its_own_agent_shows_that_a_partner_has_booted(of_leader, of_partner):
    lab = pair({"agent": of_leader}, {"agent": of_partner})
    lab.post(f"/nodes/pve1/qemu/{PARTNER}/status/reset")
    lab.advance(40)
    began = lab.cluster.engine.now
    migrate(lab, mode="restart")
    waited_s = min(item.starttime for item in tasks(lab, "qmshutdown")) - began
    assert (waited_s > 45) == (not of_partner), waited_s


@pytest.mark.many_cases
@pytest.mark.parametrize("without", [LEADER, PARTNER])
def test_each_has_its_own_failback_after_a_drain(without):
    lab = pair(rules={"home": prefers(f"vm:{LEADER}")})
    lab.put(f"/cluster/ha/resources/vm:{without}", {"failback": 0})
    assert not role(lab, "drained", pinned="auto", require_empty=True, to=["pve2"]).get("failed")
    assert places(lab) == ARRIVED
    assert not role(lab, "returned").get("failed")
    assert without_failback(lab) == [without]


def test_the_health_check_of_the_leaders_tag_does_not_run_in_the_partner():
    lab = pair({"agent": 1, "tags": ["db"]}, {"agent": 1, "tags": ["web"]})
    migrate(lab, proof_by_tag={"db": "true"})
    checks = {row.path for row in lab.gateway.log.since(0) if row.path.endswith("/agent/exec")}
    assert checks == {f"/nodes/{node}/qemu/{LEADER}/agent/exec" for node in ("pve1", "pve2")}


def test_the_budget_of_the_leader_does_not_hold_the_partner():
    lab = pair({"tags": ["db"]}, CONTAINER | {"tags": ["web"]})
    migrate(lab, max_down={"db": 0})
    assert places(lab) == ARRIVED
