# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The errors of the collection. Each class has a ``kind`` for conditions in playbooks.

Messages are one sentence: what, where, how to fix. Texts of Proxmox VE are told apart in :func:`error_from_answer`,
nowhere else (docs/proxmox-ve.md §10, §15).
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any

from ..common import errors
from ..model.cluster.unknown import REPORTED, Cause

Invalid = errors.Invalid
MobilityError = errors.MobilityError


class Unsupported(MobilityError):
    """This release, or this kind of guest, does not support what was asked for."""

    kind = "unsupported"


class Conflict(MobilityError):
    """Another user or run is doing something that prevents the operation."""

    kind = "conflict"


class Blocked(MobilityError):
    """Findings of the checks forbid the operation. The details have them as ``findings``."""

    kind = "blocked"


class TimedOut(MobilityError):
    """The operation did not finish in time. Work in progress continues."""

    kind = "timeout"
    is_refusal = False


class Lost(MobilityError):
    """The outcome of a request is unknown, or work could not be followed any longer."""

    kind = "node_unreachable"
    is_refusal = False


class TaskFailed(MobilityError):
    """A task ended badly; ``task`` and ``log_tail`` in the details."""

    kind = "task_failed"
    is_refusal = False


class ApiError(MobilityError):
    """The API refused a request.

    :ivar status: HTTP status (also 595 to 599).
    :ivar reason: the server's own words for the error.
    :ivar parameters: errors by parameter.
    :ivar cause: what such an error means for the thing that was to be read.
    """

    cause = Cause.ERROR

    def __init__(
        self, message: str, status: int = 0, reason: str = "", parameters: dict[str, str] | None = None, **details: Any
    ) -> None:
        super().__init__(message, **details)
        self.status = status
        self.reason = reason
        self.parameters = parameters or {}


class TransientError(ApiError):
    """There was no answer just now. A later request may succeed, so long work continues."""


class NotFound(ApiError):
    kind = "not_found"


class PermissionDenied(ApiError):
    kind = "permission"
    cause = Cause.DENIED


class Locked(ApiError):
    """The guest, or a file, is locked by something else."""

    kind = "locked"


class NoQuorum(TransientError):
    kind = "no_quorum"
    cause = Cause.OTHER


class NodeUnreachable(TransientError):
    """No answer from an API host, or from the node that it passed the request on to."""

    kind = "node_unreachable"
    cause = Cause.SILENT


class StorageTooSlow(NodeUnreachable):
    """The API host has given up on a node that waits for a storage."""

    cause = Cause.SLOW_STORAGE


class Modified(ApiError):
    """The file has changed since it was read, or the object to create already exists."""

    kind = "conflict"


class NotActivated(ApiError):
    """A new storage does not work on the node that took the request. ``kept`` in the details: it is defined anyway."""

    kind = "not_found"


class NotImplementedByRelease(ApiError):
    """This release does not have the method (HTTP 501), or has replaced it, as HA groups with rules."""

    kind = "unsupported"


class MaybeSent(ApiError):
    """A write got no answer, so it may or may not have been carried out."""

    kind = "node_unreachable"
    is_refusal = False


HOW_TO_GRANT = (
    "Give a role with that privilege to the user, and also to the token if it has privilege separation."
    " An administrator can do that with the playbook pve.mobility.api_access"
)
_PERMISSION = re.compile(r"Permission check failed \(([^,]+), ([^)]+)\)")
_LOCK = re.compile(r"(?:VM|CT) is locked \((\S+)\)")
_NO_QUORUM = ("no quorum", "cluster not ready")
_TOKEN_POLICY = {
    "requires an expiration date": "set expire, for example to 30d",
    "privilege separation": "set privsep to true",
    "extend": "remove the token with state=absent, and create it again",
}
"""How to satisfy the cluster option ``token-policy``."""
_NOT_FOUND = ("does not exist", "no such")


@dataclass(frozen=True, slots=True, kw_only=True)
class _ErrorAnswer:
    """An HTTP answer of 400 and above, with its request."""

    status: int
    reason: str
    parameters: dict[str, str]
    method: str
    path: str
    host: str

    @property
    def where(self) -> str:
        return f"{self.method} {self.path} on {self.host}"

    @property
    def facts(self) -> dict[str, Any]:
        """The arguments that each :class:`ApiError` takes."""
        return {"status": self.status, "reason": self.reason, "parameters": self.parameters}


def error_from_answer(
    status: int, reason: str, parameters: dict[str, str] | None, method: str, path: str, host: str
) -> ApiError:
    """Return the error for an HTTP answer of 400 and above.

    :param reason: reason phrase, or ``message`` of the body.
    :param host: the API host that answered.
    """
    reason = " ".join(reason.split())
    answer = _ErrorAnswer(
        status=status, reason=reason, parameters=parameters or {}, method=method, path=path, host=host
    )

    if status in (401, 403):
        return _permission_error(answer)
    if status in (502, 504) or 595 <= status <= 599:
        return _unreachable_error(answer)
    if status == 501 or "ha groups have been migrated" in reason:
        return NotImplementedByRelease(f"This release of Proxmox VE does not support {method} {path}.", **answer.facts)

    if error := _error_of_busy_cluster(answer):
        return error
    if error := _error_of_bad_request(answer):
        return error

    # Reading changes nothing, so a failure that says nothing known is one of the node: it restarts, or is overloaded.
    kind = TransientError if method == "GET" and status >= 500 else ApiError
    said = reason or f"HTTP {status}"
    return kind(f"{REPORTED}: {said} ({answer.where}).", **answer.facts)


