# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A failover leaves a VM's cloud-init volume on its node. It goes when the VM returns, unless something keeps it."""

import pytest

from tests.helpers.by_token import fails, succeeds
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.checks.old_cloudinit import VOLUME, after_failover, has_old_volume
from tests.integration.recovery.datasets import sh

HOME = {"guest": "100", "target": "pve1"}


@pytest.fixture
def lab():
    with scratch():
        yield after_failover()


def is_home(lab):
    status = lab.get("/nodes/pve1/qemu/100/status/current")["status"]
    return status == "running" and lab.get("/nodes/pve1/qemu/100/config")["ide2"].startswith(VOLUME)


@pytest.mark.parametrize(
    ("module", "options"),
    [("migrate", HOME), ("migrate", HOME | {"shells": False}), ("guest_layout", {"guest": "100", "node": "pve1"}),
     ("drain", {"node": "pve2"})],
)  # fmt: skip
def test_the_vm_goes_home(lab, module, options):
    old = lab.cluster.storages.find(VOLUME, "pve1")
    succeeds(lab, module, check=True, **options)
    assert lab.cluster.storages.find(VOLUME, "pve1") is old
    succeeds(lab, module, **options)
    assert is_home(lab)


@pytest.mark.many_cases
def test_an_upgrade_goes_through(lab):
    with connected(lab):
        job = Job(lab, nodes=["pve2"], restart_only=True).run()
    assert not job.error and is_home(lab)


@pytest.mark.parametrize("keeper", ["privilege", "snapshot", "size", "guest"])
def test_the_refusal_stays_if_something_keeps_the_volume(lab, keeper):
    if keeper == "snapshot":
        sh(lab, "pve1", "zfs snapshot tank/vm-100-cloudinit@mine")
    elif keeper == "size":
        lab.cluster.storages.find(VOLUME, "pve1").size = 2**30
    elif keeper == "guest":
        lab.cluster.fs.write("nodes/pve1/qemu-server/101.conf", f"scsi1: {VOLUME}\n")
        lab.advance(20)
    token = {"features": ["migrate", "move_disk", "ha"]} if keeper == "privilege" else {}
    refusal = fails(lab, "migrate", **HOME, **token)
    assert VOLUME in refusal and not lab.get("/nodes/pve2/tasks", {"typefilter": "qmigrate"})
    assert has_old_volume(lab) and lab.cluster.guest(100).node == "pve2"


def test_the_documented_privileges_delete_it(lab):
    of_migrate = [("/", "Sys.Audit"), ("/vms", "VM.Migrate"), ("/storage", "Datastore.Audit")]
    succeeds(
        lab, "migrate", **HOME, privileges=[*of_migrate, ("/vms", "VM.Audit"), ("/storage/tank", "Datastore.Allocate")]
    )
    assert is_home(lab)
