# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pinned=auto`` in drains, and its steps in ``migrate``: each guest takes the mildest way, and returns whole."""

from __future__ import annotations

import itertools
import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.requested import ATTEMPTS, LOCK_IS_TAKEN
from tests.helpers.by_token import succeeds, task
from tests.helpers.drain_case import drain, session
from tests.helpers.inprocess import Killed
from tests.integration.advice import paste, printed
from tests.integration.drain.ways_case import (
    DISC,
    EACH_WAY,
    ON_POOL,
    OTHER_VENDOR,
    STORAGES,
    WITH_DISC,
    WITH_DONGLE,
    hardware,
    start,
    tasks,
)

TOKEN = {"features": ["everyday"]}
AUTO = {"node": "pve1", "pinned": "auto"}
RETURN = {"node": "pve1", "state": "returned"}


def shutdowns(lab, *vmids):
    return [len(tasks(lab, "qmshutdown", vmid)) for vmid in vmids]


def record_text(lab):
    return lab.get("/pools", {"poolid": "pve-mobility"})[0]["comment"]


@pytest.mark.many_cases
def test_each_guest_takes_its_way_and_returns_as_it_was():
    lab = start(EACH_WAY)
    before = hardware(lab)
    assert succeeds(lab, "drain", **AUTO, **TOKEN)["empty"]
    now = hardware(lab)
    assert now[101][1:] == (True, "none", "nas")
    assert now[102] == now[104] == ("pve2", True, "", "zfs2")
    assert now[103][0] != "pve1" and now[103][1]
    assert now[105][:2] == ("pve1", False)
    assert shutdowns(lab, *EACH_WAY) == [0, 0, 1, 1, 1]
    assert sum(DISC in line or "instead of tank" in line for line in succeeds(lab, "status_info")["lines"]) == 3
    assert not succeeds(lab, "drain", **RETURN, **TOKEN)["left"]
    assert hardware(lab) == before
    assert not succeeds(lab, "status_info")["work"]


def test_check_mode_shows_the_ways_and_changes_nothing():
    lab = start(EACH_WAY)
    before = hardware(lab)
    moves = {move["guest"]: move for move in succeeds(lab, "drain", **AUTO, check=True)["plan"]["moves"]}
    assert moves[101]["discs"] == {"ide2": DISC}
    assert (moves[102]["storage_map"], moves[102]["same_pool"]) == ({"tank": "zfs2"}, True)
    assert [vmid for vmid, move in sorted(moves.items()) if move["outage"]] == [103, 104]
    assert hardware(lab) == before


def test_without_the_consent_nothing_is_done():
    lab = start(EACH_WAY)
    before = hardware(lab)
    refused = task(lab, "drain", node="pve1")
    assert refused["failure"]["kind"] == "blocked"
    assert refused["msg"].index("pinned=auto") < refused["msg"].index("pinned=stop")
    assert hardware(lab) == before


@pytest.mark.many_cases
def test_vms_under_ha_take_the_same_ways_with_the_feature_that_the_refusal_names():
    lab = start({101: WITH_DISC | {"ha": True}, 103: OTHER_VENDOR | {"ha": True}})
    before = hardware(lab)
    assert task(lab, "drain", **AUTO, **TOKEN)["failure"]["privileges"] == ["Sys.Console"]
    assert hardware(lab) == before
    token = {"features": ["everyday", "ha"]}
    moves = {move["vmid"]: move for move in succeeds(lab, "drain", **AUTO, **token)["moves"]}
    assert (moves[101]["mode"], moves[103]["mode"]) == ("online", "restart")
    assert moves[103]["downtime_ms"] > 1000
    succeeds(lab, "drain", **RETURN, **token)
    assert hardware(lab) == before


