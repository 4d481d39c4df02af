# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""An event source for ansible-rulebook: nodes that go down and copies of guests that grow old.

ansible-rulebook runs this file by itself, without the loader of collections, so it uses nothing else of this one.
"""

from __future__ import annotations

import asyncio
import os
import re
import ssl
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

import aiohttp

DOCUMENTATION = r"""
---
module: cluster
short_description: Report offline nodes and outdated replicas in a Proxmox VE cluster
description:
  - Checks a cluster at regular intervals and sends an event when something changes. It changes nothing in the cluster.
  - C(type) is V(node_down), V(node_up), V(replica_stale), V(replica_fresh), V(unreachable) or V(reachable).
  - Events about nodes have C(node), C(online) (the online nodes) and C(quorate) (V(null) if unknown).
  - Events about replicas have C(guest), C(job), C(source), C(target), C(age_s) (null before the first copy),
    C(fail_count) and C(error).
  - V(unreachable) means that no API host responds, and has C(hosts). All events have C(cluster), the name of the
    cluster.
  - Existing problems are reported at the start.
  - The token needs C(VM.Audit) on C(/vms) and C(Sys.Audit) on C(/nodes).
options:
  api_host:
    description: One or more API hosts, as for the modules. If one does not respond, the next one is used.
    type: list
    default: E(PVE_MOBILITY_HOSTS), separated by commas, or E(PROXMOX_HOST)
  api_user:
    description: User name with realm. Defaults to E(PROXMOX_USER).
    type: str
  api_token_id:
    description: Name of the API token. Defaults to E(PROXMOX_TOKEN_ID).
    type: str
  api_token_secret:
    description: Secret of the API token. Defaults to E(PROXMOX_TOKEN_SECRET).
    type: str
  ca_path:
    description: File with the CA certificate of the cluster. Defaults to E(PROXMOX_CA_PATH).
    type: str
  validate_certs:
    description: Whether to verify the TLS certificates of the API hosts.
    type: bool
    default: true
  interval:
    description: Seconds between checks.
    type: float
    default: 60
  stale_after:
    description:
      - Age in seconds from which a copy is outdated. A copy is also outdated if its job fails.
      - Set it to more than the longest interval of your schedules.
    type: float
    default: 7200
  confirm:
    description: Number of checks in a row that must find a node offline.
    type: int
    default: 2
"""

EXAMPLES = r"""
- pve.mobility.cluster:
    api_host: [pve1.example.org, pve2.example.org]
    api_user: automation@pve
    api_token_id: mobility
    api_token_secret: "{{ proxmox_token_secret }}"
    ca_path: /etc/ansible/pve-root-ca.pem
    interval: 30
    stale_after: 3600
"""

_PATIENCE = 15.0
"""Seconds for an answer."""
_DEFAULT_PORT = 8006
_NAME = re.compile(r"\w[\w .-]*")

Event = dict[str, Any]


@dataclass(slots=True)
class Watch:
    """What was told, and what therefore is news. It asks nothing itself.

    :param stale_after: seconds. :param confirm: looks in a row before a node counts as down.
    """

    stale_after: float
    confirm: int
    cluster: str = ""
    down: set[str] = field(default_factory=set)
    stale: set[str] = field(default_factory=set)
    reachable: bool = True
    _missed: dict[str, int] = field(default_factory=dict)

    def nodes(self, status: Iterable[Mapping[str, Any]], quorate: bool | None = None) -> list[Event]:
        """:param status: the answer of ``/cluster/status``, whose own ``quorate`` may be outdated."""
        rows = list(status)
        whole = next((row for row in rows if row["type"] == "cluster"), {})
        self.cluster = str(whole.get("name", self.cluster))
        online = {str(row["name"]): bool(row.get("online")) for row in rows if row["type"] == "node"}
        shared = {"online": sorted(name for name in online if online[name]), "quorate": quorate}
        events = []
        for name, here in online.items():
            self._missed[name] = 0 if here else self._missed.get(name, 0) + 1
            if here and name in self.down:
                self.down.discard(name)
                events.append(self._event("node_up", node=name, **shared))
            elif self._missed[name] >= self.confirm and name not in self.down:
                self.down.add(name)
                events.append(self._event("node_down", node=name, **shared))
        return events

    def replicas(self, jobs: Iterable[Mapping[str, Any]], now: float) -> list[Event]:
        """:param jobs: those of nodes that answered; about others nothing is known. :param now: the cluster's time."""
        events = []
        for job in jobs:
            name, last = str(job["id"]), float(job.get("last_sync") or 0)
            age, failed = now - last if last else None, int(job.get("fail_count") or 0)
            if job.get("disable"):
                self.stale.discard(name)
                continue
            stale = failed > 0 or (age is not None and age > self.stale_after)
            if stale == (name in self.stale):
                continue
            (self.stale.add if stale else self.stale.discard)(name)
            events.append(
                self._event(
                    "replica_stale" if stale else "replica_fresh",
                    job=name,
                    guest=int(job["guest"]),
                    source=job.get("source"),
                    target=job.get("target"),
                    age_s=None if age is None else round(age),
                    fail_count=failed,
                    error=str(job.get("error") or ""),
                )
            )
        return events

    def answered(self, answered: bool, hosts: list[str]) -> list[Event]:
        if answered == self.reachable:
            return []
        self.reachable = answered
        return [self._event("reachable" if answered else "unreachable", hosts=hosts)]

    def _event(self, kind: str, **more: Any) -> Event:
        return {"type": kind, "cluster": self.cluster, **more}


