# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What can be imported. Requests: the content of a storage once, and for each source its metadata or sizes."""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from ...api.errors import ApiError, Invalid, NodeUnreachable, NotFound, PermissionDenied
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.propstring import parse_int
from ...common.spelling import suggest_name
from ...model.guests.foreign_vm import ANY_ESXI, ForeignCard, ForeignDisk, ForeignVm, parse_foreign_vm

_SUGGESTIONS = 20
"""The most suggestions of similar names in a whole wave: each compares a name with all others."""
_EXTENT = re.compile(r"-(?:[sf]\d{3}|flat)\.vmdk$")
_DESCRIPTOR_BYTES = 2**16
"""The size below which a VMDK file is only a descriptor. A VMDK that holds data is never smaller."""
FRESH = 300.0
"""Seconds for which storages and bridges count as known: all imports of a wave are prepared with one look."""
_DESCRIBED = ("vmx", "ovf", "ova")
"""Formats of VMs; everything else is a disk image."""
_CAUSES = {
    "is not online|is not activated": (
        "the ESXi host does not answer. Check its address, the firewall and whether the storage is enabled"
    ),
    "import-tools package not installed": "the node lacks the package pve-esxi-import-tools. Install it there",
    r"error parsing (\S+), file seems not to exist": r"its disk \1 is missing. Copy it to the same folder",
    "volume_size_info on": "it is not a disk image of the format that its name says, or a file of it is missing",
    "No such file or directory": "it no longer exists",
    "OVF parser terminated|parser error": "it is not a valid OVF file. Export the VM again",
    r"'\*\.ovf'+ failed": "the archive has no OVF file, or does not exist. Export the VM again",
    "referenced path .* is invalid": "it names a disk outside of its folder. Export the VM again",
    "importer API|invalid content type|invalid format": (
        "Proxmox VE cannot import VMs from there. Use a storage of type ESXi, or an OVA or OVF file on a storage with"
        " the content type import"
    ),
}
"""What Proxmox VE says of sources that cannot be read, and what that means."""


