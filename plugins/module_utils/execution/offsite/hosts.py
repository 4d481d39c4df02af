# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands on the two sides of an offsite copy: the node, and the server that it reaches by SSH."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ...api.errors import Invalid, Lost, MobilityError, TaskFailed
from ...api.local import RunProgram
from ...common.grouped import group_by_key
from ...common.propstring import parse_list as words_in
from ...model.guests.guest_config import parse_guest_config
from ...model.zfs.zfs_space import Layout, layout_of_status
from ...planning.offsite.layout import (
    Datasets,
    current_lines,
    dataset_owner,
    job_snapshot_times,
    leaf_name,
    volume_lines,
)
from ...planning.offsite.restore import SavedCopy

UNREACHABLE = r"ssh: .*|Connection (?:closed|reset|timed out) .*|Timeout, server .*"
REFUSED = r"Host key verification failed|Permission denied \(.*|The key of this node is restricted .*(?=\.)"
FULL = r".*(?:out of space|[Nn]o space left|quota exceeded).*"

_DATASET = r"[A-Za-z][\w-]*(?:/[\w.:-]+)*"
_PLACE = (rf"(?:\w[\w.-]*|\[[0-9A-Fa-f:]+\]):{_DATASET}", "backup1.example.org:tank/offsite")
_FORMATS = {
    "name": (r"[A-Za-z0-9][\w.-]*", "offsite"),
    "dataset": (_DATASET, "tank/offsite"),
    "destination": _PLACE,
    "source": _PLACE,
}


def validate_option(option: str, value: str) -> str:
    """Return the value of an option if it has the format that the option needs.

    :raises Invalid: pve-zsync, cron or a shell would misunderstand the value.
    """
    pattern, example = _FORMATS[option]
    if not re.fullmatch(pattern, value, re.ASCII):
        raise Invalid(f"{option} is '{value}': give a value such as {example}.")
    return value


class LoginRefused(MobilityError):
    """The node and the server do not know each other's keys."""

    kind = "permission"


@dataclass(frozen=True, slots=True)
class ZfsHost:
    """Run commands on the host of the module, or by SSH on the one at ``address``."""

    command: RunProgram
    address: str = ""

    def words(self, words: Sequence[str]) -> list[str]:
        """Return the argument list that runs a command on this host, through SSH if needed."""
        if not self.address:
            return list(words)
        options = ["-o", "BatchMode=yes", "-o", "ConnectTimeout=20", "-o", "ServerAliveInterval=30"]
        return ["ssh", *options, f"root@{self.address}", "--", shlex.join(words)]

    def run(self, *words: str, absent: str = "") -> str:
        """Run a command on this host, and return its output.

        :param absent: the text of an error that counts as empty output, such as "No such file".
        :raises MobilityError: the command has failed with any other error.
        """
        code, output, errors = self.command(self.words(words))
        if code and not (absent and absent in output + errors):
            raise self.error(f"{' '.join(words[:2])} on {self.address or 'this host'}", errors or output)
        return "" if code else output

    def error(self, what: str, said: str) -> MobilityError:
        """Return the error for what a failed command has printed."""
        if match := re.search(REFUSED, said):
            remedy = "The playbooks offsite_copies and offsite_restore exchange the keys"
            return LoginRefused(f"SSH to {self.address} is refused: {match[0].strip().rstrip('.')}. {remedy}.")
        if match := re.search(UNREACHABLE, said):
            return Lost(f"{self.address} cannot be reached: {match[0].strip().rstrip('.')}.")
        return TaskFailed(f"{what} failed: {' '.join(said.split())[-300:].rstrip('.') or 'no reason is given'}.")

    def node_name(self) -> str:
        return self.run("uname", "-n").strip().partition(".")[0]

    def api(self, path: str, *options: str) -> Any:
        """Return an answer of the node's own API."""
        return json.loads(self.run("pvesh", "get", path, *options, "--output-format", "json"))

    def guests(self) -> dict[int, dict[str, Any]]:
        """Return all guests of the node's cluster. A token may see fewer."""
        return {int(row["vmid"]): row for row in self.api("/cluster/resources", "--type", "vm")}

    def text(self, path: str) -> str:
        """Return the text of a file, empty if it does not exist."""
        return self.run("cat", path, absent="No such file")

    def datasets(self, below: str = "") -> Datasets:
        """Return all datasets, or those below one and relative to it: none if that does not exist."""
        listing = ("zfs", "list", "-H", "-r", "-t")
        where = [below] if below else []
        names = self.run(*listing, "filesystem,volume", "-o", "name", *where, absent="does not exist")
        found: dict[str, dict[str, str]] = {name: {} for name in names.splitlines()}
        snapshots = self.run(*listing, "snapshot", "-s", "creation", "-o", "name,guid", *where) if found else ""
        for dataset, name, guid in re.findall(r"^(.+)@(.+)\t(.+)$", snapshots, re.MULTILINE):
            found.setdefault(dataset, {})[name] = guid
        return {name.removeprefix(f"{below}/"): held for name, held in found.items() if name != below}

    def number(self, dataset: str, name: str) -> int:
        """Return the value of a ZFS property that is a number of bytes."""
        return int(self.run("zfs", "get", "-Hp", "-o", "value", name, dataset).split()[-1])

    def layout(self, dataset: str) -> Layout:
        """Return the layout of the pool with a dataset; empty if it cannot be read."""
        code, output, _errors = self.command(self.words(["zpool", "status", dataset.partition("/")[0]]))
        return () if code else layout_of_status(output)


