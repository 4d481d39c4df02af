# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rows for each variable of the role ``migration_network``, and for each key of its dictionaries."""

import re
from functools import partial

from tests.integration.options.role_plays import Play
from tests.integration.options.role_rows import Row, count_of, finds, is_refused, migration_task

play = partial(Play, "migration_network")

OWN, SECOND, BEFORE = "10.10.0.0/24", "10.20.0.0/24", "10.40.0.0/24"
COROSYNC, ONLY_ON_PVE1, UNEQUAL_MTU = "10.0.0.0/24", "10.30.0.0/24", "10.50.0.0/24"
LIMITS = {"clone": 1001, "default": 1002, "migration": 1003, "move": 1004, "restore": 1005}
MIGRATED = (
    "starting online/live migration on unix:/run/qemu-server/100.migrate",
    "migration active, transferred 1.0 GiB of 2.0 GiB VM-state, 100.0 MiB/s",
    "average migration speed: 100.0 MiB/s - downtime 50 ms",
    "migration completed, transferred 2.0 GiB VM-state",
)


def node(number, **more):
    network = {"eno1": {}, "vmbr0": {"address": f"10.0.0.1{number}/24", "ports": ["eno1"]}}
    network |= {f"eno{digit + 1}": f"10.{digit}0.0.{number}/24" for digit in (1, 2, 4, 5)}
    return {"link_speed": "125MB", "network": network | more}


def cluster(kind, count=2):
    """Return a cluster with links of 1 Gbit/s, whose migrations and replication have this type."""
    nodes = {f"pve{number}": node(number) for number in range(1, count + 1)}
    nodes["pve1"] = node(1, eno4="10.30.0.1/24", eno6={"address": "10.50.0.1/24", "mtu": 9000})
    transport = {"type": kind, "network": BEFORE}
    return {
        "nodes": nodes,
        "guests": {100: {"node": "pve2"}},
        "datacenter": {"migration": transport, "replication": dict(transport), "bwlimit": dict.fromkeys(LIMITS, 9)},
        "tasks": [migration_task(f"{days}d", *MIGRATED) for days in (1, 2, 3)],
    }


USABLE = "Make sure that the networks can be used"
SAFE = "Make sure that unencrypted migrations are safe"

# ---------------------------------------------------------------- the plays

EVERYTHING = play(
    cluster("secure", 3),
    {
        "network": OWN,
        "type": "insecure",
        "isolated": True,
        "replication": {"type": "insecure", "network": COROSYNC},
        "bwlimit": LIMITS,
        "nodes": ["pve1", "pve3"],
        "recent": 2,
        "measure": True,
        "measure_mib": 1,
        "accept": ["network-corosync"],
    },
    has_inventory=True,
)
NOTHING = play(
    cluster("insecure"),
    {
        "network": OWN,
        "type": "secure",
        "replication": {"type": "secure", "network": SECOND},
        "bwlimit": dict.fromkeys(LIMITS, 0),
        "nodes": [],
        "min_speed": 0,
        "min_mtu": 0,
        "recent": 0,
    },
    has_inventory=True,
)
DEMANDING = play(
    cluster("secure"),
    {
        "network": OWN,
        "replication": {"network": ONLY_ON_PVE1},
        "min_speed": 10000,
        "min_mtu": 9000,
        "measure": False,
        "fail_on": "block",
    },
    USABLE,
    has_inventory=True,
)
NO_DATA = play(cluster("secure"), {"network": OWN, "measure": True, "measure_mib": 0}, "Send zeros", has_inventory=True)
OPEN_MIGRATION = play(cluster("secure"), {"network": OWN, "type": "insecure", "isolated": False}, SAFE)
OPEN_REPLICATION = play(cluster("secure"), {"network": OWN, "replication": {"type": "insecure"}}, SAFE)
NOT_ACCEPTED = play(cluster("secure"), {"network": COROSYNC, "accept": []}, USABLE)
STRICT = play(cluster("secure"), {"network": UNEQUAL_MTU, "fail_on": "warn"}, USABLE)
LENIENT = play(cluster("secure"), {"network": COROSYNC, "replication": {}, "bwlimit": {}, "fail_on": "never"})

# ---------------------------------------------------------------- what a row looks at


def option(name, key):
    def look(run):
        values = run.options[name]
        if isinstance(values, str):
            values = dict(pair.split("=") for pair in values.split(","))
        return str(values.get(key))

    return look


def known_speeds(run):
    return sorted(set(re.findall(r"(pve\d)  \w+  MTU \d+  \d+ Mbit/s", run.text)))


def measured(run):
    """Return the source, the target and the limit of each measurement."""
    return re.findall(r"SSH from (\w+) to (\w+): [\d.]+ MiB/s, (the link|SSH) is the limit", run.text)


def recent_migrations(run):
    return re.findall(r"recent migrations: (\d+)", run.text)


ROWS = [
    Row("network", EVERYTHING, option("migration", "network"), OWN),
    Row("type", EVERYTHING, option("migration", "type"), "insecure"),
    Row("type", NOTHING, option("migration", "type"), "secure"),
    Row("isolated", EVERYTHING, is_refused, False),
    Row("isolated", OPEN_MIGRATION, option("migration", "type"), "secure"),
    Row("replication", LENIENT, option("replication", "network"), BEFORE),
    Row("replication.type", EVERYTHING, option("replication", "type"), "insecure"),
    Row("replication.type", NOTHING, option("replication", "type"), "secure"),
    Row("replication.type", OPEN_REPLICATION, option("replication", "type"), "secure"),
    Row("replication.network", NOTHING, option("replication", "network"), SECOND),
    Row("replication.network", DEMANDING, finds("network-no-address"), True),
    Row("bwlimit", LENIENT, option("bwlimit", "migration"), "9"),
    *(Row(f"bwlimit.{key}", EVERYTHING, option("bwlimit", key), str(value)) for key, value in LIMITS.items()),
    *(Row(f"bwlimit.{key}", NOTHING, option("bwlimit", key), "0") for key in LIMITS),
    Row("nodes", EVERYTHING, known_speeds, ["pve1", "pve3"]),
    Row("nodes", NOTHING, known_speeds, []),
    Row("min_speed", DEMANDING, finds("link-speed"), True),
    Row("min_speed", NOTHING, finds("link-speed"), False),
    Row("min_mtu", DEMANDING, finds("link-mtu"), True),
    Row("min_mtu", NOTHING, finds("link-mtu"), False),
    Row("recent", EVERYTHING, recent_migrations, ["2"]),
    Row("recent", NOTHING, recent_migrations, []),
    Row("measure", EVERYTHING, measured, [("pve1", "pve3", "the link"), ("pve3", "pve1", "the link")]),
    Row("measure", DEMANDING, measured, []),
    Row("measure_mib", EVERYTHING, lambda run: len(measured(run)), 2),
    Row("measure_mib", NO_DATA, lambda run: "mib" in run.text.partition("Send zeros")[2], True),
    Row("accept", EVERYTHING, option("replication", "network"), COROSYNC),
    Row("accept", NOT_ACCEPTED, count_of("network-corosync"), 2),
    Row("fail_on", DEMANDING, option("migration", "network"), BEFORE),
    Row("fail_on", STRICT, finds("network-mtu"), True),
    Row("fail_on", LENIENT, option("migration", "network"), COROSYNC),
]
