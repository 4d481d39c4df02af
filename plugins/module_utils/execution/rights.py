# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the user may see: many lists of the API leave out silently what one may not see."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ..api.errors import HOW_TO_GRANT, MobilityError, NotFound, PermissionDenied
from ..api.session import Session
from ..common.quantity import format_short_list
from ..model.cluster.options import LimitRights
from ..model.cluster.privileges import GUESTS, Lack, Need, needs_of
from ..model.storage.storages import Storage

ALSO = {
    "Datastore.Audit": ("Datastore.AllocateSpace",),
    "SDN.Audit": ("SDN.Allocate", "SDN.Use"),
    "Mapping.Audit": ("Mapping.Use", "Mapping.Modify"),
    "VM.GuestAgent.Audit": ("VM.GuestAgent.Unrestricted",),
}
"""For each privilege to see something, the others that allow it too."""
_KINDS = ("/vms", "/storage", "/pool", "/nodes", "/sdn/zones", "/mapping")


@dataclass(frozen=True, slots=True)
class Rights:
    """The privileges of the user, by path.

    :ivar paths: the answer of ``GET /access/permissions``: the privileges by path, each with 1 if it also holds on the
        paths below.
    """

    paths: Mapping[str, Mapping[str, Any]]

    def may(self, path: str, *privileges: str) -> bool:
        """Whether any of the privileges holds on the path."""
        granted = self._privileges_on(path)
        return any(privilege in granted for privilege in privileges)

    def sees_volumes(self, storage: str, vmid: int) -> bool:
        """Whether the content of a storage includes the disks of a guest. The API leaves them out in silence."""
        path = f"/storage/{storage}"
        if self.may(path, "Datastore.Allocate"):
            return True
        return self.may(path, "Datastore.Audit") and self.may(f"/vms/{vmid}", "VM.Config.Disk")

    def over_limits(self, storages: Iterable[Storage]) -> LimitRights:
        """Return the bandwidth limits of these storages and of the datacenter that the user may exceed."""
        allowed = (storage.id for storage in storages if self.may(f"/storage/{storage.id}", "Datastore.Allocate"))
        return LimitRights(frozenset(allowed), datacenter=self.may("/", "Sys.Modify"))

    def lacking(self, path: str, *privileges: str) -> str | None:
        """Return where none of the privileges is granted: the path, or a path below it with an entry of its own.

        Proxmox VE does not list paths on which the user has no privilege at all (``NoAccess``).
        """
        if path in _KINDS and not self.may(f"{path}/*", *privileges):
            # It is granted on the list, but does not go down to its members.
            return path
        below = (name for name in self.paths if path != "/" and name.startswith(f"{path}/"))
        return next((name for name in (path, *sorted(below)) if not self.may(name, *privileges)), None)

    def _privileges_on(self, path: str) -> set[str]:
        """Return the privileges that hold on a path, from its own entry or the nearest one above it."""
        if path in self.paths:
            return set(self.paths[path])
        while path != "/":
            path = path.rpartition("/")[0] or "/"
            if path in self.paths:
                return {name for name, propagate in self.paths[path].items() if int(propagate or 0)}
        return set()


_MAPPING = ("Mapping.Audit", "Mapping.Use", "Mapping.Modify")
SHORTENED: dict[str, tuple[str, tuple[str, ...]]] = {
    **dict.fromkeys(("guests", "guest_configs", "running", "replication"), ("/vms", ("VM.Audit",))),
    "storages": ("/storage", ("Datastore.Audit", "Datastore.AllocateSpace")),
    **dict.fromkeys(("options", "tasks"), ("/", ("Sys.Audit",))),
    "history": ("/nodes", ("Sys.Audit",)),
    "network": ("/sdn/zones", ("SDN.Audit", "SDN.Allocate")),
    "node_facts.interfaces": ("/sdn/zones/localnetwork", ("SDN.Audit", "SDN.Use")),
    **{f"mappings.{kind}": (f"/mapping/{kind}", _MAPPING) for kind in ("pci", "usb", "dir")},
}
"""Parts of a snapshot that the API silently shortens for users without any of the privileges on the path."""


def read_rights(session: Session) -> Rights:
    """Read the user's privileges with one request."""
    return Rights(session.get("/access/permissions") or {})


