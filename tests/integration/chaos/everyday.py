# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What people and timers start on a healthy cluster all day."""

from __future__ import annotations

import random

ROUTINE = {"acmerenew": 40, "auth-realm-sync": 5, "prunebackups": 20, "imgdel": 10, "download": 200}
"""The seconds of each type of task."""


def start_everyday_tasks(lab, seed):
    """Open a console of each node and of a guest for the whole day, and start a routine task every few minutes."""
    dice, cluster = random.Random(f"everyday {seed}"), lab.cluster

    def start(node, kind, subject, seconds):
        def work(_task):
            yield lab.engine.sleep(seconds)

        cluster.tasks.fork_worker(node, kind, subject, "root@pam", work)

    def routine():
        while True:
            node, kind = dice.choice(list(cluster.nodes.values())), dice.choice(list(ROUTINE))
            if node.up and not node.shutting_down:
                start(node, kind, "", ROUTINE[kind])
            yield lab.engine.sleep(dice.uniform(120, 600))

    for node in cluster.nodes.values():
        start(node, "vncshell", "", 86400)
        for vmid in list(node.running)[:1]:
            start(node, "vncproxy", str(vmid), 86400)
    lab.engine.spawn(routine())
