# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The file that a task leaves if it fails unexpectedly or after a write: versions, trace and failure."""

from __future__ import annotations

import json
import os
import platform
import re
import tempfile
from collections.abc import Mapping
from importlib import metadata
from pathlib import Path
from typing import Any

from ..api.clock import Clock
from ..api.trace import Trace, without_secrets
from ..common.ignoring import ignoring
from ..model.cluster.unknown import REPORTED
from .stores import state_folder

COLLECTION_VERSION = "2.3.0"
"""The version in galaxy.yml, which a module on another machine cannot read."""
KEPT_FILES = 20
LONGEST_FAILURE = 20_000

_REFUSALS = frozenset({"blocked", "conflict", "invalid", "locked", "not_found", "permission"})
"""Kinds of failures whose message says all there is to know."""


def needs_trace(result: Mapping[str, Any]) -> bool:
    """Return whether a task has failed after a write, or otherwise than by a refusal."""
    if not result.get("failed"):
        return False
    failure = result.get("failure") or {}
    # Such an error has no kind of its own, and only repeats the words of the server.
    is_unexplained = REPORTED in str(result.get("msg", ""))
    return bool(result.get("changed")) or is_unexplained or failure.get("kind") not in _REFUSALS


def with_trace_file(result: dict[str, Any], trace: Trace, module: str) -> dict[str, Any]:
    """Write a trace file if the result needs one, and return the result with its path as ``trace``.

    If the file cannot be written, the result stays as it is.
    """
    if "trace" in result or not needs_trace(result):
        return result
    with ignoring(OSError):
        return result | {"trace": str(_write_trace_file(module, _format_trace_file(result, trace, module)))}
    return result


def _format_trace_file(result: Mapping[str, Any], trace: Trace, module: str) -> str:
    facts = {"changed": result.get("changed", False), **(result.get("failure") or {})}
    failure = [str(result.get("msg", "")), json.dumps(facts, indent=1, default=str), str(result.get("exception", ""))]
    lines = [
        f"Trace of pve.mobility.{module}",
        "",
        "== Versions",
        f"pve.mobility {COLLECTION_VERSION}",
        *(f"{name} {_installed_version(name)}" for name in ("ansible-core", "proxmoxer", "requests")),
        f"Python {platform.python_version()} on {platform.system()}",
        "",
        "== Failure",
        without_secrets("\n".join(failure))[:LONGEST_FAILURE].rstrip(),
        "",
        "== Trace",
        *trace.lines(),
    ]
    return "\n".join(lines) + "\n"


def _installed_version(package: str) -> str:
    try:
        return metadata.version(package)
    except metadata.PackageNotFoundError:
        return "unknown"


def _write_trace_file(module: str, text: str) -> Path:
    """Write a file that only this user can read, and remove the oldest ones.

    :raises OSError: the folder cannot be written, or the disk is full.
    """
    folder = state_folder() / "traces"
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    name = re.sub(r"\W", "_", module)
    handle, path = tempfile.mkstemp(dir=folder, prefix=f"{Clock().date():.3f}-{name}-", suffix=".txt")
    try:
        with os.fdopen(handle, "w", encoding="utf-8", errors="replace") as file:
            file.write(text)
    except OSError:
        os.unlink(path)
        raise
    for old in sorted(folder.glob("*.txt"))[:-KEPT_FILES]:
        old.unlink(missing_ok=True)
    return Path(path)
