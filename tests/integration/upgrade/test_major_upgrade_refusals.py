# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the step from 8.4 to 9 refuses. Each piece of advice is followed as it is printed."""

from __future__ import annotations

import re
import shlex

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, TimedOut
from ansible_collections.pve.mobility.plugins.module_utils.execution.node import ready
from tests.helpers.inprocess import LabSession
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job, outdated
from tests.integration.packages import updates
from tests.integration.upgrade import steps

start = steps.start
VM = {"node": "pve1", "memory": "1G", "disk": "shared:2G"}
ON_ZFS = {"esp_free": "700M", "packages": {"systemd-boot": "252.38-1"}}


def eights(start, guest=VM, **node):
    defaults = {"release": "8.4", "memory": "32G", "boot": "120s", **node}
    return start(node_defaults=defaults, nodes=["pve1", "pve2", "pve3"], guests={100: guest}, ceph=None, ha=None)


def follow(lab, node, message, beginning):
    """Run the command that a message has in brackets."""
    line = re.search(rf"\(({re.escape(beginning)}[^)]*)\)", message)[1]
    for output in LabHost(lab.cluster, node).run(*map(shlex.split, line.split(" && "))):
        assert output.rc == 0, output.text


@pytest.mark.many_cases
@pytest.mark.parametrize("remedy", ["remove", "accept"])
def test_a_new_failure_of_the_checklist_stops_the_node_before_its_restart(start, remedy):
    lab = eights(start, **ON_ZFS)
    node = lab.cluster.nodes["pve1"]

    def install(name):
        for path, text in node.sources.items():
            node.sources[path] = text.replace("bookworm", "trixie")
        LabHost(lab.cluster, name).run(("apt-get", "update"), ("apt-get", "-y", "dist-upgrade"))

    # A hook could remove the package, so the upgrade starts.
    variables = {"major": True, "nodes": ["pve1"], "install": install}
    booted = node.boot_time
    for attempt in range(2):
        stopped = Job(lab, **variables).run()
        assert "pve8to9 now reports: systemd-boot meta-package installed" in stopped.error, stopped.text
        assert ("It needs the package systemd-boot" in stopped.text) == (attempt == 0)
        assert node.boot_time == booted
    if remedy == "remove":
        follow(lab, "pve1", stopped.error, "apt-get install")
    else:
        variables["accept_checks"] = [re.search(r"accept_checks=(pve8to9:[\w-]+)", stopped.error)[1]]
    done = Job(lab, **variables).succeed()
    assert node.boot_time > booted and node.release >= (9, 0)
    assert "missing reboot" not in done.text


def test_with_our_installation_that_failure_is_foreseen(start):
    lab = eights(start, **ON_ZFS)
    error = Job(lab, major=True, nodes=["pve1"], before=lambda _node: None).run().error
    assert "accept_checks=pve8to9:systemd-boot." in error and lab.cluster.guest(100).node == "pve1"
    Job(lab, major=True, nodes=["pve1"], accept_checks=["pve8to9:systemd-boot"]).succeed()
    assert lab.cluster.nodes["pve1"].release >= (9, 0)


def test_the_module_stops_there_too():
    lab = updates.start({"release": "8.4", **ON_ZFS})
    with pytest.raises(Blocked) as refused:
        updates.packages(lab, "installed", major=True)
    follow(lab, "pve2", refused.value.message, "apt-get install")
    assert updates.packages(lab, "installed", major=True)["reboot"]


@pytest.mark.many_cases
def test_no_vm_with_jumbo_frames_leaves_an_early_8_for_9(start):
    network = {"eno1": {"mtu": 9000}, "vmbr0": {"ports": "eno1", "address": "10.0.0.1<n>/24", "mtu": 9000}}
    lab = eights(start, network=network, packages={"qemu-server": "8.4.1"}, updates={"qemu-server": "8.4.10"})
    refused = Job(lab, major=True).run()
    assert "The plan cannot be carried out" in refused.error
    assert "to qemu-server 8.4.2 or newer" in refused.text, refused.text
    assert all(node.packages["qemu-server"] == "8.4.1" for node in lab.cluster.nodes.values())
    for name in lab.cluster.nodes:
        follow(lab, name, refused.text, "apt-get update")
    Job(lab, major=True).succeed()
    assert outdated(lab) == []


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("version", "port", "moves"),
    [
        ("8.3.4", "nic0", False),
        ("8.3.5", "nic0", True),
        ("8.3.4", "bond0", True),
        ("8.3.5", "bond0", False),
        ("8.3.6", "bond0", True),
    ],
)
def test_a_tagged_guest_moves_to_a_node_with_pinned_names(start, version, port, moves):
    network = {"nic0": {"type": "eth"}, "vmbr0": {"ports": port, "address": "10.0.0.1<n>/24"}}
    if port == "bond0":
        network["bond0"] = {"type": "bond", "slaves": "nic0"}
    guest = VM | {"net": "vmbr0,tag=20"}
    lab = eights(start, guest, network=network, packages={"libpve-common-perl": version})
    job = Job(lab, major=True, nodes=["pve1"]).run()
    assert ("no physical port" not in job.error) == moves
    assert (lab.cluster.fs.vmlist[100].node != "pve1") == moves, job.error


