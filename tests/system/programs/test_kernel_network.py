# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The real ``ip`` in a network of its own: we find the addresses that the command of Proxmox VE finds."""

import re
import subprocess

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.networks import LIST_ADDRESSES
from ansible_collections.pve.mobility.plugins.module_utils.model.network.interfaces import Interface
from ansible_collections.pve.mobility.plugins.module_utils.model.network.kernel_network import (
    links_in_report,
    merge_with_kernel_links,
    parse_kernel_links,
)
from tests.system.programs.shells.cluster import own_network

SET_UP = """
    link add ens18 type veth peer name ens19
    link add eno3 mtu 9000 type veth peer name tap100i0 mtu 9000
    link add eno4 type veth peer name eno5
    link add vmbr1 type bridge
    link property add dev ens18 altname enp0s18
    link set eno3 master vmbr1
    link set tap100i0 master vmbr1
    link set ens18 up
    link set ens19 up
    link set vmbr1 up
    address add 10.9.1.1/24 dev ens18
    address add 10.9.1.1/24 dev ens19
    address add 10.9.2.1/24 dev vmbr1 label vmbr1:0
    address add 10.9.2.99/32 dev vmbr1
    address add 10.9.3.1/32 dev lo
    address add 10.9.4.1 peer 10.9.4.2 dev ens18
    address add 10.9.5.1/24 dev eno4
    address add fd00:9::1/64 dev ens19 nodad
"""


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


@pytest.fixture
def links():
    with own_network():
        for line in SET_UP.strip().splitlines():
            run("ip", *line.split())
        yield parse_kernel_links(run(*LIST_ADDRESSES))


def test_the_addresses_are_those_that_a_migration_would_find(links):
    found = merge_with_kernel_links((), links, ())
    counts = []
    for network in (*(f"10.9.{number}.0/24" for number in range(1, 6)), "fd00:9::/64"):
        theirs = set(re.findall(r"inet6? ([\da-f.:]+)", run("ip", "address", "show", "to", network, "up")))
        ours = {address.partition("/")[0] for item in found if item.active for address in item.within(network)}
        assert ours == theirs, network
        counts.append(len(ours))
    assert counts == [1, 2, 1, 1, 0, 1]


def test_bridges_have_their_ports_and_cards_are_known_by_any_name(links):
    listed = [Interface("enp0s18", "eth", addresses=("10.9.1.1/24",)), Interface("vmbr7", "bridge", True)]
    found = {item.name: item for item in merge_with_kernel_links(listed, links, ())}
    bridge = found["vmbr1"]
    assert (bridge.type, bridge.ports, bridge.mtu, bridge.vlan_aware) == ("bridge", ("eno3",), 9000, False)
    assert (found["ens18"].type, found["ens18"].active, found["vmbr7"].active) == ("eth", True, False)
    assert not {"enp0s18", "tap100i0"} & found.keys()


def test_a_system_report_has_the_same_links_unless_ip_has_not_finished(links):
    command = "ip -details -statistics address"
    start = f"\n==== info about network ====\n\n# {command}\n{run(*command.split())}"
    rest = "\n# ip -details -4 route show\n"
    assert links_in_report(start + rest) == links
    assert links_in_report(f"{start}\nERROR: command '{command}' failed: got timeout\n\n{rest}") == ()
