# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What only the shell of a node knows about its links: the speed of ports, and that of SSH to another node."""

from __future__ import annotations

import re
import shlex

from ...api.errors import NodeUnreachable
from ...api.session import Session
from ...checks.migration_network import physical_ports
from ...model.network.interfaces import parse_interfaces
from .host import Host, ScriptHost

LINK_IS_FULL = 0.9
"""The share of a link's speed from which the link counts as the limit: the headers of packets take the rest."""
_SPEED = re.compile(r"Speed: (\d+)Mb/s")
_COPIED = re.compile(r"^(\d+) bytes .*copied, (\d[\d.]*(?:e[+-]\d+)?) s", re.MULTILINE)


def read_port_speeds(session: Session, host: ScriptHost, node: str) -> dict[str, int | None]:
    """Return Mbit/s by physical port, None where ethtool does not report it. One request, and one call of SSH."""
    found = parse_interfaces(session.get(f"/nodes/{node}/network") or ())
    ports = sorted({port for item in found for port in physical_ports(item, found)})
    outputs = host.run_lines([shlex.join(["ethtool", port]) for port in ports])
    return {port: parse_port_speed(output.text) for port, output in zip(ports, outputs, strict=True)}


def parse_port_speed(text: str) -> int | None:
    """Return the Mbit/s in the output of ``ethtool``; None if it reports no speed."""
    speed = _SPEED.search(text)
    return int(speed[1]) if speed else None


def measure_ssh(host: Host, target: str, address: str, mib: int) -> int:
    """Return the bytes per second that reach a node through SSH, with the options that migrations use.

    The receiver takes the time, so that the time to connect does not count.

    :raises NodeUnreachable: not all of the data has arrived.
    """
    known_hosts = f"/etc/pve/nodes/{target}/ssh_known_hosts /etc/ssh/ssh_known_hosts"
    ssh = ["ssh", "-e", "none"]
    for option in ("BatchMode=yes", "ConnectTimeout=10", f"HostKeyAlias={target}", f"UserKnownHostsFile={known_hosts}"):
        ssh += ["-o", option]
    ssh += [f"root@{address}", "LC_ALL=C dd of=/dev/null bs=1M"]
    output = host.run_line(f"dd if=/dev/zero bs=1M count={mib:d} 2>/dev/null | {shlex.join(ssh)}")
    copied = _COPIED.search(output.text)
    if output.rc or not copied or int(copied[1]) != mib * 2**20 or not float(copied[2]):
        raise NodeUnreachable(
            f"SSH from {host.name} to {target} at {address} does not work ({output.reason}). Migrations would fail too:"
            " check the network and the firewall."
        )
    return int(int(copied[1]) / float(copied[2]))


def bottleneck_of(bytes_s: int, link_mbit: int | None) -> str | None:
    """Return what limits a measured rate, ``link`` or ``SSH``. None if the speed of the link is unknown."""
    if not link_mbit:
        return None
    return "link" if bytes_s >= link_mbit * 125_000 * LINK_IS_FULL else "SSH"
