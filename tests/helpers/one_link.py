# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster with HA and one network link, and what migrations cost on it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.preflight import check_moves
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import EVERYTHING, SnapshotParts
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.evidence import gather_evidence
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from tests.helpers.by_token import session_of, succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch

FIRST = 100
FULL = 0.8
"""The share of a link above which corosync has no room."""


def one_link_lab(gbits: Sequence[float], guests: Sequence[Mapping[str, Any]], **more: Any) -> Lab:
    """Return a lab with a node for each speed, and with the guests on pve1. HA manages another one."""
    nodes = {}
    for number, gbit in enumerate(gbits, 1):
        address, speed = f"10.0.0.{10 + number}", f"{gbit:g}Gbit"
        network = {"eno1": {"speed": speed}, "vmbr0": {"address": f"{address}/24", "ports": "eno1", "speed": speed}}
        nodes[f"pve{number}"] = {"address": address, "network": network, "memory": "512G"}
    content = "images,rootdir"
    cluster = {
        "nodes": nodes,
        "storages": {
            "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": content, "size": "20T"},
            "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": content, "size": "20T"},
        },
        "guests": {
            **{vmid: {"node": "pve1", "memory": "1G", **guest} for vmid, guest in enumerate(guests, FIRST)},
            900: {"node": "pve2", "memory": "1G", "disk": "nas:1G", "ha": True},
        },
        "ha": {"settled": True},
    }
    lab = Lab.from_dict(cluster | more)
    lab.advance(30)
    return lab


@dataclass
class Watch:
    """What the migrations of a lab do from now on.

    :ivar limits: the MiB/s of each requested migration, by VMID; 0 for none.
    :ivar full: the seconds for which each link had no room.
    """

    lab: Lab
    limits: dict[int, int] = field(default_factory=dict)
    full: Counter[str] = field(default_factory=Counter)

    def __post_init__(self) -> None:
        lab, request, advance = self.lab, self.lab.request, self.lab.advance

        def noting(method, path, params=None, **others):
            if method == "POST" and path.endswith("/migrate"):
                self.limits[int(path.split("/")[-2])] = int(params.get("bwlimit", 0)) // 1024
            return request(method, path, params, **others)

        def measuring(seconds):
            for node in lab.cluster.nodes.values():
                for pipe in node.pipes.values():
                    if sum(transfer.rate for transfer in pipe.transfers) > FULL * pipe.capacity:
                        self.full[pipe.name] += seconds
            return advance(seconds)

        lab.request, lab.advance = noting, measuring

    @property
    def full_s(self) -> float:
        return max(self.full.values(), default=0)


def timed(lab: Lab, module: str, **options: Any) -> float:
    """Run a module, and return its simulated seconds."""
    began = lab.now
    with scratch():
        succeeds(lab, module, **options)
    return lab.now - began


def estimated(lab: Lab, module: str, **options: Any) -> float:
    """Return the seconds that the plan of ``drain`` has, or that ``preflight`` expects of ``migrate``."""
    with scratch():
        if module == "drain":
            return succeeds(lab, module, check=True, **options)["summary"]["seconds"]
        session = session_of(lab)
        state = gather_evidence(session, SnapshotParts(EVERYTHING | {"history"}))
    return check_moves(state, options["guest"], options["target"], options=Options(may_limit=True)).estimate.seconds
