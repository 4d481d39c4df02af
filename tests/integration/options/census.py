# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from the product what the tables of this folder must have: options, their values, and the ways out."""

import re
from functools import cache
from importlib import import_module

from ansible.plugins.loader import fragment_loader
from ansible.utils.plugin_docs import get_docstring

from tests.helpers.as_user import MODULES
from tests.helpers.worker import load_ansible
from tests.integration.advice_census import texts_of_file
from tools.area import CHECKOUT

CORE = ("migrate", "move_disk", "replication_job", "guest_layout", "preflight")
_SHARED = CHECKOUT / "plugins" / "module_utils"
_CODE_OF_THE_CORE = (
    "checks",
    *(f"execution/{name}" for name in "executor guest layout move power replication storage".split()),
    *(f"planning/{name}" for name in "placement replication".split()),
)
_VERBS = "[Aa]dd|[Gg]ive|[Oo]mit|[Rr]aise|[Ss]et|[Uu]se|in"


@cache
def options_of(module):
    """Return the options on a module's page."""
    load_ansible()
    return get_docstring(import_module(f"{MODULES}.{module}").__file__, fragment_loader)[0]["options"]


def special_values(option):
    """Return the values of an option that have a meaning of their own, besides its default."""
    description = str(option["description"])
    values = list(option.get("choices", ()))
    if option.get("type") == "bool":
        values += [True, False]
    if option.get("type") == "list":
        values += [[], ["all"]] if "V(all)" in description else [[]]
    if re.search(r"V\(0\)|\b0 means", description):
        values.append(0)
    return [value for value in values if repr(value) != repr(option.get("default"))]


def named_options():
    """Return each file of the core with each option that its messages name. ``advice.yml`` has the commands."""
    pattern = _mention()
    found = set()
    for folder in _CODE_OF_THE_CORE:
        for path in (_SHARED / folder).rglob("*.py"):
            sentences = [text for text in texts_of_file(path) if " " in text and "-e " not in text]
            for match in pattern.finditer("\n".join(sentences)):
                found.add((str(path.relative_to(_SHARED)), match[match.lastindex]))
    return found


def _mention():
    """Most names are ordinary words too, so they only count with a value, or after a verb."""
    options = {name: option for module in CORE for name, option in options_of(module).items()}
    names = "|".join(sorted(options, key=len, reverse=True))
    technical = "|".join(name for name in options if "_" in name or name == "bwlimit")
    choices = "|".join(choice for option in options.values() for choice in option.get("choices", ()))
    with_value = rf"({names})(?:=(?!on\b)|: (?:true|false|\[|absent|{choices}))"
    return re.compile(rf"(?<![\w./-])(?:({technical})\b|{with_value}|(?:{_VERBS}) (?!state)({names})(?![\w-]))")
