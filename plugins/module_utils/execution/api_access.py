# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An account with the least rights for what it is used for. The secret of its token is only written to a file."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from ..api.errors import Conflict, Invalid, MaybeSent, MobilityError
from ..api.read import cluster_time
from ..api.session import Session
from ..common.quantity import and_more, format_short_list, join_with_and
from ..model.cluster.access import Access, Token, parse_access
from ..model.cluster.privileges import FEATURES, REPLICATE
from ..model.software.release import USERS, Version, format_version
from ..planning.access import (
    AccessScope,
    AccessStep,
    Account,
    access_after,
    foreign_grants,
    format_account,
    held_features,
    least_grants,
    main_features,
    no_longer_named,
    plan_access,
    prefix_in_use,
)
from .changes import file_diff
from .datacenter.newest_node import UNPROVEN, newest_host, refuse_if_keys_would_be_lost
from .grant_command import grant_command
from .rights import read_rights, require_privileges

_USER = re.compile(r"[^\s:/!]+@[A-Za-z][A-Za-z0-9.\-_]+")
_TOKEN = re.compile(r"[A-Za-z][A-Za-z0-9.\-_]+")
_NAME = re.compile(r"[A-Za-z0-9.\-_]+")
DEFAULT_PREFIX = "mobility"
EARLIEST = 10**9
"""The smallest value of ``expire`` that is a Unix time. Smaller ones are lifetimes in seconds."""


@dataclass(frozen=True, slots=True)
class AccessRequest:
    """The options of ``api_access``.

    :ivar secret_file: the file for the secret of a new token; None if none was given.
    """

    wanted: Account
    features: tuple[str, ...]
    secret_file: Path | None
    scope: AccessScope = field(default_factory=AccessScope)


def from_options(options: Mapping[str, Any]) -> AccessRequest:
    """Validate the options of ``api_access``, and return them as a request.

    :raises Invalid: an option has a value that cannot be right.
    """
    user, token, prefix = (str(options.get(name) or "").strip() for name in ("user", "token", "role"))
    if not _USER.fullmatch(user):
        raise Invalid(f"user '{user}' is not valid. Write it with its realm, such as mobility@pve.")
    if not _TOKEN.fullmatch(token):
        raise Invalid(f"token '{token}' is not valid. It must begin with a letter and have at least two characters.")
    if not _NAME.fullmatch(prefix) or prefix.upper().startswith("PVE"):
        raise Invalid(
            f"role '{prefix}' is not a valid prefix for roles. Use letters and digits, and do not begin with PVE."
        )
    features = tuple(dict.fromkeys(options.get("features") or ()))
    absent = options.get("state") == "absent"
    if not features and not absent:
        raise Invalid(f"features is empty. Choose at least one of {', '.join(FEATURES)}.")
    privsep = options.get("privsep") is not False
    if user == "root@pam" and not privsep:
        raise Invalid("A token of root@pam without privilege separation has all privileges. Do not disable privsep.")
    expire = int(options.get("expire") or 0)
    if expire < 0:
        raise Invalid("expire must be a Unix time or a lifetime, such as 90d.")
    secret_file = options.get("secret_file")
    scope = AccessScope(*(tuple(dict.fromkeys(options.get(name) or ())) for name in ("pools", "guests", "storages")))
    wanted = Account(
        user,
        token=token,
        grants=least_grants(features, scope, prefix),
        prefix=prefix,
        privsep=privsep,
        expire=expire,
        comment=str(options.get("comment") or "").strip(),
        exclusive=bool(options.get("exclusive")),
        revoke=options.get("revoke") is not False,
        renew=bool(options.get("renew")),
        absent=absent,
    )
    return AccessRequest(wanted, features, Path(secret_file) if secret_file else None, scope=scope)


