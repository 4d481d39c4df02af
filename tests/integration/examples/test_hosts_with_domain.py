# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The examples that name hosts work with the README's inventory, whose hosts have a domain, and without a token."""

import json

import pytest

from tests.helpers.examples import pieces
from tests.helpers.harness import HUNG, running_lab
from tests.helpers.ready import run
from tests.integration.witness.ways_in import CLUSTER, Operator
from tools.area import CHECKOUT, COLLECTIONS


@pytest.fixture
def operator(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        operator = Operator(lab, tmp_path, COLLECTIONS)
        hosts = json.loads((tmp_path / "nodes/nodes.yml").read_text())["pve_nodes"]["hosts"]
        renamed = {f"{name}.example.org": variables for name, variables in hosts.items()}
        (tmp_path / "nodes.yml").write_text(json.dumps({"pve_nodes": {"hosts": renamed}}))
        operator.arguments = ["-i", "nodes.yml"]
        yield operator


def example(page, words):
    return next(piece.text for piece in pieces(CHECKOUT / "docs/docsite/rst" / page) if words in piece.text)


def test_one_node_at_a_time(operator):
    (operator.folder / "maintain.yml").write_text(example("inventory.rst", "serial: 1"))
    operator.play("maintain.yml", "--limit", "pve1.example.org")
    assert sorted(operator.tasks("qmigrate")) == [100, 100, 101, 101, 102, 102]
    assert operator.running_on("pve1") == [100, 101, 102]


def test_the_cluster_snapshot_of_a_rehearsal(operator):
    lines = example("rehearsal.rst", "cluster_info").splitlines()
    command = ["sh", "-c", next(line for line in lines if "cluster_info" in line).removeprefix("$ ")]
    assert run(command, operator.folder, operator.environment, HUNG).stdout == ""
    with running_lab(operator.folder / "cluster.json", option="snapshot") as copy:
        assert len(copy.api("/cluster/resources?type=vm")) == len(CLUSTER["guests"])
    (operator.folder / "nodes.yml").write_text("{}")
    assert "No login for the API" in run(command, operator.folder, operator.environment, HUNG).stdout
