# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands of modules that run on a host."""

import json

import pytest
from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.testing import patch_module_args

from ansible_collections.pve.mobility.plugins.module_utils.host_module import run_on_host


@pytest.mark.parametrize("exists", [False, True])
def test_a_program_that_does_not_read_its_input_fails_with_its_own_message(exists, tmp_path, capsys):
    file, more_than_a_pipe_holds = tmp_path / "100.conf", "x" * 2**20
    if exists:
        file.touch()

    def work(command):
        return {"answer": command(["dd", f"of={file}", "conv=excl", "status=none"], more_than_a_pipe_holds)}

    with patch_module_args({}), pytest.raises(SystemExit):
        run_on_host(AnsibleModule({}), work)
    code, _output, errors = json.loads(capsys.readouterr().out)["answer"]
    assert (code, "File exists" in errors) == (int(exists), exists)
    assert file.stat().st_size == (0 if exists else len(more_than_a_pipe_holds))
