# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a guest is the one that a file, a record or a backup means. Names change, and IDs are given out again.

What each mark survives is in docs/proxmox-ve.md §21.
"""

from __future__ import annotations

import enum
import hashlib
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

_MARK = re.compile(r"(uid|uuid|mac)=([0-9a-z]{8})|(created|seen)=([0-9]{1,11})")
_TYPES = ("qemu", "lxc")


class Sameness(enum.Enum):
    """Whether a guest is the same one as before, another one, or cannot be told."""

    SAME = "same"
    ANOTHER = "another"
    UNSURE = "unsure"


@dataclass(frozen=True, slots=True, kw_only=True)
class Identity:
    """The marks by which a guest is recognized.

    Anything may be missing. Times are Unix seconds, and marks are shortened.

    :ivar uid: the guest's ``uid``, which guests have from Proxmox VE 9.3 on.
    :ivar uuid: the SMBIOS UUID of a VM.
    :ivar mac: the MAC address of the first network device, which is the only mark that an older container has.
    :ivar genid: the ``vmgenid`` of a VM. Only moves between clusters read it.
    :ivar created: the time at which a VM was created. A clone has the time of its source.
    :ivar seen: a time after which the deletion of a guest with this ID was the deletion of this one.
    """

    type: str = ""
    name: str = ""
    uid: str = ""
    uuid: str = ""
    mac: str = ""
    genid: str = ""
    created: int = 0
    seen: int = 0

    @property
    def has_marks(self) -> bool:
        """Whether a ``uid``, a UUID or a MAC address is known."""
        return bool(self.uid or self.uuid or self.mac)

    @property
    def marks(self) -> str:
        """The identity as one line for files and records, without the name and the ``genid``."""
        values = {"uid": self.uid, "uuid": self.uuid, "mac": self.mac, "created": self.created, "seen": self.seen}
        words = [f"{key}={value}" for key, value in values.items() if value]
        return " ".join([self.type, *words]).strip()


def short_hash(value: str | None) -> str:
    """Return a short hash of a value that does not reveal it; empty for no value."""
    return hashlib.sha256(value.lower().encode()).hexdigest()[:8] if value else ""


def short_uid(uid: str | None) -> str:
    """Return the last eight letters and digits of a ``uid``.

    Unlike a digest, that lets the lab give the copy of a guest the same mark.
    """
    return re.sub("[^0-9a-z]", "", (uid or "").lower())[-8:]


def parse_marks(marks: str, *, name: str = "", seen: int = 0) -> Identity:
    """Parse the line of :attr:`Identity.marks` into an identity.

    A word that is damaged counts as missing.
    """
    words = marks.split()
    values: Mapping[str, str] = dict(word.split("=") for word in words if _MARK.fullmatch(word))
    return Identity(
        type=next((word for word in words if word in _TYPES), ""),
        name=name,
        uid=values.get("uid", ""),
        uuid=values.get("uuid", ""),
        mac=values.get("mac", ""),
        created=int(values.get("created", 0)),
        seen=int(values.get("seen", seen)),
    )


def compare_identities(known: Identity, now: Identity, deleted_at: int = 0, *, kept: bool = False) -> Sameness:
    """Judge whether the guest that has an ID now is the one that was known under it.

    A guest that was restored from its backup counts as the same.

    :param deleted_at: the Unix time at which a guest with that ID was last deleted; 0 if no node remembers that.
    :param kept: whether the tasks of all nodes show that no guest was created or restored with this ID since
        ``known.seen``.
    """
    was_deleted = deleted_at > known.seen and bool(known.marks)
    renamed = _known_and_different(known.name, now.name)
    if _known_and_different(known.type, now.type):
        return Sameness.ANOTHER
    if _known_and_equal(known.uid, now.uid):
        return Sameness.SAME
    if _known_and_different(known.created, now.created):
        return Sameness.ANOTHER
    if _known_and_equal(known.uuid, now.uuid):
        return Sameness.SAME
    changed = _known_and_different(known.uid, now.uid) or _known_and_different(known.uuid, now.uuid)
    if _known_and_equal(known.mac, now.mac):
        # People give a new guest the address of the one that it replaces.
        return Sameness.UNSURE if changed or was_deleted else Sameness.SAME
    if changed:
        return Sameness.ANOTHER
    if _known_and_different(known.mac, now.mac):
        # A container gets a new address whenever its network device is set without one.
        if was_deleted:
            return Sameness.ANOTHER
        return Sameness.SAME if kept and not renamed else Sameness.UNSURE
    if known.seen and not known.created and now.created > known.seen:
        return Sameness.ANOTHER
    return Sameness.UNSURE if was_deleted or renamed else Sameness.SAME


def is_copy(known: Identity, other: Identity) -> bool:
    """Return whether a guest is the known one or a moved or restored copy, under any ID and cluster.

    Nothing ties the two together but their marks, so one has to agree. A clone shares none.
    """
    if _known_and_equal(known.uid, other.uid) or _known_and_equal(known.genid, other.genid):
        return True
    if known.type != other.type:
        return False
    if known.uuid or other.uuid:
        return known.uuid == other.uuid
    if known.mac or other.mac:
        return known.mac == other.mac
    return _known_and_equal(known.name, other.name)


@dataclass(frozen=True, slots=True)
class TransferMarks:
    """An identity in the form in which the record of a move between clusters stores it.

    :ivar hardware: the type, then the SMBIOS UUID, or else the MAC addresses, or else the name.
    :ivar instance: the ``uid`` and the ``vmgenid``.
    """

    hardware: str = ""
    instance: frozenset[str] = frozenset()

    def identities(self) -> Iterator[Identity]:
        """Yield each identity that these marks can stand for.

        The marks do not say which MAC address is the first, nor which word is the ``uid`` and which the ``vmgenid``.
        """
        for word in self.instance:
            yield Identity(uid=short_uid(word), genid=short_hash(word))
        kind, _blank, mark = self.hardware.partition(" ")
        if ":" in mark:
            yield from (Identity(type=kind, mac=short_hash(address)) for address in mark.split(","))
        elif mark:
            yield Identity(type=kind, uuid=short_hash(mark))
            yield Identity(type=kind, name=mark)


@dataclass(frozen=True, slots=True)
class Occupants:
    """The identity of the guest that has each VMID of a cluster.

    :ivar now: the identity of each present guest, by VMID; without marks where the configuration was not read.
    :ivar deleted_at: the Unix time at which each VMID last lost its guest.
    :ivar kept: the VMIDs for which the tasks of all nodes show that no guest was created or restored since the known
        one was seen. This is only found out for guests with a new MAC address.
    """

    now: Mapping[int, Identity]
    deleted_at: Mapping[int, int]
    kept: frozenset[int] = frozenset()

    def sameness(self, vmid: int, known: Identity) -> Sameness:
        """Judge whether the guest that has this VMID now is the known one."""
        return compare_identities(
            known, self.now.get(vmid, Identity()), self.deleted_at.get(vmid, 0), kept=vmid in self.kept
        )


def _known_and_equal(one: str, other: str) -> bool:
    return bool(one) and one == other


def _known_and_different(one: str | int, other: str | int) -> bool:
    return bool(one and other) and one != other
