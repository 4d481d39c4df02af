# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Errors that the work can do without. Each of them leaves a line in the trace, with the place that has ignored it."""

from __future__ import annotations

import logging
from contextlib import suppress
from types import TracebackType

log = logging.getLogger(__name__)


def log_ignored(error: BaseException, *, stacklevel: int = 2) -> None:
    """Log an error that the caller has caught and ignores, under the caller's file and line."""
    log.debug("went on after %s: %s", type(error).__name__, error, stacklevel=stacklevel)


class ignoring(suppress):
    """Suppress these errors in a ``with`` block, as ``contextlib.suppress`` does, and record each of them."""

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> bool:
        if error is None or not super().__exit__(kind, error, traceback):
            return False
        # The record names the code with the ``with ignoring`` block.
        log_ignored(error, stacklevel=3)
        return True
