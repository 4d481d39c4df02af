# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The base of all errors, and the one for wrong input. ``api/errors.py`` has those of the API."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Any


@dataclass(frozen=True, slots=True)
class Setback:
    """What a failed move has done to its guest. The names are those in ``failure`` of a module's result.

    :ivar retry: whether another attempt or target may help.
    :ivar proof: the health check that the guest has failed.
    :ivar stalled: whether the target has stopped to take the copy of a volume.
    :ivar halted: the VMs that wait because the move has filled their pool.
    """

    node: str | None = None
    target: str | None = None
    status: str | None = None
    lock: str | None = None
    task: str | None = None
    retry: bool = True
    converged: bool = True
    cancelled: bool = False
    died: bool = False
    killed: bool = False
    no_start: bool = False
    stalled: bool = False
    left_off: bool = False
    proof: str = ""
    halted: Sequence[object] = ()
    leftovers: Sequence[Any] = ()
    findings: Sequence[dict[str, Any]] = ()
    log_tail: Sequence[str] = ()


class MobilityError(Exception):
    """The base of all errors: ``message`` is for people, ``kind`` and ``details`` for playbooks.

    :ivar is_refusal: whether the error only refuses a request, so that no work has failed or continues. If nothing was
        written either, the result says so.
    """

    kind = "invalid"
    is_refusal = True

    def __init__(self, message: str, **details: Any) -> None:
        super().__init__(message)
        self.message = message
        self.details = details

    @property
    def setback(self) -> Setback:
        """The details on which decisions rest."""
        return Setback(**{item.name: self.details[item.name] for item in fields(Setback) if item.name in self.details})

    def failure(self) -> dict[str, Any]:
        """Return the value ``failure`` of a module's result."""
        return {"kind": self.kind, **self.details}


class Bug(MobilityError):
    """A mistake in the collection."""

    kind = "internal"
    is_refusal = False


class MissingPackage(MobilityError):
    """A Python package is not installed. It is no :class:`Invalid`, which callers take for a damaged file."""


class Invalid(MobilityError):
    """The input is wrong, whatever the cluster looks like."""
