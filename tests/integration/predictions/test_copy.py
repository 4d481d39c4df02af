# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The copy that the lab builds from a snapshot has the same snapshot as the original."""

from __future__ import annotations

import json
import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import DrainRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.anonymize import anonymize
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.identity import (
    Sameness,
    compare_identities,
    parse_marks,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import serialize_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.model.state import PARTS
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster, check_drain
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from ansible_collections.pve.mobility.plugins.plugin_utils import preflight_result
from pve_lab.cluster_file import load
from pve_lab.snapshot import ClusterFileError, document
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession
from tests.helpers.session import snapshot
from tests.integration.predictions.check_mode import check_mode
from tests.integration.predictions.draw import draw
from tools.area import CHECKOUT

pytestmark = pytest.mark.plain_cluster

FILES = sorted(
    path
    for folder in ("docs", "extensions", "lab")
    for path in (CHECKOUT / folder).rglob("*.yml")
    if "\nnodes:" in path.read_text(encoding="utf-8")
)
"""Every cluster file of the repository."""
DRAWN = 100
DIFFERENT = {"ca_fingerprint", "digest", "upid", "marks"}
"""The copy has a CA of its own, and other process IDs. Configurations have keys that no check needs, such as
``smbios1``."""


def taken(lab: Lab, *, anonymous: bool = False) -> dict[str, Any]:
    """The snapshot of a lab, as it is in a file."""
    node = next(node.name for node in lab.cluster.nodes.values() if node.powered and node.linked)
    state = snapshot(lab, node, frozenset(PARTS))
    plain: dict[str, Any] = json.loads(json.dumps(serialize_snapshot(anonymize(state) if anonymous else state)))
    # Proxmox VE sorts them by name, and storage10 comes before storage2.
    plain["storage_status"].sort(key=lambda row: (row["node"], row["storage"]))
    # A copy spreads what a storage uses over its volumes, which is not exact to the byte.
    for config in plain["guest_configs"]:
        config["used"] = {key: round(used, -6) for key, used in config["used"].items()}
    return plain


def differences(one: Any, other: Any, place: str = "") -> Iterator[str]:
    """Where two snapshots differ; lists of monitors are sorted, and other names may change their order."""
    if isinstance(one, dict) and isinstance(other, dict):
        for key in sorted({*one, *other} - DIFFERENT):
            yield from differences(one.get(key), other.get(key), f"{place}.{key}")
    elif isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        for index, pair in enumerate(zip(one, other, strict=True)):
            yield from differences(*pair, f"{place}[{index}]")
    elif one != other and sorted(str(one).split(",")) != sorted(str(other).split(",")):
        yield f"{place}: {one!r} became {other!r}"


def changed(original: Lab, *, anonymous: bool = False) -> list[str]:
    known = taken(original, anonymous=anonymous)
    description, _notes = document(known)
    copy = taken(Lab.from_dict(description))
    found = list(differences(known, copy))
    for one, other in zip(known["guest_configs"], copy["guest_configs"], strict=False):
        assert not (anonymous and parse_marks(one["marks"]).has_marks)
        if compare_identities(parse_marks(one["marks"]), parse_marks(other["marks"])) is not Sameness.SAME:
            found.append(f"an exported file would not recognize {one['vmid']} in the copy")
    return found


@pytest.mark.parametrize("path", FILES, ids=lambda path: str(path.relative_to(CHECKOUT)))
def test_a_copy_of_each_cluster_file_has_the_same_snapshot(path: Path) -> None:
    assert not changed(Lab.from_file(path))


@pytest.mark.parametrize("path", FILES, ids=lambda path: str(path.relative_to(CHECKOUT)))
def test_an_anonymous_snapshot_makes_a_copy_too(path: Path) -> None:
    assert not changed(Lab.from_file(path), anonymous=True)


@pytest.mark.parametrize("first", range(0, DRAWN, 25))
def test_a_copy_of_a_random_cluster_has_the_same_snapshot(first: int) -> None:
    found = {seed: changed(Lab.from_dict(draw(seed).cluster)) for seed in range(first, first + 25)}
    assert not {seed: lines for seed, lines in found.items() if lines}


def answers(lab: Lab, folder: Path) -> dict[str, Any]:
    """What ``preflight``, ``upgrade_plan`` and ``drain`` in check mode say about a cluster."""
    node = next(node.name for node in lab.cluster.nodes.values() if node.powered and node.linked)
    session = LabSession(lab, node=node)
    state = collect_snapshot(session, SnapshotParts(frozenset(PARTS)))
    found: dict[str, Any] = {
        "cluster": preflight_result.result(state, check_cluster(state), {}),
        "upgrade": plan_upgrade(state).as_dict(),
    }
    for name in lab.cluster.nodes:
        request = DrainRequest(name, Policy(), journal=folder / "none")
        found[f"preflight {name}"] = preflight_result.result(state, check_drain(state, name), {})
        found[f"drain {name}"] = check_mode(session, lab, request)
    return found


@pytest.mark.parametrize("path", FILES, ids=lambda path: str(path.relative_to(CHECKOUT)))
def test_a_copy_gets_the_same_answers(path: Path, tmp_path: Path) -> None:
    original = Lab.from_file(path)
    description, _notes = document(taken(original))
    assert not list(differences(answers(original, tmp_path), answers(Lab.from_dict(description), tmp_path)))


def places(value: Any) -> Iterator[tuple[Any, Any]]:
    """Every mapping and list within a value, with each of its keys."""
    for key, item in value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ():
        yield value, key
        yield from places(item)


def test_a_damaged_snapshot_makes_a_copy_or_is_explained() -> None:
    """One value is missing, or is something else."""
    known = json.dumps(taken(Lab.from_file(CHECKOUT / "lab/pve_lab/clusters/three-nodes.yml")))
    refused = 0
    for seed in range(150):
        rng, damaged = random.Random(seed), json.loads(known)
        holder, key = rng.choice(list(places(damaged)))
        if rng.random() < 0.5:
            del holder[key]
        else:
            holder[key] = rng.choice((None, "", 0, -1, 1.5, True, "a b,c", [], {}, [None], {"a": None}))
        try:
            load(document(damaged)[0])
        except ClusterFileError as error:
            refused += 1
            assert re.fullmatch(r"\S.*: .+", str(error))
    assert 10 < refused < 100


def test_a_copy_has_all_updates_and_takes_no_other_package_for_a_kernel():
    helper = {"packages": {"proxmox-kernel-helper": "9.0.3"}, "updates": {"proxmox-kernel-helper": "9.0.4"}}
    lab = Lab.from_dict({"nodes": {"pve1": {"release": "9.1", "upgrade": "9.2", **helper}}})
    original = lab.cluster.nodes["pve1"]
    copy = load(document(taken(lab))[0]).nodes["pve1"]
    assert "corosync" in original.packages_pending
    assert copy.packages_pending == original.packages_pending
    assert set(copy.kernels) <= {original.kernel}
