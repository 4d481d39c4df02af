# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node of a lab in the same process, as the host of a task."""

from __future__ import annotations

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Host, Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.restart import COMMAND
from pve_lab.control import execute


class LabHost(Host):
    def __init__(self, cluster, name):
        super().__init__(name)
        self.cluster = cluster

    def run(self, *commands):
        node = self.cluster.nodes[self.name]
        if not node.up:
            raise NodeUnreachable(f"{self.name} cannot be reached by SSH (No route to host).")
        answers = [execute(self.cluster, node, list(command)) for command in commands]
        return [Output(answer["exit"], answer["output"]) for answer in answers]

    def run_line(self, line):
        # The lab's sh has neither groups nor background jobs.
        line = "systemctl reboot" if line == COMMAND else line
        return self.run(["sh", "-c", line.replace("{ ", "").replace("; }", "")])[0]
