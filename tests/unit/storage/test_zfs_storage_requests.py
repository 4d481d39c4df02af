# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``zfs_storage`` writes and refuses, and what the audit of the standard reads from the nodes."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError, Modified, NotActivated
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import zfs_standard, zfs_storage
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.thick_volumes import thick_volume_findings
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.zfs_nodes import NodeZfs, storage_on_nodes
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.reservations import ZvolSpace
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import USES, needs_of
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.zfs_storage import (
    parse_zfs_definition,
    plan_storage_change,
)
from tests.unit.checks.made import GIB, VM
from tests.unit.move.canned import NODES, Canned, InTurn, raised, refusal, rights, task

TANK = {"storage": "tank", "type": "zfspool", "pool": "tank/vm", "content": "images,rootdir", "digest": "d"}
ALL = rights(*{need.privilege for need in needs_of(use.id for use in USES)})
CONTENT = "/nodes/pve1/storage/tank/content"


def cluster(answers=None, release="9.3", **more):
    usual = {"/storage": [TANK], "/version": {"version": release}, "/cluster/backup": None, "/access/acl": []}
    for node in NODES:
        usual |= {
            f"/nodes/{node}/version": {"version": release},
            f"/nodes/{node}/storage": [{"storage": "tank", "enabled": 1, "active": 1}],
            f"/nodes/{node}/storage/tank/content": [],
            f"/nodes/{node}/disks/zfs": [{"name": "tank", "health": "ONLINE", "size": 100 * GIB, "free": 90 * GIB}],
            f"/nodes/{node}/scan/zfs": [{"pool": "tank/vm"}],
        }
    return Canned(usual | ALL | {f"{VM.path}/config": {}} | (answers or {}), **more)


def change(session, **options):
    return zfs_storage.run(session, zfs_storage.from_options({"storage": "tank", **options}))


@pytest.mark.parametrize(("release", "digest"), [("9.3", {"digest": "d"}), ("9.2", {})])
def test_a_removal_has_the_digest_where_the_release_takes_it(release, digest):
    session = cluster(
        {"/storage": InTurn([[TANK], None]), CONTENT: [{"volid": "tank:other", "content": "other"}]}, release
    )
    result = change(session, state="absent", preflight="warn")
    assert (result["changed"], result["storage"], session.writes) == (True, None, [("DELETE /storage/tank", digest)])


def test_a_storage_that_is_absent_already_is_left_alone():
    session = cluster({"/storage": None})
    assert (change(session, state="absent")["changed"], session.writes) == (False, [])


@pytest.mark.parametrize(("preflight", "kind"), [("skip", None), ("enforce", "permission")])
def test_without_checks_a_removal_needs_no_privilege_to_see_guests(preflight, kind):
    few = rights(*(need.privilege for need in needs_of(["zfs_storage"])))
    session = cluster(few | {"/storage": InTurn([[TANK], []]), CONTENT: [{"volid": "tank:vm-104-disk-0", "vmid": 104}]})
    error = raised(change, session, state="absent", preflight=preflight)
    assert (error and error.kind, len(session.writes)) == (kind, kind is None)


NOT_IMPORTED = (
    "pve1:8006, which took the request, could not activate tank: the pool tank is not imported there (why). Import it, "
)


@pytest.mark.parametrize(
    ("answers", "options", "said", "writes"),
    [
        ({}, {"nodes": ["pve9"]}, "nodes: the cluster has no node pve9 (it has pve1, pve2, pve3).", 0),
        (
            {"/storage": [TANK | {"type": "dir"}]},
            {},
            "tank is a storage of type dir, and the type cannot be changed: use another ID.",
            0,
        ),
        (
            {},
            {"pool": "fast"},
            (
                "tank is on tank/vm, and the pool of a storage cannot be changed: create another storage on fast,"
                " move the disks there (move_disk), and remove tank when it is empty."
            ),
            0,
        ),
        (
            {},
            {},
            (
                "The storage tank was written, but differs, because another user changed storage.cfg at the same"
                " time. Check it and run this again."
            ),
            1,
        ),
        (
            {"PUT /storage/tank": Modified("no", reason="why")},
            {},
            (
                "storage.cfg was changed by another user 2 times while tank was being written (why): find out what"
                " changes it, and run this again."
            ),
            2,
        ),
        (
            {"PUT /storage/tank": NotActivated("no", reason="why", kept=False)},
            {},
            f"{NOT_IMPORTED}or put a node that has it first in api_host.",
            1,
        ),
        (
            {"PUT /storage/tank": NotActivated("no", reason="why", kept=True)},
            {},
            (
                f"{NOT_IMPORTED}or leave the node out of nodes. The storage is defined, because someone changed or"
                " used it."
            ),
            1,
        ),
    ],
)
def test_a_change_that_cannot_be_made_says_why(answers, options, said, writes):
    session = cluster(answers)
    assert refusal(change, session, blocksize="64k", **options) == said
    assert session.writes == [("PUT /storage/tank", {"blocksize": "64k", "digest": "d"})] * writes


