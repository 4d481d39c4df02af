# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The table has no wrong row. CI plays a sample, the undisturbed runs, and each row that has ever found a fault."""

from fnmatch import fnmatchcase

import pytest

from tests.integration.witness.found import CASES, FOUND
from tests.integration.witness.scenes import SCENES
from tests.integration.witness.trial import Trial, names_of
from tools.sample import sample

pytestmark = pytest.mark.own_lab


@pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")
@pytest.mark.parametrize("scene", SCENES, ids=lambda scene: scene.name)
def test_no_row_is_wrong(scene):
    names = names_of(scene)
    patterns = [pattern for pattern in (*FOUND, *CASES) if pattern.startswith(f"{scene.name}/")]
    found = {pattern: [name for name in names if fnmatchcase(name, pattern)] for pattern in patterns}
    assert [pattern for pattern in patterns if not found[pattern]] == [], "name the moment that has replaced these"
    always = {f"{scene.name}/undisturbed/none/nobody", *(name for rows in found.values() for name in rows)}
    chosen = set(sample(names, 3, always=always))
    results = Trial(scene, chosen.__contains__).play()
    assert results.keys() == chosen
    assert {name: reasons for name, reasons in results.items() if reasons} == {}


def test_each_row_that_has_found_a_fault_is_of_a_scene():
    assert {pattern.partition("/")[0] for pattern in (*FOUND, *CASES)} <= {scene.name for scene in SCENES}
