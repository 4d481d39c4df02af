# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster of real corosync daemons and a QDevice. Each has its own network and mounts, with no way out."""

from __future__ import annotations

import re
import subprocess
from contextlib import ExitStack

from tests.system.programs.waiting import TIED, until

STAGE = """
for place in /run /dev/shm /etc/corosync /var/lib/corosync; do mount -t tmpfs tmpfs $place || exit 1; done
mkdir /run/corosync-qdevice /run/corosync-qnetd && ip link set lo up && echo ready && exec cat
"""
ARBITER = "192.0.2.100"
API_KEYS = ("Algorithm", "Echo reply", "Last poll call", "Model", "QNetd host", "State", "Tie-breaker")


class Machine:
    def __init__(self, stack: ExitStack):
        self.stack, self.daemons = stack, {}
        command = ["unshare", "--net", "--mount", "sh", "-c", STAGE]
        holder = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert holder.stdout.readline() == b"ready\n"
        self.pid = holder.pid
        self.enter = ["nsenter", "--target", str(holder.pid), "--net", "--mount"]

    def run(self, line, text="", check=True):
        command = [*self.enter, "sh", "-c", line]
        return subprocess.run(command, input=text, capture_output=True, text=True, check=check).stdout

    def start(self, program, *arguments):
        daemon = subprocess.Popen([*self.enter, *TIED, program, "-f", *arguments])
        self.daemons[program] = self.stack.enter_context(daemon)
        self.stack.callback(daemon.kill)

    def stop(self, *programs):
        for program in programs or reversed(self.daemons):
            self.daemons[program].terminate()
            self.daemons[program].wait()

    def quorumtool(self):
        return self.run("corosync-quorumtool -s", check=False)

    def number(self, name):
        found = re.search(rf"^{name}: +(\d+)", self.quorumtool(), re.M)
        return int(found[1]) if found else None

    def qdevice(self):
        """What ``GET /cluster/config/qdevice`` passes on."""
        lines = re.findall(r"^(\S.*?)[ \t]*:[ \t]*(.*)$", self.run("corosync-qdevice-tool -sv", check=False), re.M)
        return {key: value for key, value in lines if key in API_KEYS}


def configuration(votes, qdevice, options):
    """With the QDevice as ``pvecm qdevice setup`` writes it, but without TLS."""
    nodes = "".join(
        f"node {{;name: pve{n};nodeid: {n};quorum_votes: {own};ring0_addr: 192.0.2.{n};}};"
        for n, own in enumerate(votes, 1)
    )
    own, algorithm = ("", "lms") if len(votes) % 2 else ("votes: 1", "ffsplit")
    device = f"device {{;model: net;{own};net {{;tls: off;host: {ARBITER};algorithm: {algorithm};}};}};" * qdevice
    return (
        "totem {;version: 2;cluster_name: test;};logging {;to_syslog: no;to_stderr: yes;};"
        "system {;sched_rr: no;move_to_root_cgroup: no;allow_knet_handle_fallback: yes;};"
        f"nodelist {{;{nodes}}};quorum {{;provider: corosync_votequorum;{options};{device}}};"
    ).replace(";", "\n")


def cluster(stack: ExitStack, votes, qdevice, options=""):
    """Return the machine of the QDevice, and the nodes by name, once all of them vote."""
    hub = Machine(stack)
    hub.run(f"ip link add hub up type bridge && ip address add {ARBITER}/24 dev hub")
    if qdevice:
        hub.start("corosync-qnetd", "-s", "off", "-l", ARBITER)
    nodes = {f"pve{n}": Machine(stack) for n in range(1, len(votes) + 1)}
    for n, node in enumerate(nodes.values(), 1):
        hub.run(f"ip link add port{n} up master hub type veth peer name eth0 netns {node.pid}")
        node.run(f"ip address add 192.0.2.{n}/24 dev eth0 && ip link set eth0 up")
        node.run("cat >/etc/corosync/corosync.conf", configuration(votes, qdevice, options))
        node.start("corosync")
    first = nodes["pve1"]
    until(lambda: all(node.number("Nodes") == len(votes) for node in nodes.values()), first.quorumtool)
    if qdevice:
        for node in nodes.values():
            node.start("corosync-qdevice")
        until(lambda: first.quorumtool().count("A,V,") == len(votes), first.quorumtool)
    return hub, nodes