@pytest.mark.parametrize(("version", "advice"), [("8.3.4", "Install the updates of 8.4"), ("8.3.8", "Pin the names")])
def test_pinning_is_only_advised_where_it_works(version, advice):
    lab = updates.start({"release": "8.4", "packages": {"libpve-common-perl": version}})
    assert advice in updates.packages(lab, "checked", major=True)["notes"][0]


@pytest.mark.parametrize("path", ["/etc/network/interfaces", "/etc/network/interfaces.d/mesh"])
def test_a_node_that_would_wait_for_frr_is_not_upgraded(path):
    lab = updates.start({"release": "8.4", "packages": {"frr": "10.2.2-1"}})
    files = lab.cluster.nodes["pve2"].files
    files[path] = "# post-up systemctl restart frr\n\tpost-up /usr/bin/systemctl restart frr.service\n"
    with pytest.raises(Blocked, match=f"because {path} restarts FRR") as refused:
        updates.packages(lab, "checked", major=True)
    accept = refused.value.message.rpartition("accept_checks=")[2].rstrip(".")
    assert updates.packages(lab, "checked", major=True, accept_checks=[accept])["upgrade"]
    files[path] = files[path].splitlines()[0] + "\n" + refused.value.message.split('"')[1] + "\n"
    assert updates.packages(lab, "checked", major=True)["upgrade"]


def test_holds_and_pins_end_as_advised():
    lab = updates.start({**updates.MINOR, "held": ["corosync", "pve-cluster"], "pinned_kernel": "6.17.4-1-pve"})
    notes = " ".join(updates.packages(lab, "checked")["notes"])
    follow(lab, "pve2", notes, "apt-mark")
    follow(lab, "pve2", notes, "proxmox-boot-tool")
    assert updates.packages(lab, "checked")["notes"] == []


@pytest.mark.many_cases
def test_the_kernel_that_has_booted_is_pinned_as_advised(start):
    lab = start(ceph=None, ha=None, guests={100: VM})
    node = lab.cluster.nodes["pve1"]
    old = node.kernel

    def boot_the_old_kernel(step, name):
        if (step, name) == ("wait", "pve1"):
            lab.advance(200)
            node.kernel, node.kernels = old, [*node.kernels, node.kernel]

    failed = Job(lab, nodes=["pve1"], before_step=boot_the_old_kernel).run()
    follow(lab, "pve1", failed.error, "proxmox-boot-tool")
    Job(lab).succeed()
    assert node.kernel == old


@pytest.mark.many_cases
@pytest.mark.parametrize("node", ["pve1", "pve2"])
def test_a_planned_restart_alarms_nobody(start, node):
    """pve1 is also the API host."""
    lab, lines = eights(start, boot="400s"), []

    class Watched(Job):
        def session(self):
            session = super().session()
            session.clock.announce = lines.append
            return session

    done = Watched(lab, major=True, nodes=[node]).succeed()
    assert f"Waiting for {node} to reboot" in " ".join(lines)
    assert not re.search("node is up|offline|reach|answer", done.text + " ".join(lines))


def test_a_node_that_is_a_member_but_silent_is_waited_for_quietly_and_then_reported():
    lab, lines = updates.start(), []
    lab.cluster.nodes["pve2"].proxy_up = False
    session = LabSession(lab)
    session.clock.announce = lines.append
    with pytest.raises(TimedOut, match="check that the node is up"):
        ready.run(session, ready.ReadyRequest(node="pve2", timeout=100))
    assert len(lines) == 1 and lines[0].startswith("  Waiting for pve2 to be back (")