def run(session: Session, request: AccessRequest, check: bool = False) -> dict[str, Any]:
    """Create, update or remove the API account, and return the module's result.

    The result never holds the secret.

    Requests: 1 for each API host, 5, and 1 for each node; then 1 for each step.

    :raises MobilityError: the account cannot be changed as wanted, or must not be.
    """
    wanted = request.wanted
    host = newest_host(session)
    session = host.session
    require_privileges(
        read_rights(session), ["api_access"], "to grant privileges", realm=[wanted.user.rpartition("@")[2]]
    )
    # A leaked token must be removed at once, whatever an offline node may have written.
    versions = refuse_if_keys_would_be_lost(host, USERS, {UNPROVEN} if wanted.absent else None)
    seen = _read_access(session, wanted)
    now = cluster_time(session, None) or 0
    wanted = replace(wanted, expire=_token_expiry(wanted, seen.token, now))
    if not wanted.revoke and not wanted.absent:
        wanted = _with_earlier_features(wanted, request, seen)
    wanted, postponed = _without_newer_privileges(wanted, host.version, versions)
    others = foreign_grants(wanted, seen)
    if others and not wanted.exclusive and not wanted.absent:
        first = others[0]
        raise Conflict(
            f"{first.who} already has other privileges: {first.role} on {first.path}{and_more(len(others) - 1)}."
            " An entry on a path replaces the entries above it. Use a separate account, or set exclusive to remove the"
            " other entries.",
            foreign=[{"path": item.path, "who": item.who, "role": item.role} for item in others],
        )
    lost = no_longer_named(wanted, seen)
    if lost and not wanted.revoke:
        raise Conflict(
            f"{wanted.token_id} would lose its rights on {format_short_list(lost)}, which this run does not name. Name"
            " all guests, pools and storages of the account, or add revoke=true."
        )
    steps = plan_access(wanted, seen)
    created = any(step.secret for step in steps)
    file = usable_secret_file(request) if created else None
    if not check:
        _carry_out(session, steps, wanted.token_id, file)
    given = () if wanted.absent else wanted.grants
    before = held_features(wanted, seen)
    afterwards = held_features(wanted, access_after(wanted, seen))
    only_named = replace(wanted, grants=least_grants(request.features, request.scope, wanted.prefix))
    asked = held_features(wanted, access_after(only_named, seen))
    kept = main_features({name: before[name] for name in before if name in afterwards and name not in asked})
    removed: list[str] = []
    warnings: list[str] = []
    if not wanted.absent:
        removed = main_features({name: before[name] for name in before if name not in afterwards})
        warnings += _account_warnings(replace(request, wanted=wanted), seen, steps, now)
    if postponed and not wanted.absent:
        warnings.append(
            f"Proxmox VE 8 does not have {join_with_and(postponed)}, so {wanted.token_id} gets only the other"
            " privileges. Once all nodes have Proxmox VE 9, run:"
            f" {grant_command(request.features, wanted.user, wanted.token, request.scope)}"
        )
    if removed:
        loses = "would lose" if check else "has lost"
        warnings.append(
            f"{wanted.token_id} {loses} the privileges for {join_with_and(removed)}, which features does not name. To"
            " keep earlier features, name them too, or set revoke to false."
        )
    releases = {format_version(version[:2]) for version in (host.version, *versions.values())}
    return {
        "changed": bool(steps),
        "user": wanted.user,
        "token": {"id": wanted.token_id, "created": created, "secret_file": str(file) if file else None},
        "features": list(request.features),
        "releases": sorted(releases),
        "roles": {grant.role: sorted(grant.privileges) for grant in given},
        "acl": [
            {"path": grant.path, "role": grant.role, "propagate": grant.propagate, "to": list(wanted.holders)}
            for grant in given
        ],
        "steps": [step.text for step in steps],
        "kept": kept,
        "removed": removed,
        "warnings": warnings,
        "diff": file_diff(USERS.name, format_account(wanted, seen), format_account(wanted, access_after(wanted, seen))),
    }


def _with_earlier_features(wanted: Account, request: AccessRequest, seen: Access) -> Account:
    """Return the account with the features that it has already, in the roles that it has them in."""
    if wanted.prefix == DEFAULT_PREFIX and not wanted.exclusive:
        # The command that a refusal prints cannot know the prefix: a token may not read its own roles.
        wanted = replace(wanted, prefix=prefix_in_use(wanted, seen))
    if seen.token is not None and not wanted.comment:
        wanted = replace(wanted, comment=seen.token.comment)
    kept = {need for needs in held_features(wanted, seen).values() for need in needs}
    return replace(wanted, grants=least_grants(request.features, request.scope, wanted.prefix, kept))


def _token_expiry(wanted: Account, token: Token | None, now: int) -> int:
    """Return the Unix time at which the token is to expire, 0 for never.

    An existing token keeps its date, which the token policy may have set, unless it is too late for the lifetime.
    """
    if wanted.expire >= EARLIEST:
        return wanted.expire
    # The clocks of nodes may differ by a minute.
    too_late = token is not None and 0 < now < token.expire - wanted.expire - 60
    if wanted.expire and (token is None or wanted.renew or not token.expire or too_late):
        return now + wanted.expire
    return token.expire if token is not None else 0


def _without_newer_privileges(
    wanted: Account, host: Version, nodes: Mapping[str, Version]
) -> tuple[Account, list[str]]:
    """Return the account without the privileges that have to wait for Proxmox VE 9, and their names."""
    names = {name for grant in wanted.grants for name in grant.privileges}
    newer = {name for name in names if name.startswith("VM.GuestAgent.") and host < (9, 0)}
    if min([host, *nodes.values()]) < (9, 0):
        newer |= names & {REPLICATE.privilege}
    grants = [replace(grant, privileges=grant.privileges - newer) for grant in wanted.grants]
    return replace(wanted, grants=tuple(grant for grant in grants if grant.privileges)), sorted(newer)


