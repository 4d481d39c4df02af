# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run playbooks and roles as a user does: by name, from a folder, with a token of the documented features."""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.acceptance.cluster import PATIENCE_S, Cluster
from tests.acceptance.features import Manual
from tests.acceptance.judge import RECORD, Judge, differences
from tests.acceptance.lab import LabCluster
from tests.acceptance.stage import NAME, OWNER
from tests.helpers import ready
from tools.area import CHECKOUT, COLLECTIONS

ACCOUNT = f"{NAME}@pve"
ACCESS = f"-e account={ACCOUNT} -e role={NAME} -e secret_file={NAME}.secret"
_TIMEOUT_S = 6 * PATIENCE_S


def role_example(role: str, number: int = 0) -> Any:
    """Return an example in the README of a role."""
    text = (CHECKOUT / "roles" / role / "README.md").read_text(encoding="utf-8")
    return yaml.safe_load(re.findall(r"^```yaml\n(.*?)^```", text, re.M | re.S)[number])


def _kill_with_children(pid: int) -> None:
    """Ansible's workers have sessions of their own, so a signal to the group would miss them."""
    children = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True, check=False).stdout.split()
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    for child in children:
        _kill_with_children(int(child))


class User:
    """:param collections: the folder with the ``ansible_collections`` to test.

    :ivar has_begun: the current test has started a playbook. Before that, a failure is one of its preparation.
    """

    def __init__(self, cluster: Cluster, inventory: Path, folder: Path, collections: Path = COLLECTIONS) -> None:
        self.cluster = cluster
        self.judge = Judge(cluster)
        self.inventory = inventory
        self.folder = folder
        self.collections = collections
        self.manual = Manual(collections)
        self.has_begun = False
        self._may_reorganize = False
        self._features: set[str] = set()

    def grant(self, *features: str) -> None:
        """Give the token these features and no others."""
        if set(features) != self._features:
            self._features = set()
            command = f"api_access {ACCESS} -e features={','.join(sorted(set(features)))} -e exclusive=true"
            if self.manual.has_option("api_access", "revoke"):
                command += " -e revoke=true"
            self._judge_exit(command, self._start(command, self.cluster.connection, quick=True), fails=False)
            self._features = set(features)

    def extend(self, *features: str) -> None:
        """Add features to the token, as the command in a refusal does."""
        self.grant(*self._features, *features)

    def grant_for(self, playbook: str, *uses: str) -> None:
        """Give the token what the page of a playbook names for these uses, and no more."""
        if not self.manual.has_playbook(playbook):
            pytest.skip(f"this copy of the collection has no playbook {playbook}")
        self.grant(*self.manual.features(playbook, *uses))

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
            if row["userid"].startswith(NAME) and row["userid"] != OWNER:
                self.cluster.change("DELETE", f"/access/users/{row['userid']}")
        for role in self.cluster.get("/access/roles"):
            if role["roleid"].startswith(NAME):
                self.cluster.change("DELETE", f"/access/roles/{role['roleid']}")
        for pool in sorted((row["poolid"] for row in self.cluster.get("/pools")), reverse=True):
            if pool.partition("/")[0] == RECORD:
                self.cluster.change("DELETE", "/pools", poolid=pool)

    def token(self) -> dict[str, str]:
        secret = (self.folder / f"{NAME}.secret").read_text(encoding="utf-8").strip()
        return {"PROXMOX_USER": ACCOUNT, "PROXMOX_TOKEN_ID": "ansible", "PROXMOX_TOKEN_SECRET": secret}

    def playbook(self, command: str, *uses: str, repeats: bool = False) -> str:
        """Do :meth:`thrice` with the token of :meth:`grant_for`."""
        self.grant_for(command.split()[0], *uses)
        return self.thrice(command, repeats=repeats)

    def role(self, name: str, /, **variables: Any) -> str:
        """Write the example of a role to a file, and return its name.

        :param variables: without the name of the role. None removes one of the example.
        """
        # The first example of rolling_upgrade needs the files of its hooks.
        plays = role_example(name, -1 if name == "rolling_upgrade" else 0)
        play = plays[0]
        # The test names its nodes, and each batch would work on them again.
        play.pop("serial", None)
        given = play["roles"][0] if "roles" in play else play["tasks"][0]["vars"]
        for key, value in variables.items():
            given[f"{name}_{key}"] = value
            if value is None:
                del given[f"{name}_{key}"]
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

    @contextmanager
    def reorganizing(self) -> Iterator[None]:
        """Let playbooks change pools and backup jobs. The test has to judge these itself."""
        self._may_reorganize = True
        try:
            yield
        finally:
            self._may_reorganize = False

    def run(self, command: str, *, admin: bool = False, fails: bool | None = False) -> str:
        """Return the output. With the user's token, it must leave pools, permissions, backup jobs and the firewall.

        :param command: what follows ``ansible-playbook pve.mobility.``, or a file.
        :param fails: None if it may fail or not.
        """
        self.judge.wait_for_names()
        before = self.judge.organization()
        self.has_begun = True
        done = self._start(command, self.cluster.connection | ({} if admin else self.token()))
        self._judge_exit(command, done, fails)
        if not admin and not self._may_reorganize:
            changes = list(differences(self.judge.organization(), before))
            assert not changes, f"{command} has changed {changes}"
        return done.stdout + done.stderr

    def kill(self, command: str, when: Callable[[], object]) -> None:
        """Start a command with the user's token, and end all of its processes as soon as ``when`` is true."""
        self.judge.wait_for_names()
        self.has_begun = True
        words, environment = self._prepare(command, self.cluster.connection | self.token())
        with subprocess.Popen(
            words, cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, start_new_session=True
        ) as process:
            try:
                self.cluster.wait("the moment to end the controller", lambda: process.poll() is not None or when())
                assert process.poll() is None, f"{command} has ended by itself"
            finally:
                _kill_with_children(process.pid)

    def run_unjudged(self, command: str) -> str:
        """Run as the administrator, and return the output. The judge's requests would count in a measured time."""
        done = self._start(command, self.cluster.connection)
        self._judge_exit(command, done, fails=False)
        return done.stdout + done.stderr

    def _judge_exit(self, command: str, done: subprocess.CompletedProcess[str], fails: bool | None) -> None:
        output = done.stdout + done.stderr
        print(output, flush=True)
        if fails is not None and bool(done.returncode) != fails:
            pytest.fail(f"{command} has {'not ' * fails}failed:\n{output[-3000:]}", pytrace=False)

    def _prepare(self, command: str, connection: Mapping[str, str]) -> tuple[list[str], dict[str, str]]:
        """Print a command, and return its words and its environment."""
        name, *options = shlex.split(command)
        playbook = name if name.endswith(".yml") else f"pve.mobility.{name}"
        words = ["ansible-playbook", "-i", str(self.inventory), playbook, *options]
        print(f"$ {shlex.join(words)}", flush=True)
        inherited = {key: value for key, value in os.environ.items() if not key.startswith(("PROXMOX_", "PVE_"))}
        return words, inherited | {"ANSIBLE_COLLECTIONS_PATH": str(self.collections), "COLUMNS": "160", **connection}

    def _start(
        self, command: str, connection: Mapping[str, str], *, quick: bool = False
    ) -> subprocess.CompletedProcess[str]:
        """:param quick: it only prepares a test, and may take the shortcuts that the lab takes."""
        words, environment = self._prepare(command, connection)
        if quick or isinstance(self.cluster, LabCluster):
            return ready.run(words, self.folder, environment, _TIMEOUT_S)
        # Users have none of the shortcuts of the other tests.
        for name in ("PYTHONPATH", "ANSIBLE_PIPELINING"):
            environment.pop(name, None)
        return subprocess.run(
            words, cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
            timeout=_TIMEOUT_S, check=False,
        )  # fmt: skip
