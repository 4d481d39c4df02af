# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A tuple that carries its own indexes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from typing import Any, TypeVar

Item = TypeVar("Item")


class Indexed(tuple[Item, ...]):
    """A tuple whose indexes are made once for all snapshots that have it.

    A plan makes thousands of snapshots that differ in one part, and each would index all other parts again.
    """

    @cached_property
    def indexes(self) -> dict[Any, dict[Any, Any]]:
        """The indexes so far, by the function that has made each."""
        return {}

    def index_by(self, make_index: Callable[[Any], dict[Any, Any]]) -> dict[Any, Any]:
        """Return the index that a function makes of the items."""
        if make_index not in self.indexes:
            self.indexes[make_index] = make_index(self)
        return self.indexes[make_index]

    @classmethod
    def after(
        cls, items: Iterable[Item], earlier: tuple[Item, ...], old: Sequence[Item], new: Sequence[Item]
    ) -> Indexed[Item]:
        """Return ``items`` with the indexes of the tuple in which they had ``old`` instead of ``new``.

        Only these are indexed again. So in no index may one of the other items have a key in common with them.
        """
        after = cls(items)
        if not isinstance(earlier, Indexed):
            return after
        for make_index, index in earlier.indexes.items():
            patched = dict(index)
            for key in make_index(old):
                del patched[key]
            patched.update(make_index(new))
            after.indexes[make_index] = patched
        return after
