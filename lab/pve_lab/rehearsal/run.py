# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One rehearsal: serve a cluster in this process, run the command against it, and look at what is left."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import IO, Any

from pve_lab import handout, untried
from pve_lab.http.ca import Authority
from pve_lab.http.server import Server
from pve_lab.node_hosts import write_refusing_programs
from pve_lab.pve.cluster import Cluster
from pve_lab.rehearsal import phrases
from pve_lab.rehearsal.confinement import names_inventory, write_plugin
from pve_lab.rehearsal.groups import add_groups
from pve_lab.rehearsal.loss import losses, take_stock
from pve_lab.rehearsal.plan import read_plan
from pve_lab.rehearsal.record import Failure, Record, Story

SETTLE = 600.0
"""Virtual seconds from the end of the command until the cluster is checked for losses: HA needs some to recover."""
_CONNECTION = ("PROXMOX_", "PVE_MOBILITY_")


@dataclass(frozen=True, slots=True)
class Outcome:
    """How a rehearsal ended.

    :ivar status: exit status of the command. :ivar seconds: its duration in the cluster. :ivar wall_seconds: here.
    :ivar stories: guests that moved or paused. :ivar memory: in use per node over time (see Record), and ``sizes``.
    :ivar plan: that the command wrote. :ivar others: the same with one random fault each.
    :ivar lost: a sentence for each guest or disk that was lost. :ivar empty: the command never asked the cluster.
    :ivar untried: what tasks wanted of the nodes, and the lab did not simulate.
    """

    name: str
    date: str
    versions: str
    command: str
    status: int
    seconds: float
    wall_seconds: float
    guests: int
    stories: list[Story]
    memory: dict[str, list[tuple[float, int]]]
    sizes: dict[str, int]
    failures: list[Failure]
    lost: list[str]
    plan: dict[str, Any] | None
    faults: tuple[str, ...]
    empty: bool = False
    seed: int = 1
    others: tuple[Outcome, ...] = ()
    untried: tuple[dict[str, str], ...] = ()


async def rehearse(
    cluster: Cluster,
    command: Sequence[str],
    faults: Sequence[str],
    scratch: Path,
    output: IO[bytes] | None = None,
    groups: Sequence[str] = (),
) -> Outcome:
    """Run a command against a cluster.

    :param faults: see ``phrases``. :param output: for what the command prints; by default the terminal.
    :raises ValueError: the command cannot be started, or a fault is unknown.
    """
    authority = Authority(scratch / "tls")
    server = Server(cluster, authority)
    await server.start()
    try:
        info = handout.describe(server, authority)
        secrets = json.loads(cluster.fs.read("priv/token.cfg") or "{}")
        info["other_secrets"] = [secret for token, secret in secrets.items() if token != handout.TOKEN]
        environment = _environment(info, cluster.engine.speed, scratch, groups, command)
        before, record = take_stock(cluster), Record(cluster)
        versions = _versions(cluster)
        date, started = time.time(), time.monotonic()
        for fault in faults:
            phrases.apply(record, fault)
        status = await _run(command, environment, output, server)
        cluster.engine.pump()
        record.look()
        seconds, wall_seconds = record.seconds, time.monotonic() - started
        cluster.engine.advance(SETTLE)
        after = take_stock(cluster)
        there = take_stock(cluster.remote) if cluster.remote is not None else {}
        for vmid, entry in record.abroad().items():
            guest, also = there[entry.vmid], after[vmid].runs_on if vmid in after else ()
            after[vmid] = replace(guest, runs_on=also + guest.runs_on)
    finally:
        await server.close()
    return Outcome(
        name=cluster.name,
        date=time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(date)),
        versions=versions if versions == _versions(cluster) else f"{versions} → {_versions(cluster)}",
        command=_without_values(command),
        status=status,
        seconds=seconds,
        wall_seconds=wall_seconds,
        guests=len(before),
        stories=record.stories(),
        memory=record.memory,
        sizes={node.name: node.memory for node in cluster.nodes.values()},
        failures=list(record.failures()),
        lost=list(losses(before, after)),
        plan=read_plan(command, date),
        faults=tuple(faults),
        empty=not server.used,
        untried=tuple(row for side in (cluster, cluster.remote) if side is not None for row in untried.listed(side)),
    )


def _environment(
    info: dict[str, Any], speed: float, scratch: Path, groups: Sequence[str], command: Sequence[str]
) -> dict[str, str]:
    """Write the files that lead to the copy, and return the environment of the command."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith(_CONNECTION)}
    # Variables of a host go before those of groups, which may lead to the real cluster.
    variables = handout.variables(info) | {"pve_api_token_secret": info["token_secret"]}
    inventory = handout.write_inventory(info, scratch, variables)
    add_groups(inventory, groups, variables)
    description = inventory.with_name("lab.json")
    description.write_text(json.dumps(info), encoding="utf-8")
    refusing = write_refusing_programs(scratch, info["control"])
    environment |= write_plugin(scratch, environment, required=names_inventory(command))
    environment |= handout.environment(info, speed)
    return environment | {
        "ANSIBLE_INVENTORY": str(inventory),
        # The nodes have their own. Any other host would be a real one.
        "ANSIBLE_SSH_EXECUTABLE": str(refusing / "ssh"),
        "PATH": os.pathsep.join([str(refusing), *os.get_exec_path()]),
        # What a playbook remembers of this cluster must not be taken for what happened to the real one.
        "ANSIBLE_CACHE_PLUGIN": "memory",
        "XDG_STATE_HOME": str(scratch / "state"),
        # Playbooks send no notifications then.
        "PVE_MOBILITY_REHEARSAL": "1",
        # The collection uses this connection instead of any other.
        "PVE_MOBILITY_REHEARSAL_COPY": str(description),
        # The only hosts that target_cluster may name.
        "PVE_MOBILITY_REHEARSAL_TARGET": ",".join(info.get("remote", {}).get("hosts", ())),
    }


def _versions(cluster: Cluster) -> str:
    return ", ".join(sorted({node.version for node in cluster.nodes.values()}))


def _without_values(command: Sequence[str]) -> str:
    """The command for a report: what follows an equals sign may be a secret."""
    return " ".join(
        re.sub(r"=.+|^[{\[].*", lambda value: "=…" if value[0][0] == "=" else "…", word) for word in command
    )


async def _run(command: Sequence[str], environment: dict[str, str], output: IO[bytes] | None, server: Server) -> int:
    """Return the exit status. Ctrl-C is for the command, which ends in its own way."""
    try:
        process = await asyncio.create_subprocess_exec(*command, env=environment, stdout=output, stderr=output)
    except OSError as error:
        raise ValueError(f"cannot run {command[0]}: {error.strerror}") from error
    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGINT, lambda: None)
    loop.add_signal_handler(signal.SIGTERM, process.terminate)
    over = asyncio.Event()
    serving = asyncio.create_task(server.serve(over))
    try:
        waiting = asyncio.create_task(process.wait())
        await asyncio.wait({waiting, serving}, return_when=asyncio.FIRST_COMPLETED)
        if serving.done():
            process.terminate()
            serving.result()
        return await waiting
    finally:
        over.set()
        await serving
