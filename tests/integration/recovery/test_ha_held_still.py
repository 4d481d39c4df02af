# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""While a recovery keeps the data of an HA-managed guest, HA does not migrate the guest over it."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import PermissionDenied
from tests.helpers.by_token import session_of, sh, succeeds
from tests.helpers.ha_rules import PARTNERS, places, without_failback
from tests.helpers.recovery_case import alive, bring_back, copies, kill, recover, vm

BALANCER = {"crs": {"ha": "static", "ha-auto-rebalance": 1}}
EVERYWHERE = copies(pve2="10m", pve3="10m")
GROUP = {"groups": {"home": {"nodes": "pve1:2,pve2:1"}}}


def partners():
    guest = vm(ha=True, replicate=EVERYWHERE)
    return alive({100: guest, 101: guest}, ha={"settled": True, "rules": PARTNERS})


def balanced():
    guests = {vmid: vm(ha=True, memory="6G", replicate=EVERYWHERE) for vmid in (100, 101)}
    guests |= {vmid: {"node": f"pve{2 + vmid % 2}", "memory": "6G", "disk": "nas:1G"} for vmid in range(102, 106)}
    return alive(guests, ha={"settled": True}, datacenter=BALANCER, node_defaults={"release": 9.2, "memory": "32G"})


def grouped():
    guest = vm(ha={"group": "home"})
    return alive({100: guest, 101: guest}, ha={"settled": True} | GROUP, node_defaults={"release": 8.4})


def kept(lab):
    return sorted(name[-13:] for name in sh(lab, "pve1", "zfs list -H -o name").split() if "/kept-" in name)


def recovered_and_back(lab, seconds=400):
    assert not recover(kill(lab, seconds=seconds)).get("failed")
    lab.advance(400)
    bring_back(lab, seconds=600)
    assert "pve1" not in places(lab).values()
    return lab


@pytest.mark.main_path
@pytest.mark.parametrize(("make", "seconds"), [(partners, 400), (balanced, 400), (grouped, 400), (grouped, 20)])
def test_the_data_survives_a_return_that_nobody_watches(make, seconds):
    lab = make()
    before = lab.get("/cluster/options").get("crs")
    result = recover(recovered_and_back(lab, seconds), state="returned")
    assert not result.get("failed"), result["msg"]
    assert kept(lab) == ["vm-100-disk-0", "vm-101-disk-0"]
    assert make is balanced or places(lab) == {100: "pve1", 101: "pve1"}
    assert without_failback(lab) == [] and lab.get("/cluster/options").get("crs") == before
    assert succeeds(lab, "status_info")["work"] == []


def test_nothing_is_borrowed_for_guests_on_shared_storage():
    guest = {"node": "pve1", "ha": True, "disk": "nas:1G"}
    lab = alive({100: guest, 101: guest, 102: vm()}, ha={"settled": True, "rules": PARTNERS})
    assert recover(kill(lab))["held"] == ["102-0"]
    assert without_failback(lab) == []


def test_check_mode_and_a_second_run_change_nothing():
    lab = kill(partners(), seconds=400)
    recover(lab, check=True)
    assert without_failback(lab) == []
    assert recover(lab)["changed"] and not recover(lab)["changed"]


def test_retiring_the_node_gives_everything_back():
    lab = kill(balanced(), seconds=400)
    recover(lab)
    assert "ha-auto-rebalance=0" in lab.cluster.options()["crs"]
    recover(lab, state="retired")
    assert without_failback(lab) == [] and "ha-auto-rebalance=1" in lab.cluster.options()["crs"]


def test_the_run_fails_if_ha_cannot_be_held():
    lab = kill(balanced(), seconds=400)
    lab.cluster.faults.add({"shell": "pvesh set /cluster/options", "effect": {"fail": "it broke"}})
    assert "HA may overwrite" in recover(lab)["msg"]
    lab.cluster.faults.clear()
    assert not recover(lab).get("failed") and "ha-auto-rebalance=0" in lab.cluster.options()["crs"]


@pytest.mark.parametrize("make", [partners, grouped])
@pytest.mark.parametrize("options", [{"state": "returned", "move_home": False}, {"state": "abandoned"}], ids=str)
def test_status_has_the_command_for_a_failback_that_stays_off(make, options):
    lab = recovered_and_back(make())
    recover(lab, **options)
    lab.advance(120)
    assert "pve1" not in places(lab).values()
    (row,) = (row for row in succeeds(lab, "status_info")["left_behind"] if "failback" in row["message"])
    sh(lab, "pve2", row["remedy"].partition("run: ")[2])
    assert without_failback(lab) == []


@pytest.mark.parametrize("is_added_again", [False, True])
def test_the_return_names_a_removed_device(is_added_again):
    lab = kill(alive({100: vm(usb0="host=1234:5678")}))
    recover(lab, accept=["missing-device"])
    bring_back(lab)
    if is_added_again:
        sh(lab, "pve2", "qm set 100 --usb0 spice")
    assert ("lacks usb0" in str(recover(lab, state="returned")["warnings"])) != is_added_again


def test_no_guest_takes_an_excluded_partner_home():
    lab = recovered_and_back(partners())
    assert recover(lab, state="returned", exclude=["101"])["failed"]
    lab.advance(120)
    assert "pve1" not in places(lab).values()
    assert not recover(lab, state="returned").get("failed") and without_failback(lab) == []


def test_the_run_fails_for_a_guest_whose_failback_ha_will_not_change():
    lab = kill(partners(), seconds=400)
    lab.cluster.faults.add({"task": "qmstart", "vmid": 100, "effect": {"fail": "it broke"}})
    sh(lab, "pve2", "ha-manager set vm:100 --max_relocate 0")
    del lab.cluster.nodes[places(lab)[100]].running[100]
    lab.advance(200)
    assert "vm:100 in the state error" in recover(lab)["msg"]
    assert without_failback(lab) == [101]


@pytest.mark.main_path
def test_a_hold_that_a_token_may_not_make_on_8_4_only_keeps_its_own_guest_off():
    lab = kill(alive({100: vm(), 101: {"node": "pve1", "disk": "nas:1G"}}, node_defaults={"release": 8.4}))
    with pytest.raises(PermissionDenied, match=r"Datastore\.Allocate"):
        recover(lab, session=session_of(lab, ["recovery"]))
    assert list(places(lab)) == [101] and lab.cluster.guest(100).node == "pve1"
    assert recover(lab)["held"] == ["100-0"] and sorted(places(lab)) == [100, 101]
