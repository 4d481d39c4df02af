# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``remote_migrate`` on two clusters in this process, with a witness that looks at the lab after each of its events."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import Any

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils import surface
from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report
from ansible_collections.pve.mobility.plugins.modules import remote_migrate
from pve_lab.api.certificates import shown
from pve_lab.cluster_file import load, read_yaml
from pve_lab.pve.cluster import Cluster
from pve_lab.remote_shell import run_line
from pve_lab.source import SHIPPED
from tests.helpers.client import Answer, Lab
from tests.helpers.inprocess import LineHost
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import ACCESS, connected, scratch

MAPS = {"target_storage": "fast", "target_bridge": "vmbr1"}


def shipped(remote: Mapping[str, Any] | None = None, **changes: Any) -> dict[str, Any]:
    """Return the cluster file ``two-clusters``; with other guests, without what refers to its own."""
    file = read_yaml(SHIPPED["two-clusters"])
    if "guests" in changes:
        file = {key: file[key] for key in ("name", "nodes", "storages", "remote")} | {"ha": {"settled": True}}
    return {**file, **changes, "remote": {**file["remote"], **(remote or {})}}


class Printed(Report):
    def __init__(self) -> None:
        self.text = ""

    def say(self, text: str, colour: str | None = None) -> None:
        self.text += f"{text}\n"


class TwoClusters(Lab):
    """The source, which passes requests for ``NODE.remote`` on to the target.

    :ivar ran_twice: names of guests that ran in both at once. :ivar went_back: in the source after the target.
    """

    def __init__(self, file: dict[str, Any] | Cluster) -> None:
        super().__init__(file if isinstance(file, Cluster) else load(file))
        assert self.cluster.remote is not None
        self.target = Lab(self.cluster.remote)
        self.token = self.target_token = "root@pam!lab"
        self.sent: list[tuple[str, str, int]] = []
        self.ran_twice: set[str] = set()
        self.went_back: set[str] = set()
        self._ran_there: set[str] = set()
        self.terminal = ""
        """What all runs have printed, except in check mode."""
        self._last: Any = None
        self._step = self.engine.env.step
        self.engine.env.step = self._watch  # type: ignore[method-assign]

    def _watch(self) -> None:
        self._step()
        labs = (self, self.target)
        nodes = [node for lab in labs for node in lab.cluster.nodes.values()]
        now = [(node.name, vmid, process.qmpstatus) for node in nodes for vmid, process in node.running.items()]
        if now != self._last:
            here, there = map(running, labs)
            self._last = now
            self._ran_there |= there
            self.ran_twice |= here & there
            self.went_back |= here & self._ran_there

    def request(self, method: str, path: str, params: Mapping[str, Any] | None = None, **more: Any) -> Answer:
        node = more.get("node")
        if node is None:
            return super().request(method, path, params, **more)
        lab, token = (self.target, self.target_token) if node.endswith(".remote") else (self, self.token)
        answer = Lab.request(lab, method, path, params, node=node.removesuffix(".remote"), auth=f"token:{token}")
        self.sent.append((method, path, answer.status))
        return answer

    @property
    def secret(self) -> str:
        return str(json.loads(self.target.cluster.fs.read("priv/token.cfg") or "")[self.target_token])

    @property
    def writes(self) -> list[tuple[str, str, int]]:
        return [row for row in self.sent if row[0] != "GET"]

    def migrate(
        self, *, check: bool = False, shell: bool = True, step: Callable[[], None] = lambda: None, **options: Any
    ) -> dict[str, Any]:
        """Run the module as a new AWX job would. The result is not masked, and has ``printed`` too."""
        hosts = [f"{node}.remote" for node in self.target.cluster.nodes]
        target = {"api_host": hosts, "api_token_id": self.target_token, "api_token_secret": self.secret}
        given = {**ACCESS, "api_host": list(self.cluster.nodes), "target_cluster": target, **MAPS, **options}
        checked = ArgumentSpecValidator(remote_migrate.SPEC).validate(given)
        assert not checked.error_messages, checked.error_messages

        def on_node(session: Any, node: str) -> LineHost:
            host = LineHost(self.target if ".remote" in session.host else self, node)
            host.prove(session, node)
            return host

        def host_of(session: Any, node: str) -> LabHost:
            return LabHost((self.target if ".remote" in session.host else self).cluster, node)

        def work(call: surface.Call) -> dict[str, Any]:
            call.session.host_of = host_of if shell else None
            return remote_migrate.work(call, on_node if shell else None)

        self.sent, report = [], Printed()
        try:
            with scratch(), connected(self, step):
                result = surface.run_module_work(
                    remote_migrate.SPEC, work, checked.validated_parameters, check=check, report=report
                )
            report.say(result.get("msg", ""))
        finally:
            self.terminal += "" if check else report.text
        return result | {"printed": report.text}

    def obey(self, result: Mapping[str, Any]) -> None:
        """Run the commands that the result prints."""
        for command in (command for row in result.get("guests", ()) for command in row["commands"]):
            cluster = (self if command["cluster"] == result["source_cluster"] else self.target).cluster
            run_line(cluster, cluster.nodes[command["node"]], command["command"])

    def by_hand(self, vmid: int, **params: Any) -> Answer:
        """Call the API without the collection, towards the first node of the target."""
        entry, node = self.cluster.fs.vmlist[vmid], self.target.cluster.nodes[self.target.first_node]
        endpoint = f"apitoken=PVEAPIToken={self.target_token}={self.secret},host={node.address}"
        given = {name.replace("_", "-"): value for name, value in (MAPS | params).items()}
        given |= {"target-endpoint": f"{endpoint},fingerprint={shown(self.target.cluster, node.name)}"}
        given |= {"online" if entry.type == "qemu" else "restart": 1}
        return self.request("POST", f"/nodes/{entry.node}/{entry.type}/{vmid}/remote_migrate", given)


def running(lab: Lab) -> set[str]:
    """Return the names of the guests that execute."""
    cluster = lab.cluster
    configs = [
        cluster.config(cluster.fs.vmlist[vmid]).current
        for node in cluster.nodes.values()
        for vmid, process in node.running.items()
        if process.qmpstatus == "running" and vmid in cluster.fs.vmlist
    ]
    # The configuration that reserves an ID in the target has no name and no disk, but an operator can start it.
    return {config.get("name") or config.get("hostname") for config in configs} - {None}
