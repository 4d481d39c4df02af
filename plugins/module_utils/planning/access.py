# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans the least privileges that an account needs, and the steps that grant them.

On a path, Proxmox VE only applies the nearest entry on the way to ``/``. So the role on ``/vms/100`` also needs what is
wanted on ``/vms``. Rights of a pool are added to those of the path.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from ..model.cluster.access import Access, RoleGrant, Token
from ..model.cluster.privileges import FEATURES, GROUPS, RECORDS, Lack, Need, base_path, needs_of
from ..model.records.record import format_utc

ROLES = {
    "/": "cluster",
    "/vms": "vms",
    "/storage": "storage",
    "/nodes": "nodes",
    "/sdn/zones": "sdn",
    "/sdn/zones/localnetwork": "network",
    "/mapping": "mapping",
    "/pool": "pools",
    "/access": "access",
    RECORDS: "records",
}
"""The suffix of the role for each path; ``guests`` and ``storages`` are for objects that are granted by name."""
SINGLE = {"/vms": "guests", "/pool": "guests", "/storage": "storages"}
SUFFIXES = frozenset({*ROLES.values(), *SINGLE.values()})
_END_OF_9999 = 253402300799


@dataclass(frozen=True, slots=True)
class AccessScope:
    """The pools, guests and storages on which an account may write; all if none of a kind is named.

    The scope does not limit reading.
    """

    pools: tuple[str, ...] = ()
    guests: tuple[int, ...] = ()
    storages: tuple[str, ...] = ()

    def paths(self, need: Need) -> list[str]:
        """Return the ACL paths on which a need is granted within this scope."""
        base = base_path(need)
        if need.path != base and not need.reads:
            if base == "/vms" and (self.pools or self.guests):
                return [*(f"/pool/{name}" for name in self.pools), *(f"/vms/{vmid}" for vmid in self.guests)]
            if base == "/storage" and self.storages:
                return [f"/storage/{name}" for name in self.storages]
        return [base]


@dataclass(frozen=True, slots=True)
class Grant:
    """A role with its privileges that is wanted on a path.

    On ``/`` it does not propagate: there it would reach everything, accounts too.
    """

    path: str
    role: str
    privileges: frozenset[str]

    @property
    def propagate(self) -> bool:
        return self.path != "/"


@dataclass(frozen=True, slots=True)
class Account:
    """An account with one token. ``privsep``: the token has rights of its own, which the user must have too."""

    user: str
    token: str
    grants: tuple[Grant, ...]
    prefix: str = "mobility"
    privsep: bool = True
    expire: int = 0
    comment: str = ""
    exclusive: bool = False
    revoke: bool = True
    renew: bool = False
    absent: bool = False

    @property
    def token_id(self) -> str:
        return f"{self.user}!{self.token}"

    @property
    def holders(self) -> tuple[str, ...]:
        """The user and the token that get ACL entries.

        The user root@pam gets none: it has every privilege anyway.
        """
        holders = [] if self.user == "root@pam" else [self.user]
        if self.privsep:
            holders.append(self.token_id)
        return tuple(holders)

    def owns(self, role: str) -> bool:
        """Return whether a role is one that the collection manages under this account's prefix."""
        head, dash, tail = role.rpartition("-")
        return bool(dash) and head == self.prefix and tail in SUFFIXES


@dataclass(frozen=True, slots=True)
class AccessStep:
    """One write request that changes the account.

    :ivar secret: whether the answer to the request holds the secret of a token.
    """

    text: str
    method: str
    path: str
    params: Mapping[str, Any] = field(default_factory=dict)
    secret: bool = False


def least_grants(
    features: Iterable[str], scope: AccessScope, prefix: str, kept: Iterable[Need] = ()
) -> tuple[Grant, ...]:
    """Return the smallest roles, by path, that cover the features and the needs that are kept.

    :raises KeyError: a feature is unknown.
    """
    found: dict[str, set[str]] = {}
    for need in (*needs_of(use for name in features for use in FEATURES[name]), *kept):
        for path in scope.paths(need):
            found.setdefault(path, set()).add(need.privilege)
    for path in sorted(found):
        above = _nearest_parent_path(path, found)
        if above is not None:
            found[path] |= found[above]
    singles: dict[str, set[str]] = {}
    for path in found:
        if path not in ROLES:
            singles.setdefault(_role_suffix(path), set()).update(found[path])
    result = []
    for path, privileges in sorted(found.items()):
        above = _nearest_parent_path(path, found)
        # Guests that are named all have the same role, so it holds what any of them needs.
        held = singles[_role_suffix(path)] if path not in ROLES else privileges
        if above is None or held != found[above]:
            result.append(Grant(path, f"{prefix}-{_role_suffix(path)}", frozenset(held)))
    return tuple(result)


