# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each module with exactly the privileges of the table, and once with each of them missing."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade.policy import require_complete_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import USES, Lack, Need, needs_of
from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import deserialize_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster
from tests.helpers.as_user import ACCOUNT, Grant, Outcome, call, grant
from tests.helpers.privilege_cases import CLUSTER, Case, cases
from tools.area import CHECKOUT

BY_PLAYBOOK = {"preflight", "upgrade_plan", "export"}
"""Action plugins without a module of their own: they read by cluster_info, as below, or by export_info."""
# remote_migrate needs two clusters: see tests/unit/remote/test_refusals.py.
# offsite_note: see checks/test_protection.py.
IDS = [use.id for use in USES if use.id not in {*BY_PLAYBOOK, "remote_migrate", "offsite_note"}]


def run(case: Case, rights: list[Grant], folder: Path, check: bool = False) -> Outcome:
    for left in folder.iterdir():
        shutil.rmtree(left) if left.is_dir() else left.unlink()
    lab = case.lab()
    more = case.before(lab)
    return call(lab, case.use.module, {**case.options, **more}, grant(lab, rights), check)


@pytest.mark.parametrize("id", IDS)
@pytest.mark.plain_cluster("disks")
@pytest.mark.many_cases
def test_a_module_needs_what_the_table_says(id: str, tmp_path: Path) -> None:
    case = next((case for case in cases(tmp_path) if case.id == id), None)
    assert case is not None, f"no case for {id}: add one to privilege_cases.py"
    enough = run(case, case.rights, tmp_path)
    assert not enough.failed, enough.result["msg"]
    assert bool(enough.writes) == case.writes
    for need in case.use.needs:
        taken = case.paths(need)
        rest = [right for right in case.rights if right not in taken]
        lacks(case, need, enough, run(case, rest, tmp_path))
        if need.lack is Lack.FAILS:
            lacks(case, need, enough, run(case, rest, tmp_path, check=True))


def test_no_container_is_shut_down_for_a_move_that_would_be_refused(tmp_path: Path) -> None:
    case = next(case for case in cases(tmp_path) if case.id == "move_disk.stop")
    refused = run(case, [right for right in case.rights if right[1] != "VM.Config.Disk"], tmp_path)
    assert (refused.result["failure"]["kind"], refused.writes) == ("permission", [])


def lacks(case: Case, need: Need, enough: Outcome, without: Outcome) -> None:
    """What the table says of the lack is what happened."""
    where = f"{case.id} without {need.privilege} on {need.path}: {without.said[:600]}"
    if need.lack is Lack.FAILS:
        assert without.failed, where
        failure = without.result["failure"]
        assert failure["kind"] == "permission", where
        assert need.privilege in failure["privileges"], where
        assert failure["path"] in {path for path, _privilege in case.paths(need)}, where
        assert f"{failure['path']}" in without.result["msg"] and need.privilege in without.result["msg"], where
        assert "\n" not in without.result["msg"], where
        assert without.writes == [], where
    elif need.lack is Lack.UNKNOWN:
        assert not without.failed, where
        named = re.compile(rf"{re.escape(need.privilege)}\b")
        assert len(named.findall(without.said)) > len(named.findall(enough.said)), where
        assert need.path in without.said, where
    else:
        assert need.lost, where
        assert not without.failed, where
        assert bool(without.writes) == case.writes, where


def snapshots(folder: Path) -> Iterator[tuple[Need | None, ClusterState]]:
    """What cluster_info says with everything that it needs, and without each."""
    (case,) = (case for case in cases(folder) if case.id == "cluster_info")
    for need in (None, *case.use.needs):
        taken = [] if need is None else case.paths(need)
        lab = case.lab()
        auth = grant(lab, [right for right in case.rights if right not in taken])
        yield need, deserialize_snapshot(call(lab, "cluster_info", {"subset": ["all", "history"]}, auth).result)


@pytest.mark.many_cases
def test_a_judgement_names_what_it_could_not_see(tmp_path: Path) -> None:
    for need, state in snapshots(tmp_path):
        blind = [item for item in check_cluster(state).findings if item.id == "not-judged"]
        named = {(name, need.path in item.message) for item in blind for name in item.evidence["privileges"] if need}
        assert bool(blind) == (need is not None)
        assert need is None or (need.privilege, True) in named


@pytest.mark.many_cases
def test_there_is_no_plan_of_what_could_not_be_seen(tmp_path: Path) -> None:
    needs = next(use for use in USES if use.id == "upgrade_plan").needs
    assert {(need.privilege, need.path) for need in needs} == {
        (need.privilege, need.path) for need, _state in snapshots(tmp_path) if need is not None
    }
    for need, state in snapshots(tmp_path):
        if need is None:
            require_complete_snapshot(state)
            continue
        with pytest.raises(PermissionDenied) as refused:
            require_complete_snapshot(state)
        assert need.privilege in refused.value.message and need.path in refused.value.message


