# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The site example beside that of 2.0.0 on an idle night, and ``guest_layout`` beside three tasks by hand."""

from __future__ import annotations

import json
import resource
import tempfile
from pathlib import Path

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.harness import play, running_lab
from tests.helpers.wire import scratch
from tools.area import CHECKOUT

PLAYS = {"layout": CHECKOUT / "docs/examples/site/site.yml", "layout_2.0.0": CHECKOUT / "tests/releases/2.0.0/site.yml"}
STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "content": "images", "sparse": True, "size": "10T"},
    "ceph": {"type": "rbd", "pool": "vms", "content": "images"},
}
NODES = ["pve1", "pve2", "pve3"]


def measure(tiny: bool = False) -> dict[str, float]:
    figures = _change()
    for count in (1,) if tiny else (10, 100):
        figures |= _idle_night(count)
    return figures


def _idle_night(count: int) -> dict[str, float]:
    """Requests and CPU seconds for each guest. All are replicated, and every second one is HA-managed."""
    guest = {"node": "pve1", "memory": "256M", "disk": "tank:1G", "replicate": ["pve2"]}
    guests = {100 + number: guest | {"name": f"g{number}", "ha": number % 2 == 0} for number in range(count)}
    sids = [f"vm:{vmid}" for vmid, row in guests.items() if row["ha"]]
    rule = {"type": "node-affinity", "resources": sids, "nodes": NODES[:2], "strict": True}
    cluster = {"nodes": NODES, "storages": STORAGES, "guests": guests, "ha": {"rules": {"replicas-pve1-pve2": rule}}}
    wish = {"site_node": "pve1", "site_storage": "tank", "site_replicas": ["pve2"], "site_allow_stop": True}
    wish |= {"site_replication_schedule": "*/15", "site_replication_rate": 0}
    figures = {}
    with running_lab(cluster, speed=1.0) as lab, tempfile.TemporaryDirectory() as folder:
        inventory = Path(folder, "guests.json")
        hosts = dict.fromkeys(row["name"] for row in guests.values())
        inventory.write_text(json.dumps({"site_guests": {"hosts": hosts, "vars": wish}}))
        for name, playbook in PLAYS.items():
            asked, used = len(lab.requests()), _cpu_seconds()
            said = play(playbook, lab, "-i", str(inventory), environment=lab.environment, folder=Path(folder))
            assert said.code == 0 and not lab.writes(), said.text
            figures[f"{name}_idle_{count}_requests"] = round((len(lab.requests()) - asked) / count, 1)
            figures[f"{name}_idle_{count}_cpu_s"] = round((_cpu_seconds() - used) / count, 3)
    return figures


def _cpu_seconds() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def _change() -> dict[str, float]:
    """Seconds of the lab in which a VM gets from Ceph to replicated ZFS on another node."""
    at_once = [("guest_layout", {"node": "pve2", "storage": "tank", "replicas": ["pve3"]})]
    by_hand = [
        ("migrate", {"target": "pve2"}),
        ("move_disk", {"disk": "all", "storage": "tank", "delete": True}),
        ("replication_job", {"replicas": ["pve2", "pve3"], "wait_for_sync": True}),
    ]
    figures = {}
    for name, tasks in {"layout_change_s": at_once, "layout_change_by_hand_s": by_hand}.items():
        guests = {100: {"node": "pve1", "memory": "4G", "disk": "ceph:32G"}}
        lab = Lab.from_dict({"nodes": NODES, "storages": STORAGES, "guests": guests})
        lab.advance(60)
        began = lab.now
        with scratch():
            for module, options in tasks:
                succeeds(lab, module, guest="100", **options)
        figures[name] = round(lab.now - began)
    return figures