def _permission_error(answer: _ErrorAnswer) -> PermissionDenied:
    """Return the error for refused credentials, a missing privilege, or another request that is not allowed."""
    reason = answer.reason or "no reason given"
    if answer.status == 401:
        return PermissionDenied(
            f"{answer.host} refused the credentials ({reason}): check api_user, api_token_id and"
            " api_token_secret (or api_password), and that the token has not expired.",
            **answer.facts,
        )
    if match := _PERMISSION.search(answer.reason):
        privileges = match[2].replace("|", " or ")
        return PermissionDenied(
            f"Permission is missing: {privileges} on {match[1]} ({answer.where}). {HOW_TO_GRANT}.",
            path=match[1],
            privileges=match[2].split("|"),
            **answer.facts,
        )
    return PermissionDenied(f"{answer.host} does not allow {answer.method} {answer.path}: {reason}.", **answer.facts)


def _unreachable_error(answer: _ErrorAnswer) -> NodeUnreachable:
    """Return the error for a request that a reverse proxy or the API host has passed on in vain."""
    said = answer.reason or answer.status
    if answer.status == 502:
        return NodeUnreachable(
            f"The reverse proxy at {answer.host} gets no answer from Proxmox VE ({said}, {answer.method}"
            f" {answer.path}): check its upstream address, and that pveproxy runs there.",
            node=None,
            **answer.facts,
        )

    node = _node_in_path(answer.path)
    which = f"node {node}" if node else "the node"
    problem = f"{answer.host} could not reach {which} ({said}, {answer.where})"
    # A list of storages takes ten seconds for each file server that is off, and the API host gives up after 30.
    if answer.status == 596 and "timed out" in answer.reason and "/storage" in answer.path:
        fix = "check that all storages respond (pvesm status), and disable those that do not"
        return StorageTooSlow(f"{problem}: {fix}.", node=node, **answer.facts)
    fix = "check that the node is up and that pveproxy and pvedaemon are running there"
    return NodeUnreachable(f"{problem}: {fix}.", node=node, **answer.facts)


def _error_of_busy_cluster(answer: _ErrorAnswer) -> ApiError | None:
    """Return the error for a lock, a lost quorum or a change by another user; None if the reason names none."""
    reason, where, facts = answer.reason, answer.where, answer.facts
    if match := _LOCK.search(reason):
        caution = " Never unlock a guest that has migrated to another cluster." if match[1] == "migrate" else ""
        return Locked(
            f"{reason} ({where}): wait until the task that holds the lock has finished, or remove a stale lock with"
            f" qm unlock / pct unlock on the guest's node.{caution}",
            lock=match[1],
            **facts,
        )
    if any(text in reason.lower() for text in _NO_QUORUM):
        return NoQuorum(
            f"The cluster has no quorum as seen from {answer.host} ({reason}): bring back a majority of the nodes.",
            **facts,
        )
    if answer.method != "GET" and ("got timeout" in reason or "got lock request timeout" in reason):
        return Locked(f"Another task holds the lock ({reason}; {where}). Try again when it has finished.", **facts)
    if "by other user" in reason or "already defined" in reason:
        return Modified(
            f"Another user changed the configuration at the same time ({reason}; {where}). Run this again.", **facts
        )
    return None


def _error_of_bad_request(answer: _ErrorAnswer) -> ApiError | None:
    """Return the error for a storage, token, parameter or name that is refused; None if the answer names none."""
    reason, where, facts = answer.reason, answer.where, answer.facts
    if "could not activate storage" in reason or "its activation failed" in reason:
        return NotActivated(f"{reason} ({where}).", kept="its activation failed" in reason, **facts)
    if "datacenter token policy" in reason:
        fix = next((fix for words, fix in _TOKEN_POLICY.items() if words in reason), "set expire to an earlier date")
        return ApiError(f"The token policy of the cluster refuses the token ({reason}): {fix}.", **facts)
    if answer.parameters:
        refused = sorted(answer.parameters.items())
        listed = "; ".join(f"{name}: {' '.join(str(text).split())}" for name, text in refused)
        return ApiError(f"Proxmox VE refused the request ({listed}; {where}).", **facts)
    if "hostname lookup" in reason.lower():
        return NotFound(f"The cluster has no node {_node_in_path(answer.path)} ({where}). Check the name.", **facts)
    if any(text in reason.lower() for text in _NOT_FOUND):
        return NotFound(f"{reason} ({where}).", **facts)
    return None


def _node_in_path(path: str) -> str | None:
    match = re.match(r"/nodes/([^/]+)", path)
    return match[1] if match else None
