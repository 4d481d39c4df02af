# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the lists on the page of privileges: ``python -m tools.privileges``."""

from __future__ import annotations

import importlib
import re
import sys
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any

from tools.area import CHECKOUT, COLLECTIONS
from tools.tree import sync

PAGE = CHECKOUT / "docs" / "docsite" / "rst" / "privileges.rst"
_PLUGINS = "ansible_collections.pve.mobility.plugins.module_utils"
_ABOUT_MODULES = (
    "Without one of these privileges, a module fails with ``permission`` and changes nothing, unless the list says"
    " otherwise. *Unknown* means that the result lists what may be incomplete. ``zfs_info`` and ``upgrade_report`` do"
    " not use the API. Pausing jobs needs VM.Replicate, which on 8.4 is always Datastore.Allocate on ``/storage``."
    " Deleting an old cloud-init volume needs Datastore.Allocate on its storage, and VM.Audit on"
    " ``/vms``."
)
_READ = {
    ("``/``", "Sys.Audit"),
    ("``/mapping``", "Mapping.Audit"),
    ("``/nodes``", "Sys.Audit"),
    ("``/sdn/zones``", "SDN.Audit"),
    ("``/storage``", "Datastore.Audit"),
    ("``/vms``", "VM.Audit"),
}
"""What many modules need, and the page lists only once."""


def page() -> str:
    """The text that the page must have: what it says about features is written there, their privileges are not."""
    sys.path.insert(0, str(COLLECTIONS))
    known = importlib.import_module(f"{_PLUGINS}.model.cluster.privileges")
    access = importlib.import_module(f"{_PLUGINS}.planning.access")
    features = PAGE.read_text(encoding="utf-8").partition("Modules\n-------\n")[0]
    grants = {
        name: {
            (f"``{item.path}``{'' if item.propagate else ' (not below)'}", privilege)
            for item in access.least_grants([name], access.AccessScope(), "")
            for privilege in item.privileges
        }
        for name in known.FEATURES
    }
    for name, needed in grants.items():
        bases = [base for base in ("audit", "move_disk") if needed > grants[base]]
        if bases:
            line = f"those of ``{bases[0]}``; {_by_path(needed - grants[bases[0]])}"
        else:
            line = _by_path(needed)
        found = re.search(rf"(privileges\.{name}:\n.*?)\* Privileges: .*?\n(?=\*)", features, re.DOTALL)
        assert found, f"{PAGE}: write a section about the feature {name}, with an item 'Privileges:'"
        new = "\n".join(wrapped(f"* Privileges: {line}."))
        features = f"{features[: found.end(1)]}{new}\n{features[found.end() :]}"
    parts = ["Modules", "-------", "", *wrapped(_ABOUT_MODULES), ""]
    parts += [*wrapped(f"*Read privileges* are {_by_path(_READ)}."), ""]
    for module in dict.fromkeys(use.module for use in known.USES):
        parts += _module(module, [use for use in known.USES if use.module == module])
    return features + "\n".join(parts).rstrip() + "\n"


def _by_path(grants: Iterable[tuple[str, str]]) -> str:
    """Return ``VM.Audit, VM.Migrate on /vms; …`` for pairs of a path and a privilege."""
    paths = groupby(sorted(grants), lambda grant: grant[0])
    return "; ".join(f"{', '.join(privilege for _path, privilege in found)} on {path}" for path, found in paths)


def _briefly(grants: set[tuple[str, str]]) -> str:
    """Return the same, with a name for the read privileges if all of them are there."""
    if not grants >= _READ:
        return _by_path(grants)
    others = _by_path(grants - _READ)
    return f"Read privileges; {others}" if others else "Read privileges"


def _module(module: str, uses: Sequence[Any]) -> Iterator[str]:
    yield f"``{module}``"
    for use in uses:
        if use.like:
            yield f"  * Those of {' and '.join(f'``{name}``' for name in use.like)}."
        for lack in dict.fromkeys(map(_without, use.needs)):
            needed = _briefly({(f"``{need.path}``", need.privilege) for need in use.needs if _without(need) == lack})
            when = f"{use.when[0].upper()}{use.when[1:]}: " if use.when else ""
            yield from (f"  {line}" for line in wrapped(f"* {when}{needed}.{lack}"))


def _without(need: Any) -> str:
    """Return the sentence about what happens without a privilege; empty if the module fails."""
    if need.lost:
        return f" Otherwise {need.lost}."
    return "" if need.lack.value == "fails" else " Otherwise unknown."


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> Iterator[str]:
    yield from (".. list-table::", "   :header-rows: 1", "   :widths: auto", "")
    for row in (head, *rows):
        for number, cell in enumerate(row):
            yield f"   {'* -' if number == 0 else '  -'} {cell}".rstrip()
    yield ""


def wrapped(text: str) -> list[str]:
    return textwrap.wrap(text, 118, subsequent_indent="  " if text.startswith("* ") else "", break_on_hyphens=False)


def main() -> int:
    sync()
    PAGE.write_text(page(), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
