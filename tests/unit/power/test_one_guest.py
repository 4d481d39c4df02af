# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How one guest is read and shut down."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    PermissionDenied,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import guest_history
from ansible_collections.pve.mobility.plugins.module_utils.execution.power import (
    shutdown,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.comeback import may_go_off_warning
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.request import request_power
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.shutdown import killed_error, late_error
from tests.unit.api.canned import CannedHost, outcome
from tests.unit.checks.made import NOW, VM
from tests.unit.move.canned import Canned, rights, task
from tests.unit.power.made import power_of

LATE = task("qmshutdown", -90, -80, "timeout")


@pytest.mark.parametrize(
    ("tasks", "since"),
    [
        ([LATE], NOW - 90),
        ([], 0),
        ([task("qmshutdown", -90, -80)], 0),
        ([LATE, task("qmstart", -9, -8)], 0),
        ([task("vzmigrate", -90, -80, "migration aborted")], 0),
        ([task("vzmigrate", -90, -80, "container did not stop")], NOW - 90),
    ],
)
def test_a_shutdown_that_has_timed_out_may_still_end(tasks, since):
    assert power_of(VM, *tasks).unfinished_shutdown_at == since


@pytest.mark.parametrize(
    ("hastate", "has_shell", "privilege", "runs"),
    [
        ("ignored", True, "Sys.Console", True),
        (None, True, "Sys.Console", False),
        ("ignored", False, "Sys.Console", False),
        ("ignored", True, "Sys.Audit", False),
    ],
)
def test_the_shell_serves_only_a_guest_that_ha_ignores(hastate, has_shell, privilege, runs):
    session, host = Canned(rights(privilege) | {"POST /stop": PermissionDenied("No.")}), CannedHost()
    session.host_of = (lambda *_given: host) if has_shell else None
    assert (outcome(request_power, session, replace(VM, hastate=hastate), "/stop", timeout=5), host.typed) == (
        (None, ["pvesh create /stop --timeout 5"]) if runs else ("PermissionDenied: No.", [])
    )


def test_the_errors_of_a_shutdown_say_what_has_happened():
    assert [late_error(seconds).message.partition(".")[0] for seconds in (9, 0)] == [
        "it did not shut down within 9 s",
        "it did not shut down within 3 min",
    ]
    assert (killed_error().details, may_go_off_warning(VM).endswith("run on pve1: qm start 104.")) == (
        {"killed": True},
        True,
    )


@pytest.mark.parametrize(
    ("log", "is_killed"), [(["shutting down", "terminating now with SIGTERM"], True), (["shutting down"], False)]
)
def test_only_the_log_shows_that_a_vm_was_killed(log, is_killed):
    session = Canned(tasks=[task("qmshutdown", 0, 1, log=log)])
    assert shutdown.was_killed(session, guest_history(session, 104, "pve1")) is is_killed