def _role_suffix(path: str) -> str:
    """Return the end of the name of the role for an ACL path."""
    return ROLES.get(path) or SINGLE.get("/" + path.split("/")[1], "")


def _nearest_parent_path(path: str, paths: Collection[str]) -> str | None:
    """Return the nearest path above whose entries are inherited."""
    parts = path.split("/")
    for length in range(len(parts) - 1, 1, -1):
        if "/".join(parts[:length]) in paths:
            return "/".join(parts[:length])
    return None


def held_features(wanted: Account, access: Access) -> dict[str, frozenset[Need]]:
    """Return the features that the account's own roles allow, each with those of its needs that they have.

    A token of an earlier release may lack a privilege that a feature can do without.
    """
    managed_entries = [entry for entry in access.entries if entry.who in wanted.holders and wanted.owns(entry.role)]
    granted = {(entry.path, privilege) for entry in managed_entries for privilege in access.roles.get(entry.role, ())}
    found = {}
    for feature in (name for name in FEATURES if name not in GROUPS):
        needs = set(needs_of(FEATURES[feature]))
        held = frozenset(need for need in needs if any(_satisfies(*grant, need) for grant in granted))
        essential = {need for need in needs if need.lack is Lack.FAILS} or needs
        if essential <= held:
            found[feature] = held
    return found


def _satisfies(path: str, privilege: str, need: Need) -> bool:
    """Return whether a privilege on a path meets a need, for all guests or storages or for some."""
    base = base_path(need)
    if privilege != need.privilege:
        return False
    if path == base or base.startswith(f"{path}/"):
        return True
    is_limited = need.path != base and not need.reads and path not in ROLES
    return is_limited and SINGLE.get(base) == _role_suffix(path)


def main_features(features: Mapping[str, frozenset[Need]]) -> list[str]:
    """Return the features without those that only come with a larger one, as ``migrate`` comes with ``drain``."""

    def rights(name: str) -> set[tuple[str, str]]:
        """Return the paths and privileges of a feature."""
        return {(base_path(need), need.privilege) for need in features[name]}

    return [name for name in features if not any(rights(name) < rights(other) for other in features)]


def prefix_in_use(wanted: Account, seen: Access) -> str:
    """Return the prefix of the account's roles if all are of this collection and share one; else the wanted one."""
    parts = [entry.role.rpartition("-") for entry in seen.entries if entry.who in wanted.holders]
    prefixes = {prefix if suffix in SUFFIXES else "" for prefix, _dash, suffix in parts}
    if len(prefixes) != 1:
        return wanted.prefix
    return prefixes.pop() or wanted.prefix


def foreign_grants(wanted: Account, seen: Access) -> list[RoleGrant]:
    """Return the account's ACL entries whose roles the collection does not manage.

    They would hide wanted ones on paths below, or be hidden by them.
    """
    return sorted(item for item in seen.entries if item.who in wanted.holders and not wanted.owns(item.role))


def no_longer_named(wanted: Account, seen: Access) -> list[str]:
    """Return the paths of the guests, pools and storages that the account was given by name, and would lose."""
    named = {grant.path for grant in wanted.grants}
    lost = set()
    for item in seen.entries:
        kind = item.role.rpartition("-")[2]
        still_limited = any(grant.role.endswith(f"-{kind}") for grant in wanted.grants)
        is_managed = item.who in wanted.holders and wanted.owns(item.role)
        if is_managed and kind in SINGLE.values() and still_limited and item.path not in named:
            lost.add(item.path)
    return sorted(lost)


def access_after(wanted: Account, seen: Access) -> Access:
    """Return the roles, ACL entries and token as they will be after the change.

    The user stays when the token is removed.
    """
    entries = {item for item in seen.entries if not _is_replaced(wanted, item)}
    roles = {name: privileges for name, privileges in seen.roles.items() if not wanted.owns(name)}
    roles |= {item.role: seen.roles[item.role] for item in entries if item.role in seen.roles}
    if wanted.absent:
        return Access(roles, frozenset(entries), seen.user)
    roles |= {grant.role: grant.privileges for grant in wanted.grants}
    entries |= {
        RoleGrant(item.path, who=who, role=item.role, propagate=item.propagate)
        for item in wanted.grants
        for who in wanted.holders
    }
    return Access(roles, frozenset(entries), True, token=Token(wanted.privsep, wanted.expire, wanted.comment))


