# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``failover_drill`` in a lab: what counts as booted, and what remains."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid, MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.execution.failover.drill import DrillRequest, run
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.drill_kill import drill, everything, killed, steps
from tests.helpers.inprocess import Killed, LabSession
from tests.integration.failover.drills import CLUSTER, VM, lab, results


@pytest.mark.parametrize("seed", range(4))
def test_a_killed_drill_leaves_nothing_after_the_next(seed: int) -> None:
    new, gone, result = killed(seed, steps())
    assert not new and not gone
    assert result["problems"] == []


@pytest.mark.main_path
def test_only_a_proof_counts_as_booted() -> None:
    cluster = lab(
        good={},
        hangs={"boot_time": "never"},
        stuck={"boot_time": "never", "agent": 0},
        silent={"guest_agent": False},
        old={"agent": 0},
        ct={"type": "ct", "agent": None},
    )
    assert results(cluster) == {
        "good": ("booted", None),
        "hangs": ("started", "the guest agent does not answer, still running after N s, with disk reads"),
        "stuck": ("started", None),
        "silent": ("started", "the guest agent does not answer, still running after N s, with disk reads"),
        "old": ("started", None),
        "ct": ("booted", None),
    }


def test_little_disk_activity_is_only_a_problem_if_the_original_has_more():
    cluster = lab(server={"agent": 0}, off={"agent": 0, "running": False})

    def hang():
        for vmid in cluster.cluster.nodes["pve2"].running:
            cluster.cluster.traits[vmid] = replace(cluster.cluster.trait(vmid), boot_seconds=None)

    server, off = drill(cluster, hang, guests=[100, 101])["guests"]
    assert server["problem"] == "it seems to hang while it boots (60 MiB read from its disks, nothing written)"
    assert (off["state"], off["problem"]) == ("started", None) and off["proof"].endswith("read-only, or hangs")


def test_an_empty_disk_fails():
    found = results(lab(plain={"agent": 0, "bootable": False}, agent={"bootable": False}))
    assert set(found.values()) == {("failed", "it found no system to boot (only 512 bytes read from its disks)")}


def test_a_container_needs_no_systemd():
    ct = {"type": "ct", "agent": None}
    cluster = lab(
        alpine={**ct, "failing": "systemctl"},
        program={**ct, "failing": ["systemctl", "rc-status"]},
        hangs={**ct, "boot_time": "never"},
    )
    assert results(cluster) == {
        "alpine": ("booted", None),
        "program": ("started", None),
        "hangs": ("started", "its services have not started, still running after N s"),
    }


def test_a_port_or_a_command_can_be_the_proof() -> None:
    cluster = lab(db={"tags": "db", "failing": "5432"}, web={"tags": "web"}, ct={"type": "ct", "agent": None})
    found = results(cluster, proof="true", proof_by_tag={"db": 5432, "web": 443}, timeout=60)
    assert found["db"][0] == "started" and str(found["db"][1]).startswith("5432 did not succeed")
    assert (found["web"][0], found["ct"][0]) == ("booted", "booted")


def test_a_command_that_is_killed_proves_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    ask = LabSession._ask

    def answer(session: LabSession, method: str, path: str, params: Mapping[str, Any]) -> Any:
        found = ask(session, method, path, params)
        return {"exited": 1, "signal": 11} if path.endswith("/exec-status") else found

    monkeypatch.setattr(LabSession, "_ask", answer)
    assert results(lab(web={}), proof="true", timeout=60)["web"][0] == "started"


def test_what_cannot_be_started_is_reported() -> None:
    cluster = lab(alone={"replicate": []}, big={"memory": "15G"}, small={}, bridge={"net": "vmbr7"})
    before = everything(cluster)
    found = results(cluster)
    assert found == {
        "alone": ("failed", "It has no replica on a node that is online."),
        "big": ("failed", "It needs 15 GiB of memory, but only 14.4 GiB are free."),
        "small": ("booted", None),
        "bridge": ("failed", found["bridge"][1]),
    }
    assert "bridge 'vmbr7' does not exist" in found["bridge"][1]
    cluster.advance(1000.0)
    assert everything(cluster) == before


