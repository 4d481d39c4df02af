# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A drain on a cluster whose moves take much longer than usual before they copy anything."""

from itertools import pairwise

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.drain import run
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import from_options
from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report
from pve_lab.guests.migrate.qemu import check_ssh
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession


class Estimates(Report):
    def __init__(self, lab):
        self.lab, self.said = lab, []

    def show(self, rows):
        self.said += [(self.lab.now, row["eta_s"]) for row in rows if row["state"] == "total"]


@pytest.fixture
def lab(monkeypatch):
    def slow_login(worker, way):
        yield worker.cluster.engine.env.timeout(25)
        yield from check_ssh(worker, way)

    monkeypatch.setattr("pve_lab.guests.migrate.qemu.check_ssh", slow_login)
    nodes = {100: "pve1", 200: "pve2"}
    guests = {
        first + n: {"node": node, "memory": "256M", "disk": "shared:1G"}
        for first, node in nodes.items()
        for n in range(10)
    }
    made = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    made.advance(30)
    return made


def drain(lab, node, tmp_path, report):
    session = LabSession(lab)
    return run(
        session,
        from_options({"node": node, "to": ["pve3"], "parallel_target": 4, "journal": str(tmp_path / node)}),
        report,
    )


@pytest.mark.many_cases
def test_the_second_drain_knows_the_fixed_cost_of_a_move(lab, tmp_path):
    first, second = (drain(lab, node, tmp_path, Report()) for node in ("pve1", "pve2"))
    assert first["plan"]["seconds"] < first["duration_s"] / 3
    assert second["plan"]["seconds"] == pytest.approx(second["duration_s"], rel=0.25)


@pytest.mark.many_cases
def test_moves_of_earlier_guests_with_the_same_ids_say_nothing_about_the_fixed_cost(lab, tmp_path):
    first = drain(lab, "pve1", tmp_path, Report())
    for vmid in range(100, 110):
        entry = lab.cluster.guest(vmid)
        config = lab.cluster.config(entry).copy()
        config.current["meta"] = f"ctime={int(lab.engine.now)}"
        lab.cluster.write_config(lab.cluster.nodes["pve3"], entry, config)
    assert drain(lab, "pve2", tmp_path, Report())["plan"]["seconds"] < first["duration_s"] / 3


@pytest.mark.many_cases
def test_the_time_left_follows_the_moves_that_have_finished(lab, tmp_path):
    report = Estimates(lab)
    duration = drain(lab, "pve1", tmp_path, report)["duration_s"]
    end = report.said[-1][0]
    later = [(left, end - now) for now, left in report.said if end - now < duration * 0.6]
    assert later
    assert all(abs(left - real) < duration / 4 for left, real in later), later
    assert all(after - before < duration / 4 for (_, before), (_, after) in pairwise(report.said))
