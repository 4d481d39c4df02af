# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest's configuration can hold passwords. No command, trace or result has them."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.trace import tracing
from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import LineHost
from tests.helpers.recovery_case import DISK, alive, copies, kill, recover, vm
from tests.helpers.two_clusters import TwoClusters, shipped
from tests.helpers.wire import scratch

pytestmark = pytest.mark.always

SECRET = "hunter2"
VM = {"args": f"-spice password={SECRET}", "cipassword": SECRET, "sshkeys": SECRET, "description": SECRET}
CONTAINER = {
    "node": "pve1",
    "type": "ct",
    "disk": DISK,
    "replicate": copies(pve2="10m"),
    "description": SECRET,
    "entrypoint": f"redis-server --requirepass {SECRET}",
    "lxc.environment.runtime": f"PASSWORD={SECRET}",
    "lxc.environment": f"TOKEN={SECRET}",
    "lxc.hook.pre-start": f"/usr/bin/unlock {SECRET}",
}
START_TIMES_OUT = f"start failed: command '/usr/bin/kvm -id 100 -name 'a,b=on' {VM['args']}' failed: got timeout"


@pytest.fixture
def lab():
    args = "-spice port=5930,password=hunter2 -drive file=/dev/zvol/tank/vm-101-disk-0,if=none"
    guests = {
        100: {"node": "pve1", "memory": "1G", "disk": "nas:1G", "args": args},
        101: {"node": "pve1", "memory": "1G", "disk": "tank:1G"},
    }
    storages = {
        "tank": {"type": "zfspool", "pool": "tank"},
        "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images"},
    }
    with scratch():
        yield Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests})


def test_no_result_has_the_arguments_of_qemu(lab):
    results = [succeeds(lab, "cluster_info", subset=["all"]), succeeds(lab, "migrate", guest="100", target="pve2")]
    assert "qemu-args" in str(results) and "hunter2" not in str(results)


def test_a_volume_that_they_name_is_still_not_deleted(lab):
    refusal = fails(lab, "move_disk", guest="101", disk="all", storage="nas", delete=True)
    assert "disk-in-use" in refusal and "hunter2" not in refusal


@pytest.mark.parametrize("faults", [[], [{"shell": "zfs clone", "effect": {"fail": "out of space"}}]])
def test_a_drill_puts_none_into_a_command_or_a_problem(faults):
    lab = alive({100: vm(**VM), 200: CONTAINER}, faults=faults)
    host = LineHost(lab)
    with scratch():
        result = task(lab, "failover_drill", guests="100,200", features=["drill"], of_action={"host": host})
    assert [row["state"] for row in result["guests"]] == ["failed" if faults else "booted"] * 2
    assert SECRET not in f"{host.typed} {result}"


def test_a_recovery_reports_none():
    lab = kill(alive({100: vm(**VM), 200: CONTAINER}))
    with scratch(), tracing() as trace:
        result = recover(lab)
    assert sorted(lab.cluster.nodes["pve2"].running) == [100, 200]
    assert SECRET not in f"{trace.lines()} {result}"


def test_a_cluster_snapshot_has_none():
    with scratch():
        result = succeeds(alive({100: vm(**VM), 200: CONTAINER}), "cluster_info", subset=["all", "history"])
    assert "/usr/bin/unlock" in str(result) and SECRET not in str(result)


def test_a_start_that_times_out_does_not_show_the_command_line_of_qemu():
    lab = alive({100: vm(**VM)}, faults=[{"task": "qmstart", "effect": {"fail": START_TIMES_OUT}}])
    with scratch(), tracing() as trace:
        result = task(lab, "migrate", guest="100", target="pve2", mode="restart")
    assert "command '/usr/bin/kvm …' failed: got timeout" in result["msg"]
    assert SECRET not in f"{trace.lines()} {result}"


def test_a_configuration_that_another_cluster_refuses_is_in_no_trace_or_log_tail():
    lab = TwoClusters(shipped(guests={100: {"node": "pve1", "memory": "1G", "disk": "tank:1G", **VM}}))
    with tracing() as trace:
        result = lab.migrate(guests=100, accept=["remote-root-only"])
        upid = result["guests"][0]["task"]
        with scratch():
            followed = task(lab, "follow", tasks=[upid])
    assert SECRET in str(lab.cluster.tasks.find(upid).lines)
    for shown in (trace.lines(), result, followed):
        assert "only root can set 'args' config" in str(shown)
        assert SECRET not in str(shown)
