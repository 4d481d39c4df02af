# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults in plain words: ``node pve3 fails during its restart``, ``link of pve2 at 100 Mbit/s``."""

from __future__ import annotations

import random
import re
from collections.abc import Callable
from dataclasses import dataclass

from pve_lab.cluster_file.reader import ClusterFileError, as_age, as_rate, suggestion
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.rehearsal.record import Record
from pve_lab.sim.engine import Sim

NEVER = 366 * 86400.0
"""Seconds until a node is back that does not come back."""


class BadPhrase(ValueError):
    """A fault that nobody understands; one sentence."""


Apply = Callable[[Record, dict[str, str]], None]


@dataclass(frozen=True, slots=True)
class Phrase:
    """``text`` has the places NODE, GUEST, TIME and RATE, whose words ``apply`` gets."""

    text: str
    apply: Apply

    def match(self, sentence: str) -> dict[str, str] | None:
        pattern = re.sub(r"\b[A-Z]{4,}\b", lambda place: f"(?P<{place[0]}>.+)", self.text)
        found = re.fullmatch(pattern, sentence)
        return found.groupdict() if found else None


def _node(cluster: Cluster, words: dict[str, str]) -> Node:
    if words["NODE"] not in cluster.nodes:
        raise BadPhrase(f"there is no node {words['NODE']}{suggestion(words['NODE'], cluster.nodes)}")
    return cluster.nodes[words["NODE"]]


def _after(record: Record, words: dict[str, str], action: Callable[[], None]) -> None:
    try:
        seconds = as_age("", re.sub(r"min\b", "m", words["TIME"]))
    except ClusterFileError as error:
        raise BadPhrase(str(error)) from error

    def later() -> Sim:
        while record.seconds < seconds:
            yield record.cluster.engine.sleep(1)
        action()

    record.cluster.engine.spawn(later())


def _fails(record: Record, words: dict[str, str]) -> None:
    node = _node(record.cluster, words)
    _after(record, words, lambda: record.cluster.power_off(node) if node.powered else None)


def _is_dead(record: Record, words: dict[str, str]) -> None:
    """The others have noticed before the command starts."""
    node = _node(record.cluster, words)
    record.cluster.power_off(node)
    record.cluster.leave(node)
    record.dead.add(node.name)


def _fails_during_restart(record: Record, words: dict[str, str]) -> None:
    _node(record.cluster, words).boot_seconds = NEVER


def _loses_network(record: Record, words: dict[str, str]) -> None:
    node = _node(record.cluster, words)
    _after(record, words, lambda: record.cluster.cut_off(node) if node.up else None)


def _slow_link(record: Record, words: dict[str, str]) -> None:
    node = _node(record.cluster, words)
    try:
        rate = as_rate("", words["RATE"])
    except ClusterFileError as error:
        raise BadPhrase(str(error)) from error
    for nic in node.nics:
        nic.speed = min(nic.speed, rate)


def _migration_fails(record: Record, words: dict[str, str]) -> None:
    entry = record.cluster.guest(int(words["GUEST"])) if words["GUEST"].isdecimal() else None
    if entry is None:
        raise BadPhrase(f"there is no guest {words['GUEST']}; use its number")
    kind = "qmigrate" if entry.type == "qemu" else "vzmigrate"
    effect = {"fail": "the fault of this rehearsal"}
    record.cluster.faults.add({"task": kind, "vmid": entry.vmid, "effect": effect, "count": 1})


def _upgrade_fails(record: Record, words: dict[str, str]) -> None:
    error = "E: Sub-process /usr/bin/dpkg returned an error code (1)"
    node = _node(record.cluster, words).name
    record.cluster.faults.add({"shell": r"apt-get .*-y .*upgrade", "node": node, "effect": {"fail": error}, "count": 1})


PHRASES = (
    Phrase("node NODE fails after TIME", _fails),
    Phrase("node NODE fails during its restart", _fails_during_restart),
    Phrase("node NODE loses its network after TIME", _loses_network),
    Phrase("link of NODE at RATE", _slow_link),
    Phrase("migration of GUEST fails", _migration_fails),
    Phrase("upgrade of NODE fails", _upgrade_fails),
    Phrase("node NODE is dead", _is_dead),
)


def apply(record: Record, sentence: str) -> None:
    """Let a fault happen. :raises BadPhrase: with the list of known ones if it is unknown."""
    for phrase in PHRASES:
        words = phrase.match(" ".join(sentence.split()))
        if words is not None:
            try:
                return phrase.apply(record, words)
            except BadPhrase as error:
                raise BadPhrase(f"--fault '{sentence}': {error}.") from error
    known = "".join(f"\n  {phrase.text}" for phrase in PHRASES)
    raise BadPhrase(f"--fault '{sentence}' is unknown. Known faults:{known}")


def draw(cluster: Cluster, seed: int, seconds: float) -> str:
    """Return a random fault. The same cluster, seed and duration give the same one.

    :param seconds: how long the command takes without a fault.
    """
    dice = random.Random(seed)
    guests = [vmid for vmid, entry in sorted(cluster.fs.vmlist.items()) if vmid in cluster.nodes[entry.node].running]
    words: dict[str, Callable[[], str]] = {
        "NODE": lambda: dice.choice(list(cluster.nodes)),
        "GUEST": lambda: str(dice.choice(guests)),
        "TIME": lambda: f"{dice.randint(1, max(1, round(seconds / 60)))} min",
        "RATE": lambda: dice.choice(["10 Mbit/s", "100 Mbit/s"]),
    }
    # Only what happens while the command runs.
    phrases = [phrase.text for phrase in PHRASES[:-1] if guests or "GUEST" not in phrase.text]
    return re.sub(r"\b[A-Z]{4,}\b", lambda place: words[place[0]](), dice.choice(phrases))
