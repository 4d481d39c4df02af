# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wrong values for the variables of every role and playbook, in check mode: one that fails says why, in its own words.

``python -m tests.integration.chaos.bad_variables --inputs 500`` tries more of them than ``make test-all``.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import random
import re
import sys
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from types import ModuleType
from typing import Any

import yaml

from tests.helpers.harness import Lab, inventory_of, play, running_lab
from tests.integration.chaos.bad_input import CLUSTER, WRONG, Refusal
from tools.area import CHECKOUT, QUICK
from tools.tree import sync

GOOD: dict[str, dict[str, Any]] = {
    "api_access": {"features": "migrate"},
    "drain_node": {"name": "pve1"},
    "drain_storage": {"storage": "nas", "targets": "ceph"},
    "evacuate_node": {"node": "pve1"},
    "failover_drill": {"guests": "101"},
    "recover_node": {"node": "pve3", "state": "returned"},
    "import_wave": {"vms": "esx:web1"},
    "migrate": {"guest": "100", "target": "pve2"},
    "move_disk": {"guest": "100", "disk": "scsi0", "storage": "nas"},
    "migration_network": {"network": "10.10.10.0/24"},
    "offsite_copies": {"host": "pve3", "dataset": "tank/offsite", "guests": {"vmids": [101]}},
    "offsite_restore": {"guest": 101, "node": "pve2", "storage": "tank", "host": "pve3", "dataset": "tank/offsite"},
    "replicate": {"guest": "101", "replicas": "pve1,pve2"},
    "replication": {"rules": [{"guests": {"names": ["db"]}, "replicas": ["pve1", "pve2"]}]},
    "zfs_storage": {"standard": {"tank": {"pool": "tank"}}},
}
"""Variables that work, of roles without their prefix."""
ANSIBLE = re.compile(
    r"Traceback|Internal error|has no attribute|is undefined|Error while|Error rendering|Finalization of task"
    r"|Unexpected"
    r"|not a valid boolean|Task failed: expected"
)
"""Words that tell what went wrong inside, not what to do."""


def playbooks() -> dict[str, dict[str, Any]]:
    """The variables of each playbook, with what they are by default."""
    found = {}
    for path in sorted((CHECKOUT / "playbooks").glob("*.yml")):
        tasks = (task for each in yaml.safe_load(path.read_text(encoding="utf-8")) for task in each.get("tasks", ()))
        takes = next(task["pve.mobility.variables"] for task in tasks if "pve.mobility.variables" in task)
        found[path.stem] = {**dict.fromkeys(takes.get("needs", ()), ""), **takes.get("takes", {})}
    return found


def roles() -> dict[str, dict[str, Any]]:
    """The variables of each role, without its prefix."""
    found = {}
    for path in sorted((CHECKOUT / "roles").glob("*/meta/argument_specs.yml")):
        role = path.parts[-3]
        options = yaml.safe_load(path.read_text(encoding="utf-8"))["argument_specs"]["main"]["options"]
        found[role] = {name.removeprefix(f"{role}_"): row.get("default") for name, row in options.items()}
    return found


def _tried(lab: Lab, inventory: Path, name: str, prefix: str, given: Mapping[str, Any]) -> Refusal:
    variables = {f"{prefix}{key}": value for key, value in given.items()}
    writes = len(lab.writes())
    with tempfile.TemporaryDirectory() as place:
        folder, book = Path(place), f"pve.mobility.{name}"
        if prefix:
            book = "site.yml"
            role = {"hosts": "localhost", "gather_facts": False, "roles": [f"pve.mobility.{name}"]}
            (folder / book).write_text(json.dumps([role]), encoding="utf-8")
        home = {"HOME": place}
        outcome = play(book, lab, "--check", variables=variables, environment=home, inventory=inventory, folder=folder)
    said = "\n".join(re.findall(r"^(?:fatal|failed|\[?ERROR).*", outcome.text, re.MULTILINE)) if outcome.code else ""
    wrong = ""
    if len(lab.writes()) > writes:
        wrong = "something was written in check mode"
    elif outcome.code and "Validation of arguments failed" not in said and (not said or ANSIBLE.search(outcome.text)):
        wrong = outcome.text
    return Refusal(name, variables, said, "refused" if outcome.code else "", wrong)


def tried(seed: int, count: int) -> Iterator[Refusal]:
    """Give roles and playbooks in turn ``count`` wrong inputs."""
    dice = random.Random(seed)
    known = [
        *((name, "", names) for name, names in playbooks().items() if names),
        *((name, f"{name}_", names) for name, names in roles().items()),
    ]
    values = [value for value in WRONG if _sendable(value)]
    with running_lab(CLUSTER, 100.0) as lab, tempfile.TemporaryDirectory() as folder:
        inventory = inventory_of(lab, Path(folder))
        for name, prefix, names in itertools.islice(itertools.cycle(known), count):
            given = {key: value for key, value in GOOD.get(name, {}).items() if key in names}
            given |= {dice.choice(sorted(names)): dice.choice(values) for _one in range(dice.choice((1, 1, 2)))}
            yield _tried(lab, inventory, name, prefix, given)


def _sendable(value: Any) -> bool:
    try:
        return bool(json.loads(json.dumps(value, ensure_ascii=False).encode()) == value)
    except (TypeError, ValueError):
        return False


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.integration.chaos.bad_variables", description=__doc__)
    parser.add_argument("--inputs", type=int, default=500)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--show", action="store_true", help="print all messages")
    given = parser.parse_args()
    sync()
    os.environ |= QUICK
    refused = bad = 0
    for found in tried(given.seed, given.inputs):
        refused += bool(found.kind)
        bad += bool(found.wrong)
        if found.wrong or given.show:
            print(f"{found.name} {str(found.options)[:600]}\n    {found.said[:900]}\n    {found.wrong}", flush=True)
    print(f"{given.inputs} inputs, {refused} refused, {bad} with a bad answer")
    return int(bad > 0)


if __name__ == "__main__":
    # Each playbook's process would import it again.
    sys.modules["__main__"] = ModuleType("__main__")
    sys.exit(main())