@pytest.mark.parametrize(
    ("zvols", "names"),
    [
        (None, ["vm-1-disk-0"]),
        ({"tank/vm/a": ZvolSpace(1, 0), "tank/vm/b": ZvolSpace(0, 0), "tank/other/c": ZvolSpace(1, 0)}, ["a"]),
    ],
)
def test_only_reserved_volumes_of_the_storage_stay_thick(zvols, names):
    rows = [
        {"volid": "tank:vm-1-disk-0"},
        {"volid": "tank:vm-2-disk-0", "parent": "base"},
        {"volid": "tank:subvol-3-disk-0", "format": "subvol"},
    ]
    session = cluster({CONTENT: rows})
    session.host_of, session.zvols = lambda _session, _node: None, {"pve1": (0.0, zvols)}
    sparse = plan_storage_change(TANK, parse_zfs_definition({"storage": "tank", "sparse": True}), False)
    assert [item.evidence for item in thick_volume_findings(session, sparse, ["pve1"])] == [
        {"volumes": names, "certain": bool(zvols)}
    ]


@pytest.mark.parametrize(
    ("why", "expected"), [("zfsutils-linux not installed", (False, "")), ("silent", (None, "no scan"))]
)
def test_a_node_without_zfs_certainly_lacks_the_dataset(why, expected):
    (found,) = storage_on_nodes({"pve1": NodeZfs(why={"pools": why, "datasets": "no scan"})}, "tank", "tank/vm")
    assert (found.dataset, found.why) == expected


@pytest.mark.parametrize(
    ("storages", "said"),
    [
        ({"a": {"pool": "a", "move_to": "b"}}, "storages.a: move_to drains the storage, so it needs state: absent."),
        (
            {"a": {"state": "absent", "move_to": "b"}, "b": {"state": "absent"}},
            "storages.a: move_to names b, which is to be absent too. Name one that stays.",
        ),
        ({"a": {"state": "absent", "move_to": "b"}, "b": {"pool": "b"}}, ""),
    ],
)
def test_disks_only_move_from_a_storage_that_goes_to_one_that_stays(storages, said):
    assert refusal(zfs_standard.parse_standards, storages) == said


def test_booleans_are_on_and_off_for_zfs():
    assert (
        " ".join(zfs_standard.create_command("tank/vm", {"a": True, "b": False, "c": 1}))
        == "zfs create -p -o a=on -o b=off -o c=1 tank/vm"
    )


def audit(session, wanted=None, *given, **named):
    return zfs_standard.run(
        session, zfs_standard.parse_standards({"tank": {"pool": "tank/vm", **(wanted or {})}}), *given, **named
    )


@pytest.mark.parametrize(
    ("wanted", "facts", "said"),
    [
        ({"nodes": ["pve9"]}, None, "storages.tank.nodes: the cluster has no node pve9 (it has pve1, pve2, pve3)."),
        (
            {},
            {"pve9": {}},
            (
                "node_facts: the cluster has no node pve9 (it has pve1, pve2, pve3). Hosts in the inventory must have"
                " the name of their node. Set the address with ansible_host."
            ),
        ),
    ],
)
def test_the_audit_refuses_nodes_that_the_cluster_lacks(wanted, facts, said):
    assert refusal(audit, cluster(), wanted, facts) == said


@pytest.mark.parametrize(
    ("storages", "summary"),
    [
        ([TANK], "The ZFS storages match the standard"),
        (None, "1 ZFS storage: 1 warning, 1 definition to repair"),
    ],
)
def test_the_audit_needs_no_facts(storages, summary):
    assert audit(cluster({"/storage": storages}))["summary"] == summary


def first_node(answers, facts):
    return audit(cluster(answers), None, {"pve1": facts})["storages"][0]["nodes"][0]


SICK = {"name": "tank", "health": "ONLINE", "healthy": False, "errors": "3 data errors"}


