# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the actions of a cluster as code share: the variables of the host or of a file, and a file for each cluster."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.template import trust_as_template
from ansible.utils.display import Display

from ..module_utils.execution.drift.wanted import VARIABLES
from ..module_utils.inputs.files import absolute, read_text
from ..module_utils.model.errors import Invalid
from ..module_utils.model.quantity import few
from .action import ROLES, Action
from .extra_vars import refuse_misspelt, role_variables

MAX_FILE_BYTES = 8 * 2**20
_BEGINNINGS = ("pve", "zfs", "mig", "rep", "pla")


class WantedAction(Action):
    """Fills the option ``wanted`` of its module."""

    _supports_async = False

    def arguments(self) -> dict[str, Any]:
        """:raises Invalid: the file cannot be read, or a variable is misspelt."""
        arguments = dict(self._task.args)
        file = arguments.pop("file", None)
        if file and arguments.get("wanted"):
            raise Invalid("Give either wanted or file, not both.")
        if not arguments.get("wanted"):
            arguments["wanted"] = self._picked(self._file(str(file)) if file else self._vars)
        return arguments

    def _file(self, path: str) -> Mapping[str, Any]:
        where = absolute(path)
        text = read_text(path, "cluster file", max_bytes=MAX_FILE_BYTES, fallback="cp1252")
        try:
            found = self._loader.load(trust_as_template(text), file_name=str(where))
        except (AnsibleError, RecursionError) as problem:
            reason = " ".join(str(problem).split())[:300].rstrip(".")
            line = getattr(getattr(problem, "obj", None), "line_num", None)
            place = f"Correct line {line}." if line else "Correct it."
            raise Invalid(f"The cluster file {where} is not valid YAML ({reason}). {place}") from None
        if not isinstance(found, Mapping):
            raise Invalid(f"The cluster file {where} has no variables. Write it with the playbook pve.mobility.export.")
        if others := [str(name) for name in found if name not in VARIABLES]:
            refuse_misspelt(others, VARIABLES, found)
            Display().warning(f"Of the cluster file {where}, these variables are not used: {few(others)}.")
        return found

    def _picked(self, variables: Mapping[str, Any]) -> dict[str, Any]:
        of_roles = set().union(*role_variables(self._loader, ROLES).values())
        ours = (name for name in map(str, variables) if name.lower().startswith(_BEGINNINGS) and name not in of_roles)
        # The roles set variables such as replication_result.
        refuse_misspelt((name for name in ours if not name.endswith(("_result", "_run"))), VARIABLES, variables)
        found = {}
        for name in (name for name in VARIABLES if name in variables):
            try:
                found[name] = self._templar.template(variables[name])
            except AnsibleError as problem:
                raise Invalid(
                    f"{name} has a template that cannot be evaluated ({problem.message}). Put !unsafe before text with"
                    " braces."
                ) from None
        return found


def for_host(path: Path, variables: Mapping[str, Any]) -> Path:
    """Return a file that no other cluster of the play writes: ``drift.html`` becomes ``drift-HOST.html``."""
    host = str(variables["inventory_hostname"])
    alone = len(variables.get("ansible_play_hosts_all", ())) < 2
    if alone or re.search(rf"(?<![^\W_]){re.escape(host)}(?![^\W_])", f"{path.parent.name}/{path.name}"):
        return path
    return path.with_stem(f"{path.stem}-{host}")
