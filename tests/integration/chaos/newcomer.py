# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A newcomer with the token ``everyday`` audits an ordinary cluster, and empties a node by pasting what was printed."""

from __future__ import annotations

import itertools
import random
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import deserialize_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster
from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.chaos.everyday import start_everyday_tasks
from tests.integration.chaos.ordinary import draw

MOST_COMMANDS = 3
_OPTION = re.compile(r"\b(pinned|target_storage|relax_ha_rules|accept|bwlimit|link_mbit)=([\w:,-]*\w)")
_GRANT = re.compile(r"ansible-playbook pve\.mobility\.api_access .*?features=([\w,]*\w)")


@dataclass
class Newcomer:
    """:ivar commands: how many were pasted after the first drain. :ivar wrong: each advice that has failed, by kind."""

    lab: Lab
    node: str
    shells: bool
    features: list[str] = field(default_factory=lambda: ["everyday"])
    options: dict[str, str] = field(default_factory=dict)
    commands: int = 0
    wrong: list[tuple[str, str]] = field(default_factory=list)

    def audit(self) -> list[tuple[str, str]]:
        """Return the options that the audit advises for the guests of the node."""
        snapshot = succeeds(self.lab, "cluster_info", features=self.features, shells=self.shells, subset=["all"])
        findings = check_cluster(deserialize_snapshot(snapshot)).findings
        here = (item for item in findings if item.guest and self.lab.cluster.guest(item.guest).node == self.node)
        return _OPTION.findall(" ".join(item.remedy for item in here))

    def drain(self, check: bool = False, **more: str) -> dict:
        options = {"node": self.node, **self.options, **more}
        return task(self.lab, "drain", features=self.features, shells=self.shells, check=check, **options)

    def compare(self, advice: list[tuple[str, str]], before: dict) -> None:
        """Plan with each option, and with each two of them. No guest that could leave may then stay."""
        for chosen in (*itertools.combinations(advice, 1), *itertools.combinations(advice, 2)):
            if len(dict(chosen)) < len(chosen):
                continue
            result = self.drain(check=True, **dict(chosen))
            if result.get("failure", {}).get("kind") in ("invalid", "not_found", "internal"):
                self.wrong.append(("refused", f"{chosen}: {result['msg']}"))
            elif (plan := _plan_of(result)) and (lost := _leaving(before) - _leaving(plan)):
                self.wrong.append(("worse", f"{chosen}: {sorted(lost)} no longer leave"))

    def empty_node(self, dice: random.Random) -> None:
        from_audit = self.audit()
        while (result := self.drain()).get("failed"):
            message, plan = result["msg"], _plan_of(result)
            printed = _OPTION.findall(" ".join([message, *(stay["remedy"] for stay in plan.get("stays", ()))]))
            if again := set(printed) & set(self.options.items()):
                self.wrong.append(("twice", f"{again}: {message}"))
            advice = sorted({*printed, *from_audit} - set(self.options.items()))
            # Who wants an empty node does not leave guests on it.
            useful = [option for option in advice if option != ("pinned", "skip")]
            grant = _GRANT.search(message)
            if self.commands == MOST_COMMANDS or not (grant or useful):
                self.wrong.append(("stuck", f"{self.options}: {message}"))
                return
            self.commands += 1
            if grant:
                self.features += grant[1].split(",")
                continue
            self.compare(advice, plan)
            # The first try is any advice. After that, a newcomer takes the first value of each option in the message.
            self.options |= dict([dice.choice(useful)] if not self.options else reversed(_OPTION.findall(message)))
        if running := sorted(self.lab.cluster.nodes[self.node].running):
            self.wrong.append(("stuck", f"{self.options}: {running} still run"))


def _plan_of(result: dict) -> dict:
    return result.get("plan") or result.get("failure", {}).get("plan") or {}


def _leaving(plan: dict) -> set[int]:
    return {move["guest"] for move in plan.get("moves", ())}


def visit(seed: int) -> Iterator[Newcomer]:
    """Let a newcomer empty each node of a random cluster, each time from the cluster as it was drawn."""
    dice = random.Random(seed)
    for node in Lab.from_dict(draw(seed)).cluster.nodes:
        lab = Lab.from_dict(draw(seed))
        start_everyday_tasks(lab, seed)
        lab.advance(240)
        newcomer = Newcomer(lab, node, shells=dice.random() < 0.5)
        with scratch():
            newcomer.empty_node(dice)
        yield newcomer
