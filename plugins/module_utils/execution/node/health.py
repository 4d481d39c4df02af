# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node has twice, so that it still works with one half: links, ports, paths and disks.

Neither the quorum nor the API shows such a loss. It shows when the next node restarts.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...common.grouped import group_by_key
from ...common.propstring import natural_sort_key
from ...common.quantity import format_count, format_short_list
from .host import NOT_FOUND, Output

Health = Mapping[str, tuple[str, ...]]
"""The members that work, by check and subject: ``{"ports:bond0": ("eno1", "eno2")}``."""

LINKS = ("timeout", "30", "corosync-cfgtool", "-s")
PORTS = ("ip", "-details", "-json", "link", "show")
PATHS = ("timeout", "30", "multipathd", "show", "paths", "raw", "format", "%w %d %t %T")
POOLS = ("timeout", "60", "zpool", "status")
COMMANDS = {"links": LINKS, "ports": PORTS, "multipath": PATHS, "pools": POOLS}
"""The command of each check, by the name of the check."""

_OF_GUESTS = re.compile(r"(tap|veth|fwln|fwbr)\d+i\d+|fw(pr\d+p|ln\d+o)\d+")
_STAND_INS = re.compile(r"^(?P<group>\t(?P<indent> +)(?:replacing|spare)-\d+ .*\n)(?:\t(?P=indent) .*\n)+", re.M)
"""Finds a disk and its replacement in ``zpool status``. They count as one: the old one leaves after the resilver."""
_UNSAFE = re.compile(r"[^A-Za-z0-9_.:+-]")


@dataclass(frozen=True, slots=True)
class LostPart:
    """A link, port, path, pool or key of a node that works less than before.

    :ivar part: the name of the part, as ``accept_checks`` takes it.
    :ivar see: the command that shows more.
    """

    part: str
    message: str
    see: str


def parse_health(outputs: Sequence[Output]) -> dict[str, tuple[str, ...]]:
    """Return the working members of each redundant part, from the outputs of :data:`COMMANDS`.

    What a failed command would have listed does not work.
    """
    links, ports, paths, pools = (output.text for output in outputs)
    found = [*_connected_links(links), *_working_ports(ports), *_working_paths(paths), *_online_pool_devices(pools)]
    members = group_by_key((_UNSAFE.sub("_", part)[:128], _UNSAFE.sub("_", member)) for part, member in found)
    return {part: _members_to_record(part, names) for part, names in members.items()}


def part_name(check: str, subject: str) -> str:
    """Return the name of a part as the record keeps it, and as ``accept_checks`` takes it."""
    return _UNSAFE.sub("_", f"{check}:{subject}")[:128]


def _members_to_record(part: str, names: Sequence[str]) -> tuple[str, ...]:
    """Return the members of a part in the form that the record keeps.

    Disks only get numbers: their names can change with a boot, and would fill the record of a large round.
    """
    if part.startswith(("multipath:", "pools:")):
        return tuple(str(number) for number in range(len(names)))
    return tuple(sorted(names, key=natural_sort_key))


def unreadable_checks(outputs: Sequence[Output]) -> dict[str, str]:
    """Return why the command of a check has failed, by check.

    A program that is not installed has nothing to report.
    """
    # corosync-cfgtool also fails if a link is down.
    return {
        check: output.reason
        for check, output in zip(COMMANDS, outputs, strict=True)
        if output.rc not in (0, NOT_FOUND) and "LINK ID" not in output.text
    }


def _connected_links(text: str) -> Iterator[tuple[str, str]]:
    """Yield each corosync link with the ID of each node to which it is connected."""
    for link, status in re.findall(r"^LINK ID (\d+)\b(.*?)(?=^LINK ID |\Z)", text, re.M | re.S):
        for nodeid in re.findall(r"nodeid:? +(\d+):\s+connected$", status, re.M):
            yield f"links:{link}", nodeid


def parse_ip_links(text: str) -> dict[str, Any]:
    """Return the rows of :data:`PORTS` by name."""
    try:
        return {row["ifname"]: row for row in json.loads(text[text.index("[") :]) if "ifname" in row}
    except (ValueError, TypeError):
        return {}


def _working_ports(text: str) -> Iterator[tuple[str, str]]:
    """Yield each bond or bridge with each of its ports that carries traffic, except those of guests."""
    rows = parse_ip_links(text)
    for name, row in rows.items():
        if row.get("master") and not _OF_GUESTS.fullmatch(name) and _carries_traffic(row, rows.get(row["master"], {})):
            yield f"ports:{row['master']}", name


def _carries_traffic(port: Mapping[str, Any], master: Mapping[str, Any]) -> bool:
    if "LOWER_UP" not in port.get("flags", ()):
        return False
    in_bond = port.get("linkinfo", {}).get("info_slave_data", {})
    if in_bond.get("mii_status", "UP") != "UP":
        return False
    # With LACP, a port that the switch has not taken into the group has a carrier, but gets no traffic.
    active = master.get("linkinfo", {}).get("info_data", {}).get("ad_info", {}).get("aggregator")
    return active is None or in_bond.get("ad_aggregator_id", active) == active


def _working_paths(text: str) -> Iterator[tuple[str, str]]:
    """Yield each multipath device with each of its working paths."""
    # A ghost is the standby path of an array.
    for wwid, device in re.findall(r"^(\S.*) (\S+) active (?:ready|ghost) *$", text, re.M):
        yield f"multipath:{wwid}", device


def _online_pool_devices(text: str) -> Iterator[tuple[str, str]]:
    """Yield each pool with each of its parts that is online: itself, its vdevs and its disks.

    A failed cache or log leaves the pool ``ONLINE``.
    """
    for pool, status in re.findall(r"^ *pool: ([^\n]+)$(.*?)(?=^ *pool: |\Z)", text, re.M | re.S):
        devices = _STAND_INS.sub(r"\g<group>", status.partition("\nconfig:")[2])
        for name in re.findall(r"^\t *(\S.*?) +ONLINE\b", devices, re.M):
            yield f"pools:{pool}", name


def find_lost_parts(
    before: Health, now: Health, peers: Mapping[str, str], accept: Collection[str] = ()
) -> list[LostPart]:
    """Return the parts of a node that have fewer working members than before.

    Members are counted, because a port can get another name.

    :param peers: the names of the nodes that are online, by their ID in corosync.
    """
    found = []
    for part, members in before.items():
        check, _colon, subject = part.partition(":")
        working = now.get(part, ())
        gone = [member for member in members if member not in working]
        if check in accept or part in accept:
            continue
        if check == "links":
            if cut := [peers[nodeid] for nodeid in gone if nodeid in peers]:
                found.append(
                    LostPart(
                        part, f"corosync's link {subject} is down to {format_short_list(cut)}", "corosync-cfgtool -s"
                    )
                )
        elif len(working) < len(members):
            found.append(_describe_lost_members(part, len(members), len(working), gone))
    return found


def _describe_lost_members(part: str, before: int, now: int, gone: Sequence[str]) -> LostPart:
    check, _colon, subject = part.partition(":")
    if check == "ports":
        return LostPart(
            part,
            f"{subject} has {now} of its {format_count(before, 'port')}, without {format_short_list(gone)}",
            "ip link",
        )
    if check == "multipath":
        return LostPart(
            part, f"the multipath device {subject} has {now} of its {format_count(before, 'path')}", "multipath -ll"
        )
    if not now:
        return LostPart(part, f"the ZFS pool {subject} is not online", "zpool status")
    return LostPart(part, f"the ZFS pool {subject} has fewer devices online", "zpool status")
