# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests, pools and privileges as one user sees them, and the options by which modules choose among them."""

import socket
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import HOW_TO_GRANT, Invalid, NotFound
from ansible_collections.pve.mobility.plugins.module_utils.checks.storage_loss import StorageUsers
from ansible_collections.pve.mobility.plugins.module_utils.execution import common_options
from ansible_collections.pve.mobility.plugins.module_utils.execution import rights as access
from ansible_collections.pve.mobility.plugins.module_utils.execution.controller import is_controller
from ansible_collections.pve.mobility.plugins.module_utils.execution.current_names import with_current_names
from ansible_collections.pve.mobility.plugins.module_utils.execution.grant_command import (
    with_grant_command,
    with_grant_remedies,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.identity import read_occupants
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import (
    find_guest,
    is_node_offline,
    read_resources,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.owed_hooks import due_guests
from ansible_collections.pve.mobility.plugins.module_utils.execution.plan_origin import is_for_cluster
from ansible_collections.pve.mobility.plugins.module_utils.execution.selector import Selector
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import FEW_GUESTS
from ansible_collections.pve.mobility.plugins.module_utils.execution.visibility import (
    require_storage_visible,
    storage_users,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.volume_gate import judge_source, judge_unused_disks
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import LimitRights
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Resources
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.unknown import GIVE_PRIVILEGES, Unknown
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.identity import Identity
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordedGuest, WorkRecord
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_facts import parse_zfs_facts
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options, thresholds
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Plan
from tests.unit.checks.made import CT, NODES, STORAGES, VM, stopped
from tests.unit.move.canned import RIGHTS, Canned, InTurn, raised, refusal, rights


def test_names_lose_their_blanks_and_doubles():
    assert common_options.unique_names([" a", "", "b", "a ", 7]) == ("a", "b", "7")
    assert common_options.unique_names(None) == ()


def test_options_that_are_not_given_are_the_defaults():
    assert common_options.parse_check_options({}, ()) == replace(Options(), may_limit=True)


@pytest.mark.parametrize(
    ("row", "read", "unread", "refused"),
    [
        ({"pools": []}, True, False, False),
        ({"pools": [], "msg": "fine"}, True, False, False),
        ({"msg": "down"}, False, True, False),
        ({}, False, False, True),
        ("msg", False, False, True),
        ("pools", False, False, True),
    ],
)
def test_facts_of_a_node_are_a_result_or_the_message_of_a_failure(row, read, unread, refused):
    options = {"node_facts": {"pve1": row}}
    assert common_options.unread_zfs(options) == (Unknown("zfs", "down", node="pve1"),) * unread
    if refused:
        assert (
            refusal(common_options.parse_check_options, options, ())
            == "node_facts of pve1 is not a result of zfs_info: it has no pools."
        )
    else:
        assert common_options.parse_check_options(options, ()).zfs == ({"pve1": parse_zfs_facts(row)} if read else {})


@pytest.mark.parametrize("kind", ["vmids", "names", "tags", "pools", "nodes", "listed"])
def test_a_selector_with_any_kind_is_not_empty(kind):
    assert (bool(Selector(**{kind: ("1",)})), bool(Selector())) == (True, False)


def test_a_name_among_the_vmids_is_refused():
    assert refusal(Selector.from_options, {"vmids": [100, "web"]}) == "vmids: web is not a VMID."


@pytest.mark.parametrize(
    ("host", "name", "same"), [("Web.example.org", "web.lan", True), ("web", "db", False), ("", "", False)]
)
def test_the_controller_is_recognized_by_its_short_name(monkeypatch, host, name, same):
    monkeypatch.setattr(socket, "gethostname", lambda: host)
    assert is_controller(name) == same


@pytest.mark.parametrize(
    ("name", "said"),
    [
        (
            "",
            (
                "No guest with a known name is called billing-dc. Their nodes do not report the names of these"
                " guests: 200 on pve1 (online). If it is one of them, use its VMID."
            ),
        ),
        (
            "CT200",
            (
                "No guest is called billing-dc, or the user may not see it (VM.Audit). Did you mean billing-db?"
                " Guests without a name, such as those that are still being created: 200."
            ),
        ),
    ],
)
def test_a_name_that_is_not_found_may_be_that_of_a_guest_without_one(name, said):
    assert refusal(find_guest, Resources((VM, replace(CT, name=name)), NODES), "billing-dc") == said


def test_only_nodes_that_are_online_are_asked_for_new_names():
    session = Canned(
        {"/nodes/pve1/qemu": None, "/nodes/pve1/lxc": [{"vmid": 200, "name": "new"}]},
        guests=[CT, replace(VM, node="pve3")],
        offline=["pve3"],
    )
    session.typed_names = {"new"}
    rows = with_current_names(session, session.get("/cluster/resources"))
    assert [row["name"] for row in rows if "vmid" in row] == ["new", "billing-db"]
    assert session.asked[1:] == ["/nodes/pve1/qemu", "/nodes/pve1/lxc"]


def test_answers_without_data_mean_nothing_is_known():
    nothing = dict.fromkeys((RIGHTS, "/access/acl", "/nodes", "/nodes/localhost/status"))
    session = Canned(nothing | {"/cluster/resources": [{"type": "node", "node": "pve1", "status": "unknown"}]})
    assert (
        access.read_rights(session)
        == access.recent_rights(session)
        == access.read_rights_on(session, "/")
        == access.Rights({})
    )
    assert (access.hidden_guests_path(session), is_node_offline(session, "pve1")) == (None, False)
    assert [node.status for node in read_resources(session).nodes] == ["unknown"]
    assert storage_users(session, ["tank"]) == {"tank": StorageUsers([])}


@pytest.mark.parametrize(
    ("granted", "expected"),
    [
        (["Pool.Audit"], StorageUsers([], [])),
        (["VM.Audit"], StorageUsers([], unknown="Pool.Audit on /pool is missing")),
    ],
)
def test_the_pools_of_a_storage_are_unknown_to_who_cannot_see_all(granted, expected):
    paths = {"/": dict.fromkeys(granted, 1), "/storage/tank": {}}
    assert storage_users(Canned({RIGHTS: paths, "/access/acl": [], "/pools": None}), ["tank"]) == {"tank": expected}


@pytest.mark.parametrize(
    ("privileges", "sees"),
    [
        (["Datastore.Allocate"], True),
        (["Datastore.Audit", "VM.Config.Disk"], True),
        (["Datastore.Audit"], False),
        (["VM.Config.Disk"], False),
    ],
)
def test_the_disks_of_a_guest_are_listed_with_privileges_on_both(privileges, sees):
    assert access.Rights({"/": dict.fromkeys(privileges, 1)}).sees_volumes("tank", 104) == sees


@pytest.mark.parametrize(
    ("path", "role", "hidden"),
    [
        ("/vms/7", "NoAccess", "/vms/7"),
        ("/pool/a", "NoAccess", "/pool/a"),
        ("/sdn", "NoAccess", None),
        ("/vms/7", "PVEAuditor", None),
    ],
)
def test_a_storage_is_not_judged_while_guests_are_hidden(path, role, hidden):
    session = Canned(rights("Datastore.Allocate") | {"/access/acl": [{"path": path, "roleid": role}]})
    error = raised(require_storage_visible, session, "tank", ())
    assert (error and error.details["path"]) == hidden


@pytest.mark.parametrize(
    ("error", "kind"),
    [
        (NotFound("no", path="/vms/7", privileges=["VM.Audit"]), "permission"),
        (NotFound("no", path="/vms/7"), "not_found"),
        (NotFound("no", privileges=["VM.Audit"]), "not_found"),
        (Invalid("no", path="/vms/7", privileges=["VM.Audit"]), "invalid"),
    ],
)
def test_only_what_was_not_found_may_be_hidden(error, kind):
    assert access.explain_not_found(Canned({RIGHTS: {}}), error).kind == kind


def denied(privilege, path):
    return {"msg": f"Permission is missing: {privilege} on {path}. {HOW_TO_GRANT}.", "failure": {"kind": "permission"}}


def test_a_user_without_a_token_is_told_the_feature_but_no_command():
    assert with_grant_command(denied("VM.Migrate", "/vms/7"), Canned({RIGHTS: {}}), "migrate") == {
        "msg": (
            "Permission is missing: VM.Migrate on /vms/7. root@pam lacks the feature migrate, whose privileges the"
            " page Privileges lists. Give it a role that has them."
        ),
        "failure": {"kind": "permission", "features": ["migrate"]},
    }


@pytest.mark.parametrize(
    ("module", "hopeless"), [("replication_job", True), ("migrate_remote", False), ("storage", False)]
)
def test_no_feature_replaces_what_release_8_asks_for_replication(module, hopeless):
    result = with_grant_command(denied("Datastore.Allocate", "/storage"), Canned({RIGHTS: {}}), module)
    assert ("On Proxmox VE 8, no feature lets a token" in result["msg"], result["failure"]["features"] == []) == (
        hopeless,
        hopeless,
    )


@pytest.mark.parametrize("result", [{}, {"findings": ["only text"]}])
def test_a_result_without_findings_about_privileges_stays(result):
    assert with_grant_remedies(result, Canned(), "migrate") == result


@pytest.mark.parametrize(
    ("listed", "now", "due"),
    [
        (VM, stopped(VM), True),
        (stopped(VM), VM, True),
        (stopped(VM), None, False),
        (replace(VM, lock="migrate"), None, False),
        (replace(VM, hastate="migrate"), None, False),
    ],
)
def test_the_hooks_of_a_guest_are_due_when_it_runs_and_rests(listed, now, due):
    assert [row["vmid"] for row in due_guests(Canned(guests=[now or listed]), [listed], {"live": (104,)}, None)] == [
        104
    ] * due


@pytest.mark.parametrize(("shared", "needed"), [(0, False), (1, True)])
def test_guests_of_other_nodes_count_for_a_pool_that_is_marked_as_shared(shared, needed):
    other, disk = replace(VM, vmid=105, node="pve2"), {"scsi0": "tank:vm-104-disk-0,size=1G"}
    answers = {f"{guest.path}/config": disk for guest in (VM, other)} | rights(
        "VM.Audit", "Sys.Audit", "Datastore.Audit"
    )
    session = Canned(
        answers | {"/storage": [{"storage": "tank", "type": "zfspool", "pool": "tank", "shared": shared}]},
        guests=[VM, other],
    )
    assert judge_source(session, VM, "tank:vm-104-disk-0").needed == needed


def test_a_guest_that_cannot_be_read_has_no_unused_disks_to_remove():
    session = Canned()
    assert judge_unused_disks(session, VM, ["tank:vm-104-disk-0"]) == {}


@pytest.mark.parametrize(("name", "fits"), [("prod", True), ("other", False)])
def test_an_old_plan_is_for_the_cluster_of_its_name(name, fits):
    rows = [{"type": "node", "name": "pve1"}, {"type": "cluster", "name": name}]
    assert is_for_cluster(Canned({"/cluster/status": rows}), Plan("drain", "", cluster="prod")) == fits


def test_of_many_guests_only_the_renamed_ones_are_read_to_recognize_them():
    guests = [replace(VM, vmid=vmid) for vmid in range(1, FEW_GUESTS + 2)]
    session, known = Canned(guests=guests), Identity(type="qemu", name=VM.name)
    read_occupants(
        session,
        read_resources(session),
        [(1, replace(known, name="old")), *((guest.vmid, known) for guest in guests[1:])],
    )
    assert [path for path in session.asked if path.endswith("config")] == ["/nodes/pve1/qemu/1/config"]


def test_each_option_of_the_checks_is_passed_on():
    options = {
        "accept": [" a"],
        "thresholds": {"memory_headroom": 7},
        "link_mbit": 100,
        "with_local_disks": False,
        "target_storage": "b",
        "isolated": True,
        "bwlimit": 5.0,
    }
    limits = thresholds({"memory_headroom": 7, "link_mbit": 100})
    expected = Options(
        accept=frozenset({"a"}),
        thresholds=limits,
        with_local_disks=False,
        storage_map={"": "b"},
        isolated=True,
        bwlimit=5.0,
        may_limit=False,
    )
    assert common_options.parse_check_options(options, ["a"]) == expected
    assert refusal(common_options.parse_check_options, options, ()).startswith("accept: unknown finding a.")
    assert refusal(common_options.parse_check_options, {"link_mbit": 0}, ()) == "link_mbit must be at least 1."


GUESTS = replace(VM, tags=("db",), pool="prod"), replace(CT, node="pve2"), replace(CT, vmid=201, name="", node="pve3")


@pytest.mark.parametrize(
    ("kinds", "vmids"),
    [
        ({"names": ("BILLING-*", "other")}, [104, 201]),
        ({"tags": {"DB"}}, [104]),
        ({"pools": {"PROD"}}, [104]),
        ({"nodes": {"PVE2"}}, [200]),
        ({"listed": ("104", "200")}, [104, 200]),
        ({"listed": ("104", "200"), "vmids": {200, 201}}, [200]),
        ({"listed": ("104",), "vmids": {200}}, []),
    ],
)
def test_a_selector_chooses_in_any_letter_case_the_guests_that_match_each_kind(kinds, vmids):
    assert [guest.vmid for guest in Selector(**kinds).chosen(GUESTS)] == vmids


@pytest.mark.parametrize(
    ("typed", "name", "asked"),
    [
        ({"dns", "BILL*"}, "dns", []),
        ({"dns", "new"}, "dns", ["pve1", "pve2"]),
        ({"billing-db"}, "CT200", ["pve2"]),
        (set(), "", []),
    ],
)
def test_nodes_are_only_asked_for_names_if_one_is_unknown_or_missing(typed, name, asked):
    session = Canned(
        {f"/nodes/{node}/qemu": [] for node in ("pve1", "pve2")}, guests=[VM, replace(CT, node="pve2", name=name)]
    )
    session.typed_names = typed
    read_resources(session)
    assert [path.split("/")[2] for path in session.asked if path.endswith("/qemu")] == asked


@pytest.mark.parametrize(("uptime", "readings"), [(179, 2), (180, 1)])
def test_the_list_of_a_host_that_has_just_booted_is_read_again(uptime, readings):
    lists = InTurn(
        [{"type": "node", "node": name, "status": status} for name, status in (("pve1", "online"), ("pve2", second))]
        for second in ("unknown", "online")
    )
    session = Canned({"/cluster/resources": lists, "/nodes/localhost/status": {"uptime": uptime}})
    read_resources(session)
    assert session.asked.count("/cluster/resources") == readings


@pytest.mark.parametrize(("action", "shut_down", "due"), [("stay", (), [104]), ("stay", (104,), []), ("live", (), [])])
def test_the_hooks_of_a_guest_that_is_off_are_due_if_it_was_never_to_run(action, shut_down, due):
    work = WorkRecord("drain", stopped=tuple(RecordedGuest(vmid, "pve1") for vmid in shut_down))
    assert [
        row["vmid"] for row in due_guests(Canned(guests=[stopped(VM)]), [stopped(VM), CT], {action: (104,)}, work)
    ] == due


def test_limits_may_be_exceeded_where_the_user_could_change_them():
    found = access.Rights({"/": {"Sys.Modify": 0}, "/storage/tank": {"Datastore.Allocate": 1}}).over_limits(STORAGES)
    assert found == LimitRights(frozenset({"tank"}), datacenter=True)


@pytest.mark.parametrize(("more", "also"), [([], ""), ([("/", "B"), ("/", "A")], " Also missing: B on /.")])
def test_a_refusal_names_each_missing_privilege_once(more, also):
    assert (
        refusal(access.refuse_missing, [("/", "A"), *more], "to act")
        == f"Permission is missing: A on / is needed to act.{also} {HOW_TO_GRANT}."
    )


@pytest.mark.parametrize(
    ("paths", "refused", "limits"),
    [
        ({}, "/vms/7", ""),
        (
            {"/vms/8": {"VM.Migrate": 1}, "/vms/x": {"VM.Migrate": 1}, "/vms/9": {"VM.Audit": 1}},
            "/vms/7",
            " -e guests=7,8",
        ),
        ({"/pool/prod": {"VM.Migrate": 1}, "/vms/104": {"VM.Migrate": 1}}, "/vms/7", " -e pools=prod -e guests=7"),
        ({"/storage/tank": {"Datastore.AllocateSpace": 1}}, "/vms/7", " -e storages=tank"),
    ],
)
def test_the_command_that_grants_a_feature_keeps_the_limits_of_the_token(paths, refused, limits):
    session = Canned({RIGHTS: {"/": {"VM.Audit": 1, "Sys.Audit": 1}} | paths}, guests=GUESTS)
    session.connection = replace(session.connection, user="a@pve", token_name="t", token_secret="-")
    command = f"ansible-playbook pve.mobility.api_access -e features=migrate -e account=a@pve -e token=t{limits}"
    advice = f"a@pve!t lacks the feature migrate{' there' if limits else ''}. As an administrator, run: {command}"
    assert with_grant_command(denied("VM.Migrate", refused), session, "migrate")["msg"].endswith(advice)
    asking, other = ({"message": f"VM.Migrate on {refused}", "remedy": remedy} for remedy in (GIVE_PRIVILEGES, "wait"))
    assert with_grant_remedies({"findings": [asking, other]}, session, "migrate") == {
        "findings": [asking | {"remedy": f"{GIVE_PRIVILEGES}. {advice}"}, other]
    }
