# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Several commands in one script, run by this machine's own ``sh``."""

import subprocess

from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output, ScriptHost
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.streams import LIST_STREAMS
from tests.helpers.prerequisites import require


def send(script):
    done = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=False)
    return Output(done.returncode, done.stdout)


def test_a_command_that_lists_the_script_itself_has_one_output():
    require("procps")
    first, listing, last = ScriptHost("pve1", send).run(["echo", "one"], LIST_STREAMS, ["sh", "-c", "exit 3"])
    assert "pve-mobility-" in listing.text
    assert (first, listing.rc, last) == (Output(0, "one\n"), 0, Output(3, ""))
