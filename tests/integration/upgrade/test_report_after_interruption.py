# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The report of a resumed upgrade counts the migrations of the interrupted run, or says that some are missing."""

from pathlib import Path

import pytest

from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job
from tests.integration.upgrade.steps import VM, places, start

__all__ = ["start"]
MISSING = "may be missing"
CLUSTER = {"nodes": {"pve1": {}, "pve2": {"release": "9.2"}, "pve3": {"release": "9.2"}}, "ceph": None}


def migrations(lab):
    tasks = (task for node in lab.cluster.nodes for task in lab.cluster.tasks.of_node(node))
    return [task for task in tasks if task.type in ("qmigrate", "vzmigrate")]


def interrupted(start, *, after, ha=False):
    """Kill an upgrade some seconds after so many migrations have started. The VM needs far longer than that."""
    guests = {100: VM | {"name": "db", "disk": "local-zfs:100G", "ha": ha}, 200: VM | {"name": "dns", "type": "ct"}}
    storages = {"shared": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,rootdir"}}
    storages["local-zfs"] = {"type": "zfspool", "pool": "rpool/data", "content": "images,rootdir"}
    due = []

    def kill():
        if not due and len(migrations(lab)) >= after:
            due.append(lab.now + 20)
        if len(due) == 1 and lab.now > due[0]:
            due.append("killed")
            raise Killed

    lab = start(kill, guests=guests, storages=storages, **CLUSTER)
    first = Job(lab, pinned="auto", homing="end")
    with pytest.raises(Killed):
        first.run()
    assert any(task.endtime is None for task in migrations(lab))
    return lab, first.variables["folder"]


@pytest.mark.many_cases
@pytest.mark.parametrize("pause", [0, 900])
@pytest.mark.parametrize(("after", "ha"), [(2, False), (2, True), (4, False)], ids=["drain", "ha", "homing"])
def test_each_migration_is_counted_once(start, after, ha, pause):
    lab, folder = interrupted(start, after=after, ha=ha)
    lab.advance(pause)
    report = Job(lab, pinned="auto", homing="end", folder=folder, take_over=True).succeed().report
    assert places(lab) == {100: "pve1", 200: "pve1"}
    assert report["totals"]["moves"] == len(migrations(lab)) == 4
    assert [row["guest"] for row in report["downtime"]] == ["200 dns"]
    assert MISSING not in report["answer"] and not report["totals"]["failed"]


@pytest.mark.many_cases
def test_another_controller_says_that_migrations_are_missing(start):
    lab, _folder = interrupted(start, after=2)
    assert MISSING in Job(lab, pinned="auto", take_over=True).succeed().report["answer"]


def test_so_does_one_that_has_lost_the_journal_of_the_drain(start):
    lab, folder = interrupted(start, after=2)
    next(Path(folder).glob("*/upgrade-moves.jsonl")).unlink()
    assert MISSING in Job(lab, pinned="auto", folder=folder, take_over=True).succeed().report["answer"]


@pytest.mark.many_cases
def test_nothing_is_missing_if_the_drain_had_not_begun(start):
    def kill():
        if not killed and any(Path().glob("*/*/upgrade-moves.jsonl")):
            killed.append(lab.now)
            raise Killed

    killed = []
    lab = start(kill)
    first = Job(lab, pinned="stop")
    with pytest.raises(Killed):
        first.run()
    assert not migrations(lab)
    report = Job(lab, pinned="stop", folder=first.variables["folder"], take_over=True).succeed().report
    assert MISSING not in report["answer"] and report["totals"]["moves"] == len(migrations(lab))


@pytest.mark.many_cases
def test_nothing_is_missing_after_a_canary_on_the_same_controller(start):
    lab = start()
    first = Job(lab, pinned="stop", max_nodes=1).succeed()
    second = Job(lab, pinned="stop", folder=first.variables["folder"]).succeed()
    assert MISSING not in first.report["answer"] + second.report["answer"]
    assert second.report["totals"]["moves"] == len(migrations(lab))
