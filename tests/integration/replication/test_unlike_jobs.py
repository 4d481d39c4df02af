# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The jobs of one guest may differ. A task that names no setting leaves each job its own."""

import pytest

from tests.helpers import drift_case
from tests.helpers.by_token import succeeds
from tests.helpers.wire import scratch
from tests.integration.layout.many import cluster

pytestmark = [pytest.mark.main_path, pytest.mark.plain_cluster("disks")]

DIFFERENCES = {
    "schedule": ({"schedule": "*/5"}, {"schedule": "*/30"}),
    "rate": ({"rate": 50}, {"rate": 80}),
    "one_rate": ({}, {"rate": 80}),
    "comment": ({"comment": "next rack"}, {"comment": "other room"}),
}
ALL_NODES = ["pve1", "pve2", "pve3", "pve4"]


def exported_layouts(lab):
    layouts = succeeds(lab, "export_info", layouts=True)["variables"]["pve_layouts"]
    assert layouts["web"]["replicas"] == ["pve1", "pve2", "pve3"]
    succeeds(lab, "guest_layout", layouts=layouts)


def exported_cluster_file(lab):
    result = drift_case.run(lab, "apply", wanted=drift_case.exported(lab), allow=drift_case.EVERYTHING)
    assert not result.get("failed"), result["msg"]


def layout_on_another_pool(lab):
    succeeds(lab, "guest_layout", guest="100", storage="fast", replicas=["pve2", "pve3"])


def layout_with_another_replica(lab):
    succeeds(lab, "guest_layout", guest="100", replicas=ALL_NODES)


def layout_on_a_replica_and_back(lab):
    for node in ("pve3", "pve1"):
        succeeds(lab, "guest_layout", guest="100", node=node, replicas=["pve1", "pve2", "pve3"])


def another_job(lab):
    succeeds(lab, "replication_job", guest="100", replicas=ALL_NODES)


def moved_disk(lab):
    succeeds(lab, "move_disk", guest="100", disk=["all"], storage="fast", delete=True)


def drained_storage(lab):
    succeeds(lab, "drain_storage", storage="tank", targets=["fast"])


TASKS = [
    exported_layouts,
    exported_cluster_file,
    layout_on_another_pool,
    layout_with_another_replica,
    layout_on_a_replica_and_back,
    another_job,
    moved_disk,
    drained_storage,
]


def settings(lab):
    jobs = (job for job in lab.get("/cluster/replication") if job["target"] != "pve4")
    return {job["target"]: [job.get(key) for key in ("schedule", "rate", "comment", "disable")] for job in jobs}


@pytest.mark.parametrize("difference", DIFFERENCES)
@pytest.mark.parametrize("run", TASKS)
def test_each_job_keeps_its_settings(run, difference):
    jobs = dict(zip(("pve2", "pve3"), DIFFERENCES[difference], strict=True))
    guest = {"node": "pve1", "name": "web", "memory": "1G", "disk": "tank:1G", "replicate": jobs}
    lab = cluster({100: guest}, nodes=4)
    before = settings(lab)
    assert before["pve2"] != before["pve3"]
    with scratch():
        run(lab)
    assert settings(lab) == before
