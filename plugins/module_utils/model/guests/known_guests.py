# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognizes the guests that an inventory file knows, although IDs are reused.

Guests come and go, and a new one gets the lowest free ID. So a file says which guests it knows.

``pve_guests`` has their names, and ``pve_identities`` their marks. Files of 1.1.0 and earlier have only the names.
"""

from __future__ import annotations

import copy
import re
from collections.abc import Collection, Container, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ...common.errors import Invalid
from ...common.spelling import match_ignoring_case, suggest_name
from ..cluster.resources import Guest
from .identity import Identity, Occupants, Sameness, compare_identities, parse_marks

KnownGuests = Mapping[int, str]
"""The names of guests by VMID; a name is empty if it was unknown."""
Selection = Mapping[str, Sequence[str]]
"""A guest selector: its values by key, as ``parse_guests`` returns them."""
NOBODY: Selection = {"vmids": ["0"]}
"""A selection that matches no guest: none has the VMID 0. An empty selection would choose all."""
_NAME = re.compile(r"[\w.-]+(?: [\w.-]+)*", re.ASCII)
_RANGE = re.compile(r"\d+-\d+")
_FORMAT = "format 1"
_NAMING = ("listed", "vmids", "names")


def parse_known_guests(value: Any) -> KnownGuests | None:
    """Parse the lines of ``pve_guests``, such as ``100 db``, into names by VMID.

    Ansible loads one text much faster than thousands of entries.

    Some inventories have a list of their own by that name. For anything but text, the result is None.
    """
    if not isinstance(value, str):
        return None
    known = {}
    for line in filter(str.strip, value.splitlines()):
        vmid, _blank, name = line.strip().partition(" ")
        if not vmid.isdecimal():
            raise Invalid(f"pve_guests must have a line for each guest, such as 100 db, not {line.strip()[:40]}.")
        known[int(vmid)] = name.strip()
    return known


def format_known_guests(guests: Collection[Guest], earlier: KnownGuests | None = None) -> str:
    """Return the text of ``pve_guests``: a line with the VMID and the name of each guest.

    :param earlier: the names that were known before, for guests whose node is off and does not report them.
    """
    lines = []
    for guest in sorted(guests, key=lambda guest: guest.vmid):
        name = guest.name or (earlier or {}).get(guest.vmid, "")
        lines.append(f"{guest.vmid} {name}\n" if _NAME.fullmatch(name) else f"{guest.vmid}\n")
    return "".join(lines)


def parse_identities(names: KnownGuests | None, value: Any) -> dict[int, Identity]:
    """Return what a file knows of each guest of ``pve_guests``.

    :param value: the value of the variable ``pve_identities``.
    """
    heading, *lines = str(value or _FORMAT).strip().splitlines() or [_FORMAT]
    if heading.strip() != _FORMAT:
        raise Invalid(
            f"pve_identities must begin with the line '{_FORMAT}'. Update the collection, or remove that variable and"
            " run pve.mobility.export with update=true."
        )
    marks = {line.split()[0]: line for line in lines if line.strip()}
    return {vmid: parse_marks(marks.get(str(vmid), ""), name=name) for vmid, name in (names or {}).items()}


def identities_text(occupants: Occupants, earlier: Mapping[int, Identity]) -> str:
    """Return the text of ``pve_identities``: a line of marks for each guest.

    The line of a guest stays as it is while it is the same guest.
    """
    lines = [_FORMAT]
    for vmid, now in sorted(occupants.now.items()):
        known = earlier.get(vmid, Identity())
        if not known.has_marks or occupants.sameness(vmid, known) is not Sameness.SAME:
            known = replace(now, seen=occupants.deleted_at.get(vmid, 0))
        lines.append(f"{vmid} {known.marks}")
    return "\n".join(lines) + "\n"


@dataclass(frozen=True, slots=True)
class GoneGuest:
    """A guest that a rule names, and that no longer exists or may have been replaced.

    :ivar word: the ID or name in a rule.
    :ivar label: the guest's ID and name, as the file knows them.
    :ivar why: the reason why the guest counts as gone, as a part of a sentence.
    :ivar unsure: whether the guest that has the ID now may be the same one. If so, it keeps what protects it.
    """

    word: str
    label: str
    why: str
    unsure: bool = False


class Roster:
    """The current guests of a cluster, compared with those that an inventory file knows.

    :param verdicts: whether each known guest still has its ID. Where that was not read, only names tell.
    """

    def __init__(
        self,
        guests: Collection[Guest],
        known: KnownGuests | None = None,
        verdicts: Mapping[int, Sameness] | None = None,
    ) -> None:
        self._verdicts = verdicts or {}
        self._by_vmid = {guest.vmid: guest for guest in guests}
        self._names = {guest.name for guest in guests}
        self._known = known

    def for_other_file(self, known: KnownGuests | None, verdicts: Mapping[int, Sameness]) -> Roster:
        """Return a copy for the guests of another file, without indexing the cluster again."""
        other = copy.copy(self)
        other._known, other._verdicts = known, verdicts
        return other

    def sameness(self, guest: Guest) -> Sameness:
        """Judge whether a guest is the one that the file knows under its VMID."""
        known = Identity(name=(self._known or {}).get(guest.vmid, ""))
        return self._verdicts.get(guest.vmid) or compare_identities(known, Identity(name=guest.name))

    def is_newer(self, guest: Guest) -> bool:
        """Return whether a guest is new, renamed or perhaps replaced since the file was written.

        A pattern may no longer match a new name.
        """
        if self._known is None:
            return False
        return guest.vmid not in self._known or self._is_renamed(guest) or self.sameness(guest) is not Sameness.SAME

    def _is_renamed(self, guest: Guest) -> bool:
        earlier = (self._known or {}).get(guest.vmid)
        return bool(earlier and guest.name) and earlier != guest.name

    def unsure(self) -> set[int]:
        """Return the VMIDs whose guests may or may not be those that the file knows."""
        return {vmid for vmid, guest in self._by_vmid.items() if self.sameness(guest) is Sameness.UNSURE}

    def find_by_former_name(self, name: str) -> Guest | None:
        """Return the guest that has been renamed from this name, unless it is known to be another guest."""
        if name in self._names or name.isdecimal():
            return None
        for vmid, earlier in (self._known or {}).items():
            guest = self._by_vmid.get(vmid)
            if earlier == name and guest and guest.name and self.sameness(guest) is not Sameness.ANOTHER:
                return guest
        return None

    def remove_gone_guests(self, selection: Selection, keep: Container[int] = ()) -> tuple[Selection, list[GoneGuest]]:
        """Return the selection without the named guests that are gone, and a list of those guests.

        :param keep: the VMIDs that stay in the selection even if they may belong to another guest now.
        """
        left = dict(selection)
        gone: list[GoneGuest] = []
        for key in _NAMING:
            if key not in selection:
                continue
            words = []
            for word in selection[key]:
                renamed = self.find_by_former_name(word)
                missing = self._gone_guest_for_vmid(renamed.vmid) if renamed else self._gone_guest_for_word(key, word)
                if missing is not None:
                    gone.append(missing)
                if missing is None or (missing.unsure and int(missing.word) in keep):
                    words.append(renamed.name if renamed else word)
            left[key] = words
        if not all(left.values()):
            return NOBODY, gone
        return left, gone

    def _gone_guest_for_word(self, key: str, word: str) -> GoneGuest | None:
        """Return the missing guest that a VMID or name in a selection refers to, or None."""
        if word.isdecimal() and key != "names":
            return self._gone_guest_for_vmid(int(word))
        if key == "vmids" or word.lower() == "all" or _RANGE.fullmatch(word) or not _NAME.fullmatch(word):
            return None
        # A node that is off does not report the names of its guests.
        if "" in self._names or word in self._names or match_ignoring_case(word, self._names) in self._names:
            return None
        return GoneGuest(word, word, f"no guest has this name.{suggest_name(word, self._names)}".rstrip("."))

    def _gone_guest_for_vmid(self, vmid: int) -> GoneGuest | None:
        """Return why the guest known under a VMID is gone or may be replaced; None if it is still there."""
        guest = self._by_vmid.get(vmid)
        label = f"{vmid} {(self._known or {}).get(vmid, '')}".strip()
        if guest is None:
            return GoneGuest(str(vmid), label, "no guest has this ID")
        sameness, name = self.sameness(guest), guest.name or "a guest"
        if sameness is Sameness.ANOTHER:
            return GoneGuest(str(vmid), label, f"this ID belongs to {name} now, a new guest")
        if sameness is Sameness.UNSURE:
            other = "renamed" if self._is_renamed(guest) else "changed"
            return GoneGuest(str(vmid), label, f"this ID belongs to {name} now, a new or a {other} guest", unsure=True)
        return None
