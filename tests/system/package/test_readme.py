# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands of the README, in its order, in a new copy of the repository and with nothing of this environment."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from pve_lab.handout import write_inventory
from tests.helpers.examples import pieces
from tests.helpers.harness import running_lab
from tools.area import AREA, CHECKOUT
from tools.tree import sync

README = CHECKOUT / "README.md"


def terminal(folder: Path, name: str, commands: str) -> subprocess.Popen[bytes]:
    """A shell of somebody who is new to the project. ``make lab`` takes its port from the environment."""
    hidden = ("ANSIBLE_", "PROXMOX_", "PVE_MOBILITY_", "PYTHON", "VIRTUAL_ENV")
    known = {key: value for key, value in os.environ.items() if not key.startswith(hidden)}
    path = [entry for entry in known["PATH"].split(os.pathsep) if not Path(entry).is_relative_to(AREA)]
    with (folder.parent / name).open("wb") as said:
        return subprocess.Popen(
            ["sh", "-exc", commands],
            cwd=folder,
            env={**known, "PATH": os.pathsep.join(path), "PORT": "0", "ANSIBLE_HOME": str(folder.parent / "ansible")},
            stdin=subprocess.DEVNULL,
            stdout=said,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )


def upgrade_brings_the_guests_back(folder: Path, command: str) -> None:
    """Run the command with the installed collection and only the lab's inventory. Nobody confirms the plan."""
    with running_lab(CHECKOUT / "docs/labs/upgrade.yml", speed=40.0) as lab:
        inventory = write_inventory(lab.info, folder.parent / "site")
        exports = f"export PVE_MOBILITY_SPEED={lab.speed}\n"
        script = f". .venv/bin/activate\n{exports}cd {inventory.parent}\n{command.strip()} -e auto=true"
        assert terminal(folder, "upgrade", script).wait() == 0, (folder.parent / "upgrade").read_text()
        migrated = [row["path"] for row in lab.writes() if row["path"].endswith("/110/migrate")]
        assert len(migrated) >= 2
    assert "120 gpu-farm" in (folder.parent / "upgrade").read_text()


def test_the_commands_of_the_readme_work(tmp_path: Path) -> None:
    folder = Path(shutil.copytree(sync(), tmp_path / "mobility"))
    subprocess.run("git init -q && git add -A", shell=True, cwd=folder, check=True)
    install, inventory, make, playbook, _layout, plan, lab, commands = (piece.text for piece in pieces(README))
    upgrade = plan.removeprefix("$ ").partition("\n")[0]
    demo, test = make.splitlines()
    assert test in (CHECKOUT / ".ci/run").read_text().splitlines()
    (folder / "site.yml").write_text(playbook, encoding="utf-8")
    (folder / "nodes.yml").write_text(inventory, encoding="utf-8")
    install += "ansible-playbook pve.mobility.audit --syntax-check\n"
    install += "ansible -i nodes.yml pve_nodes --list-hosts | grep pve3\n"
    running = {
        name: terminal(folder, name, text) for name, text in (("install", install), ("demo", demo), ("lab", lab))
    }
    try:
        while running["lab"].poll() is None and not (folder / "build" / "lab" / "env.sh").exists():
            time.sleep(1)
        running["commands"] = terminal(folder, "commands", commands)
        for name in ("install", "commands", "demo"):
            assert running[name].wait() == 0, (tmp_path / "lab").read_text() + (tmp_path / name).read_text()
        assert (folder / "audit-localhost.html").is_file()
        upgrade_brings_the_guests_back(folder, upgrade)
        assert subprocess.check_output(["git", "ls-files", "-o", "--exclude-standard"], cwd=folder) == b""
    finally:
        for process in running.values():
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGTERM)
                process.wait()
