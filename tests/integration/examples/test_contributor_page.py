# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The path of one ``migrate`` on the contributor page is the one that the code takes."""

from __future__ import annotations

import re
import sys
from types import FrameType
from typing import Any
from unittest import mock

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils import surface
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from ansible_collections.pve.mobility.plugins.modules import migrate
from tests.helpers.client import Lab
from tests.helpers.clusters import cluster
from tests.helpers.inprocess import LabSession
from tools.area import CHECKOUT, TREE

ACTION = 2
"""Steps inside Ansible, before the module's own work begins."""


def test_the_path_of_one_migrate_is_the_one_on_the_page() -> None:
    page = (CHECKOUT / "CONTRIBUTING.md").read_text(encoding="utf-8")
    section = page.partition("## The path of one `migrate`")[2].partition("\n## ")[0]
    steps = re.findall(r"^\d+\. \[`[^`]+`\]\((plugins/[\w/]+\.py)\)", section, re.MULTILINE)
    assert ACTION < len(steps) <= 10
    entered: list[str] = []

    def note(frame: FrameType, event: str, _value: Any) -> None:
        name = frame.f_code.co_filename.removeprefix(f"{TREE}/")
        if event == "call" and name.startswith("plugins/") and entered[-1:] != [name]:
            entered.append(name)

    lab = Lab.from_dict(cluster())
    session = LabSession(lab)
    given = {"guest": "102", "target": "pve2", "api_host": "lab", "api_user": "root@pam", "api_password": "secret"}
    options = ArgumentSpecValidator(migrate.SPEC).validate(given).validated_parameters
    with mock.patch.object(surface, "Session", lambda _connection: session):
        sys.setprofile(note)
        try:
            result = surface.run_module_work(migrate.SPEC, migrate.work, options, check=False, report=SILENT)
        finally:
            sys.setprofile(None)
    assert result.get("node") == "pve2", result
    # Each step comes after the one before it.
    path = iter(entered)
    assert [step for step in steps[ACTION:] if step not in path] == []