class SourceCatalog:
    """Finds and reads sources. It remembers the content of each storage."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self._content: dict[tuple[str, str], Mapping[str, list[Mapping[str, Any]]] | ApiError] = {}
        self._suggested = 0

    def _importable_content(self, node: str, storage: str) -> Mapping[str, list[Mapping[str, Any]]]:
        """Return what a storage offers for import, by volume ID and by ``STORAGE:NAME``; read only once."""
        if (node, storage) not in self._content:
            try:
                rows = self.session.get(f"/nodes/{node}/storage/{storage}/content", {"content": "import"}) or ()
                self._content[node, storage] = group_by_key((name, row) for row in rows for name in _names(row))
            except ApiError as error:
                self._content[node, storage] = error
        found = self._content[node, storage]
        if isinstance(found, ApiError):
            raise found.with_traceback(None)
        return found

    def find(self, nodes: Iterable[str], wanted: str) -> tuple[str, Mapping[str, Any]]:
        """Return a node that sees the source, and its row in the content of the storage.

        :param wanted: ``STORAGE:NAME`` or a volume ID.
        :raises Invalid: the storage cannot be read, or several sources match.
        :raises NotFound: no node sees the source.
        """
        failure: ApiError | None = None
        listed: Mapping[str, list[Mapping[str, Any]]] = {}
        for node in nodes:
            try:
                listed = self._importable_content(node, wanted.partition(":")[0])
            except PermissionDenied:
                raise
            except ApiError as error:
                failure = error
                continue
            rows = listed.get(wanted, [])
            if len(rows) > 1:
                choices = ", ".join(str(row["volid"]) for row in rows)
                raise Invalid(f"{wanted} is not unique: use one of {choices}.")
            if rows:
                return node, rows[0]
        if failure is not None:
            raise explain_source_error(wanted, failure) from None
        self._suggested += 1
        names = list(listed) if self._suggested <= _SUGGESTIONS else []
        alike = next((name for name in names if name.casefold() == wanted.casefold()), wanted)
        raise NotFound(f"There is no {wanted} to import.{suggest_name(alike, names)}")

    def read(self, node: str, rows: list[Mapping[str, Any]]) -> ForeignVm:
        """Return the VM that the metadata describes, or one made of disk images.

        :raises Invalid: the source cannot be read, or a whole VM is combined with other sources.
        """
        volids = [str(row["volid"]) for row in rows]
        storage, _colon, volume = volids[0].partition(":")
        described = [row["volid"] for row in rows if row.get("format") in _DESCRIBED]
        if not described:
            disks = (ForeignDisk(f"scsi{at}", volid, self._size(node, volid)) for at, volid in enumerate(volids))
            name = posixpath.splitext(posixpath.basename(volume))[0]
            vm = ForeignVm(
                source=", ".join(volids), name=name, disks=tuple(disks), cards=(ForeignCard("net0", "virtio"),)
            )
        elif len(rows) > 1:
            raise Invalid(f"{described[0]} is a whole VM: only disk images can be combined.")
        else:
            row = self._get(volids[0], f"/nodes/{node}/storage/{storage}/import-metadata", volume=volume)
            vm = parse_foreign_vm(volids[0], row, parse_int(rows[0], "size") if rows[0]["format"] == "ova" else 0)
        split = tuple(disk.volid for disk in vm.disks if self._is_split(node, disk.volid))
        sizes = [parse_int(self._file(node, disk.volid), "size") for disk in vm.disks]
        known_size = sum(sizes) if all(sizes) else 0
        return replace(vm, split=split, file_bytes=vm.archive or known_size, version=self.version(node, vm))

    def version(self, node: str, vm: ForeignVm) -> str:
        """Return a digest of a VM's disks, and of the sizes and times of its files. An ESXi host reports no times."""
        files = [self._file(node, volid) for volid in (vm.source, *(disk.volid for disk in vm.disks))]
        facts = (
            [(disk.volid, disk.size) for disk in vm.disks],
            [(parse_int(row, "size"), parse_int(row, "ctime")) for row in files],
        )
        return hashlib.sha256(repr(facts).encode()).hexdigest()[:12]

    def _file(self, node: str, volid: str) -> Mapping[str, Any]:
        """Return the row of a volume in the content of its storage; empty if there is none."""
        return self._importable_content(node, volid.partition(":")[0]).get(volid, [{}])[0]

    def _is_split(self, node: str, volid: str) -> bool:
        """Whether a volume is the descriptor of a VMDK whose data is in other files, or one of those files."""
        descriptor = self._file(node, _EXTENT.sub(".vmdk", volid)) or self._file(node, volid)
        return volid.endswith(".vmdk") and 0 < parse_int(descriptor, "size") < _DESCRIPTOR_BYTES

    def _size(self, node: str, volid: str) -> int:
        """Return the size of the disk in an image. The content of the storage only has that of the file."""
        path = f"/nodes/{node}/storage/{volid.partition(':')[0]}/content/{volid}"
        return 0 if self._is_split(node, volid) else parse_int(self._get(volid, path), "size")

    def _get(self, volid: str, path: str, **params: str) -> Any:
        """Send a GET request about a source, and explain an error in terms of that source."""
        try:
            return self.session.get(path, params)
        except ApiError as error:
            raise explain_source_error(volid, error) from None


def source_matches_name(source: str, wanted: str) -> bool:
    """Return whether ``wanted`` names this source, without looking the source up."""
    if wanted.startswith(f"{ANY_ESXI}:") and source.endswith(".vmx"):
        wanted = source.partition(":")[0] + wanted.removeprefix(ANY_ESXI)
    return wanted in _names({"volid": source, "format": source.rpartition(".")[2]})


def _names(row: Mapping[str, Any]) -> set[str]:
    """Return the volume ID, and what people call it: the storage with the name on ESXi, or with that of a file."""
    storage, _colon, volume = str(row["volid"]).partition(":")
    names = [volume]
    if row.get("name"):
        names.append(row["name"])
    else:
        file = posixpath.basename(volume)
        names.append(file)
        if row.get("format") in _DESCRIBED:
            names.append(posixpath.splitext(file)[0])
    return {f"{storage}:{name}" for name in names}


def unreadable_disks(session: Session, node: str, vm: ForeignVm) -> dict[str, str]:
    """Return why disks on an ESXi host cannot be read, by volume. Raw device mappings and encrypted disks cannot."""
    if not vm.on_esxi:
        return {}
    found = {}
    for disk in vm.disks:
        try:
            session.get(f"/nodes/{node}/storage/{disk.volid.partition(':')[0]}/content/{disk.volid}")
        except (NodeUnreachable, PermissionDenied):
            raise
        except ApiError as error:
            found[disk.volid] = error.reason or error.message
    return found


def explain_source_error(source: str, error: ApiError) -> Invalid | ApiError:
    """Return an error that says what is wrong with a source."""
    if isinstance(error, NodeUnreachable | PermissionDenied):
        return error
    for pattern, meaning in _CAUSES.items():
        if match := re.search(pattern, error.reason):
            return Invalid(f"{source} cannot be imported: {match.expand(meaning)}.", reason=error.reason)
    return Invalid(f"{source} cannot be imported: {error.reason or error.message}", reason=error.reason)
