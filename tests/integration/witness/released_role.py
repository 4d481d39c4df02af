# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the role ``drain_node`` up to 1.7.0, which switched maintenance mode in YAML. For ``--checkout``."""

from tests.integration.witness.controller import Failed
from tests.integration.witness.goals import SOURCE


def drain_node(controller, state, maintenance=None, **options):
    if state != "drained":
        flags = [flag["kind"] for work in controller.module("status_info")["work"] for flag in work["flags"]]
        if "maintenance" in flags:
            controller.module("node_maintenance", node=SOURCE, state="inactive", timeout="5m")
        controller.module("drain", node=SOURCE, state=state, **options)
        return
    if maintenance:
        controller.module("node_maintenance", node=SOURCE, check=True)
    try:
        result = controller.module("drain", node=SOURCE, maintenance=bool(maintenance), **options)
    except Failed as failure:
        if maintenance is not None or "Add maintenance=true" not in str(failure):
            raise
        drain_node(controller, state, True, **options)
        return
    if maintenance:
        controller.module("node_maintenance", node=SOURCE, timeout="5m")
    if result["in_the_way"]:
        raise Failed(f"{SOURCE} is not empty")
