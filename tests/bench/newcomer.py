# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether printed advice takes a newcomer from the first audit to an empty node, on ordinary clusters."""

from __future__ import annotations

from collections import Counter

from tests.integration.chaos.newcomer import visit

_KINDS = ("stuck", "worse", "twice", "refused")
MUST_BE_ZERO = tuple(f"newcomer_{kind}" for kind in _KINDS)
CLUSTERS = 100


def measure(tiny: bool = False) -> dict[str, float]:
    commands, wrong = [], Counter()
    seeds = range(1 if tiny else CLUSTERS)
    for seed in seeds:
        for newcomer in visit(seed):
            commands.append(newcomer.commands)
            for kind, text in newcomer.wrong:
                wrong[kind] += 1
                print(f"  {seed}, {newcomer.node}: {kind}: {text}")
    return {
        "newcomer_clusters": len(seeds),
        "newcomer_nodes": len(commands),
        "newcomer_nodes_with_advice": sum(map(bool, commands)),
        "newcomer_commands_most": max(commands),
        **{f"newcomer_{kind}": wrong[kind] for kind in _KINDS},
    }
