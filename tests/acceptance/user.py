# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run playbooks and roles as a user does: by name, from a folder, with a token of the documented features."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.acceptance.cluster import PATIENCE_S, Cluster
from tests.acceptance.judge import Judge, differences
from tests.acceptance.lab import LabCluster
from tests.acceptance.stage import NAME
from tests.integration import ready
from tools.area import CHECKOUT, COLLECTIONS

ACCOUNT = f"{NAME}@pve"
ACCESS = f"-e account={ACCOUNT} -e role={NAME} -e secret_file={NAME}.secret"
_TIMEOUT_S = 6 * PATIENCE_S


def role_example(role: str, number: int = 0) -> Any:
    """Return an example in the README of a role."""
    text = (CHECKOUT / "roles" / role / "README.md").read_text(encoding="utf-8")
    return yaml.safe_load(re.findall(r"^```yaml\n(.*?)^```", text, re.M | re.S)[number])


def documented_features(playbook: str) -> set[str]:
    """Return the words of the paragraph in which the page Playbooks says what the token needs."""
    page = (CHECKOUT / "docs/docsite/rst/playbooks.rst").read_text(encoding="utf-8")
    section = page.partition(f"\n``{playbook}``\n---")[2]
    return set(re.findall(r"\w+", section.partition("The token needs")[2].partition("\n\n")[0]))


class User:
    """:param collections: the folder with the ``ansible_collections`` to test."""

    def __init__(self, cluster: Cluster, inventory: Path, folder: Path, collections: Path = COLLECTIONS) -> None:
        self.cluster = cluster
        self.judge = Judge(cluster)
        self.inventory = inventory
        self.folder = folder
        self.collections = collections
        self._features: set[str] = set()

    def grant(self, *features: str) -> None:
        """Give the token these features and no others."""
        if set(features) != self._features:
            self._features = set()
            self.run(f"api_access {ACCESS} -e features={','.join(features)} -e exclusive=true", admin=True)
            self._features = set(features)

    @contextmanager
    def account(self) -> Iterator[None]:
        """Remove the account afterwards, and one that an interrupted run has left: its secret is lost."""
        self._remove_account()
        try:
            yield
        finally:
            self._remove_account()

    def _remove_account(self) -> None:
        for row in self.cluster.get("/access/users"):
            if row["userid"].startswith(NAME):
                self.cluster.change("DELETE", f"/access/users/{row['userid']}")
        for role in self.cluster.get("/access/roles"):
            if role["roleid"].startswith(NAME):
                self.cluster.change("DELETE", f"/access/roles/{role['roleid']}")
        # It holds the record of work in progress. Those below it are locks.
        for pool in sorted((row["poolid"] for row in self.cluster.get("/pools")), reverse=True):
            if pool.partition("/")[0] == "pve-mobility":
                self.cluster.change("DELETE", "/pools", poolid=pool)

    def token(self) -> dict[str, str]:
        secret = (self.folder / f"{NAME}.secret").read_text(encoding="utf-8").strip()
        return {"PROXMOX_USER": ACCOUNT, "PROXMOX_TOKEN_ID": "ansible", "PROXMOX_TOKEN_SECRET": secret}

    def playbook(self, command: str, *features: str, repeats: bool = False) -> str:
        """Do :meth:`thrice` with a token of these features, which the playbook's page must name."""
        name = command.split()[0]
        if not (self.collections / f"ansible_collections/pve/mobility/playbooks/{name}.yml").exists():
            pytest.skip(f"this copy of the collection has no playbook {name}")
        assert set(features) <= documented_features(name), f"the page of {name} names other features"
        self.grant(*features)
        return self.thrice(command, repeats=repeats)

    def role(self, name: str, /, **variables: Any) -> str:
        """Write the example of a role to a file, and return its name.

        :param variables: without the name of the role. None removes one of the example.
        """
        plays = role_example(name)
        entry = plays[0]["roles"][0] | {f"{name}_{key}": value for key, value in variables.items()}
        plays[0]["roles"] = [{key: value for key, value in entry.items() if value is not None}]
        return self.write(f"{name}.yml", plays)

    def write(self, name: str, content: Any) -> str:
        (self.folder / name).write_text(yaml.safe_dump(content, sort_keys=False), encoding="utf-8")
        return name

    def thrice(self, command: str, *, admin: bool = False, repeats: bool = False) -> str:
        """Run with ``--check``, for real, and again. Only the real run may change the cluster. Return its output.

        :param repeats: the second run does its work again, such as writing a report.
        """
        self.changes_nothing(f"{command} --check", admin=admin)
        output = self.run(command, admin=admin)
        again = self.changes_nothing(command, admin=admin)
        assert repeats or not re.search(r"changed=[1-9]", again), f"the second run of {command} reports a change"
        return output

    def changes_nothing(self, command: str, *, admin: bool = False) -> str:
        before = self.judge.guests() | self.judge.settings()
        output = self.run(command, admin=admin)
        changes = list(differences(self.judge.guests() | self.judge.settings(), before))
        assert not changes, f"{command} has changed the cluster: {changes}"
        return output

    def run(self, command: str, *, admin: bool = False, fails: bool = False) -> str:
        """Return the output. :param command: what follows ``ansible-playbook pve.mobility.``, or a file."""
        name, *options = shlex.split(command)
        playbook = name if name.endswith(".yml") else f"pve.mobility.{name}"
        words = ["ansible-playbook", "-i", str(self.inventory), playbook, *options]
        print(f"$ {shlex.join(words)}", flush=True)
        done = self._start(words, self.cluster.connection | ({} if admin else self.token()))
        output = done.stdout + done.stderr
        print(output, flush=True)
        if bool(done.returncode) != fails:
            pytest.fail(f"{command} has {'not ' * fails}failed:\n{output[-3000:]}", pytrace=False)
        return output

    def _start(self, words: list[str], connection: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
        inherited = {key: value for key, value in os.environ.items() if not key.startswith(("PROXMOX_", "PVE_"))}
        environment = inherited | {"ANSIBLE_COLLECTIONS_PATH": str(self.collections), "COLUMNS": "160", **connection}
        if isinstance(self.cluster, LabCluster):
            return ready.run(words, self.folder, environment, _TIMEOUT_S)
        # Users have none of the shortcuts of the other tests.
        for name in ("PYTHONPATH", "ANSIBLE_PIPELINING"):
            environment.pop(name, None)
        return subprocess.run(
            words, cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
            timeout=_TIMEOUT_S, check=False,
        )  # fmt: skip
