# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where lines for people are printed. With a callback that prints JSON, standard output belongs to a program."""

from __future__ import annotations

from ansible import constants as C
from ansible.utils.display import Display


def is_stdout_json() -> bool:
    """Return whether the callback is one like ``ansible.posix.json``. That of ansible-runner makes events of lines."""
    callback = str(C.config.get_config_value("DEFAULT_STDOUT_CALLBACK"))
    return "json" in callback.rpartition(".")[2]


def print_line(text: str, colour: str | None = None) -> None:
    """Print to standard output, or to standard error if that has to stay JSON."""
    Display().display(text, color=colour, stderr=is_stdout_json())
