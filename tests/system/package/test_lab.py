# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab as somebody has it who installed nothing else: in a new environment, started in an empty folder."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from venv import EnvBuilder

from tools.area import CHECKOUT


def test_the_installed_lab_serves_a_cluster_by_its_name(tmp_path: Path) -> None:
    programs, folder = tmp_path / "venv" / "bin", tmp_path / "empty"
    folder.mkdir()
    EnvBuilder(symlinks=True).create(tmp_path / "venv")
    known = {
        name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "ANSIBLE_", "VIRTUAL"))
    }
    environment = {**known, "PATH": f"{programs}{os.pathsep}{os.defpath}"}
    # Building leaves files beside the source.
    source = shutil.copytree(CHECKOUT / "lab", tmp_path / "lab")
    install = [sys.executable, "-m", "pip", "--python", str(programs / "python"), "install", "--quiet"]
    subprocess.run(
        [*install, "-c", str(CHECKOUT / "requirements/constraints.txt"), str(source)], check=True, stdout=sys.stderr
    )
    process = subprocess.Popen(
        ["pve-lab", "serve", "--cluster", "troubled", "--port", "0"],
        cwd=folder, env=environment, stdout=subprocess.PIPE, text=True,
    )  # fmt: skip
    try:
        assert process.stdout is not None
        paste = next(line for line in process.stdout if line.startswith("  . "))
        # The shell of a node proves that the scripts which the inventory names find the lab.
        (node,) = (folder / "pve-lab" / "nodes.yml").read_text().split('"pve1"')[1:]
        python = node.split('"ansible_python_interpreter": "')[1].partition('"')[0]
        asked = f"{paste}\n{python} -c \"import os; os.system('pvesh get /version --output-format json')\""
        done = subprocess.run(
            ["sh", "-ec", asked], cwd="/", capture_output=True, text=True, check=True, env=environment
        )
        assert "release" in json.loads(done.stdout)
    finally:
        process.send_signal(signal.SIGINT)
        assert process.wait(timeout=60) == 0
    assert {path.name for path in folder.iterdir()} == {"pve-lab"}
