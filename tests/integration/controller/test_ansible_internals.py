# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A release of ansible-core that has renamed something private stops the first task, and not one that has finished."""

import pytest

from tests.helpers.harness import play, running_lab

RENAMED = {
    "ValidationResult has no _no_log_values": """
from ansible.module_utils.common.arg_spec import ModuleArgumentSpecValidator, ValidationResult as Result
Result._no_log_values = property(lambda self: self.renamed, lambda self, value: None)
""",
    "ActionBase has no _remote_expand_user": """
from ansible.plugins.action import ActionBase
del ActionBase._remote_expand_user
""",
    "Task has no _ds": """
from ansible.playbook.task import Task
Task._ds = property(lambda self: self.renamed, lambda self, value: None)
""",
}


@pytest.mark.parametrize("lack", RENAMED)
def test_nothing_moves(lack, tmp_path):
    (tmp_path / "sitecustomize.py").write_text(RENAMED[lack])
    with running_lab({"nodes": ["pve1", "pve2"], "guests": {100: {"node": "pve1"}}}) as lab:
        variables = {"guest": "100", "target": "pve2"}
        outcome = play("pve.mobility.migrate", lab, variables=variables, environment={"PYTHONPATH": str(tmp_path)})
        assert f"{lack}. Update the collection" in outcome, outcome.text
        assert [guest["vmid"] for guest in lab.api("/nodes/pve1/qemu")] == [100]
