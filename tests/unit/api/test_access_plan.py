# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The least rights for features, and the steps towards them."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.access import Access, RoleGrant, Token
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import (
    FEATURES,
    REMOTE_USES,
    SHARED_USES,
    USES,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.access import (
    AccessScope,
    Account,
    Grant,
    access_after,
    foreign_grants,
    format_account,
    least_grants,
    plan_access,
)

ALL = AccessScope()
SHOP = AccessScope(pools=("shop",), guests=(100,), storages=("ssd",))


def by_path(*features: str, scope: AccessScope = ALL) -> dict[str, set[str]]:
    return {item.path: set(item.privileges) for item in least_grants(features, scope, "m")}


def test_an_auditor_may_write_nothing() -> None:
    given = by_path("audit")
    assert given["/vms"] == {"VM.Audit"}
    assert all(name.endswith(".Audit") for privileges in given.values() for name in privileges)


@pytest.mark.parametrize("name", FEATURES)
def test_nobody_gets_more_than_the_table_says(name: str) -> None:
    uses = {use.id: use for use in (*USES, *REMOTE_USES, *SHARED_USES)}
    ids = set(FEATURES[name])
    ids |= {other for id in ids for other in uses[id].like}
    ids |= {other for id in ids for other in uses[id].like}
    told = {need.privilege for id in ids for need in uses[id].needs}
    assert set().union(*by_path(name).values()) == told


def test_a_scope_narrows_writing_and_nothing_else() -> None:
    given = by_path("audit", "migrate", "move_disk", scope=SHOP)
    assert given["/vms"] == {"VM.Audit"}
    config = {f"VM.Config.{name}" for name in ("Disk", "Options", "Cloudinit", "CDROM")}
    assert given["/pool/shop"] == given["/vms/100"] == {"Pool.Audit", "VM.Audit", "VM.Migrate", *config}
    assert given["/storage"] == {"Datastore.Audit"}
    assert given["/storage/ssd"] == {"Datastore.Audit", "Datastore.AllocateSpace"}


def test_what_is_nearer_holds_what_is_above_it() -> None:
    """Proxmox VE takes the nearest entry alone."""
    for features in (("audit", "migrate"), ("drain_storage", "stop"), ("replication", "standards")):
        given = by_path(*features, scope=SHOP)
        for path, privileges in given.items():
            for above, wider in given.items():
                if above != "/" and path.startswith(f"{above}/"):
                    assert wider <= privileges


def test_on_the_root_nothing_goes_down() -> None:
    given = least_grants(FEATURES, ALL, "m")
    assert [item.path for item in given if not item.propagate] == ["/"]


GRANTS = (Grant("/", "m-cluster", frozenset({"Sys.Audit"})), Grant("/vms", "m-vms", frozenset({"VM.Audit"})))
WANTED = Account("a@pve", "t", GRANTS, "m")
ROLES = {"m-cluster": frozenset({"Sys.Audit"}), "m-vms": frozenset({"VM.Audit"}), "PVEAdmin": frozenset({"X"})}
DONE = access_after(WANTED, Access(ROLES))


def steps(seen: Access, wanted: Account = WANTED) -> list[str]:
    return [step.text for step in plan_access(wanted, seen)]


def test_what_is_as_it_should_be_is_left_alone() -> None:
    assert steps(DONE) == []


def test_the_token_has_its_rights_only_after_everything_else() -> None:
    made = steps(Access())
    assert made[:3] == [
        "create the role m-cluster (Sys.Audit)",
        "create the role m-vms (VM.Audit)",
        "create the user a@pve",
    ]
    assert made[-3:] == ["create the token a@pve!t", "give a@pve!t m-cluster on /", "give a@pve!t m-vms on /vms"]


@pytest.mark.parametrize(
    ("found", "said"),
    [
        ({"VM.Audit", "VM.Migrate"}, "fix the role m-vms: take away VM.Migrate"),
        (set(), "fix the role m-vms: add VM.Audit"),
        ({"VM.Clone"}, "fix the role m-vms: add VM.Audit; take away VM.Clone"),
    ],
)
def test_a_role_that_has_drifted(found: set[str], said: str) -> None:
    assert steps(Access({**ROLES, "m-vms": frozenset(found)}, DONE.entries, True, token=Token())) == [said]


def test_entries_that_have_drifted() -> None:
    gone = RoleGrant("/vms", "a@pve!t", "m-vms")
    extra = RoleGrant("/storage", "a@pve", "m-vms")
    deep = {RoleGrant("/", "a@pve", "m-cluster", True)}
    seen = Access(
        ROLES,
        (DONE.entries - {gone, RoleGrant("/", "a@pve", "m-cluster", False)}) | {extra} | deep,
        True,
        token=Token(),
    )
    assert steps(seen) == [
        "remove the role m-cluster on / from a@pve",
        "remove the role m-vms on /storage from a@pve",
        "give a@pve m-cluster on /",
        "give a@pve!t m-vms on /vms",
    ]


def test_other_rights_are_told_and_taken_away_on_request() -> None:
    other = RoleGrant("/", "a@pve", "PVEAdmin")
    seen = Access(ROLES, DONE.entries | {other, RoleGrant("/", "b@pve", "PVEAdmin")}, True, token=Token())
    assert foreign_grants(WANTED, seen) == [other]
    assert steps(seen) == []
    exclusive = Account("a@pve", "t", GRANTS, "m", exclusive=True)
    assert steps(seen, exclusive) == ["remove the role PVEAdmin on / from a@pve"]


def test_a_token_that_is_renewed_keeps_its_rights() -> None:
    assert steps(DONE, Account("a@pve", "t", GRANTS, "m", renew=True)) == [
        "remove the token a@pve!t",
        "create the token a@pve!t",
        "give a@pve!t m-cluster on /",
        "give a@pve!t m-vms on /vms",
    ]


def test_a_token_without_rights_of_its_own_gets_none() -> None:
    seen = Access(ROLES, DONE.entries, True, token=Token())
    assert steps(seen, Account("a@pve", "t", GRANTS, "m", privsep=False)) == [
        "remove the role m-cluster on / from a@pve!t",
        "remove the role m-vms on /vms from a@pve!t",
        "change the token a@pve!t",
    ]


def test_roles_that_others_have_stay() -> None:
    seen = Access(ROLES, DONE.entries | {RoleGrant("/vms", "b@pve", "m-vms")}, True, token=Token())
    assert steps(seen, Account("a@pve", "t", (), "m", absent=True)) == [
        "remove the role m-cluster on / from a@pve",
        "remove the role m-vms on /vms from a@pve",
        "remove the token a@pve!t",
        "remove the role m-cluster",
    ]


def test_roles_of_another_prefix_are_not_touched() -> None:
    roles = {**ROLES, "mine-m-vms": frozenset({"X"}), "m-extra": frozenset({"X"})}
    assert steps(Access(roles, DONE.entries, True, token=Token())) == []


def test_the_diff_of_a_removed_account_keeps_the_user_and_its_other_rights() -> None:
    other = RoleGrant("/", "a@pve", "PVEAdmin")
    seen = Access(ROLES, DONE.entries | {other}, True, token=Token())
    gone = Account("a@pve", "t", (), "m", absent=True)
    assert format_account(gone, access_after(gone, seen)) == "user a@pve\nacl /: a@pve PVEAdmin\n"


def test_a_diff_says_when_a_token_expires() -> None:
    wanted = Account("a@pve", "t", ())
    shown = [
        format_account(wanted, Access({}, frozenset(), True, token=Token(expire=end)))
        for end in (0, 1803190688, 10**18)
    ]
    assert [text.partition("token ")[2] for text in shown] == [
        f"a@pve!t: privilege separation, {end}\n"
        for end in ("never expires", "expires 2027-02-21 06:18 UTC", "expires 9999-12-31 23:59 UTC")
    ]
