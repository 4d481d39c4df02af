# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Accounts, roles and ACLs, as ``/access`` returns them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.codec import from_api_row
from ...common.propstring import parse_bool, parse_list


@dataclass(frozen=True, slots=True, order=True)
class RoleGrant:
    """A role that a user, token or group has on a path.

    :ivar who: a user, a token (``user@realm!name``), or ``@group``.
    """

    path: str
    who: str
    role: str
    propagate: bool = True


@dataclass(frozen=True, slots=True)
class Token:
    """The settings of an API token.

    :ivar expire: Unix time, 0 for never.
    """

    privsep: bool = True
    expire: int = 0
    comment: str = ""


@dataclass(frozen=True, slots=True)
class Access:
    """One account, with all roles and ACL entries of the cluster.

    :ivar user: whether the account exists.
    """

    roles: Mapping[str, frozenset[str]] = field(default_factory=dict)
    entries: frozenset[RoleGrant] = frozenset()
    user: bool = False
    enabled: bool = True
    groups: tuple[str, ...] = ()
    token: Token | None = None


def parse_access(
    roles: Iterable[Mapping[str, Any]], acl: Iterable[Mapping[str, Any]], user: Mapping[str, Any] | None, name: str
) -> Access:
    """Parse ``GET /access/roles``, ``/access/acl`` and the account's row of ``/access/users``.

    :param name: the name of the token.
    """
    row = user or {}
    token = next((item for item in row.get("tokens") or () if str(item.get("tokenid")) == name), None)
    return Access(
        roles={str(item["roleid"]): frozenset(parse_list(item.get("privs"))) for item in roles},
        entries=frozenset(_parse_grant(item) for item in acl),
        user=user is not None,
        enabled=parse_bool(row.get("enable"), True),
        groups=parse_list(row.get("groups")),
        token=None if token is None else from_api_row(Token, token, comment=str(token.get("comment") or "").strip()),
    )


def _parse_grant(row: Mapping[str, Any]) -> RoleGrant:
    """Parse a row of ``GET /access/acl``."""
    return RoleGrant(
        str(row["path"]),
        who=f"@{row['ugid']}" if row.get("type") == "group" else str(row["ugid"]),
        role=str(row["roleid"]),
        propagate=parse_bool(row.get("propagate"), True),
    )
