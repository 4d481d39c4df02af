# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps the output of commands on nodes out of Ansible's output and log.

It has tickets, and the configurations and command lines of guests. ``no_log`` would also hide why SSH has failed, and
does not hold for ``ANSIBLE_DEBUG``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from ansible.utils.display import Display

from ..module_utils.execution.node.host import without_script_output


@contextmanager
def output_hidden() -> Iterator[None]:
    """Keep Ansible from showing what a script prints during a ``with`` block."""
    display = Display()
    names = ["v" * level for level in range(1, 7)]
    methods: dict[str, Any] = {name: partial(_show_without_output, getattr(display, name)) for name in names}
    # It gets the output in pieces, most of which have no mark.
    methods["debug"] = lambda *_arguments, **_options: None
    vars(display).update(methods)
    try:
        yield
    finally:
        for name in methods:
            delattr(display, name)


def _show_without_output(show: Callable[..., None], msg: object, host: str | None = None) -> None:
    show(without_script_output(str(msg)), host=host)
