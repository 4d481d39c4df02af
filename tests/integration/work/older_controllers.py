# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Loads a release beside the checkout, so that both work on one lab in this process."""

import re
import sys
from importlib import import_module
from types import SimpleNamespace
from unittest import mock

from tests.integration.witness.releases import check_out

_OWN_HELPERS = re.compile(r"\btests\.helpers\.(?!client\b)")
"""The lab's client stays that of the checkout."""


def controller_of(package=""):
    """Return the helpers that run modules and upgrades with a release; by default with the checkout."""
    prefix = f"{package}.tests.helpers" if package else "tests.helpers"
    modules = (import_module(f"{prefix}.{name}") for name in ("by_token", "wire", "upgrade_job"))
    by_token, wire, upgrade_job = modules
    return SimpleNamespace(succeeds=by_token.succeeds, connected=wire.connected, Job=upgrade_job.Job)


def load_release(release, folder):
    package = f"release_{release.replace('.', '_')}"
    check_out(release, folder / package)
    for file in (folder / package / "tests/helpers").glob("*.py"):
        text = file.read_text().replace("ansible_collections.pve.mobility", package)
        file.write_text(_OWN_HELPERS.sub(f"{package}.tests.helpers.", text))
    for file in (folder / package / "plugins/modules").glob("*.py"):
        file.write_text(file.read_text().replace("ansible_collections.pve.mobility", package))
    with mock.patch.object(sys, "path", [str(folder), *sys.path]):
        return controller_of(package)
