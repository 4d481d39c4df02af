# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The source's side of a migration between clusters, for both kinds of guests (Tunnel.pm, StorageTunnel.pm)."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Generator
from typing import Any

from pve_lab.errors import ApiFault, Die
from pve_lab.guests import bandwidth
from pve_lab.guests.drives import drives, replace_volumes
from pve_lab.guests.migrate.copy import MIGRATION_SNAPSHOT, take_snapshot
from pve_lab.guests.migrate.numbers import dd_line, zfs_size
from pve_lab.guests.migrate.options import Options
from pve_lab.guests.migrate.transport import make_way
from pve_lab.guests.migrate.worker import Interrupted, Lost, Migration
from pve_lab.guests.remote.tunnel import Destination, Tunnel, relayed
from pve_lab.pve.formats import GuestConfig, print_guest_config
from pve_lab.pve.identity import identity
from pve_lab.pve.releases import IDENTITY
from pve_lab.pve.storage import Volume
from pve_lab.pve.tasks import Signal
from pve_lab.sim.engine import Sim

_BRIDGE = re.compile(r"(?<=bridge=)[^,]+")
_PHASES = {"disk": "disks", "disk-import": "disks", "start": "start", "resume": "switchover", "unlock": "cleanup"}
"""In which phase of the task ``qmtunnel`` or ``vzmtunnel`` a fault hits a command."""


