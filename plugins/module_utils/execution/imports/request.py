# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What can be asked of an import."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ...api.errors import Invalid
from ...checks.judge import import_kinds
from ...inputs.cells import parse_mib_cell
from ...inputs.placement import parse_placement
from ...inputs.tables import SUFFIXES
from ...inputs.vm_table import VmList, read_vm_table
from ...model.guests.placement import WantedRule
from ...planning.imports import ImportWish, parse_networks
from ...planning.placement.options import storage_map
from ..common_options import build_request, parse_accept
from ..guest.proofs import is_address


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportRequest:
    """The options for the import of one VM.

    :ivar source: ``STORAGE:NAME`` or a volume ID; several for disk images.
    :ivar node: the node that imports the VM; None for the one with the most free memory.
    :ivar working: storage to which an OVA is extracted, None to choose one.
    :ivar live: whether to start the VM while it is copied.
    :ivar boot_timeout: the seconds within which the VM has to prove that it boots.
    """

    source: tuple[str, ...]
    wish: ImportWish
    node: str | None = None
    vmid: int | None = None
    working: str | None = None
    start: bool = True
    live: bool = False
    proof: str = ""
    boot_timeout: float = 300.0
    preflight: str = "enforce"
    accept: frozenset[str] = frozenset()
    placement: tuple[WantedRule, ...] = ()

    @property
    def outside(self) -> bool:
        """Whether ``proof`` is an address that has to accept connections, and not something inside the guest."""
        return is_address(self.proof)

    def differs_from(self, other: ImportRequest) -> bool:
        """Whether two requests for one source are for two VMs."""
        if self.vmid and other.vmid:
            return self.vmid != other.vmid
        return bool(self.wish.name and other.wish.name and self.wish.name != other.wish.name)

    def proof_of(self, name: str) -> str:
        """Return the proof of boot, with ``{name}`` replaced by the VM's name."""
        return self.proof.replace("{name}", name)


def from_options(options: Mapping[str, Any]) -> ImportRequest:
    """Validate the options of ``import_vm``, and return them as a request.

    :raises Invalid: an option is missing or not valid.
    """
    if not options["source"]:
        raise Invalid("source is empty: give a storage and a name, for example esx:web1.")
    if not options["storage"]:
        raise Invalid("storage is missing: name the storage for the disks.")
    source = tuple(str(item).strip() for item in options["source"])
    for item in source:
        if not all(item.partition(":")):
            raise Invalid(f"source is {item}: give a storage and a name, for example esx:{item.strip(':')}.")
    ostype = (options["ostype"] or "").lower()
    if not re.fullmatch(r"|other|solaris|l2[46]|wxp|w2k[38]?|wvista|win\d\d?", ostype):
        raise Invalid(f"ostype is {options['ostype']}: give a type of Proxmox VE, such as l26 for Linux, or win11.")
    storages = storage_map(options["storage"], "storage")
    return build_request(
        ImportRequest,
        options,
        source=source,
        wish=build_request(
            ImportWish,
            options,
            storages={"" if name == "default" else name: storage for name, storage in storages.items()},
            networks=parse_networks(options["networks"]),
            ostype=ostype,
            memory=_parse_memory_mib(options["memory"]),
            port_groups=tuple(options["port_groups"]),
        ),
        placement=parse_placement(options.get("placement")),
        working=options["working_storage"],
        accept=parse_accept(options, import_kinds()),
    )


def _parse_memory_mib(value: Any) -> int:
    try:
        memory = parse_mib_cell(str(value or 0).strip())
    except ValueError as problem:
        raise Invalid(f"memory is {value}: {problem}.") from None
    if 0 < memory < 16:
        raise Invalid(f"memory is {memory} MiB, less than Proxmox VE allows: write {memory}G for {memory} GiB.")
    return memory


def listed_vms(item: Any, default_networks: Any) -> VmList:
    """Return the VMs that an item of the option ``vms`` stands for.

    :raises Invalid: a table cannot be read.
    """
    if isinstance(item, dict):
        place = f"vms: {item.get('source', 'a VM without source')}"
        return VmList([(place, {str(name): value for name, value in item.items()})])
    text = str(item).strip()
    if os.path.isfile(os.path.expanduser(text)) or (text.lower().endswith(SUFFIXES) and ":" not in text):
        return read_vm_table(text, default_networks)
    return VmList([("vms", {"source": item})])
