# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Seeded random sequences of the commands that the collection and Proxmox VE use, on the lab and on real OpenZFS.

The same commands must succeed, and leave the same datasets, snapshots, holds, clones, limits and unsaved writes.
"""

from __future__ import annotations

import itertools
import random
import re

import pytest

from pve_lab.control import Control, execute
from tests.helpers.client import Lab
from tests.system.zfs.pools import SETTLE, Vdev, create_pool

STEPS, LOOK_EVERY = 48, 8
LOOK = "zfs list -Hp -r -t all -o name,type,guid,origin,userrefs,refreservation,refquota,written tank"
ON_THE_MACHINE = """
write() {
    data=/dev/zvol/$1
    case $1 in
        *subvol*) data=/$1/data; mountpoint -q /$1 || zfs mount $1;;
        *) for attempt in {1..100}; do [ -b $data ] && break; sleep 0.1; done; [ -b $data ] || return 1;;
    esac
    dd if=/dev/urandom of=$data bs=128k count=2 conv=notrunc,fsync status=none; zpool sync
}
"""


class Sequence:
    """Draws each command from what the lab has by then, and now and then a name that does not exist."""

    def __init__(self, seed):
        self.dice, self.numbers = random.Random(seed), itertools.count(100)
        self.lab = Lab.from_dict({"nodes": ["pve1"], "zfs_pools": {"tank": {"size": "384M"}}})
        self.prefix = self.dice.choice(["vm", "vm", "subvol"])

    def run(self, line):
        cluster = self.lab.cluster
        if line.startswith("write "):
            fields = {"node": "pve1", "dataset": line.split()[1], "write": 2**18}
            return Control(cluster, self.lab.gateway).handle("POST", "/lab/dataset", fields)[0] == 200, ""
        done = execute(cluster, cluster.nodes["pve1"], ["bash", "-o", "pipefail", "-c", line])
        return not done["exit"], done["output"]

    def rows(self, kinds):
        lines = self.run(f"zfs list -H -r -t {kinds} -o name,guid,userrefs tank")[1].splitlines()
        return [row for row in map(str.split, lines) if "/" in row[0] and "@recv-" not in row[0]]

    def draw(self):
        dice, new = self.dice, f"tank/{self.prefix}-{next(self.numbers)}-disk-0"
        disks, snapshots = [row[0] for row in self.rows("filesystem,volume")], self.rows("snapshot")
        if not disks:
            return self.creation(new)
        disk, name = dice.choice(disks), new if dice.random() < 0.9 else dice.choice(disks)
        choices = [
            (1, self.creation(name)),
            (4, f"write {disk}"),
            (6, f"zfs snapshot {disk}@s{next(self.numbers)}"),
            (1, f"zfs rename {disk} {name}"),
            (1, f"zfs destroy {dice.choice(['-r ', '-r ', ''])}{disk}"),
            (1, f"zfs set {self.limit()} {disk}"),
        ]
        if snapshots:
            choices += self.with_snapshots(snapshots, name)
        weights, lines = zip(*choices, strict=True)
        return dice.choices(lines, weights)[0]

    def creation(self, name):
        if self.prefix == "subvol":
            return f"zfs create -o acltype=posixacl -o refquota=16M {name}"
        return f"zfs create {self.dice.choice(['-s -V 4M', '-V 4M', '-V 4M', '-s -V 2G', '-V 2G'])} {name}"

    def limit(self):
        if self.prefix == "subvol":
            return f"refquota={self.dice.choice(['none', '32M'])}"
        return f"refreservation={self.dice.choice(['none', 'auto'])}"

    def with_snapshots(self, rows, name):
        dice = self.dice
        snapshot = dice.choice(rows)[0] if dice.random() < 0.95 else f"{rows[0][0]}x"
        held = [row[0] for row in rows if row[2] != "0"] or [snapshot]
        yield 2, f"zfs rollback -r {snapshot}"
        yield 2, f"zfs destroy {snapshot}"
        yield 1, f"zfs clone {snapshot} {name}"
        yield 2, f"zfs hold keep {snapshot}"
        yield 1, f"zfs release keep {dice.choice(held)}"
        yield 3, f"zfs send {dice.choice(['-Lc', '-Rp'])} {snapshot} | zfs receive -u {name}"
        # From a snapshot that two datasets share to the newest one of the first.
        last = {row[0].partition("@")[0]: row[0] for row in rows}
        shared = [(one[0], other[0]) for one, other in itertools.permutations(rows, 2) if one[1] == other[1]]
        if pairs := [pair for pair in shared if pair[0] not in last.values()]:
            base, there = dice.choice(pairs)
            source, _at, since = base.partition("@")
            send, receive = dice.choice([("-Lc", "-u"), ("-Rp", "-uF"), ("-Rp", "-uF")])
            yield 10, f"zfs send {send} -I @{since} {last[source]} | zfs receive {receive} {there.partition('@')[0]}"


def comparable(listing):
    """Without the numbers that differ: GUIDs only tell which snapshots are the same, and amounts are some or none."""
    rows = sorted(line.split("\t") for line in re.sub(r"@recv-\d+-\d+", "@recv", listing).splitlines() if "/" in line)
    with_snapshots, first, found = {row[0].partition("@")[0] for row in rows if "@" in row[0]}, {}, []
    for name, kind, guid, origin, holds, reservation, quota, written in rows:
        if kind == "snapshot":
            found.append(f"{name} holds={holds} same_as={first.setdefault(guid, name)}")
        else:
            # Whether a rollback writes a header depends on the intent log, which the lab does not have.
            changed = written not in ("0", "8192") if name in with_snapshots else "?"
            found.append(f"{name} {kind} {origin} reserved={reservation} quota={quota} written={changed}")
    return sorted(found)


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(5, 12))])
def test_the_lab_and_openzfs_agree(machine, seed):
    sequence, steps = Sequence(seed), []
    for number in range(1, STEPS + 1):
        for line in (sequence.draw(), *([LOOK] if number % LOOK_EVERY == 0 else [])):
            steps.append((line, *sequence.run(line)))
    create_pool(machine, "tank", Vdev(options="-O atime=off"))
    lines = (f'{SETTLE}; {line} 2>&1 && echo "=== 0" || echo "=== 1"' for line, _ok, _said in steps)
    parts = re.split(r"=== (\d)\n", machine.sh("\n".join([ON_THE_MACHINE, *lines])))
    story = []
    for (line, ok, said), real, failed in zip(steps, parts[:-1:2], parts[1::2], strict=True):
        story.append(f"{line}{'' if line == LOOK else ': ' + (real.strip() or 'ok')}")
        assert ok == (failed == "0"), "\n".join([*story, f"the lab: {said or 'ok'}"])
        if line == LOOK:
            assert comparable(said) == comparable(real), "\n".join(story)
