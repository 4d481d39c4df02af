# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""From a cluster to a Molecule scenario that tests a fix on its copy."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from textwrap import dedent, indent

import pytest
import yaml

from pve_lab.__main__ import main
from tests.helpers.adhoc import call
from tests.helpers.harness import HUNG, controller, play, running_lab
from tools.area import CHECKOUT

CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "storages": {"tank": {"type": "zfspool", "pool": "tank"}},
    "guests": {100: {"node": "pve1", "name": "db", "memory": "512M", "disk": "tank:1G"}},
}
WITHOUT_TANK = {"storages": {"other": {"type": "zfspool", "pool": "tank/other"}}, "guests": {}}
FIX = "pve_placement: [{name: licence, guests: [db], nodes: [pve2], strict: true}]\n"


def molecule_test(tmp_path, environment):
    environment = environment | {
        "NO_COLOR": "1",
        "HOME": str(tmp_path),
        "MOLECULE_EPHEMERAL_DIRECTORY": f"{tmp_path}/run",
    }
    done = subprocess.run(
        ["molecule", "test"],
        cwd=tmp_path,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=HUNG,
        check=False,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


@pytest.mark.long
def test_the_play_of_the_comment_converges_in_a_project_of_the_user(tmp_path):
    file, lab = tmp_path / "cluster.yml", tmp_path / "lab.yml"
    file.write_text(
        "zfs_storage_standard: {tank: {pool: tank/vm, sparse: true}}\nmigration_network_network: 10.10.0.0/24\n"
    )
    lab.write_text(yaml.safe_dump(yaml.safe_load((CHECKOUT / "docs/labs/drifted.yml").read_text()) | WITHOUT_TANK))
    assert main(["scenario", f"--cluster={lab}", f"--file={file}", f"--folder={tmp_path}/molecule"]) == 0
    converge = tmp_path / "molecule/default/converge.yml"
    own = yaml.safe_load("".join(re.findall(r"^# ([- ] .*\n)", converge.read_text(), re.MULTILINE)))
    converge.write_text(yaml.safe_dump([own[0] | {"vars": {"zfs_storage_create_datasets": True}}]))
    said = molecule_test(tmp_path, dict(os.environ))
    assert len(re.findall(r"TASK .* : Create the dataset", said)) == 2
    assert said.count("datacenter.cfg after:") == 1


@pytest.mark.long
def test_the_example_runs_for_its_guests_with_its_own_inventory(tmp_path):
    page = (CHECKOUT / "docs/docsite/rst/rehearsal.rst").read_text().partition("your inventory\n--")[2]
    arguments, verify = map(dedent, re.findall(r"code-block:: yaml\n\n((?:    .*\n)+)", page))
    shutil.copytree(CHECKOUT / "docs/examples/site", tmp_path, dirs_exist_ok=True)
    (example,) = yaml.safe_load((CHECKOUT / "extensions/molecule/site/example.yml").read_text())
    layouts = example["vars"]["pve_layouts"]
    layouts["db"]["allow_stop"] = True
    (tmp_path / "group_vars/all/guests.yml").write_text(yaml.safe_dump({"pve_layouts": layouts}))
    lab, file = CHECKOUT / "extensions/molecule/site/lab/cluster.yml", tmp_path / "group_vars/all/cluster.yml"
    assert main(["scenario", f"--cluster={lab}", f"--file={file}", f"--folder={tmp_path}/molecule"]) == 0
    settings = tmp_path / "molecule/default/molecule.yml"
    settings.write_text(re.sub(r"( +)- --inventory.*\n", lambda line: indent(arguments, line[1]), settings.read_text()))
    (tmp_path / "molecule/default/converge.yml").write_text("".join(verify.splitlines(keepends=True)[:-1]))
    (tmp_path / "molecule/default/verify.yml").write_text(verify)
    said = molecule_test(tmp_path, dict(os.environ))
    assert said.count("In all: 3 guests") == 1, said
    assert said.count("TASK [Give each guest its node") == 3, said


@pytest.mark.long
def test_the_fix_is_tested_on_the_copy_and_not_on_the_cluster(tmp_path) -> None:
    snapshot, file = tmp_path / "cluster.json", tmp_path / "cluster.yml"
    with running_lab(CLUSTER) as real:
        snapshot.write_text(json.dumps(call(real, "pve.mobility.cluster_info", {"subset": ["all"]}).result), "utf-8")
        exported = play("pve.mobility.export", real, "-e", "dest=cluster.yml", folder=tmp_path)
        assert exported.code == 0, exported.text
        file.write_text(file.read_text("utf-8") + FIX, "utf-8")
        assert main(["scenario", f"--snapshot={snapshot}", f"--file={file}", f"--folder={tmp_path}/molecule"]) == 0
        real.control("DELETE", "/requests")
        assert "1 step done" in molecule_test(tmp_path, controller(real))
        assert real.requests() == []


def test_nothing_is_overwritten_unasked(tmp_path, capsys) -> None:
    command = ["scenario", "--cluster=small", f"--file={tmp_path}/cluster.yml", f"--folder={tmp_path}"]
    assert main(command) == 2
    assert "cluster.yml: there is no such file" in capsys.readouterr().err
    (tmp_path / "cluster.yml").touch()
    assert main(command) == 0
    (tmp_path / "default/verify.yml").write_text("mine", "utf-8")
    assert main(command) == 2
    assert (tmp_path / "default/verify.yml").read_text("utf-8") == "mine"
    assert main([*command, "--force"]) == 0
    assert "pve.mobility.drift" in (tmp_path / "default/verify.yml").read_text("utf-8")
