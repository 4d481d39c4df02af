# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fits messages to ``guest_layout``. Its steps may advise an option that only their own module has."""

from __future__ import annotations

import re
from collections.abc import Iterator
from importlib import import_module

from ..module_utils.common.grouped import group_by_key
from .action import MODULES
from .advice import MENTION, option_of

_STEPS = ("migrate", "move_disk", "replication_job")
_NAMES_ITS_COMMAND = re.compile(r"pve\.mobility\.\w|\b(move_disk|replication_job|remote_migrate)\b")


def with_modules_named(text: str) -> str:
    """Return a message that also says which module takes each advised option that ``guest_layout`` lacks."""
    # Each guest of a task has a line of its own.
    return "\n".join(map(_with_modules_named, text.split("\n")))


def _with_modules_named(text: str) -> str:
    added = []
    for modules, options in group_by_key(_options_of_steps(text)).items():
        names = " or ".join(dict.fromkeys(options))
        added.append(f"This task has no option {names}: take that step with {modules}")
    if not added:
        return text
    # A remedy has no full stop.
    end = "." if text.endswith(".") else ""
    return ". ".join([text.removesuffix("."), *added]) + end


def _options_of_steps(text: str) -> Iterator[tuple[str, str]]:
    """Yield each such option of a message, after the modules that have it."""
    for sentence in re.split(r"\.\s", text):
        if _NAMES_ITS_COMMAND.search(sentence):
            continue
        for mention in MENTION.finditer(sentence):
            # "The option" explains something, and asks for nothing.
            if mention["verb"] == "the option " or _takes("guest_layout", mention):
                continue
            modules = [f"pve.mobility.{module}" for module in _STEPS if _takes(module, mention)]
            if modules:
                yield " or ".join(modules), mention["name"]


def _takes(module: str, mention: re.Match[str]) -> bool:
    """Return whether a module has the mentioned option, and takes the mentioned value."""
    option = import_module(f"{MODULES}.{module}").SPEC.get(option_of(mention))
    value = mention["value"]
    return option is not None and (not value or value in option.get("choices", [value]))
