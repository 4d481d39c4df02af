# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every kind of finding has a situation in which it is found and one in which it is not."""

from __future__ import annotations

import importlib
import pkgutil

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import move_kinds

from ..wording import assert_wording
from . import __path__ as here
from .fixtures import Fixture, ids, judged, spelled_out

MODULES = [
    importlib.import_module(f"{__package__}.{found.name}")
    for found in pkgutil.iter_modules(here)
    if found.name.startswith("test_") and found.name != "test_fixtures"
]
FIXTURES: list[Fixture] = [fixture for module in MODULES for fixture in getattr(module, "FIXTURES", ())]


def test_every_kind_has_a_fixture() -> None:
    """No migration inside a cluster removes a replica."""
    assert set(move_kinds()) - {fixture.kind for fixture in FIXTURES} == {"last-replica-lost", "replica-only-copy"}


@pytest.mark.parametrize("fixture", FIXTURES, ids=str)
def test_found_and_mended(fixture: Fixture) -> None:
    found = judged(fixture.fails())
    assert fixture.kind in {finding.id for finding in found}
    assert all(finding.remedy for finding in found)
    distinct = (finding for index, finding in enumerate(found) if finding not in found[:index])
    assert_wording(spelled_out(finding for finding in distinct if finding.id == fixture.kind))
    assert fixture.kind not in ids(fixture.passes())
