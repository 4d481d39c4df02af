# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The page of privileges and the role ``api_access`` say what the table says."""

from __future__ import annotations

import yaml

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import FEATURES
from tools.area import CHECKOUT
from tools.privileges import PAGE, page


def test_the_page_is_the_one_of_the_table() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), "run: python -m tools.privileges"


def test_the_role_takes_each_feature() -> None:
    file = CHECKOUT / "roles" / "api_access" / "meta" / "argument_specs.yml"
    options = yaml.safe_load(file.read_text(encoding="utf-8"))["argument_specs"]["main"]["options"]
    assert options["api_access_features"]["choices"] == list(FEATURES)