def test_a_guest_of_an_offline_node_has_no_name() -> None:
    cluster = lab(db={"node": "pve2", "replicate": ["pve3"]})
    cluster.cluster.power_off(cluster.cluster.nodes["pve2"])
    cluster.advance(600)
    assert drill(cluster, guests=[100])["problems"][0].startswith("100: failed: ")


def test_guests_boot_in_their_order_and_wait_for_memory() -> None:
    cluster = lab(
        web={"memory": "8G", "startup": "order=2"}, db={"memory": "8G", "startup": "order=1"}, last={"memory": "8G"}
    )
    assert set(results(cluster).values()) == {("booted", None)}
    assert started(cluster) == [9000101, 9000100, 9000102]
    assert results(cluster, boot_order=("x",))["db"] == ("booted", None)


def started(cluster: Lab) -> list[int]:
    rows = cluster.get("/nodes/pve2/tasks", {"source": "all", "limit": 500})
    return [int(row["id"]) for row in reversed(rows) if row["type"] == "qmstart"]


def test_guests_on_a_bridge_stay_until_the_last_has_a_result() -> None:
    cluster = lab(db={"startup": "order=1"}, web={})
    assert set(results(cluster, bridge="vmbr9").values()) == {("booted", None)}
    rows = cluster.get("/nodes/pve2/tasks", {"source": "all", "limit": 500})
    power = [row["type"] for row in reversed(rows) if row["type"] in ("qmstart", "qmstop")]
    assert power == ["qmstart", "qmstart", "qmstop", "qmstop"]
    with pytest.raises(Invalid, match="vmbr0 is the network of 100 db"):
        results(cluster, bridge="vmbr0")
    with pytest.raises(Invalid, match="pve2 has no bridge vmbr8"):
        results(cluster, bridge="vmbr8", check=True)


EVERY_MINUTE = {"replicate": {"pve2": {"schedule": "*/1"}}}


def job_of(cluster, vmid):
    return cluster.get(f"/nodes/pve1/replication/{vmid}-0/status")


def test_a_long_drill_says_how_old_the_copy_can_get_and_lets_it_catch_up() -> None:
    cluster = lab(db={**EVERY_MINUTE, "boot_time": "280s"}, daily={"replicate": {"pve2": {"schedule": "3:00"}}})
    cluster.advance(120.0)
    planned = drill(cluster, guests={"names": "*"}, check=True)
    assert planned["warnings"][0].startswith("Replication of 100 db can fail during the drill, and its copy can get up")
    promised, unaffected = (row["worst_age_s"] for row in planned["guests"])
    ages = []

    def watch():
        ages.append(cluster.cluster.engine.now - cluster.cluster.nodes["pve1"].replication_state["100-0"]["last_sync"])

    result = drill(cluster, watch, guests={"names": "*"})
    assert [row["replication"] for row in result["guests"]] == [
        "stopped during the drill, and has caught up",
        "not due during the drill",
    ]
    assert 240 < max(ages) <= promised < 480
    assert (unaffected, result["problems"], job_of(cluster, 100)["fail_count"]) == (None, [], 0)


