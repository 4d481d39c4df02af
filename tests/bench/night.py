# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What each guest costs when the site example has nothing to change, beside that of 2.1.0, and what one change costs.

The example of 2.1.0 has a task for each guest. Aim at a tenth of its CPU time for 100 guests. That is the time of
Ansible and all that it starts, with the lab's stand-in for SSH.
"""

from __future__ import annotations

import resource
import shutil
import tempfile
from pathlib import Path
from typing import Any

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.harness import running_lab
from tests.helpers.wire import scratch
from tests.integration.api.site import Site, ok
from tools.area import CHECKOUT

GUESTS = (10, 100)
SNAPSHOTS = [f"autosnap_2026-11-23_03:{minute:02}:00_hourly" for minute in range(40)]
NODES = ("pve1", "pve2", "pve3")
JOB = {"schedule": "23:30", "rate": 100}
PLAYS = {"night": "docs/examples/site/site.yml", "night_2.1.0": "tests/releases/2.1.0/site.yml"}
MUST_BE_ZERO = ("night_over_2_requests_per_guest",)


def measure(tiny: bool = False) -> dict[str, float]:
    figures = _change()
    for size in (1,) if tiny else GUESTS:
        for play, path in PLAYS.items():
            costs = _idle_night(size, CHECKOUT / path)
            figures |= {f"{play}_{name}_per_guest_{size}": round(cost / size, 3) for name, cost in costs.items()}
        now, before = (figures[f"{play}_cpu_s_per_guest_{size}"] for play in PLAYS)
        figures[f"night_cpu_over_2.1.0_{size}"] = round(now / before, 2)
    return figures | {"night_over_2_requests_per_guest": figures.get("night_requests_per_guest_100", 0) > 2}


def _change() -> dict[str, float]:
    """Return the lab's seconds in which a VM gets from shared storage to replicated ZFS on another node."""
    at_once = [("guest_layout", {"node": "pve2", "storage": "tank", "replicas": ["pve3"]})]
    by_hand = [
        ("migrate", {"target": "pve2"}),
        ("move_disk", {"disk": "all", "storage": "tank", "delete": True}),
        ("replication_job", {"replicas": ["pve2", "pve3"], "wait_for_sync": True}),
    ]
    figures = {}
    for name, tasks in {"night_change_s": at_once, "night_change_by_hand_s": by_hand}.items():
        lab = Lab.from_dict(_cluster({}) | {"guests": {100: {"node": "pve1", "memory": "4G", "disk": "nas:32G"}}})
        lab.advance(60)
        began = lab.now
        with scratch():
            for module, options in tasks:
                succeeds(lab, module, guest="100", **options)
        figures[name] = round(lab.now - began)
    return figures


def _idle_night(size: int, example: Path) -> dict[str, float]:
    """Return the requests, SSH commands and CPU seconds of the play for the guests."""
    places = {100 + number: (NODES[number % 3], NODES[(number + 1) % 3]) for number in range(size)}
    variables = {"site_storage": "tank", "site_replication_schedule": JOB["schedule"], "site_replication_rate": 100}
    hosts = {f"g{vmid}": {"site_node": node, "site_replicas": [replica]} for vmid, (node, replica) in places.items()}
    layouts = {
        f"g{vmid}": {"node": node, "storage": "tank", "replicas": [replica], **JOB}
        for vmid, (node, replica) in places.items()
    }
    inventory = {
        "site_guests": {"vars": variables, "hosts": hosts},
        "all": {"vars": {"pve_layouts": layouts}},
    }
    with running_lab(_cluster(places), speed=1.0, check=False) as lab, tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        site = Site(lab, folder)
        commands = _note_ssh_commands(site)
        # Without its folder, the playbook has no group_vars that describe another cluster.
        playbook = shutil.copy(example, folder)
        guests = site.write("guests.json", inventory)
        before = _cpu_seconds()
        # Without the tests' shortcuts, Ansible starts as it does for users, and as a child of ours.
        environment = {"PYTHONPATH": "", **lab.environment}
        said = ok(site.run("-i", guests, str(playbook), environment=environment))
        seconds = _cpu_seconds() - before
        assert not lab.writes() and "changed:" not in said and "ok: [" in said, said
        return {"requests": len(lab.requests()), "ssh_commands": len(commands.read_text()), "cpu_s": seconds}


def _cluster(places: dict[int, tuple[str, str]]) -> dict[str, Any]:
    """Return a cluster whose guests each have a replica, and the snapshots of sanoid."""
    guests = {
        vmid: {"node": node, "name": f"g{vmid}", "memory": "1G", "disk": "tank:4G", "replicate": {replica: JOB}}
        for vmid, (node, replica) in places.items()
    }
    snapshots = [
        {"storage": "tank", "volume": f"vm-{vmid}-disk-0", "node": node, "age": "3h", "names": SNAPSHOTS}
        for vmid, (node, _replica) in places.items()
    ]
    network = {
        "eno1": {"speed": "10Gbit"},
        "vmbr0": {"ports": "eno1", "address": "10.0.0.1<n>/24"},
        "eno2": {"speed": "10Gbit", "address": "10.10.0.1<n>/24"},
    }
    return {
        "node_defaults": {"memory": "1024G", "address": "10.0.0.1<n>", "network": network},
        "nodes": list(NODES),
        "storages": {
            "local-lvm": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "size": "800G"},
            "tank": {"type": "zfspool", "pool": "tank/vm", "sparse": True, "size": "40T"},
            "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": ["images"], "size": "10T"},
        },
        "guests": guests,
        "foreign_snapshots": snapshots,
    }


def _note_ssh_commands(site: Site) -> Path:
    """Return a file that gets one character for each SSH command."""
    notes = site.folder / "commands"
    notes.write_text("")
    for host in site.hosts.values():
        ssh = Path(host["ansible_ssh_executable"])
        ssh.write_text(ssh.read_text().replace("\n", f"\nprintf x >>{notes}\n", 1))
    return notes


def _cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