class NoAnswer(Exception):
    """Nobody could say it."""


class Cluster:
    """Reads the API, by way of the first host that answers."""

    def __init__(self, session: aiohttp.ClientSession, hosts: list[str]) -> None:
        self._session = session
        self.hosts = [_address(host) for host in hosts]

    async def get(self, path: str) -> Any:
        """:raises NoAnswer: no host has it. :raises PermissionError: the credentials do not do."""
        why = "no API host is given"
        for host in list(self.hosts):
            try:
                async with self._session.get(f"https://{host}/api2/json{path}") as answer:
                    if answer.status in (401, 403):
                        raise PermissionError(
                            f"{host} refused GET {path}: {answer.reason}. Check the token and its rights."
                        )
                    if answer.status == 200:
                        data = (await answer.json(content_type=None))["data"]
                        if possible(data):
                            return data
                        why = f"{host}: names that Proxmox VE does not have"
                    else:
                        why = f"{host}: {answer.status} {answer.reason}"
            except (aiohttp.ClientError, TimeoutError) as error:
                why = f"{host}: {error or type(error).__name__}"
                # The next look begins with one that may answer.
                self.hosts.append(self.hosts.pop(self.hosts.index(host)))
        raise NoAnswer(why)


def possible(data: Any) -> bool:
    """Whether all names can be ones: rules pass them on to playbooks, where they must not act as templates."""
    rows = data if isinstance(data, list) else []
    found = [str(row[key]) for row in rows for key in ("name", "source", "target") if row.get(key)]
    found += [str(row["id"]) for row in rows if "guest" in row]
    return all(_NAME.fullmatch(name) for name in found)


async def has_quorum(cluster: Cluster) -> bool | None:
    """None if unknown."""
    try:
        answer = await cluster.get("/cluster/ha/status/manager_status")
    except NoAnswer:
        return None
    return str(answer["quorum"]["quorate"]) == "1"


async def look(cluster: Cluster, watch: Watch) -> list[Event]:
    """One look at everything; what is new."""
    try:
        status = await cluster.get("/cluster/status")
    except NoAnswer:
        return watch.answered(False, cluster.hosts)
    events = watch.answered(True, cluster.hosts) + watch.nodes(status, await has_quorum(cluster))
    for row in status:
        if row["type"] != "node" or not row.get("online"):
            continue
        node = quote(str(row["name"]))
        try:
            now = float((await cluster.get(f"/nodes/{node}/time"))["time"])
            events += watch.replicas(await cluster.get(f"/nodes/{node}/replication"), now)
        except NoAnswer:
            # It went down meanwhile; the next look says so.
            continue
    return events


async def main(queue: asyncio.Queue[Event], args: dict[str, Any]) -> None:
    """What ansible-rulebook calls."""
    given = {**_from_environment(), **{name: value for name, value in args.items() if value is not None}}
    missing = [name for name in ("api_host", "api_user", "api_token_id", "api_token_secret") if not given.get(name)]
    if missing:
        raise ValueError(
            f"pve.mobility.cluster needs {', '.join(missing)}: give them as options or as PROXMOX_* variables."
        )
    hosts = given["api_host"].split(",") if isinstance(given["api_host"], str) else given["api_host"]
    watch = Watch(float(given.get("stale_after", 7200)), int(given.get("confirm", 2)))
    user, _mark, rest = str(given["api_token_id"]).rpartition("!")
    token = f"{user or given['api_user']}!{rest}={given['api_token_secret']}"
    async with aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(ssl=_trust(given)),
        headers={"Authorization": f"PVEAPIToken={token}"},
        timeout=aiohttp.ClientTimeout(total=_PATIENCE),
    ) as session:
        cluster = Cluster(session, [str(host).strip() for host in hosts])
        while True:
            for event in await look(cluster, watch):
                await queue.put(event)
            await asyncio.sleep(float(given.get("interval", 60)))


def _address(host: str) -> str:
    """``host:port``, also from the URL of the web interface."""
    host = re.split("[/?#]", host.partition("://")[2] or host)[0]
    if host.count(":") > 1 and not host.startswith("["):
        host = f"[{host}]"
    return host if ":" in host.rpartition("]")[2] else f"{host}:{_DEFAULT_PORT}"


def _from_environment() -> dict[str, str]:
    names = {
        "api_host": "PVE_MOBILITY_HOSTS" if os.environ.get("PVE_MOBILITY_HOSTS") else "PROXMOX_HOST",
        "api_user": "PROXMOX_USER",
        "api_token_id": "PROXMOX_TOKEN_ID",
        "api_token_secret": "PROXMOX_TOKEN_SECRET",
        "ca_path": "PROXMOX_CA_PATH",
    }
    return {name: os.environ[variable] for name, variable in names.items() if os.environ.get(variable)}


def _trust(given: Mapping[str, Any]) -> ssl.SSLContext | bool:
    """Verified unless it is asked for otherwise, with the CA of the cluster when it is given."""
    if given.get("validate_certs", True) in (False, "false", "no", "0"):
        return False
    context = ssl.create_default_context(cafile=given.get("ca_path"))
    # Python 3.13 refuses the CA of clusters from before April 2026, which has no key usage.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
