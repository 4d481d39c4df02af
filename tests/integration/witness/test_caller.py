# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge of a call fails when it should, and a run notes what a user sees."""

from unittest import mock

import pytest

from tests.integration.witness.caller import Caller
from tests.integration.witness.calls import Call
from tests.integration.witness.controller import Failed
from tests.integration.witness.goals import TARGET
from tests.integration.witness.logins import FIREWALLED, ROOT
from tests.integration.witness.scenes import HA_CONTAINER, HA_VM, PLAIN, cluster
from tests.integration.witness.user import User

pytestmark = pytest.mark.always

TOGETHER = {"type": "resource-affinity", "affinity": "positive", "resources": [f"vm:{HA_VM}", f"ct:{HA_CONTAINER}"]}
PARTNERS = cluster(HA_VM, HA_CONTAINER) | {"ha": {"rules": {"pair": TOGETHER}}}


def why_wrong(layout, module, options, instead):
    """Return the reasons, if ``instead`` gets the world and stands for the module."""
    with mock.patch.object(User, "_by_action", lambda user, *_given: instead(user.world) or {}):
        outcome = Caller(Call(layout, [(module, options)], ROOT)).outcome("0/call")
    return outcome.why if outcome.verdict == "WRONG" else ""


@pytest.mark.parametrize(
    ("slow", "breaks", "seconds", "reason"),
    [
        (False, False, 120, ""),
        (False, True, 120, f"{HA_CONTAINER} is off after the migration of its group"),
        (True, False, 50, f"{HA_CONTAINER} still migrates with its partner"),
    ],
)
def test_a_success_is_wrong_while_a_partner_is_off_or_migrates(slow, breaks, seconds, reason):
    def migrate(world):
        if slow:
            world.prolong_shutdown(HA_CONTAINER)
        if breaks:
            world.fail_starts(HA_CONTAINER)
        world.ask("POST", f"/cluster/ha/resources/vm:{HA_VM}/migrate", {"node": TARGET})
        world.lab.advance(seconds)

    why = why_wrong(PARTNERS, "migrate", {"guest": str(HA_VM), "target": TARGET}, migrate)
    assert reason in why and bool(why) == bool(reason)


@pytest.mark.parametrize(
    ("module", "options", "reason"),
    [
        ("migrate", {"target": TARGET}, "has not migrated"),
        ("move_disk", {"disk": "all", "storage": "san"}, "has tank:"),
        ("replication_job", {"target": "pve3"}, "has no job to pve3"),
        ("replication_job", {"state": "absent"}, "still has a job to pve2"),
    ],
)
def test_a_success_without_any_work_is_untrue(module, options, reason):
    assert reason in why_wrong(cluster(PLAIN), module, {"guest": str(PLAIN), **options}, lambda _world: None)


def test_a_check_must_change_nothing():
    def change(world):
        world.type("pve1", f"qm set {PLAIN} --onboot 0")

    assert why_wrong(cluster(PLAIN), "preflight", {"guest": str(PLAIN)}, change).startswith("changed")


@pytest.mark.parametrize(("message", "is_wrong"), [(f"{PLAIN} is off", False), ("it broke", True)])
def test_a_failure_must_name_the_guest_that_it_leaves_off(message, is_wrong):
    def fail(world):
        world.shut_guest_down(PLAIN)
        raise Failed(message)

    assert bool(why_wrong(cluster(PLAIN), "migrate", {"guest": str(PLAIN), "target": TARGET}, fail)) == is_wrong


def test_a_task_has_its_time_its_failed_logins_and_its_keys():
    call = Call(cluster(PLAIN), [("replication_job", {"guest": str(PLAIN), "target": "pve3"})], FIREWALLED)
    (task,) = Caller(call).outcome("0/call").tasks
    assert task.logins and task.seconds >= 10 * len(task.logins)
    assert {"changed", "jobs[].target"} <= set(task.keys)