@pytest.mark.many_cases
def test_partners_under_ha_lose_their_discs_and_get_them_back():
    rules = {"pair": {"type": "resource-affinity", "resources": "vm:101,vm:102", "affinity": "positive"}}
    lab = start({101: {"disk": "nas:1G", "ha": True}, 102: WITH_DISC | {"ha": True}}, ha={"rules": rules})
    before = hardware(lab)
    assert succeeds(lab, "drain", **AUTO)["empty"]
    assert shutdowns(lab, 101, 102) == [0, 0]
    succeeds(lab, "drain", **RETURN)
    assert hardware(lab) == before


@pytest.mark.parametrize(
    "use",
    [{"boot": "order=ide2;scsi0"}, {"boot": "dc", "bootdisk": "scsi0"}, {"reading": ["ide2"]}, {"snapshots": ["a"]}],
)
def test_a_disc_that_may_be_needed_stays_in(use):
    lab = start({101: WITH_DISC | use})
    (stay,) = succeeds(lab, "drain", **AUTO)["plan"]["stays"]
    assert (stay["fate"], stay["findings"]) == ("stop", ["local-media"])
    assert hardware(lab)[101] == ("pve1", False, DISC, "nas")


@pytest.mark.many_cases
def test_the_vm_is_asked_again_just_before_its_disc_comes_out(tmp_path):
    lab = start({101: WITH_DISC | {"shutdown": "4s"}})
    plan = drain(lab, tmp_path / "j", pinned="auto", check=True)["plan"]
    used = session(lab, after=lambda _number: used.last.startswith("POST /pools") and reading.append("ide2"))
    reading = lab.cluster.trait(101).reading
    with pytest.raises(MobilityError):
        drain(lab, tmp_path / "j", used, plan=plan)
    assert hardware(lab)[101] == ("pve1", True, DISC, "nas")


def test_a_disc_on_shared_storage_only_comes_out_if_each_target_lacks_it():
    isos = STORAGES["nas"] | {"export": "/iso", "nodes": ["pve1", "pve3"]}
    lab = start({101: WITH_DISC | {"iso": "isos:iso/a.iso"}}, storages=STORAGES | {"isos": isos})
    assert not succeeds(lab, "drain", **AUTO, check=True)["plan"]["moves"][0]["discs"]
    succeeds(lab, "drain", **AUTO, to=["pve2"])
    assert hardware(lab)[101] == ("pve2", True, "none", "nas")


def test_a_disc_that_the_user_has_inserted_meanwhile_stays():
    lab = start({101: WITH_DISC, 110: {"disk": "nas:1G", "node": "pve3", "iso": "nas:iso/other.iso"}})
    succeeds(lab, "drain", **AUTO, to=["pve2"])
    lab.put("/nodes/pve2/qemu/101/config", {"ide2": "nas:iso/other.iso,media=cdrom"})
    succeeds(lab, "drain", **RETURN)
    assert hardware(lab)[101] == ("pve1", True, "nas:iso/other.iso", "nas")


@pytest.mark.parametrize("other", [{"pool": "other"}, {"content": "rootdir"}])
def test_another_pool_is_only_used_if_the_user_names_it(other):
    lab = start({102: ON_POOL}, storages=STORAGES | {"zfs2": STORAGES["zfs2"] | other})
    assert not succeeds(lab, "drain", **AUTO, check=True)["plan"]["moves"]


@pytest.mark.parametrize("given", ["tank:zfs2", "local-lvm"])
@pytest.mark.many_cases
def test_a_return_reverses_the_map_that_the_user_gave(given):
    lab = start({102: ON_POOL, 200: ON_POOL | {"type": "ct"}} if ":" in given else {102: ON_POOL})
    before = hardware(lab)
    succeeds(lab, "drain", node="pve1", target_storage=given, **TOKEN)
    assert hardware(lab)[102][3] != "tank"
    succeeds(lab, "drain", **RETURN, **TOKEN)
    assert hardware(lab) == before


