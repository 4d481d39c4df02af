# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Breaks off a run that does not end, so that it is wrong and does not hang the witness."""

from contextlib import contextmanager
from unittest import mock

from tests.integration.witness.judge import Harm

LIMIT_S = 2 * 24 * 3600
ENDLESS = Harm("endless", None, "it has not ended after two days")


class Endless(BaseException):
    """The run has outlasted the limit. Nothing of the collection may catch this."""


@contextmanager
def time_limit(lab):
    """Raise ``Endless`` at each wait and each request, once the lab's time has passed the limit."""
    deadline = lab.now + LIMIT_S

    def limited(function):
        def call(*given, **named):
            if lab.now > deadline:
                raise Endless
            return function(*given, **named)

        return call

    # The gateway gets each request, whoever has replaced ``lab.request``.
    with (
        mock.patch.object(lab, "advance", limited(lab.advance)),
        mock.patch.object(lab.gateway, "serve", limited(lab.gateway.serve)),
    ):
        yield
