# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A drain takes about as long as it is foretold, in virtual time."""

from __future__ import annotations

import pytest

from tests.bench.foretold import KINDS, cluster, drains

pytestmark = pytest.mark.plain_cluster


@pytest.mark.many_cases
@pytest.mark.parametrize("kind", KINDS)
def test_a_drain_takes_as_long_as_foretold(kind: str) -> None:
    """The first one rests on the speed of the link, the others on what the first has shown."""
    for foretold, measured in drains(cluster(KINDS[kind], "10Gbit")):
        assert foretold == pytest.approx(measured, rel=0.25)