@pytest.mark.parametrize(
    ("by_api", "pools", "health"),
    [
        ("ONLINE", None, "ONLINE"),
        ("ONLINE", [SICK], "ONLINE, zpool status: 3 data errors"),
        ("ONLINE", [SICK | {"status": "a disk fails"}], "ONLINE, zpool status: a disk fails"),
        ("DEGRADED", [SICK], "DEGRADED"),
    ],
)
def test_errors_that_only_zpool_reports_count_for_a_pool_that_looks_well(by_api, pools, health):
    assert (
        first_node({"/nodes/pve1/disks/zfs": [{"name": "tank", "health": by_api}]}, {"pools": pools})["health"]
        == health
    )


@pytest.mark.parametrize(
    ("datasets", "enabled", "expected"),
    [(["tank/vm"], 1, (True, True)), (["tank/vm"], 0, (True, False)), (["tank"], 1, (False, False))],
)
def test_a_dataset_that_only_the_facts_list_is_there(datasets, enabled, expected):
    answers = {
        "/nodes/pve1/scan/zfs": [],
        "/nodes/pve1/storage": [{"storage": "tank", "enabled": enabled, "active": 0}],
    }
    found = first_node(answers, {"datasets": [{"name": name, "used": 0} for name in datasets]})
    assert (found["dataset"], found["active"]) == expected


DISK = "tank:vm-104-disk-0"


def test_recent_migrations_that_changed_the_storage_are_reported():
    log = [f"volume '{DISK}' is '{storage}:vm-104-disk-0' on the target" for storage in ("tank", "fast")]
    found = audit(cluster(tasks=[task("qmigrate", 0, 9, log=log)]), recent=5)["findings"]
    assert [item["message"] for item in found] == [
        "a migration of 104 billing-db used target_storage: disks moved from tank to fast"
    ]


STORED = {"storage": "tank", "type": "zfspool", "pool": "tank/vm", "content": "images,rootdir"}


@pytest.mark.parametrize(
    ("before", "options", "after", "write", "updated", "removed"),
    [
        ([], {"pool": "tank/vm"}, [TANK], ("POST /storage", STORED), ["content"], []),
        (
            [TANK | {"storage": "other", "pool": "fast"}, TANK | {"nodes": "pve1"}],
            {"nodes": []},
            [TANK],
            ("PUT /storage/tank", {"digest": "d", "delete": "nodes"}),
            [],
            ["nodes"],
        ),
        ([TANK], {"state": "absent"}, [], ("DELETE /storage/tank", {"digest": "d"}), [], []),
    ],
)
def test_each_kind_of_change_has_its_request_and_its_result(before, options, after, write, updated, removed):
    session = cluster({"/storage": InTurn([before, after])})
    result = change(session, **options)
    assert (session.writes, result["storage"], result["updated"], result["removed"]) == (
        [write],
        STORED if after else None,
        updated,
        removed,
    )
    assert [node["dataset"] for node in result["nodes"]] == [True] * 3
    check = cluster({"/storage": before})
    assert (
        zfs_storage.run(check, zfs_storage.from_options({"storage": "tank", **options}), check=True),
        check.writes,
    ) == (result, [])


USED = {CONTENT: [{"volid": "tank:vm-104-disk-0", "vmid": 104}], f"{VM.path}/config": {"scsi0": "tank:vm-104-disk-0"}}
ALIAS = {"/storage": [TANK, TANK | {"storage": "alias"}]}


@pytest.mark.parametrize(
    ("answers", "options", "verb"),
    [
        (USED, {"state": "absent"}, "removed"),
        (USED, {"nodes": ["pve2"]}, "changed"),
        (USED | ALIAS, {"state": "absent"}, "removed"),
        (USED | ALIAS | {f"{VM.path}/config": {"scsi0": "alias:vm-104-disk-0"}}, {"state": "absent"}, None),
        (USED, {"nodes": ["pve1"]}, None),
        (USED, {"state": "absent", "preflight": "skip"}, None),
        ({CONTENT: ApiError("no")}, {"state": "absent"}, "removed"),
        ({"/nodes/pve1/storage": [{"storage": "tank", "enabled": 1, "active": 0}]}, {"state": "absent"}, "removed"),
        ({"/storage": [], "/nodes/pve3/scan/zfs": []}, {"pool": "tank/vm"}, "created"),
    ],
)
def test_a_change_is_refused_if_a_guest_may_lose_a_disk_or_a_node_lacks_the_dataset(answers, options, verb):
    session = cluster(answers)
    error = raised(zfs_storage.run, session, zfs_storage.from_options({"storage": "tank", **options}), check=True)
    assert (error and (error.kind, error.message.partition(":")[0].partition("\n")[0])) == (
        verb and ("blocked", f"The storage tank cannot be {verb}")
    )


