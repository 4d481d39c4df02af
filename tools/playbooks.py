# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the page of playbooks from their files: ``python -m tools.playbooks``.

The comment at the top of a playbook describes it and its variables, the task ``pve.mobility.variables`` has their
defaults.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from tools.area import CHECKOUT
from tools.privileges import table, wrapped

PAGE = CHECKOUT / "docs" / "docsite" / "rst" / "playbooks.rst"
_HEAD = """\
.. SPDX-FileCopyrightText: 2026 pve.mobility contributors
.. SPDX-License-Identifier: GPL-3.0-or-later
.. Written by python -m tools.playbooks from the playbooks; changes belong there.

.. _ansible_collections.pve.mobility.docsite.playbooks:

Playbooks
=========

Run a playbook by its name, and set its variables with ``-e``. All playbooks support ``--check``.

* In the inventory, put the name of the playbook in front: ``migrate_parallel``. ``evacuate_node`` takes the variables
  of its role, ``drain_node``. A name without a prefix works there too, with a warning: other playbooks would read it.
* The connection comes from the environment, as on the page
  `Install <install.rst>`__, or from the variables ``pve_api_host``,
  ``pve_api_user``, ``pve_api_token_id``, ``pve_api_token_secret`` and ``pve_ca_path``.
* Each playbook names the features that its token needs. ``api_access`` grants them.
* ``pve_hosts`` selects the inventory hosts that represent clusters, by default ``localhost``. See
  `Many clusters <scale.rst>`__.
* Lists can be separated by commas. Singular and plural are the same variable: ``target=pve2``, ``targets=pve2,pve3``.
  ``to`` is another name for ``targets``.
* A variable that should limit the work, such as ``guests`` or ``max_down``, is obeyed or refused, never ignored.
* A misspelt variable is refused with a suggestion. If it is really for something else, set the suggested one too.
* For ``pve_notify_url``, see `Notifications <notifications.rst>`__.

.. contents::
   :local:

"""
_ENTRY = re.compile(r"  ((?:\w+(?: \([^()]*\))?(?:, )?)+): (.*)")


def page() -> str:
    """The text that the page must have."""
    parts = [line for file in sorted((CHECKOUT / "playbooks").glob("*.yml")) for line in _playbook(file)]
    return _HEAD + "\n".join(parts).rstrip() + "\n"


def _playbook(file: Path) -> Iterator[str]:
    text = file.read_text(encoding="utf-8")
    about, _heading, listed = "\n".join(re.findall(r"^#(?: (.*))?$", text, re.MULTILINE)).partition("\nVariables")
    yield from (f".. _ansible_collections.pve.mobility.docsite.playbooks.{file.stem}:", "")
    yield from (f"``{file.stem}``", "-" * (len(file.stem) + 4), "")
    for paragraph in re.split(r"\n{2,}", re.sub(r"^SPDX.*\n", "", about, flags=re.MULTILINE).strip("\n")):
        if paragraph.startswith("  "):
            yield from (".. untried: the guides run these playbooks", "", ".. code-block:: bash", "")
            yield from (*(f"  {line}" for line in paragraph.splitlines()), "")
        elif not paragraph.startswith("Set the connection"):
            yield from (*wrapped(paragraph.replace("\n", " ")), "")
    if rows := list(_variables(yaml.safe_load(text), _entries(listed))):
        yield from table(("Variable", "Type", "Default", "Description"), rows)
    yield from (line for line in listed.splitlines()[1:] if line[:1].strip())
    yield ""


def _variables(plays: list[dict[str, Any]], described: dict[str, tuple[str, str]]) -> Iterator[tuple[str, ...]]:
    """Name, type, default and description of each variable that the playbook takes."""
    (task,) = (task for play in plays for task in play.get("tasks", []) if "pve.mobility.variables" in task)
    options = task["pve.mobility.variables"]
    for name in options.get("needs", []):
        yield f"``{name}``", "str", "**required**", described[name][1]
    for name, value in (options.get("takes", {}) | ({"policy": {}} if options.get("moves_guests") else {})).items():
        if name in options.get("needs", []):
            # Here it only says that it is text.
            continue
        said, text = described[name]
        # A list can also come from a template.
        kind = "list" if "[]" in str(value) else type(value).__name__.replace("NoneType", "str")
        default = ", ".join(value) if isinstance(value, list) else str(value).lower() if value is not None else ""
        if default in ("", "0", "{}") or "{{" in default:
            default = said
        elif said not in ("", default):
            raise ValueError(f"the default of {name} is {default}, and {said} in the comment")
        else:
            default = f"``{default}``"
        yield f"``{name}``", kind, default, text


def _entries(listed: str) -> dict[str, tuple[str, str]]:
    """Default and description of each variable, from lines such as ``name, other (default): description``."""
    found = {}
    for line in re.sub(r"\n {4,}", " ", listed).splitlines():
        if entry := _ENTRY.fullmatch(line):
            default = ""
            text = re.sub(r"(?<=as in )the module (\w+)", r"`\1 <../../../plugins/modules/\1.py>`__", entry[2])
            for name, own in reversed(re.findall(r"(\w+)(?: \(([^()]*)\))?", entry[1])):
                default = own or default
                found[name] = (default.strip("[]"), text.removesuffix(" (list)"))
    return found


def main() -> int:
    PAGE.write_text(page(), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
