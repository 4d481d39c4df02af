# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The base of all errors, and the one for wrong input. ``api/errors.py`` has those of the API."""

from __future__ import annotations

from typing import Any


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

    def failure(self) -> dict[str, Any]:
        """Return the value ``failure`` of a module's result."""
        return {"kind": self.kind, **self.details}


class Bug(MobilityError):
    """A mistake in the collection."""

    kind = "internal"
    is_refusal = False


class Invalid(MobilityError):
    """The input is wrong, whatever the cluster looks like."""
