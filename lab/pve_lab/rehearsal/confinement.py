# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings that keep Ansible and the collection on the copy, for rehearsals and Molecule scenarios."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

_BUILT_IN = "host_list,script,auto,yaml,ini,toml"
_PLUGIN = '''\
"""Written by pve-lab. Ansible loads this before it reads an inventory, and then reaches only simulated hosts."""

import sys

REQUIRED = {required}

try:
    from ansible_collections.pve.mobility.plugins.plugin_utils.inventory_rehearsal import InventoryModule
except ImportError as missing:
    # An older collection may contact the real cluster. Without any, only the lab's own inventory is safe.
    if REQUIRED or "plugin_utils" in str(missing.name):
        sys.exit("pve-lab: this rehearsal needs pve.mobility 1.3.0 or newer, or it could reach real hosts.")
    from ansible.plugins.inventory.host_list import InventoryModule

__all__ = ["InventoryModule"]
'''
PLUGIN_FILE = "inventory_plugins/pve_lab.py"


def plugin_text(*, required: bool) -> str:
    """Return the inventory plugin. :param required: Ansible is also to stop if the collection is not installed."""
    return _PLUGIN.format(required=required)


def write_plugin(folder: Path, environment: Mapping[str, str], *, required: bool) -> dict[str, str]:
    """Write the inventory plugin, and return the variables by which Ansible loads it before the user's own."""
    path = folder / PLUGIN_FILE
    path.parent.mkdir(exist_ok=True)
    path.write_text(plugin_text(required=required), encoding="utf-8")
    folders = filter(None, [str(path.parent), environment.get("ANSIBLE_INVENTORY_PLUGINS")])
    return {
        "ANSIBLE_INVENTORY_PLUGINS": os.pathsep.join(folders),
        "ANSIBLE_INVENTORY_ENABLED": f"{path.stem},{environment.get('ANSIBLE_INVENTORY_ENABLED') or _BUILT_IN}",
    }


def names_inventory(command: Sequence[str]) -> bool:
    """Return whether it is a command of Ansible with an inventory of its own."""
    if not Path(command[0]).name.startswith("ansible"):
        return False
    return any(word.startswith(("-i", "--inventory")) for word in command[1:])