def _is_replaced(wanted: Account, item: RoleGrant) -> bool:
    """Return whether the change removes or rewrites an existing ACL entry."""
    if item.who == wanted.token_id and wanted.absent:
        return True
    return item.who in (wanted.user, wanted.token_id) and (wanted.owns(item.role) or wanted.exclusive)


def plan_access(wanted: Account, seen: Access) -> list[AccessStep]:
    """Return the API writes that bring an account to its wanted state.

    They are ordered so that the account never has more rights than before or after.
    """
    after = access_after(wanted, seen)
    remove_token = seen.token is not None and (after.token is None or wanted.renew)
    # A token takes its entries with it.
    entries = {item for item in seen.entries if not (remove_token and item.who == wanted.token_id)}
    added = [_acl_step(item) for item in sorted(after.entries - entries)]
    steps = [_acl_step(item, remove=True) for item in sorted(entries - after.entries)]
    steps += _role_steps(seen.roles, after.roles)
    if after.user and not seen.user:
        params = {"userid": wanted.user, "enable": True}
        steps.append(AccessStep(f"create the user {wanted.user}", method="POST", path="/access/users", params=params))
    steps += [step for step in added if "users" in step.params]
    path = f"/access/users/{wanted.user}/token/{wanted.token}"
    if remove_token:
        steps.append(AccessStep(f"remove the token {wanted.token_id}", "DELETE", path))
    if after.token is not None:
        params = {"privsep": after.token.privsep, "expire": after.token.expire, "comment": after.token.comment}
        if seen.token is None or remove_token:
            steps.append(
                AccessStep(f"create the token {wanted.token_id}", method="POST", path=path, params=params, secret=True)
            )
        elif seen.token != after.token:
            steps.append(AccessStep(f"change the token {wanted.token_id}", method="PUT", path=path, params=params))
    steps += [step for step in added if "tokens" in step.params]
    unused = sorted(seen.roles.keys() - after.roles.keys())
    return [*steps, *(AccessStep(f"remove the role {role}", "DELETE", f"/access/roles/{role}") for role in unused)]


def _role_steps(seen: Mapping[str, frozenset[str]], then: Mapping[str, frozenset[str]]) -> Iterator[AccessStep]:
    """Yield the steps that create and change roles."""
    for role, privileges in sorted(then.items()):
        found = seen.get(role)
        listed = ",".join(sorted(privileges))
        if found is None:
            params = {"roleid": role, "privs": listed}
            yield AccessStep(f"create the role {role} ({listed})", method="POST", path="/access/roles", params=params)
        elif found != privileges:
            words = [f"add {', '.join(sorted(privileges - found))}"] if privileges - found else []
            words += [f"take away {', '.join(sorted(found - privileges))}"] if found - privileges else []
            text = f"fix the role {role}: {'; '.join(words)}"
            yield AccessStep(text, method="PUT", path=f"/access/roles/{role}", params={"privs": listed})


def _acl_step(item: RoleGrant, remove: bool = False) -> AccessStep:
    """Return the step that adds or removes one ACL entry."""
    kind = "tokens" if "!" in item.who else "users"
    how = {"delete": True} if remove else {"propagate": item.propagate}
    params = {"path": item.path, "roles": item.role, kind: item.who, **how}
    text = (
        f"remove the role {item.role} on {item.path} from {item.who}"
        if remove
        else f"give {item.who} {item.role} on {item.path}"
    )
    return AccessStep(text, method="PUT", path="/access/acl", params=params)


def format_account(wanted: Account, access: Access) -> str:
    """Return the account for a diff, one line for the user, the token, each role and each entry."""
    rows = [f"user {wanted.user}"] if access.user else []
    if access.token is not None:
        separation = "privilege separation" if access.token.privsep else "no privilege separation"
        end = (
            f"expires {format_utc(min(access.token.expire, _END_OF_9999))}" if access.token.expire else "never expires"
        )
        comment = f", {access.token.comment}" if access.token.comment else ""
        rows.append(f"token {wanted.token_id}: {separation}, {end}{comment}")
    roles = sorted(item for item in access.roles.items() if wanted.owns(item[0]))
    rows += [f"role {name}: {', '.join(sorted(privileges))}" for name, privileges in roles]
    held = sorted(item for item in access.entries if item.who in (wanted.user, wanted.token_id))
    for item in held:
        limit = "" if item.propagate else ", not below"
        rows.append(f"acl {item.path}: {item.who} {item.role}{limit}")
    return "".join(f"{row}\n" for row in rows)
