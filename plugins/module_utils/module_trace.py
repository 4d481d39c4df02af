# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The trace of a module that runs as a program of its own, without a terminal.

PRIVATE to the collection: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from .api.trace import register_secrets, tracing
from .work.trace_file import with_trace_file

VERBOSITY = 3
"""The number of ``-v`` from which the trace is shown."""


def short_name(module: AnsibleModule) -> str:
    """Return the name of the module without that of the collection."""
    return str(module._name).rpartition(".")[2]


def run_traced(module: AnsibleModule, run: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Return the result of ``run``, with the path of a trace file if it needs one, and with the lines for ``-vvv``."""
    if module.no_log:
        return run()
    register_secrets(*module.no_log_values)
    with tracing() as trace:
        result = with_trace_file(run(), trace, short_name(module))
    if module._verbosity >= VERBOSITY:
        result["trace_lines"] = trace.lines()
    return result