def read_rights_on(session: Session, path: str) -> Rights:
    """Read the user's privileges on one path. The list of all permissions leaves out the paths with NoAccess."""
    return Rights(session.get("/access/permissions", {"path": path}) or {})


def recent_rights(session: Session) -> Rights:
    """Return the user's privileges, as they were read at most a minute ago."""
    return Rights(session.get("/access/permissions", fresh=60.0) or {})


def hidden_guests_path(session: Session) -> str | None:
    """Return a guest or pool that ``NoAccess`` hides from this user. None also if the user may not read that entry."""
    paths = {str(row["path"]) for row in session.get("/access/acl") or () if row.get("roleid") == "NoAccess"}
    for path in sorted(path for path in paths if path.startswith(("/vms/", "/pool/"))):
        if not read_rights_on(session, path).paths.get(path):
            return path
    return None


def require_privileges(rights: Rights, uses: Iterable[str], why: str, **names: Iterable[Any]) -> None:
    """Require all privileges without which these uses of the table of privileges would fail.

    Call it before the first write, and in check mode.

    :param why: the words after "is needed" in the message.
    :param names: the values for each name in braces in a path, such as ``vmid=[100, 101]``.
    :raises PermissionDenied: a privilege is missing; the message starts with the first one.
    """
    refuse_missing(missing_privileges(rights, uses, **names), why)


def missing_privileges(rights: Rights, uses: Iterable[str], **names: Iterable[Any]) -> list[tuple[str, str]]:
    """Return the path and the name of each privilege without which these uses would fail."""
    missing = []
    for need in needs_of(uses):
        if need.lack is not Lack.FAILS:
            continue
        for needed_on in _expand_paths(need, names):
            lacking_on = _path_lacking_privilege(rights, need, needed_on)
            if lacking_on is not None:
                missing.append((lacking_on, need.privilege))
    return missing


def refuse_missing(missing: Iterable[tuple[str, str]], why: str) -> None:
    """Raise :class:`PermissionDenied` if a privilege is missing; see :func:`require_privileges`."""
    missing = list(dict.fromkeys(missing))
    if missing:
        path, privilege = missing[0]
        others = [f"{name} on {where}" for where, name in missing[1:]]
        also = f" Also missing: {format_short_list(others)}." if others else ""
        raise PermissionDenied(
            f"Permission is missing: {privilege} on {path} is needed {why}.{also} {HOW_TO_GRANT}.",
            path=path,
            privileges=[privilege],
            missing=[{"path": where, "privilege": name} for where, name in missing],
        )


def describe_hidden_parts(rights: Rights, *uses: str) -> list[str]:
    """Return a sentence for each part that is missing from a result because of a missing privilege."""
    found = [
        (need, _path_lacking_privilege(rights, need, need.path)) for need in needs_of(uses) if need.lack is Lack.UNKNOWN
    ]
    return [
        f"{need.path}: the result may be incomplete, because {need.privilege} on {path} is missing."
        for need, path in found
        if path is not None
    ]


def _path_lacking_privilege(rights: Rights, need: Need, path: str) -> str | None:
    """Return the path on which a needed privilege is missing, or None.

    Requirements for all guests or storages have a single path.
    """
    enough = (need.privilege, *ALSO.get(need.privilege, ()))
    if need.reads or path == GUESTS:
        return rights.lacking(path, *enough)
    return None if rights.may(path, *enough) else path


def _expand_paths(need: Need, names: Mapping[str, Iterable[Any]]) -> Iterator[str]:
    """Yield the path of a need once for each value of the name in its braces."""
    head, brace, tail = need.path.partition("{")
    if not brace:
        yield need.path
        return
    for name in names.get(tail.rstrip("}"), ()):
        yield f"{head}{name}"


def explain_not_found(session: Session, error: MobilityError) -> MobilityError:
    """Return a permission error instead of a not-found error if the user could not see the object.

    It costs one request.
    """
    path, privileges = error.details.get("path"), error.details.get("privileges")
    if not isinstance(error, NotFound) or not path or not privileges:
        return error
    if read_rights_on(session, path).may(path, *privileges):
        return error
    return PermissionDenied(
        f"Permission is missing: {' or '.join(privileges)} on {path} is needed to see whether it exists."
        f" {HOW_TO_GRANT}.",
        **error.details,
    )