class Sender(Migration):
    """Replaces ssh by the tunnel. Set :attr:`to` before the migration runs."""

    to: Destination
    tunnel: Tunnel
    options: Options
    config: GuestConfig
    moved: dict[str, str]
    streaming = False
    """QEMU sends disks or memory. These connections outlive the worker on the target."""
    _pipe_broken = False

    def find_way(self) -> Sim:
        yield from ()
        return make_way(self.cluster, self.node, self.target, self.target.address, None, True)

    def check_link(self) -> None:
        if self.target.up and not self.tunnel.task.running and not self.streaming:
            self.lost = True
        super().check_link()

    def command(self, name: str, handle: Callable[[], Any] = lambda: None, **arguments: Any) -> Sim:
        """Let the target handle a command. :raises Die: with all arguments, or the tunnel is broken."""
        tunnel, effect = self.tunnel, None
        if self.told_to_end or self._pipe_broken:
            raise Die("writing to tunnel failed: broken pipe")
        self.task.log(f'tunnel: -> sending command "{name}" to remote')
        yield from self.pause(0.2)
        if name in _PHASES:
            effect = tunnel.cluster.faults.task(tunnel.task.type, tunnel.task.id, _PHASES[name])
        if effect is not None and effect.kind == "kill":
            tunnel.cluster.tasks.signal(tunnel.task, Signal.KILL)
            self.lost = True
        if self.lost or not (tunnel.task.running and self.target.up and self.node.up):
            self.lost = True
            raise self._no_reply(name)
        tunnel.task.log(f"received command '{name}'")
        try:
            if effect is not None and effect.kind == "fail":
                raise Die(effect.text)
            answer = handle()
            if isinstance(answer, Generator):
                answer = yield from self.apart(answer)
        except Interrupted:
            raise
        except ApiFault as fault:
            sent = json.dumps({**arguments, "cmd": name}, separators=(",", ":"))
            why = fault.reason if fault.status == 500 else relayed(fault).reason
            raise Die(f"error - tunnel command '{sent}' failed - failed to handle '{name}' command - {why}") from fault
        self.task.log("tunnel: <- got reply")
        return answer

    def _no_reply(self, name: str) -> Die:
        self._pipe_broken = True
        return Die(f"""failed to decode tunnel reply '' (command '{{"cmd":"{name}"}}') - malformed JSON string""")

    def open_tunnel(self) -> Sim:
        used = {drive.storage for drive in drives(self.config.current, self.kind, unused=True) if drive.storage}
        for storage in sorted(used):
            self.cluster.storages.check_available(storage, self.node.name)
        networks = set(map(self.to.bridges.target, self._bridges().values()))
        yield from self.connect()
        try:
            self.tunnel = Tunnel(self.to, self.kind, self.task, set(map(self.options.storages.target, used)), networks)
        except ApiFault as fault:
            raise relayed(fault) from fault
        self.log(f"remote: started tunnel worker '{self.tunnel.task.upid}'")
        if not self.to.prefixed:
            raise Die("can't open tunnel - malformed JSON string, neither tag, array, object, number, string or atom")
        yield from self.command("version")
        here, there = (3 if node.release >= IDENTITY else 2 for node in (self.node, self.target))
        self.log(f"local WS tunnel version: {here}", f"remote WS tunnel version: {there}")
        self.log("minimum required WS tunnel version: 2")
        uid = identity(self.config.current.get("meta", "")).get("uid")
        try:
            if here > there:
                raise Die("Remote tunnel endpoint too old, upgrade required")
            if uid:
                self.tunnel.identify(uid)
        except Die:
            yield from self.close_tunnel(cleanup=True)
            raise
        self.log("websocket tunnel started")
        self.enter("prepare")

    def close_tunnel(self, cleanup: bool = False) -> Sim:
        yield from self.command("quit", lambda: self.tunnel.quit(cleanup))

    def _bridges(self) -> dict[str, str]:
        found = {key: _BRIDGE.search(value) for key, value in self.config.current.items() if key.startswith("net")}
        return {key: match[0] for key, match in found.items() if match}

    def lock_source(self, lock: str | None) -> None:
        entry = self.cluster.entry_on(self.node, self.kind, self.vmid)
        self.cluster.set_lock(entry, lock)
        self.config = self.cluster.config(entry).copy()

    def limit(self, source: str | None = None) -> float | None:
        """Return KiB/s for a storage, or for memory: the lower of both clusters' limits."""
        target, wanted = source and self.options.storages.target(source), self.options.bwlimit
        here = bandwidth.limit(self.cluster, "migration", [source], wanted, self.options.user)
        there = bandwidth.limit(self.to.cluster, "migration", [target], wanted, self.to.user)
        return min(filter(None, (here, there)), default=None)

    def send_volume(self, volid: str, volume: Volume) -> Sim:
        """Copy a volume that nobody uses. A broken tunnel leaves the ZFS snapshot, or half a volume on the target."""
        source = volid.partition(":")[0]
        definition, storage = self.cluster.storages.definition(source), self.options.storages.target(source)
        zfs, there = definition.type == "zfspool", self.to.cluster.storages
        copy = yield from self.command(
            "disk-import", lambda: self.tunnel.import_disk(storage, volume, definition.type), storage=storage
        )
        new, snapshot = f"{storage}:{copy.name}", f"{definition.values.get('pool')}/{volume.name}@{MIGRATION_SNAPSHOT}"
        others = [item for item in volume.snapshots if item.name != MIGRATION_SNAPSHOT]
        if zfs:
            # It only exists when the stream is complete.
            there.free(new, self.target.name)
            if volume.has_snapshot(MIGRATION_SNAPSHOT):
                volume.snapshots = others
                raise Die(f"zfs error: cannot create snapshot '{snapshot}': dataset already exists")
            take_snapshot(self.cluster, volume, MIGRATION_SNAPSHOT)
            size = zfs_size(volume.used)
            self.log(f"full send of {snapshot} estimated size is {size}", f"total estimated size is {size}")
        limit, seconds = self.limit(source), 0
        transfer = self.carry(
            self.way.stream(), volume.used if zfs else volume.size, bandwidth.cstream_rate(limit and limit * 1024)
        )
        try:
            yield from self.arrival(transfer, 3.0)
            while not transfer.finished.triggered:
                seconds += 3
                sent = f"{self.cluster.when():%H:%M:%S}   {zfs_size(transfer.done):>5}   {snapshot}"
                self.log(sent if zfs else dd_line(transfer.done, seconds))
                yield from self.arrival(transfer, 3.0)
        except (Interrupted, Lost) as fault:
            why = "interrupted by signal" if self.told_to_end else "exit code 1"
            self.task.log(f"CMD websocket tunnel died: command 'proxmox-websocket-tunnel' failed: {why}")
            raise self._no_reply("query-disk-import") from fault
        finally:
            self.cluster.network.stop(transfer)
        yield from self.command("query-disk-import", lambda: zfs and there.alloc(storage, self.target.name, copy))
        volume.snapshots = others
        self.tunnel.volumes.append(new)
        self.moved[volid] = new
        self.log(f"volume '{volid}' is '{new}' on the target")

    def mapped_config(self) -> GuestConfig:
        config = self.config.copy()
        replace_volumes(config, self.moved)
        for key, bridge in self._bridges().items():
            config.current[key] = _BRIDGE.sub(self.to.bridges.target(bridge), config.current[key])
            self.log(f"mapped: {key} from {bridge} to {self.to.bridges.target(bridge)}")
        return config

    def send_config(self, config: GuestConfig) -> Sim:
        firewall = self.cluster.fs.read(f"firewall/{self.vmid}.fw")
        yield from self.command(
            "config", lambda: self.tunnel.configure(config, firewall), conf=print_guest_config(config)
        )
        self.to.cluster.traits[self.to.vmid] = self.cluster.trait(self.vmid)

    def delete_source(self) -> None:
        """Ignores ``protection``, and leaves the ACL, pool entry and firewall file."""
        if self.to.delete:
            for volid in self.moved:
                self.cluster.storages.free(volid, self.node.name)
            self.cluster.fs.delete(self.cluster.entry_on(self.node, self.kind, self.vmid).path)