@dataclass(frozen=True, kw_only=True)
class JobCopies:
    """The copies that a job has made below a dataset of the server. That is listed once, when it is first needed."""

    server: ZfsHost
    dataset: str
    job: str

    def snapshot(self, time: str) -> str:
        """Return the name of the job's snapshot of this time."""
        return f"rep_{self.job}_{time}"

    def config(self, vmid: int, guest_type: str, time: str) -> str:
        """Return a saved configuration, which may hold passwords; empty if there is none."""
        folder = f"/{self.dataset.rpartition('/')[2]}" if "/" in self.dataset else ""
        return self.server.text(f"/var/lib/pve-zsync{folder}/{vmid}.conf.{guest_type}.{self.snapshot(time)}")

    @cached_property
    def datasets(self) -> Datasets:
        return self.server.datasets(self.dataset)

    @cached_property
    def layout(self) -> Layout:
        """Return the layout of this job's dataset on the offsite server."""
        return self.server.layout(self.dataset)

    @property
    def vmids(self) -> list[int]:
        """The guests that have a copy, complete or not."""
        return sorted(self._types)

    def newest_first(self, vmid: int) -> Iterator[SavedCopy]:
        """Yield the saved copies of a guest, the newest first, reading each only when it is needed."""
        for time, guest_type in sorted(self._types.get(vmid, {}).items(), reverse=True):
            config = self.config(vmid, guest_type, time)
            values = dict(line.partition(": ")[::2] for line in current_lines(config))
            # A guest can also have volumes that are named after another one.
            datasets = self._datasets_by_time[time]
            used, blocks = self._used_and_block_sizes(datasets, self.snapshot(time))
            yield SavedCopy(
                vmid=vmid,
                name=values.get("name" if guest_type == "qemu" else "hostname", ""),
                tags=words_in(values.get("tags")),
                marks=parse_guest_config(vmid, guest_type, "", values).marks,
                time=time,
                type=guest_type,
                datasets=tuple(datasets),
                volumes=volume_lines(guest_type, config),
                used=used,
                blocks=blocks,
            )

    def _used_and_block_sizes(self, datasets: Sequence[str], snapshot: str) -> tuple[dict[str, int], dict[str, int]]:
        """Return the bytes of data in a snapshot of each dataset, and the block sizes, as far as they are known."""
        used, blocks = {}, {}
        for name in datasets:
            in_snapshot, _block = self._sizes.get(f"{name}@{snapshot}", ("-", "-"))
            in_dataset, block = self._sizes.get(name, ("-", "-"))
            if in_snapshot.isdigit() and in_dataset != "-":
                used[name] = int(in_snapshot)
            if block.isdigit():
                blocks[name] = int(block)
        return used, blocks

    @cached_property
    def _datasets_by_time(self) -> dict[str, list[str]]:
        upper_levels = ((name, snapshots) for name, snapshots in self.datasets.items() if name.count("/") <= 1)
        return group_by_key(
            (time, name) for name, snapshots in upper_levels for time in job_snapshot_times(snapshots, self.job)
        )

    @cached_property
    def _types(self) -> dict[int, dict[str, str]]:
        """The type of each guest, by its ID and the time of a copy."""
        types: dict[int, dict[str, str]] = {}
        for time, names in self._datasets_by_time.items():
            for name in names:
                vmid = dataset_owner(name)
                if vmid is not None:
                    is_container = leaf_name(name).startswith(("subvol-", "basevol-"))
                    types.setdefault(vmid, {})[time] = "lxc" if is_container else "qemu"
        return types

    @cached_property
    def _sizes(self) -> dict[str, tuple[str, str]]:
        """Data and block size by name. Data that is not compressed here is unknown, because a node compresses it."""
        columns = "name,referenced,volblocksize,compression"
        listing = self.server.run("zfs", "list", "-Hp", "-r", "-t", "all", "-o", columns, self.dataset)
        rows = re.findall(r"^([^\t\n]+)\t(\S+)\t(\S+)\t(\S+)$", listing, re.MULTILINE)
        return {
            name.removeprefix(f"{self.dataset}/"): ("-" if compression == "off" else used, block)
            for name, used, block, compression in rows
        }
