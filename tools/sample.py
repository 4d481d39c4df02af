# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose some rows of a slow table. The variable ``SAMPLE`` decides which; without it, all rows run.

``python -m tools.sample`` prints the value for this commit, which ``.ci/run`` uses.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Collection, Iterable
from typing import TypeVar

from tools.area import CHECKOUT

Row = TypeVar("Row")
_PRODUCT = ("plugins/**/*.py", "roles/**/*.yml", "roles/**/*.j2", "playbooks/**/*.yml", "playbooks/**/*.j2")


def seed() -> str:
    """Return the text that chooses the sample. It is empty if all rows run."""
    return os.environ.get("SAMPLE", "")


def sample(
    rows: Iterable[Row], count: int, *, always: Collection[Row] = (), name: Callable[[Row], str] = str
) -> list[Row]:
    """Return the rows that run, in their order: those that are in ``always``, and ``count`` of the others.

    :param always: the rows that have ever found a fault.
    :param name: identifies a row, and must give the same text in each process.
    """
    rows = list(rows)
    if not seed():
        return rows
    others = [index for index, row in enumerate(rows) if row not in always]
    others.sort(key=lambda index: _lot(name(rows[index])))
    left_out = set(others[count:])
    return [row for index, row in enumerate(rows) if index not in left_out]


def _lot(name: str) -> bytes:
    return hashlib.sha256(f"{seed()} {name}".encode()).digest()


def seed_of_checkout() -> str:
    """Return a checksum of the product. A commit that leaves it alone gets the same sample, so no failure is lost."""
    checksum = hashlib.sha256()
    for file in sorted(file for pattern in _PRODUCT for file in CHECKOUT.glob(pattern)):
        checksum.update(file.read_bytes())
    return checksum.hexdigest()[:12]


if __name__ == "__main__":
    print(seed_of_checkout())