def test_disks_that_a_map_has_merged_are_named():
    lab = start({102: {"disks": {"scsi0": "tank:2G", "scsi1": "local-lvm:1G"}}})
    succeeds(lab, "drain", node="pve1", target_storage="zfs2")
    returned = succeeds(lab, "drain", **RETURN)
    assert hardware(lab)[102] == ("pve1", True, "", "tank")
    assert sum("scsi1" in text and "local-lvm" in text for text in returned["warnings"]) == 1


@pytest.mark.parametrize("state", ["restored", "abandoned"])
@pytest.mark.many_cases
def test_what_is_different_about_guests_that_stay_away_is_named(state):
    lab = start({101: WITH_DISC, 102: ON_POOL})
    succeeds(lab, "drain", **AUTO)
    warnings = " ".join(succeeds(lab, "drain", node="pve1", state=state)["warnings"])
    assert DISC in warnings and "zfs2" in warnings


def test_vms_restart_one_after_the_other_within_their_budget():
    vm = OTHER_VENDOR | {"tags": ["db"], "shutdown": "20s"}
    lab = start({103: vm, 104: vm})
    succeeds(lab, "drain", **AUTO, max_down={"db": 1})
    first, second = sorted((103, 104), key=lambda vmid: tasks(lab, "qmshutdown", vmid)[0]["starttime"])
    assert tasks(lab, "qmshutdown", second)[0]["starttime"] >= tasks(lab, "qmstart", first)[-1]["endtime"]


def test_a_vm_that_could_not_start_on_the_target_is_not_restarted_for_it():
    lab = start({103: {"disk": "nas:1G", "cpu": "EPYC-Rome"}})
    assert not succeeds(lab, "drain", **AUTO, check=True)["plan"]["moves"]


def test_a_vm_that_ignores_its_shutdown_keeps_running():
    lab = start({103: OTHER_VENDOR | {"shutdown": "never"}})
    assert task(lab, "drain", **AUTO, restart_timeout="20s")["failure"]["kind"] == "task_failed"
    assert hardware(lab)[103][:2] == ("pve1", True)
    assert shutdowns(lab, 103) == [1]


def test_guests_that_are_off_do_not_block_a_drain():
    lab = start({105: WITH_DONGLE | {"running": False}, 110: {"disk": "nas:1G"}})
    result = succeeds(lab, "drain", node="pve1")
    assert result["empty"]
    assert [(row["vmid"], row["fate"]) for row in result["left"]] == [(105, "stays")]


@pytest.mark.parametrize("ha", [False, True])
@pytest.mark.many_cases
def test_guests_stop_and_start_in_their_order(ha):
    media = WITH_DONGLE | {"startup": "order=2", "shutdown": "40s", "ha": ha}
    lab = start({101: media, 102: WITH_DONGLE | {"shutdown": "9s"}, 150: WITH_DONGLE | {"startup": "order=1,up=120"}})
    succeeds(lab, "drain", node="pve1", pinned="stop")
    # As in a reboot of the node, an HA-managed guest shuts down last.
    order = (102, 150, 101) if ha else (102, 101, 150)
    first, middle, last = (tasks(lab, "qmshutdown", vmid)[0] for vmid in order)
    assert first["endtime"] <= middle["starttime"] and middle["endtime"] <= last["starttime"]
    succeeds(lab, "drain", **RETURN)
    first, middle, last = (tasks(lab, "qmstart", vmid)[-1]["starttime"] for vmid in (150, 101, 102))
    assert first + 120 <= middle <= last


def test_a_guest_is_not_taken_from_one_that_still_needs_it():
    lab = start({101: WITH_DONGLE | {"shutdown": "never"}, 150: WITH_DONGLE | {"startup": "1"}})
    assert task(lab, "drain", node="pve1", pinned="stop", stop_timeout="10")["failed"]
    assert shutdowns(lab, 101, 150) == [1, 0]


