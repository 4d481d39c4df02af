# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What modules have in common that run commands on their host instead of using the API.

PRIVATE to the collection: it may change in any release.
"""

from __future__ import annotations

import logging
import os
import shlex
from collections.abc import Callable, Sequence
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from .api.local import RunProgram
from .api.rehearsal import is_rehearsal, not_simulated_error
from .api.writes import Writes
from .common.errors import Invalid, MobilityError
from .failure import failure_result
from .module_trace import run_traced

log = logging.getLogger(__name__)

_READING_ALL = '"$@"; code=$?; cat >/dev/null; exit $code'
"""A shell script that runs a program, reads the rest of its input, and exits with the program's code.

Without it, Ansible ends the module with "Broken pipe", and undoes nothing, if a program fails before it has read its
input.
"""


def run_on_host(module: AnsibleModule, work: Callable[[RunProgram], dict[str, Any]]) -> None:
    """Call ``work`` with a runner for local commands, and exit the module with its result or error."""

    def command(words: Sequence[str], data: str | None = None) -> tuple[int, str, str]:
        """Run a program on this host, and return its exit code, output and errors."""
        # The lab sets this variable on its hosts.
        if is_rehearsal() and "LAB_NODE" not in os.environ:
            raise not_simulated_error("The host of this task")
        program = module.get_bin_path(words[0])
        if program is None:
            raise Invalid(f"{words[0]} is not installed on this host. Install it, or check the host of the task.")
        runner = ["/bin/sh", "-c", _READING_ALL, "sh"] if data else []
        log.info("on this host: %s", shlex.join(words))
        code, output, errors = module.run_command(
            [*runner, program, *words[1:]],
            data=data,
            binary_data=True,
            expand_user_and_vars=False,
            environ_update={"LC_ALL": "C", "LANG": "C"},
        )
        if code:
            log.info("exit status %d: %s", code, errors.strip())
        return code, output, errors

    def run() -> dict[str, Any]:
        try:
            return work(command)
        except MobilityError as error:
            # Only the work knows which of its commands have changed something.
            return failure_result(error, Writes(mention_none="changed" in error.details))

    result = run_traced(module, run)
    for text in result.pop("warnings", ()):
        module.warn(text)
    if result.get("failed"):
        module.fail_json(**result)
    module.exit_json(**result)
