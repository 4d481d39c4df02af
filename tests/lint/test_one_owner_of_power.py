# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Only ``execution/power`` asks for the shutdown or the start of a guest."""

import re

import pytest

from tools.area import CHECKOUT
from tools.step_search import texts_of

REQUEST = re.compile(r"/status/(start|stop|shutdown|reboot|\{\})|/(startall|stopall)$")
HA_STATE = re.compile(r"""put\b.*/cluster/ha/resources/.*["']state["']: ["'](started|stopped)""")
RESTART_MIGRATION = re.compile(r"""["']restart["']: (1|True)|\[["']restart["']\] =""")
OTHERS = {
    "failover/drill_steps.py": "It stops the copy of a guest that a drill has made, and then deletes that.",
    "remote/settle.py": "It hands its request to power.start_guest.",
}


def asks_for_power(source):
    is_request = "/st" in source and any(map(REQUEST.search, texts_of(source)))
    return is_request or bool(HA_STATE.search(source) or RESTART_MIGRATION.search(source))


def test_no_request_passes_the_owner_by():
    plugins = CHECKOUT / "plugins"
    execution = plugins / "module_utils/execution"
    found = {path for path in plugins.rglob("*.py") if asks_for_power(path.read_text(encoding="utf-8"))}
    outside = {path for path in found if path.parent != execution / "power"}
    assert outside == {execution / name for name in OTHERS}
    assert len(found - outside) >= 2


@pytest.mark.parametrize(
    "line",
    [
        'session.post(f"{guest.path}/status/shutdown", {"timeout": 60})',
        'session.post(f"{path}/status/{action}")',
        'session.post(f"/nodes/{node}/stopall")',
        'session.put(f"/cluster/ha/resources/{sid}", {"state": "stopped"})',
        'session.post(f"{path}/migrate", {"restart": 1})',
    ],
)
def test_the_rule_sees_a_request(line):
    assert asks_for_power(line)
