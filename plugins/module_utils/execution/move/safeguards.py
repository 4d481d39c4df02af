# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What protects guests during work, and has to be given to each run: proofs, rules, and the user's own tasks.

Others can read and edit the record, so it only has their names. A run that lacks one is refused.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ...api.errors import Blocked, Invalid
from ...model.meant import meant
from ...model.quantity import are, joined
from ...model.record import printable
from ..accepting import names
from .policy import POLICY

HOOKS = ("before_drain", "after_drain", "before", "install", "restart", "after")
OPTIONS = tuple(name for name, option in POLICY.items() if option.safeguard)
KNOWN = (*OPTIONS, *HOOKS)
_BY_TAG = "proof_by_tag"


@dataclass(frozen=True, slots=True)
class Safeguards:
    """Those of one run, by name.

    :ivar given: such as ``after``, ``proof`` and ``proof_by_tag:dns``.
    :ivar dropped: those that the user wants to continue without.
    """

    given: tuple[str, ...] = ()
    dropped: tuple[str, ...] = ()

    @classmethod
    def from_options(cls, options: Mapping[str, Any], hooks: Iterable[str] = ()) -> Safeguards:
        """:raises Invalid: ``drop_safeguards`` has an unknown name."""
        given = [name for name in OPTIONS if options.get(name) and name != _BY_TAG]
        given += [printable(f"{_BY_TAG}:{tag}") for tag, proof in (options.get(_BY_TAG) or {}).items() if proof]
        dropped = names(options.get("drop_safeguards"))
        for name in dropped:
            if name not in KNOWN and not name.startswith(f"{_BY_TAG}:"):
                raise Invalid(f"drop_safeguards: unknown safeguard {name}. Use {', '.join(KNOWN)}.{meant(name, KNOWN)}")
        return cls((*given, *hooks), dropped)

    def drops(self, name: str) -> bool:
        return name not in self.given and (name in self.dropped or name.partition(":")[0] in self.dropped)

    def require(self, noted: Collection[str], work: str) -> None:
        """:param work: such as ``drain of pve1``. :raises Blocked: one is neither given nor dropped."""
        missing = [name for name in known_in(noted) if name not in self.given and not self.drops(name)]
        if missing:
            them = are(missing, "it", "them")
            raise Blocked(
                f"The unfinished {work} was started with the {are(missing, 'safeguard', 'safeguards')}"
                f" {joined(missing)}, which this run lacks. Give {them} again as before. To continue without {them},"
                f" add drop_safeguards={','.join(missing)}.",
                safeguards=missing,
            )

    def added_to(self, noted: Collection[str]) -> tuple[str, ...]:
        """Return what the record has to note from now on."""
        kept = [name for name in known_in(noted) if not self.drops(name)]
        return tuple(dict.fromkeys([*kept, *self.given]))


def known_in(noted: Iterable[str]) -> list[str]:
    """Leave out what was edited into the record."""
    return [name for name in noted if name in KNOWN or name.startswith(f"{_BY_TAG}:")]