@pytest.mark.parametrize(("accepted", "warnings"), [([], 1), (["volumes-stay-thick"], 0)])
def test_an_accepted_finding_is_no_warning(accepted, warnings):
    session = cluster(USED | {"/storage": InTurn([[TANK], [TANK | {"sparse": 1}]])})
    result = change(session, sparse=True, accept=accepted)
    assert ([item["id"] for item in result["findings"]], len(result["warnings"])) == (["volumes-stay-thick"], warnings)


def test_the_share_of_a_pool_that_is_reserved_comes_from_its_root_dataset():
    (found,) = storage_on_nodes({"pve1": NodeZfs({"datasets": {"tank": {"size": 200, "free": 50}}})}, "tank", "tank/vm")
    assert (found.reserved, found.health) == (75, None)


def with_stray(*sizes):
    """A storage on another pool, with disks of so many GiB."""
    disks = {f"scsi{n}": f"old:vm-104-disk-{n}" for n in range(len(sizes))}
    listed = [
        {"volid": volid, "vmid": 104, "size": size * GIB} for volid, size in zip(disks.values(), sizes, strict=True)
    ]
    rows = [{"storage": name, "enabled": 1, "active": 1, "avail": 90 * GIB} for name in ("tank", "old")]
    return {
        "/storage": [TANK, TANK | {"storage": "old", "pool": "old", "nodes": "pve1"}],
        "/nodes/pve1/storage": rows,
        "/nodes/pve1/storage/old/content": listed,
        f"{VM.path}/config": disks,
    }


@pytest.mark.parametrize(
    ("facts", "gib"), [({}, 5), ({"pve1": {"datasets": [{"name": "old/vm-104-disk-1", "used": GIB}]}}, 3)]
)
def test_the_audit_adds_up_what_has_to_move_from_a_storage_that_is_to_go(facts, gib):
    result = audit(cluster(with_stray(2, 3)), None, facts, absent={"old": "tank"})
    assert (result["changed"], result["ok"], result["plan"]["bytes"], result["required"]["bytes"]) == (
        False,
        False,
        gib * GIB,
        gib * GIB,
    )
    assert result["summary"].endswith(f", 2 disks to move ({gib}.0 GiB)")


def test_the_audit_counts_blocks_and_sorts_them_first():
    answers = {f"/nodes/{node}/scan/zfs": [] for node in ("pve2", "pve3")} | {"/nodes/pve1/storage": ApiError("no")}
    result = audit(cluster(answers))
    assert result["summary"].startswith("1 ZFS storage: 2 blocking findings, ")
    assert [(item["id"], item["node"]) for item in result["findings"]][:2] == [
        ("dataset-missing", "pve2"),
        ("dataset-missing", "pve3"),
    ]
    assert ("standard-unproven", "pve1") in [(item["id"], item["node"]) for item in result["findings"]]


def test_missing_datasets_get_a_command_on_the_nodes_that_have_facts():
    answers = {f"/nodes/{node}/scan/zfs": [] for node in ("pve2", "pve3")}
    result = audit(cluster(answers), None, {"pve2": {}}, creating={})
    assert result["commands"] == [
        {"node": "pve2", "dataset": "tank/vm", "storage": "tank", "argv": ["zfs", "create", "-p", "tank/vm"]}
    ]
    assert [row["node"] for row in result["create"]] == ["pve3"]


@pytest.mark.parametrize(
    ("more", "answers", "hidden"),
    [
        ([], with_stray(), True),
        ([], {}, False),
        (["Datastore.Allocate"], with_stray(), False),
        (["VM.Config.Disk"], with_stray(), False),
    ],
)
def test_the_audit_says_if_disks_on_other_storages_may_be_hidden(more, answers, hidden):
    found = audit(cluster(answers | rights("VM.Audit", "Sys.Audit", "Datastore.Audit", *more)))["findings"]
    assert [item["message"][:42] for item in found if item["id"] == "standard-unproven"] == [
        "not everything could be checked, so the re"
    ] * hidden


def test_the_audit_needs_its_privileges():
    assert raised(audit, cluster(rights("VM.Audit"))).kind == "permission"
