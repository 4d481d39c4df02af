# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node has to provide again after a boot, and how its shell is used."""

import json
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.node import (
    health,
    host,
    identity,
    keys,
    links,
    provided,
    shell,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output, ScriptHost
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.own_parts import HealthReading
from tests.unit.api.canned import CannedHost, outcome
from tests.unit.checks.made import CEPH as RBD
from tests.unit.checks.made import TANK
from tests.unit.move.canned import Canned, raised


@pytest.mark.parametrize(
    ("storage", "baseline", "accept", "is_lost"),
    [
        (TANK, {}, [], True),
        (replace(TANK, type="dir"), {}, [], False),
        (replace(TANK, disabled=True), {}, [], False),
        (replace(TANK, where="open"), {}, [], False),
        (TANK, {"locked:tank": ()}, [], False),
        (TANK, {}, ["keys"], False),
        (TANK, {}, ["keys:tank"], False),
    ],
)
def test_only_keys_that_a_storage_needs_are_missed(storage, baseline, accept, is_lost):
    listing = Output(0, "tank/data\ttank\tunavailable\nopen\topen\tavailable")
    assert [part.part for part in keys.lost_keys(baseline, listing, [storage], "pve1", accept)] == [
        "keys:tank"
    ] * is_lost


OFF_POOL, ISCSI = replace(TANK, disabled=True), replace(RBD, type="iscsi", disabled=True)


@pytest.mark.parametrize(
    ("part", "pools", "storages", "is_expected"),
    [
        ("pools:tank", Output(0, ""), [OFF_POOL, RBD], True),
        ("pools:tank", Output(1, ""), [OFF_POOL], False),
        ("pools:tank", Output(0, "pool: tank"), [OFF_POOL], False),
        ("pools:tank", Output(0, ""), [OFF_POOL, TANK], False),
        ("pools:other", Output(0, ""), [OFF_POOL], False),
        ("pools:tank", Output(0, ""), [replace(OFF_POOL, type="dir")], False),
        ("ports:a", Output(0, ""), [ISCSI], False),
        *(
            ("multipath:a", Output(0, ""), [RBD, storage], found)
            for storage, found in (
                (ISCSI, True),
                (replace(ISCSI, disabled=False), False),
                (replace(ISCSI, nodes=frozenset({"pve2"})), False),
                (replace(ISCSI, nodes=frozenset({"pve1"})), True),
                (replace(RBD, type="array"), True),
                (replace(ISCSI, type="array"), False),
                (replace(RBD, type="drbd"), False),
            )
        ),
    ],
)
def test_which_devices_are_attached_only_on_demand(part, pools, storages, is_expected):
    assert (
        HealthReading([Output(0, "")] * 3 + [pools, Output(0, "")]).not_attached(part, storages, "pve1") is is_expected
    )


def test_only_configured_ports_have_to_work_again():
    rows = [
        {"ifname": name, "master": master, "flags": ["LOWER_UP"]}
        for name, master in (("eno1", "vmbr0"), ("usb0", "vmbr0"), ("a", "docker0"))
    ]
    reading = HealthReading(
        [Output(0, ""), Output(0, json.dumps([*rows, {}])), Output(0, ""), Output(0, ""), Output(0, "vmbr0 : ['eno1']")]
    )
    assert (reading.baseline(), reading.working()) == (
        {"ports:vmbr0": ("eno1",), "own": ()},
        {"ports:vmbr0": ("eno1",)},
    )


def test_a_check_is_unreadable_only_if_its_program_fails():
    assert health.unreadable_checks([Output(1, "LINK ID 0"), Output(127, ""), Output(1, "No"), Output(0, "")]) == {
        "multipath": "No"
    }


@pytest.mark.parametrize(
    ("rc", "size", "seconds", "rate"),
    [
        (0, 2**20, "0.5", 2**21),
        (1, 2**20, "0.5", None),
        (0, 5, "0.5", None),
        (0, 2**20, "0", None),
        (0, "no", "0.5", None),
    ],
)
def test_a_measurement_counts_only_if_all_data_has_arrived(rc, size, seconds, rate):
    found = outcome(
        links.measure_ssh, CannedHost({"": Output(rc, f"{size} bytes copied, {seconds} s")}), "pve2", "pve2", 1
    )
    assert found == rate if rate else found.startswith("NodeUnreachable: SSH from pve1 to pve2")


@pytest.mark.parametrize(("rate", "mbit", "limit"), [(112_500, 1, "link"), (112_499, 1, "SSH"), (1, None, None)])
def test_what_limits_a_measured_rate(rate, mbit, limit):
    assert links.bottleneck_of(rate, mbit) == limit


def test_a_script_that_ends_early_has_lost_its_connection():
    def send(script):
        mark = script.partition("echo ")[2].partition("$")[0]
        return Output(255, f"{mark}0\nfirst\n{mark}0\n")

    assert (
        outcome(ScriptHost("pve1", send).run_lines, ["a", "b"])
        == "NodeUnreachable: The connection to pve1 ended during a command: check its network and SSH."
    )


def test_the_certificate_of_the_ca_is_found_by_its_name():
    assert (
        identity.ca_fingerprint(
            [{"filename": name, "fingerprint": name} for name in ("pve-ssl.pem", "pve-root-ca.pem")]
        )
        == "pve-root-ca.pem"
    )


@pytest.mark.parametrize(("node", "address"), [("pve1", "root@10.0.0.1"), ("pve2", "root@pve2")])
def test_a_node_without_an_address_is_reached_by_its_name(node, address):
    rows = [{"type": "cluster", "name": "pve1"}, {"type": "node", "name": "pve1", "ip": "10.0.0.1"}]
    assert shell.ssh_command_to_node(Canned({"/cluster/status": rows}), node, "true")[-2:] == [address, "true"]


LINKS = "LINK ID 0 udp\n\tnodeid: 10:\tconnected\n\tnodeid: 2:\tconnected\n\tnodeid: 3:\tdisconnected\n"


def test_links_are_kept_by_node_and_disks_by_number():
    outputs = [Output(0, text) for text in (LINKS, "", "wwid sdb active ready\nwwid sdc active ghost\n", "")]
    assert health.parse_health(outputs) == {"links:0": ("2", "10"), "multipath:wwid": ("0", "1")}


@pytest.mark.parametrize(
    ("part", "now", "messages"),
    [
        ("links:0", (), ["corosync's link 0 is down to pve1"]),
        ("links:0", ("1",), []),
        ("multipath:a", ("1",), ["the multipath device a has 1 of its 2 paths"]),
        ("pools:a", (), ["the ZFS pool a is not online"]),
        ("pools:a", ("1",), ["the ZFS pool a has fewer devices online"]),
        ("pools:a", ("3", "4"), []),
    ],
)
def test_a_part_with_fewer_members_is_lost(part, now, messages):
    lost = health.find_lost_parts({"ports:accepted": ("1",), part: ("1", "2")}, {part: now}, {"1": "pve1"}, ["ports"])
    assert [found.message for found in lost] == messages


PORTS = Output(
    0,
    json.dumps(
        [
            {"ifname": name, "master": master, "flags": ["LOWER_UP"]}
            for name, master in (("a", "vmbr0"), ("b", "vmbr0v5"), ("c", "ovs-system"))
        ]
    ),
)


@pytest.mark.parametrize(
    ("interfaces", "baseline", "working"),
    [
        (Output(1, "vmbr9 : ['a']"), ["vmbr0", "ovs-system"], ["vmbr0", "vmbr0v5", "ovs-system"]),
        (Output(0, "vmbr9 : []"), ["ovs-system", "own"], ["ovs-system"]),
    ],
)
def test_which_bridges_count_with_and_without_a_list_of_interfaces(interfaces, baseline, working):
    reading = HealthReading([Output(0, ""), PORTS, Output(0, ""), Output(0, ""), interfaces])
    assert [[part.removeprefix("ports:") for part in found] for found in (reading.baseline(), reading.working())] == [
        baseline,
        working,
    ]
    assert (reading.expected({"ports:vmbr0v5": ()}), len(reading.expected({"ports:vmbr0v5": (), "own": ()}))) == ({}, 2)


def test_a_lost_key_is_found_behind_other_storages():
    lost = keys.lost_keys({}, Output(0, "tank/data\ttank\tunavailable"), [RBD, TANK], "pve1", [])
    assert [part.part for part in lost] == ["keys:tank"]


@pytest.mark.parametrize(
    ("line", "result", "is_written"),
    [
        ("", "pve1", False),
        ("true", "pve1", True),
        ("false", "MobilityError: false failed on pve1: exit status 1.", True),
    ],
)
def test_a_line_on_a_node_counts_as_a_write(line, result, is_written):
    session = Canned()
    assert (
        outcome(CannedHost({"true": "", "false": Output(1, "")}).shell, session, "pve1", line),
        session.written.made,
    ) == (result, is_written)


def test_commands_and_their_failures_are_logged(caplog):
    def send(script):
        mark = script.partition("echo ")[2].partition("$")[0]
        return Output(0, f"{mark}0\n{mark}0\nNo\n{mark}1\n")

    with caplog.at_level("INFO", host.log.name):
        ScriptHost("pve1", send).run_lines(["a", "b"])
    assert caplog.messages == ["on pve1: a", "on pve1: b", "on pve1: exit status 1 (No) of b"]


def test_only_essential_services_count_as_provided():
    rows = [{"service": "cron", "state": "running", "unit-state": "enabled"}]
    assert provided.read_provided(Canned({"/nodes/pve1/services": rows, "/nodes/pve1/storage": None}), "pve1") == {}


@pytest.mark.parametrize(("text", "speed"), [("Speed: 1000Mb/s", 1000), ("Speed: Unknown!", None)])
def test_the_speed_of_a_port(text, speed):
    assert links.parse_port_speed(text) == speed


def test_a_measurement_checks_the_key_of_its_target():
    machine = CannedHost()
    raised(links.measure_ssh, machine, "pve2", "pve2", 1)
    assert "-o BatchMode=yes -o ConnectTimeout=10 -o HostKeyAlias=pve2" in machine.typed[0]