def killed_after_write(lab, number):
    """Return a session that dies after one of its writes to a guest or to the record."""
    writes = itertools.count(1)

    def after(_request):
        if not used.last.startswith("GET") and next(writes) == number:
            raise Killed

    used = session(lab, after=after)
    return used


@pytest.mark.many_cases
@pytest.mark.parametrize("killed", ["drain", "return"])
@pytest.mark.parametrize("same_controller", [False, pytest.param(True, marks=pytest.mark.long)])
def test_killed_after_any_write_the_next_run_finishes(killed, same_controller, tmp_path):
    for number in itertools.count(1):
        lab = start({101: WITH_DISC, 104: EACH_WAY[104]})
        before = hardware(lab)
        journals = (tmp_path / f"{number}-{'same' if same_controller else run}" / "j" for run in itertools.count())
        options = {"pinned": "auto"} if killed == "drain" else {"back": True}
        if killed == "return":
            drain(lab, next(journals), pinned="auto")
        try:
            drain(lab, next(journals), killed_after_write(lab, number), **options)
            break
        except Killed:
            lab.advance(number % 3 * 6)
        drain(lab, next(journals), take_over=True, **options)
        if killed == "drain":
            assert all(node != "pve1" and runs for node, runs, *_rest in hardware(lab).values()), number
            drain(lab, next(journals), back=True)
        assert hardware(lab) == before, number
    assert number > 10


@pytest.mark.parametrize("guests", [[101], [101, 102]])
def test_migrate_takes_a_disc_out_on_request(guests):
    lab = start({101: WITH_DISC, 102: WITH_DISC})
    move = {"guest": guests, "target": "pve2", "features": ["migrate", "eject"]}
    assert task(lab, "migrate", **move)["failed"]
    result = succeeds(lab, "migrate", eject=True, **move)
    assert result.get("guests", [result])[0]["ejected"] == {"ide2": DISC}
    assert hardware(lab)[101] == ("pve2", True, "none", "nas")


@pytest.mark.parametrize(
    ("vm", "offered"),
    [
        (WITH_DISC, {"eject": "true"}),
        (OTHER_VENDOR, {"mode": "restart"}),
        (OTHER_VENDOR | WITH_DISC, {"eject": "true", "mode": "restart"}),
        (WITH_DONGLE | WITH_DISC, {}),
    ],
)
def test_migrate_only_offers_options_that_work(vm, offered):
    lab = start({101: vm})
    refusal = task(lab, "migrate", guest=101, target="pve2", **TOKEN)["msg"]
    assert dict(re.findall(r"\b(eject|mode)=(\w+)", refusal)) == offered
    task(lab, "migrate", guest=101, target="pve2", **offered, **TOKEN)
    assert hardware(lab)[101][:2] == ("pve2" if offered else "pve1", True)


@pytest.mark.parametrize(("silent", "moves"), [(2, True), (1000, False)])
def test_a_vm_that_is_slow_to_report_its_reads_is_asked_again(silent, moves):
    lab = start({101: WITH_DISC})
    answers = itertools.count()
    request = lab.request

    def without_counters(method, path, *more, **options):
        answer = request(method, path, *more, **options)
        if path.endswith("/101/status/current") and next(answers) < silent:
            answer.data.pop("blockstat", None)
        return answer

    lab.request = without_counters
    assert bool(succeeds(lab, "drain", **AUTO, check=True)["plan"]["moves"]) == moves


@pytest.mark.parametrize(("failures", "node"), [(ATTEMPTS - 1, "pve2"), (ATTEMPTS, "pve1")])
def test_a_move_that_finds_its_lock_taken_is_tried_a_few_times(failures, node):
    lab = start({101: {"disk": "nas:1G"}})
    effect = {"fail": f"{LOCK_IS_TAKEN}101' - got timeout"}
    lab.cluster.faults.add({"task": "qmigrate", "phase": "prepare", "effect": effect, "count": failures})
    result = task(lab, "migrate", guest=101, target="pve2")
    assert result.get("failure", {}).get("kind") == (None if node == "pve2" else "task_failed")
    assert (hardware(lab)[101][0], len(tasks(lab, "qmigrate", 101))) == (node, ATTEMPTS)


