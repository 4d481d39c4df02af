# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection as Ansible loads it, once for all playbooks of the tests. Only for :mod:`tests.helpers.ready`."""

from __future__ import annotations

import gc
import os
import warnings
from collections import deque
from importlib import import_module

from ansible.plugins import loader

from tools.area import TREE

# Plugins read this when they are loaded. No sentence that a test looks for is wrapped then.
os.environ["COLUMNS"] = "2000"
loader.init_plugin_loader()
# Each playbook does this again.
warnings.filterwarnings("ignore", "AnsibleCollectionFinder has already been configured")
for kind in ("action", "modules"):
    for path in sorted((TREE / "plugins" / kind).glob("*.py")):
        import_module(f"ansible_collections.pve.mobility.plugins.{kind}.{path.stem}")
for _name, plugins in loader.get_all_plugin_loaders():
    # The playbooks of the collection bring a callback of their own by the name of Ansible's. And Ansible only reads
    # group_vars and host_vars if it is the first to look for their plugin.
    if plugins.class_name and plugins not in (loader.callback_loader, loader.vars_loader):
        deque(plugins.all(class_only=True), maxlen=0)
# A collection of garbage in a copy of this process would touch, and so copy, all of its memory.
gc.freeze()
