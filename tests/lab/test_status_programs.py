# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pvecm status``, ``qm list`` and ``pct list``, whose output hooks parse."""

from __future__ import annotations

import re

from tests.helpers.client import Lab
from tests.lab.node_shell import shell

GUESTS = {
    101: {"node": "pve1", "name": "db", "memory": "512M", "disk": "shared:1536M", "running": False},
    100: {"node": "pve1", "name": "web", "memory": "4G", "disk": "shared:8G"},
    200: {"node": "pve1", "type": "ct", "name": "dns", "disk": "shared:4G"},
    201: {"node": "pve1", "type": "ct", "name": "old", "disk": "shared:4G", "running": False},
}


def power_off(lab: Lab, name: str) -> None:
    lab.cluster.power_off(lab.cluster.nodes[name])
    lab.advance(10)


def test_pvecm_status_shows_the_members_and_fails_without_a_quorum() -> None:
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"]})
    power_off(lab, "pve1")
    code, text = shell(lab, "pvecm", "status", node="pve2")
    assert code == 0
    assert re.sub(r"\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}", "DATE", text).splitlines() == [
        "Cluster information",
        "-------------------",
        "Name:             lab",
        "Config Version:   3",
        "Transport:        knet",
        "Secure auth:      on",
        "",
        "Quorum information",
        "------------------",
        "Date:             DATE",
        "Quorum provider:  corosync_votequorum",
        "Nodes:            2",
        "Node ID:          0x00000002",
        "Ring ID:          2.9",
        "Quorate:          Yes",
        "",
        "Votequorum information",
        "----------------------",
        "Expected votes:   3",
        "Highest expected: 3",
        "Total votes:      2",
        "Quorum:           2  ",
        "Flags:            Quorate ",
        "",
        "Membership information",
        "----------------------",
        "    Nodeid      Votes Name",
        "0x00000002          1 10.0.0.12 (local)",
        "0x00000003          1 10.0.0.13",
    ]

    power_off(lab, "pve3")
    code, text = shell(lab, "pvecm", "status", node="pve2")
    assert code == 2
    assert {"Quorate:          No", "Quorum:           2 Activity blocked"} <= set(text.splitlines())


def test_pvecm_status_shows_whether_the_qdevice_votes() -> None:
    def last_lines(connected: bool) -> list[str]:
        lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "qdevice": {"connected": connected}})
        text = shell(lab, "pvecm", "status")[1]
        assert "Flags:            Quorate Qdevice \n" in text
        return text.splitlines()[-2:]

    assert last_lines(True) == [
        "0x00000002          1    A,V,NMW 10.0.0.12",
        "0x00000000          1            Qdevice",
    ]
    assert last_lines(False) == [
        "0x00000002          1   A,NV,NMW 10.0.0.12",
        "0x00000000          0            Qdevice (votes 1)",
    ]


def test_pvecm_status_fails_on_a_single_node() -> None:
    code, text = shell(Lab.from_dict({"nodes": ["pve1"]}), "pvecm", "status")
    assert code == 2
    assert "is this node part of a cluster?" in text


def test_a_node_lists_its_own_guests_even_without_a_quorum() -> None:
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "guests": GUESTS})
    assert shell(lab, "qm", "list", node="pve2") == shell(lab, "pct", "list", node="pve2") == (0, "")
    shell(lab, "pct", "set", "200", "--lock", "backup")
    process = lab.cluster.nodes["pve1"].running[100]
    process.qmpstatus = "paused"
    power_off(lab, "pve2")

    assert shell(lab, "qm", "list")[1].splitlines() == [
        "      VMID NAME                 STATUS     MEM(MB)    BOOTDISK(GB) PID       ",
        f"       100 web                  running    4096               8.00 {process.pid:<10}",
        "       101 db                   stopped    512                1.50 0         ",
    ]
    assert " paused " in shell(lab, "qm", "list", "--full")[1]
    assert shell(lab, "pct", "list")[1].splitlines() == [
        "VMID       Status     Lock         Name                ",
        "200        running    backup       dns                 ",
        "201        stopped                 old                 ",
    ]