@pytest.mark.parametrize("guests", [[103], [103, 104]])
def test_migrate_restarts_a_vm_on_request(guests):
    lab = start({103: OTHER_VENDOR, 104: OTHER_VENDOR})
    move = {"guest": guests, "target": "pve2", "mode": "restart"}
    assert task(lab, "migrate", features=["migrate"], **move)["failed"]
    assert shutdowns(lab, 103) == [0]
    succeeds(lab, "migrate", features=["migrate", "stop"], **move)
    assert hardware(lab)[103][:2] == ("pve2", True)
    assert not succeeds(lab, "migrate", **move)["changed"]
    assert shutdowns(lab, 103) == [1]


@pytest.mark.parametrize("guests", [[103], [103, 104]])
def test_a_failed_migrate_leaves_the_vm_as_it_was(guests):
    vm = {"disk": "local-lvm:4G", "iso": DISC, "agent": 1}
    lab = start({103: vm, 104: vm})
    before = hardware(lab)
    lab.cluster.faults.add({"task": "qmigrate", "phase": "disks", "effect": {"fail": "broken pipe"}})
    assert task(lab, "migrate", guest=guests, target="pve2", mode="restart", eject=True)["failed"]
    assert shutdowns(lab, 103) == [1]
    assert hardware(lab) == before


@pytest.mark.parametrize("request_end", ["/status/shutdown", "/migrate"])
@pytest.mark.parametrize("pause", [0, 60])
def test_an_interrupted_migrate_is_named_and_finished(request_end, pause):
    lab = start({103: OTHER_VENDOR})
    move = {"guest": 103, "target": "pve2", "mode": "restart"}
    send = lab.request

    def dying(method, path, *more, **options):
        answer = send(method, path, *more, **options)
        if method == "POST" and path.endswith(request_end):
            lab.request = send
            raise Killed
        return answer

    lab.request = dying
    with pytest.raises(Killed):
        task(lab, "migrate", **move)
    lab.advance(pause)
    assert [row["id"] for row in succeeds(lab, "status_info")["left_behind"]] == ["guest-left-off"]
    assert succeeds(lab, "migrate", **move)["status"] == "running"
    assert hardware(lab)[103][:2] == ("pve2", True)
    assert not succeeds(lab, "status_info")["left_behind"]


@pytest.mark.parametrize("before", ["running", "pending", "stopped"])
def test_a_changed_disc_does_not_become_bootable(before):
    lab = start({101: WITH_DISC | {"running": before != "stopped", "config": {"boot": "order=scsi0"}}})
    if before == "pending":
        lab.put("/nodes/pve1/qemu/101/config", {"boot": "order=net0;scsi0"})

    def boot(node):
        return next(row for row in lab.get(f"/nodes/{node}/qemu/101/pending") if row["key"] == "boot")

    expected = boot("pve1")
    features = ["migrate", "eject"] if before == "running" else ["everyday"]
    succeeds(lab, "migrate", guest=101, target="pve2", eject=True, features=features)
    assert hardware(lab)[101][2] == "none"
    assert boot("pve2") == expected


def test_a_token_that_cannot_restore_the_boot_order_prints_the_command():
    lab = start({101: WITH_DISC | {"running": False, "config": {"boot": "order=scsi0"}}})
    result = task(lab, "migrate", guest=101, target="pve2", eject=True, features=["migrate", "eject"])
    assert result["failure"]["kind"] == "task_failed"
    paste(lab, "pve1", printed(result["msg"], "qm set"))
    assert lab.get("/nodes/pve1/qemu/101/config")["boot"] == "order=scsi0"
