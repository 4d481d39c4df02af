# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How much data the volumes of LVM-thin hold. Only the shell of their node knows (docs/proxmox-ve.md §14)."""

from __future__ import annotations

import math
import re

from ..node.host import Host

_LIST = ("lvs", "--noheadings", "--units", "b", "--nosuffix", "-o", "vg_name,lv_name,lv_size,data_percent")
_ROW = re.compile(r"\s*(\S+)\s+(\S+)\s+(\d+)\s+(\d+)[.,](\d\d)\s*")


def list_thin_volumes(host: Host, _node: str) -> dict[str, int]:
    """Return the bytes of data by ``VG/LV``, rounded up. An inactive volume is left out: LVM has no figure for it."""
    found = {}
    for row in filter(None, map(_ROW.fullmatch, host.read(*_LIST).splitlines())):
        group, name, size, per_cent, hundredths = row.groups()
        share = min(1, (int(per_cent + hundredths) + 1) / 10_000)
        found[f"{group}/{name}"] = math.ceil(int(size) * share)
    return found
