# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""From a cluster to a Molecule scenario that tests a fix on its copy."""

from __future__ import annotations

import json
import subprocess

import pytest

from pve_lab.__main__ import main
from tests.helpers.adhoc import call
from tests.helpers.harness import HUNG, controller, play, running_lab

CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "storages": {"tank": {"type": "zfspool", "pool": "tank"}},
    "guests": {100: {"node": "pve1", "name": "db", "memory": "512M", "disk": "tank:1G"}},
}
FIX = "pve_placement: [{name: licence, guests: [db], nodes: [pve2], strict: true}]\n"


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
        environment = controller(real) | {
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
        assert "1 step done" in done.stdout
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
