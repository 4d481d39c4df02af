# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wrong values for every option: a sentence and a kind each time, no traceback, no secret, nothing written.

``python -m tests.integration.chaos.bad_input --inputs 5000`` tries more of them than ``make test-all``.
"""

from __future__ import annotations

import argparse
import contextlib
import io
import itertools
import random
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from importlib import import_module
from typing import Any

import yaml
from ansible.errors import AnsibleError

from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.wire import ACCESS, connected, scratch
from tests.helpers.worker import run_task
from tools.area import CHECKOUT

KINDS = frozenset(
    "permission not_found locked no_quorum node_unreachable task_failed blocked timeout conflict invalid unsupported"
    .split()
)  # fmt: skip
GOOD: dict[str, dict[str, Any]] = {
    "api_access": {"features": ["migrate"]},
    "cluster_info": {},
    "cluster_options": {"max_workers": 4},
    "cluster_ready": {},
    "drain": {"node": "pve1"},
    "drain_hooks": {"node": "pve1", "step": "add", "guests": [{"vmid": 100, "action": "live"}]},
    "drain_storage": {"storage": "nas", "targets": ["ceph"]},
    "failover_drill": {"guests": [101]},
    "failover_info": {},
    "recover_node": {"node": "pve3", "state": "returned"},
    "follow": {"guests": []},
    "migrate": {"guest": 100, "target": "pve2"},
    "migration_network_info": {},
    "move_disk": {"guest": 100, "disk": "scsi0", "storage": "nas"},
    "node_maintenance": {"node": "pve1"},
    "node_restart": {"node": "pve3"},
    "preflight": {"scope": "drain", "node": "pve1"},
    "replication_info": {},
    "replication_job": {"guest": 101, "replicas": ["pve1", "pve2"]},
    "replication_policy": {"rules": [{"guests": {"names": ["db"]}, "replicas": ["pve1", "pve2"]}]},
    "upgrade_plan": {},
    "upgrade_report": {"nodes": []},
    "variables": {"takes": {"node": ""}},
    "export_info": {},
    "drift_info": {"wanted": {"migration_network_bwlimit": {"move": 1000}}},
    "apply": {"wanted": {"migration_network_bwlimit": {"move": 1000}}},
    "zfs_storage": {"storage": "tank", "pool": "tank"},
    "zfs_storage_info": {"storages": {"tank": {}}},
}
"""Options that work."""
ON_NODES = frozenset(
    {
        "node_hosts_info",
        "node_identity_info",
        "node_packages",
        "offsite_info",
        "offsite_jobs",
        "offsite_restore",
        "zfs_info",
    }
    | {"node_packages_info", "ssh_speed_info"}
)
"""Modules that do not run on the controller."""
CLUSTER: dict[str, Any] = {
    "name": "input",
    "node_defaults": {"release": 9.3},
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "10T"},
        "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,iso", "size": "10T"},
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"},
    },
    "guests": {
        100: {"node": "pve1", "name": "web", "memory": "1G", "disk": "ceph:8G", "ha": True},
        101: {"node": "pve1", "name": "db", "memory": "1G", "disk": "tank:8G", "replicate": ["pve2"]},
        102: {"node": "pve2", "type": "ct", "name": "dns", "memory": "512M", "disk": "nas:4G", "running": False},
    },
    "ha": {"settled": True},
}
WRONG: tuple[Any, ...] = (
    None, "", " ", "\n", "\0", "a\nb", "x" * 5000, "\udc80", "ü", "🚀", "ＰＶＥ１", "%s%n", "{{ 1 }}",
    "-1", "1e99", "nan", "0x10", "١٠٠", "9" * 30, "1h30", "-5m", "1 parsec", "yes", "None", "[", "{", "a=b,c",
    "../../../etc/passwd", "/dev/null", "~nobody/x", "$(touch owned)", "; reboot", "' OR 1=1", "--help", "*", "[a-",
    "pve1", "pve2", "pve9", "100", "101", "web", "tank", "nas", "vm:100", "10.0.0.0/33", "::1", "all", "*/0", "25:61",
    -1, 0, 1, 99, 100, 2**63, 10**40, 1.5, -0.0, float("nan"), float("inf"), True, False,
    [], [None], [[]], [[[1]]], ["a", "a"], ["pve1", "pve9"], [{}], [1, "x", None],
    {}, {"": ""}, {"a": None}, {"a": {"b": [1]}}, {1: 2}, {"names": "("}, {"vmids": ["x"]}, {"pve1": {}},
    {"tank": "nas"}, {"type": "insecure", "network": "x"},
)  # fmt: skip
MODULES = "ansible_collections.pve.mobility.plugins.modules"
CRASHES = (
    ArithmeticError, AssertionError, AttributeError, AnsibleError, LookupError, OSError, RuntimeError, TypeError,
    ValueError,
)  # fmt: skip
"""What Ansible would print as a traceback."""
OFTEN = 400
"""Requests after which an input counts as accepted: the work that it asks for has begun."""


def documentation(name: str) -> dict[str, Any]:
    """That of a module, with its options and their suboptions."""
    found: dict[str, Any] = yaml.safe_load(import_module(f"{MODULES}.{name}").DOCUMENTATION)
    return found


def spoilt(dice: random.Random, documented: Mapping[str, Any], good: Mapping[str, Any]) -> dict[str, Any]:
    """Return options of which one to three are wrong, alone or together."""
    options = dict(good)
    for _one in range(dice.choice((1, 1, 2, 3))):
        if dice.random() < 0.06:
            options[dice.choice(("nodee", "guest_id", "", "a b", "api_hosts", "_raw_params", "x" * 200))] = 1
            continue
        name = dice.choice(sorted(documented))
        row, value = documented[name], dice.choice(WRONG)
        if "suboptions" in row and dice.random() < 0.7:
            inner = good.get(name, {})
            inner = inner[0] if isinstance(inner, list) else inner
            value = spoilt(dice, row["suboptions"], inner)
            value = [value] if row["type"] == "list" else value
        elif "choices" not in row and row["type"] == "list" and dice.random() < 0.3:
            value = [*(good.get(name) if isinstance(good.get(name), list) else ()), value]
        options[name] = value
    return options


@dataclass(frozen=True, slots=True)
class Refusal:
    """The answer to an input. :ivar wrong: what is wrong with it, if anything. :ivar kind: of the failure."""

    name: str
    options: dict[str, Any]
    said: str
    kind: str
    wrong: str


def _tried(lab: Lab, name: str, options: dict[str, Any]) -> Refusal:
    before = lab.gateway.log.requests
    result: dict[str, Any] = {}
    wrong = ""
    try:
        with contextlib.redirect_stdout(io.StringIO()):
            result = run_task(name, options)
    except Killed:
        pass
    except CRASHES:
        wrong = traceback.format_exc()
    said, kind = str(result.get("msg", "")), str((result.get("failure") or {}).get("kind", ""))
    if ACCESS["api_token_secret"] in str(result):
        wrong = "the result has the secret of the token"
    if result.get("failed") and not wrong:
        writes = [entry for entry in lab.gateway.log.since(before) if entry.write and entry.status == 200]
        if kind not in KINDS:
            wrong = f"the kind of failure is {kind!r}"
        elif not said.strip() or "Traceback" in said or "Internal error" in said:
            wrong = "the message does not help"
        elif kind == "invalid" and writes:
            wrong = f"something was written: {writes[0].method} {writes[0].path}"
    return Refusal(name, options, said, kind, wrong)


def tried(seed: int, count: int) -> Iterator[Refusal]:
    """Give modules ``count`` wrong inputs, and a new cluster as soon as one has changed it."""
    dice = random.Random(seed)
    names = sorted({path.stem for path in (CHECKOUT / "plugins" / "modules").glob("*.py")} - ON_NODES)
    known = {name: documentation(name) for name in names}
    lab: Lab | None = None
    with scratch():
        for name in itertools.islice(itertools.cycle(names), count):
            if lab is None or lab.gateway.log.writes:
                lab = Lab.from_dict(CLUSTER)
                lab.advance(30.0)
            options = spoilt(dice, known[name].get("options", {"api_timeout": {"type": "str"}}), GOOD.get(name, {}))
            if "pve.mobility.api" in known[name]["extends_documentation_fragment"]:
                options |= {**ACCESS, "api_host": list(lab.cluster.nodes)}
            steps = itertools.count()

            def step(steps: Iterator[int] = steps) -> None:
                if next(steps) > OFTEN:
                    raise Killed

            with connected(lab, step):
                yield _tried(lab, name, options)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.integration.chaos.bad_input", description=__doc__)
    parser.add_argument("--inputs", type=int, default=5000)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--show", action="store_true", help="print all messages")
    given = parser.parse_args()
    kinds: Counter[str] = Counter()
    bad, began = 0, time.process_time()
    for found in tried(given.seed, given.inputs):
        kinds[found.kind or "accepted"] += 1
        bad += bool(found.wrong)
        if found.wrong or given.show:
            print(f"{found.name} {str(found.options)[:600]}\n    {found.said[:600]}\n    {found.wrong}", flush=True)
    print(f"{given.inputs} inputs in {time.process_time() - began:.0f} s of processor time, {bad} with a bad answer:")
    print(", ".join(f"{count} {kind}" for kind, count in kinds.most_common()))
    return int(bad > 0)


if __name__ == "__main__":
    sys.exit(main())