def test_only_a_bridge_keeps_clones_long_enough_for_the_usual_schedule() -> None:
    cluster = lab(**{f"g{number}": {"startup": f"order={number}"} for number in range(3)})

    def ages(**options):
        return [row["worst_age_s"] for row in drill(cluster, guests={"names": "*"}, check=True, **options)["guests"]]

    assert ages() == [None, None, None]
    assert [age and age // 60 for age in ages(bridge="vmbr9")] == [19, None, None]


def test_a_job_that_does_not_catch_up_is_a_problem() -> None:
    cluster = lab(db={**EVERY_MINUTE, "boot_time": "150s"})
    cluster.cluster.faults.add({"task": "replicate", "vmid": 100, "effect": {"fail": "out of space"}, "count": 100})
    (problem,) = drill(cluster, guests=[100])["problems"]
    assert problem.startswith("100 db: after the drill, replication is failing: ")


def test_a_forgotten_drill_is_named_as_the_cause_and_any_drill_ends_it() -> None:
    cluster = lab(db=EVERY_MINUTE, other={})

    def kill():
        if cluster.cluster.nodes["pve2"].running:
            raise Killed

    with pytest.raises(Killed):
        drill(cluster, kill, guests=[100])
    cluster.advance(3600.0)
    (job,) = call(cluster, "replication_info", {"guests": {"vmids": [100]}}).result["jobs"]
    assert job["fail_count"] > 1
    assert job["problems"][0].startswith("9000100 drill-100 on pve2, a temporary guest of a failover drill, stops")
    result = drill(cluster, guests=[101])
    assert (result["removed"], result["problems"]) == (["pve2/qemu/9000100"], [])
    assert job_of(cluster, 100)["fail_count"] == 0


def test_guests_that_only_have_the_number_are_left_alone() -> None:
    cluster = lab(vm={}, ct={"type": "ct", "agent": None})
    for vmid, kind in ((9_000_100, "qemu"), (9_000_101, "lxc")):
        text = cluster.cluster.fs.read(cluster.cluster.fs.vmlist[vmid - 9_000_000].path) or ""
        name = "qemu-server" if kind == "qemu" else "lxc"
        cluster.cluster.fs.write(f"nodes/pve2/{name}/{vmid}.conf", text)
    before = everything(cluster)
    found = results(cluster)
    assert found["ct"] == ("failed", "There is another guest 9000101: choose another first_vmid.")
    assert found["vm"][0] == "failed" and "already exists" in str(found["vm"][1])
    assert everything(cluster) == before


def test_check_mode_changes_nothing() -> None:
    cluster = lab(db={})
    before = everything(cluster)
    assert results(cluster, check=True) == {"db": ("planned", None)}
    assert everything(cluster) == before


@pytest.mark.parametrize("guests", [{"tag": "db"}, {"tags": "none"}, {}, "999", "nobody"])
def test_a_selection_that_is_wrong_is_refused(guests: Any) -> None:
    with pytest.raises(MobilityError):
        drill(lab(db={}), guests=guests)


def test_a_node_without_api_host_has_no_shell_for_it() -> None:
    with pytest.raises(Invalid, match="needs api_host"):
        run(LabSession(lab(db={})), DrillRequest(guests="db"), SILENT, None)


def test_a_container_from_an_oci_image_runs_its_program_as_the_original_does() -> None:
    program = {"entrypoint": "/entry.sh nginx", "lxc.init.cwd": "/app", "lxc.environment.runtime": "A=1\0B=two words"}
    cluster = lab(proxy={"type": "ct", "agent": None, **program})
    ran = {}

    def look() -> None:
        if 9_000_100 in cluster.cluster.nodes["pve2"].running:
            ran.update(cluster.cluster.config(cluster.cluster.guest(9_000_100)).current)

    (row,) = drill(cluster, look, guests=[100])["guests"]
    assert (row["problem"], row["left_out"]) == (None, [])
    assert {key: ran.get(key) for key in program} == program


def test_a_variable_that_the_api_refuses_is_left_out_and_the_others_are_set() -> None:
    cluster = lab(search={"type": "ct", "agent": None, "lxc.environment.runtime": "node.name=a\0B=2"})
    environments = set()

    def look() -> None:
        if 9_000_100 in cluster.cluster.nodes["pve2"].running:
            environments.add(cluster.get("/nodes/pve2/lxc/9000100/config").get("env"))

    (row,) = drill(cluster, look, guests=[100])["guests"]
    assert (row["state"], row["left_out"], environments) == ("booted", ["env"], {"B=2"})


@pytest.mark.parametrize(("limits", "works"), [("", True), (",upper=1000", True), (",upper=150", False)])
def test_a_drill_keeps_to_the_range_that_next_id_enforces(limits: str, works: bool) -> None:
    datacenter, release = {"next-id": f"enforce=1{limits}"}, CLUSTER["node_defaults"] | {"release": 9.3}
    cluster = Lab.from_dict(CLUSTER | {"node_defaults": release, "datacenter": datacenter, "guests": {100: VM}})
    cluster.advance(30.0)
    before = everything(cluster)
    (row,) = drill(cluster, guests=[100])["guests"]
    assert row["state"] == ("booted" if works else "failed")
    assert works or "only allows IDs from 100 to 149" in row["problem"]
    assert everything(cluster) - before <= {"file priv/used-guest-ids"}