def _read_access(session: Session, wanted: Account) -> Access:
    """Read the roles, the ACL entries, and the user and token of the account."""
    users = session.get("/access/users", {"full": True}) or ()
    user = next((row for row in users if row.get("userid") == wanted.user), None)
    return parse_access(session.get("/access/roles") or (), session.get("/access/acl") or (), user, wanted.token)


def usable_secret_file(request: AccessRequest) -> Path:
    """Return the file for the secret of a new token, after checking that it can be written.

    :raises Invalid: ``secret_file`` is not set or cannot be written, so the secret would be lost.
    """
    file = request.secret_file
    if file is None:
        raise Invalid(
            f"The token {request.wanted.token_id} does not exist yet, and its secret is only shown once. Set"
            " secret_file to the file to save it in."
        )
    why = None
    try:
        if file.exists() and not file.is_file():
            why = "it is a directory, not a file" if file.is_dir() else "it is not a regular file"
        elif not os.access(file.parent, os.W_OK) or not file.parent.is_dir():
            why = f"{file.parent} must be a directory that this user can write to"
    except OSError as problem:
        why = problem.strerror
    if why is not None:
        raise Invalid(f"secret_file {file} cannot be written: {why}.")
    return file


def _carry_out(session: Session, steps: Sequence[AccessStep], token: str, file: Path | None) -> None:
    """Send the steps to the API, and save the secret of a new token in the file.

    The file is created before the first step: the secret is shown only once, when the old one is already gone.
    """
    draft = _create_draft_file(file) if file is not None else None
    done = 0
    try:
        for step in steps:
            if file is not None and draft is not None and step.secret:
                _save_secret(_new_secret(session, step, token), draft, file)
            else:
                getattr(session, step.method.lower())(step.path, dict(step.params))
            done += 1
    except MobilityError as error:
        error.message = f"{error.message.rstrip('.')} ({done} of {len(steps)} steps were completed; run this again)."
        error.args = (error.message,)
        error.details |= {"done": [step.text for step in steps[:done]], "changed": done > 0}
        raise
    finally:
        if draft is not None and draft.exists() and not draft.read_bytes().strip():
            draft.unlink()


def _create_draft_file(file: Path) -> Path:
    """Create a file beside the wanted one that only its owner can read, with room for a secret.

    :raises Invalid: the file cannot be created.
    """
    draft = file.with_name(f".{file.name}.{os.getpid()}")
    try:
        handle = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with os.fdopen(handle, "w", encoding="utf-8") as writer:
            writer.write(" " * 64)
    except OSError as problem:
        raise Invalid(f"secret_file {file} cannot be written ({problem.strerror}).") from None
    return draft


def _new_secret(session: Session, step: AccessStep, token: str) -> str:
    """Send the step that creates the token, and return its secret."""
    try:
        return str(session.post(step.path, dict(step.params))["value"])
    except MaybeSent as lost:
        raise MaybeSent(
            f"It is unknown whether {token} has a new secret, which would be lost ({lost.reason or 'no answer'}):"
            " run this again with renew",
            reason=lost.reason,
        ) from None


def _save_secret(secret: str, draft: Path, file: Path) -> None:
    """Write the secret into the draft, and rename that to the wanted file."""
    with draft.open("r+", encoding="utf-8") as writer:
        writer.write(f"{secret}\n")
        writer.truncate()
    try:
        draft.replace(file)
    except OSError as problem:
        raise Invalid(f"secret_file {file} cannot be replaced ({problem.strerror}): the secret is in {draft}") from None


def _account_warnings(request: AccessRequest, seen: Access, steps: Sequence[AccessStep], now: int) -> Iterator[str]:
    wanted = request.wanted
    if 0 < wanted.expire <= now:
        yield f"The token {wanted.token_id} has expired. Set expire to a lifetime, such as 90d, and renew."
    if seen.user and not seen.enabled:
        yield f"{wanted.user} is disabled, so its tokens do not work. Enable it if this is not intended."
    if seen.groups:
        yield (
            f"{wanted.user} is in {', '.join(seen.groups)}: on paths without an entry of its own, it also has the"
            " privileges of these groups."
        )
    if seen.token is not None and not wanted.renew and request.secret_file and not request.secret_file.exists():
        yield (
            f"The token {wanted.token_id} exists, but {request.secret_file} does not. The secret cannot be read again."
            " Set renew to replace it."
        )
    changed = {step.path.rpartition("/")[2] for step in steps if step.method == "PUT" and "/roles/" in step.path}
    own = {wanted.user, wanted.token_id}
    others = sorted({item.who for item in seen.entries if item.role in changed and item.who not in own})
    if others:
        yield f"The roles are also assigned to {', '.join(others)}, whose privileges change too."
