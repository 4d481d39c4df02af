# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA's failback fails on an old cloud-init volume, again and again. A task that wants the VM there ends that loop."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.move import old_cloudinit
from tests.helpers.by_token import fails, sh, succeeds
from tests.helpers.inprocess import LabSession
from tests.helpers.wire import scratch
from tests.integration.checks.old_cloudinit import VOLUME, has_old_volume, in_failback_loop

HOME = {"guest": "100", "target": "pve1"}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def runs_at_home(lab, vmid=100):
    has_drive = lab.cluster.storages.find(f"tank:vm-{vmid}-cloudinit", "pve1") is not None
    return has_drive and lab.cluster.guest(vmid).node == "pve1" and vmid in lab.cluster.nodes["pve1"].running


def slow_answers(lab, seconds):
    ask = LabSession._ask

    def ask_slowly(*arguments):
        lab.advance(seconds)
        return ask(*arguments)

    return mock.patch.object(LabSession, "_ask", ask_slowly)


@pytest.mark.parametrize("answer_s", [0, 0.4])
@pytest.mark.parametrize("offset_s", range(0, 20, 2))
def test_the_loop_ends_at_whatever_moment_the_task_begins(offset_s, answer_s):
    lab = in_failback_loop(900 + offset_s)
    began = lab.now
    with slow_answers(lab, answer_s):
        assert succeeds(lab, "migrate", **HOME)["changed"]
    assert runs_at_home(lab) and lab.now - began < 120


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("migrate", HOME | {"shells": False}),
        ("guest_layout", {"guest": "100", "node": "pve1"}),
        ("drain", {"node": "pve2"}),
    ],
)
def test_each_way_home_ends_it_and_check_mode_deletes_nothing(module, options):
    lab = in_failback_loop()
    old = lab.cluster.storages.find(VOLUME, "pve1")
    succeeds(lab, module, check=True, **options)
    assert lab.cluster.storages.find(VOLUME, "pve1") is old
    succeeds(lab, module, **options)
    assert runs_at_home(lab)


def test_check_mode_announces_the_deletion():
    findings = succeeds(in_failback_loop(), "migrate", check=True, **HOME)["findings"]
    assert [(found["id"], found["severity"]) for found in findings] == [("cloudinit-name", "info")]


@pytest.mark.parametrize("guest", ["100", ["100", "101"]])
def test_partners_go_home_together(guest):
    lab = in_failback_loop(partner=True)
    succeeds(lab, "migrate", guest=guest, target="pve1")
    assert runs_at_home(lab, 100) and runs_at_home(lab, 101)


@pytest.mark.parametrize("keeper", ["privilege", "snapshot", "skip"])
def test_the_failure_stays_if_the_volume_may_not_be_deleted(keeper):
    lab = in_failback_loop()
    if keeper == "snapshot":
        sh(lab, "pve1", "zfs snapshot tank/vm-100-cloudinit@mine")
    options = {"privilege": {"features": ["migrate"]}, "skip": {"preflight": "skip"}}.get(keeper, {})
    began = lab.now
    assert f"pvesm free {VOLUME}" in fails(lab, "migrate", **HOME, **options)
    assert has_old_volume(lab) and lab.now - began < 60


def test_a_volume_that_the_next_attempt_has_made_is_not_deleted():
    lab = in_failback_loop()
    original, made = old_cloudinit.is_disposable, []

    def after_somebody_was_faster(*arguments):
        if not made:
            sh(lab, "pve1", f"pvesm free {VOLUME}")
            while not has_old_volume(lab):
                lab.advance(0.2)
            made.append(lab.cluster.storages.find(VOLUME, "pve1"))
        return original(*arguments)

    with mock.patch.object(old_cloudinit, "is_disposable", after_somebody_was_faster):
        succeeds(lab, "migrate", **HOME)
    assert runs_at_home(lab) and lab.cluster.storages.find(VOLUME, "pve1") is made[0]
