# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pve-lab scenario``: a Molecule scenario that applies a file of variables to a copy of a cluster."""

from __future__ import annotations

import argparse
import copy
import json
import os
import re
from pathlib import Path
from typing import Any

import yaml

from pve_lab.cluster_file import load
from pve_lab.rehearsal.confinement import PLUGIN_FILE, plugin_text

_FIXED = Path(__file__).with_name("scenario_files")
_OWN_PLAY = """\
# To test your own play, put it here instead. The nodes of the copy are in the group pve_nodes:
#
# - name: Set the standards of the cluster
#   hosts: pve_nodes
#   gather_facts: false
#   vars_files: [{file}]
#   roles: [pve.mobility.zfs_storage, pve.mobility.migration_network]
"""
_PLAYBOOK = """\
---
{comment}- name: {name}
  ansible.builtin.import_playbook: pve.mobility.{playbook}
  vars:
    file: "{{{{ lookup('ansible.builtin.env', 'MOLECULE_SCENARIO_DIRECTORY') }}}}/{{{{ scenario_file }}}}"
    scenario_file: !unsafe {file}
{more}    pve_hosts: localhost
"""


def run(options: argparse.Namespace, document: dict[str, Any]) -> int:
    """Write the scenario. :param document: the cluster. :raises ValueError: for input that makes no sense."""
    if not re.fullmatch(r"\w[\w.-]*", options.name):
        raise ValueError(f"--name {options.name}: use letters, digits, dots and hyphens, such as production")
    if not options.file.is_file():
        raise ValueError(f"{options.file}: there is no such file. Write it with the playbook pve.mobility.export.")
    # A cluster that the lab cannot serve is reported now rather than in the middle of Molecule's output.
    load(copy.deepcopy(document))
    folder = (options.folder / options.name).resolve()
    files = _files(document, os.path.relpath(options.file.resolve(), folder))
    there = [name for name in files if (folder / name).exists()]
    if there and not options.force:
        raise ValueError(f"{folder / there[0]} exists. Replace the scenario with --force, or choose another --name.")
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    selection = "" if options.name == "default" else f" -s {options.name}"
    print(f"Wrote the scenario {folder}. Run it in {folder.parents[1]}:\n\n  molecule test{selection}")
    print("\nTasks of pve.mobility reach only the copy. If you add tasks of other collections, they really run.")
    return 0


def _files(document: dict[str, Any], file: str) -> dict[str, str]:
    """Return the text of each file. :param file: the path of the variables, from the folder of the scenario."""
    files = {path.name: path.read_text(encoding="utf-8") for path in sorted(_FIXED.glob("*.yml"))}
    files[PLUGIN_FILE] = plugin_text(required=True)
    quoted = json.dumps(file, ensure_ascii=False)
    allow = "    allow: [moves, stops, removals]\n"
    files["converge.yml"] = _PLAYBOOK.format(
        name="Repair the copy", playbook="apply", file=quoted, more=allow, comment=_OWN_PLAY.format(file=quoted)
    )
    files["verify.yml"] = _PLAYBOOK.format(
        name="Check the copy for drift", playbook="drift", file=quoted, more="", comment=""
    )
    files["lab.yml"] = yaml.safe_dump(
        document, sort_keys=False, default_flow_style=None, width=120, allow_unicode=True, explicit_start=True
    )
    return files