def test_a_role_on_one_guest_that_hides_it_is_noticed(tmp_path: Path) -> None:
    """Proxmox VE takes the nearest entry alone: with VM.Migrate, and nothing else, on a guest one does not see it."""
    case = next(case for case in cases(tmp_path) if case.id == "drain")
    lab = case.lab()
    auth = grant(lab, case.rights)

    def change(cfg: Any) -> None:
        cfg.roles["narrow"] = frozenset({"VM.Migrate"})
        cfg.acl_node("/vms/100").users[ACCOUNT] = {"narrow": 1}

    lab.cluster.users.edit(change)
    said = call(lab, "drain", case.options, auth).result
    assert said["failure"]["kind"] == "permission"
    assert "VM.Audit on /vms/100" in said["msg"]
    seen = call(lab, "cluster_info", {"subset": ["guests", "cluster"]}, auth).result
    assert [(item["part"], item["path"]) for item in seen["unknown"]] == [("guests", "/vms/100")]


def test_a_guest_that_ha_ignores_is_stopped_without_the_rights_for_ha(tmp_path: Path) -> None:
    case = next(case for case in cases(tmp_path) if case.id == "drain.stop")
    ignored = {**CLUSTER["guests"], 300: {**CLUSTER["guests"][300], "ha": {"state": "ignored"}}}
    lab = replace(case, cluster={"guests": ignored}).lab()
    assert not call(lab, "drain", case.options, grant(lab, case.rights)).failed


def test_what_is_for_all_storages_is_not_asked_of_each(tmp_path: Path) -> None:
    case = next(case for case in cases(tmp_path) if case.id == "zfs_storage")
    lab = case.lab()
    auth = grant(lab, case.rights)

    def change(cfg: Any) -> None:
        cfg.roles["narrow"] = frozenset({"Datastore.Audit"})
        cfg.acl_node("/storage/other").users[ACCOUNT] = {"narrow": 1}

    lab.cluster.users.edit(change)
    assert not call(lab, "zfs_storage", case.options, auth).failed


def test_a_storage_for_other_nodes_does_not_keep_a_node_from_being_ready(tmp_path: Path) -> None:
    case = next(case for case in cases(tmp_path) if case.id == "cluster_ready.node")
    assert not call(case.lab(), "cluster_ready", {"node": "pve2", "checks": ["quorum", "nodes"]}).failed


def documented(module: str) -> set[str]:
    """Privileges that the notes of a module name, or link to."""
    text = (CHECKOUT / "plugins" / "modules" / f"{module}.py").read_text(encoding="utf-8")
    notes = yaml.safe_load(text.partition('DOCUMENTATION = r"""')[2].partition('"""')[0]).get("notes", [])
    told = [str(note) for note in notes if str(note).startswith("Privileges: ")]
    assert len(told) == 1, f"{module} has {len(told)} notes that begin with Privileges:"
    if "docsite.privileges)" in told[0]:
        page = (CHECKOUT / "docs/docsite/rst/privileges.rst").read_text(encoding="utf-8").partition("\nModules\n")[2]
        (listed,) = re.findall(rf"^``{module}``\n((?:  .*\n)+)", page, re.MULTILINE)
        return set(re.findall(r"\b[A-Z]\w+(?:\.\w+)+", listed))
    names = set(re.findall(r"C\(([A-Z]\w+\.\w+(?:\.\w+)?)\)", told[0]))
    others = re.findall(r"M\(pve\.mobility\.(\w+)\)", told[0])
    return names.union(*(documented(other) for other in others))


@pytest.mark.parametrize("module", sorted({use.module for use in USES}))
def test_the_notes_of_a_module_name_the_same_privileges(module: str) -> None:
    modules = {module, *(name for use in USES if use.module == module for name in use.like)}
    own = [use.id for use in USES if use.module in modules]
    assert documented(module) == {need.privilege for need in needs_of(own)}


def test_every_module_that_speaks_to_the_api_is_in_the_table() -> None:
    runtime = yaml.safe_load((CHECKOUT / "meta" / "runtime.yml").read_text(encoding="utf-8"))
    # A host is compared with what everybody may see.
    # upgrade_step needs the feature upgrade, with which upgrade/test_steps.py runs it.
    # So does drain/test_owed_hooks.py with drain_hooks and the feature drain.
    assert {use.module for use in USES} == set(runtime["action_groups"]["api"]) - {
        "drain_hooks",
        "node_hosts_info",
        "node_identity_info",
        "role_turn",
        "upgrade_step",
    }
