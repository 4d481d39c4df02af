# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that the user may see all of a list before something counts as absent from it.

Proxmox VE shortens lists by privilege (docs/proxmox-ve.md, "Lists that are filtered"). Snapshots note theirs as
unknown: see ``SHORTENED`` in :mod:`rights`. These are the lists that are read elsewhere.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ..api.errors import HOW_TO_GRANT, Invalid, PermissionDenied
from ..api.session import Session
from ..checks.storage_loss import StorageUsers
from ..common.ignoring import ignoring
from ..inputs.guests import SELECTING, parse_guests
from ..model.cluster.access import parse_access
from .rights import hidden_guests_path, read_rights, read_rights_on

_WITH_SELECTORS = ("wanted", "base", "rules", "placement", "replication_rules", "pve_placement")


def _permission_error(privilege: str, path: str, why: str, fix: str = HOW_TO_GRANT) -> PermissionDenied:
    message = f"Permission is missing: {privilege} on {path} is needed {why}. {fix}."
    return PermissionDenied(message, path=path, privileges=[privilege])


def require_pools_visible(session: Session, options: Mapping[str, Any]) -> None:
    """Require Pool.Audit on each pool by which the options select guests.

    :raises PermissionDenied: the options select guests by a pool, whose members would seem to be in none.
    """
    pools = sorted(set(_pools_in(options)))
    if not pools:
        return
    rights = read_rights(session)
    for pool in pools:
        if path := rights.lacking(f"/pool/{pool}".removesuffix("/"), "Pool.Audit"):
            raise _permission_error(
                "Pool.Audit", path, "to select guests by their pool", "Run api_access again, or grant it"
            )


def _pools_in(value: Any) -> Iterator[str]:
    """Yield the pools that selectors name, and an empty name for a query that may mean any."""
    if isinstance(value, list):
        for item in value:
            yield from _pools_in(item)
    elif isinstance(value, Mapping):
        for key in SELECTING:
            # A malformed selector is reported by the code that uses it, with a better message.
            with ignoring(Invalid):
                yield from parse_guests(value.get(key)).get("pools", ())
        if "pool" in str(value.get("query")):
            yield ""
        yield from _pools_in([value.get(key) for key in _WITH_SELECTORS])


def require_storage_visible(session: Session, storage: str, strangers: Iterable[int]) -> None:
    """Require the privileges to see all volumes of a storage, and all guests that may use it.

    :param strangers: VMIDs that have volumes there, and that the list of guests lacks.
    :raises PermissionDenied: volumes on the storage, or guests that use it, may be hidden.
    """
    path = f"/storage/{storage}"
    if not read_rights(session).may(path, "Datastore.Allocate"):
        raise _permission_error("Datastore.Allocate", path, "to see all its volumes and permissions")
    paths = (f"/vms/{vmid}" for vmid in sorted(strangers))
    unseen = (path for path in paths if not read_rights_on(session, path).may(path, "VM.Audit"))
    if hidden := next(unseen, None) or hidden_guests_path(session):
        raise _permission_error("VM.Audit", hidden, f"to see whether a guest uses {storage}", "Remove NoAccess there")


def storage_users(session: Session, storages: Sequence[str]) -> dict[str, StorageUsers]:
    """Return the ACL entries and pools through which each storage may be used.

    Datastore.Allocate on a storage shows its entries in the ACL.
    """
    rights = read_rights(session)
    entries = sorted(parse_access((), session.get("/access/acl") or (), None, "").entries)
    users = {}
    for storage in storages:
        path = f"/storage/{storage}"
        grants = [entry for entry in entries if entry.path == path]
        # Proxmox VE lists the path of each storage that is in any pool, or has permissions of its own.
        if path not in rights.paths:
            users[storage] = StorageUsers(grants)
        elif where := rights.lacking("/pool", "Pool.Audit"):
            users[storage] = StorageUsers(grants, unknown=f"Pool.Audit on {where} is missing")
        else:
            users[storage] = StorageUsers(grants, list(_pools_with_storage(session, storage)))
    return users


def _pools_with_storage(session: Session, storage: str) -> Iterator[str]:
    for pool in session.get("/pools") or ():
        rows = session.get("/pools", {"poolid": pool["poolid"], "type": "storage"}) or ()
        if any(member.get("storage") == storage for row in rows for member in row.get("members", ())):
            yield str(pool["poolid"])
