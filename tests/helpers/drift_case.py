# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``export_info``, ``drift_info`` and ``apply`` on a lab in this process."""

from __future__ import annotations

import importlib

import yaml
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.wanted import VARIABLES
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.known_guests import parse_known_guests
from ansible_collections.pve.mobility.plugins.module_utils.surface import run_module_work
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from ansible_collections.pve.mobility.plugins.plugin_utils.yaml_edit import edited
from tests.helpers.as_user import MODULES
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import ACCESS, connected

EVERYTHING = ["moves", "stops", "removals"]


class Loader(yaml.SafeLoader):
    """Reads what Ansible would not take for a template."""


Loader.add_constructor("!unsafe", Loader.construct_scalar)


def run(lab, name, *, check=False, step=lambda: None, shell=True, confirm=None, report=SILENT, **options):
    module = importlib.import_module(f"{MODULES}.{name}")
    checked = ArgumentSpecValidator(module.SPEC).validate({**ACCESS, "api_host": list(lab.cluster.nodes), **options})
    assert not checked.error_messages

    def work(call):
        if shell:
            call.session.host_of = lambda _session, node: LabHost(lab.cluster, node)
        return module.work(call) if confirm is None else module.work(call, confirm=confirm)

    with connected(lab, step):
        return run_module_work(module.SPEC, work, checked.validated_parameters, check=check, report=report)


def exported(lab):
    """Return the variables as they are read from the file."""
    result = run(lab, "export_info")
    assert not result.get("failed"), result.get("exception") or result["msg"]
    variables = yaml.load(result["text"], Loader)
    assert variables == result["variables"]
    return variables


def updated(lab, text):
    """Return the text of a file after ``export`` with ``update``."""
    old = {name: value for name, value in yaml.load(text, Loader).items() if name in VARIABLES}
    result = run(lab, "export_info", base=old)
    assert not result.get("failed"), result.get("exception") or result["msg"]
    new = result["variables"]
    after = edited(text, old, new, parse_known_guests(new.get("pve_guests")) or {})
    assert {name: value for name, value in yaml.load(after, Loader).items() if name in VARIABLES} == new, after
    return after


def not_in_order(lab, wanted, **options):
    """Return the state of each item that is not in order, by its area and subject."""
    result = run(lab, "drift_info", wanted=wanted, **options)
    assert not result.get("failed"), result.get("exception") or result["msg"]
    return {(item["area"], item["subject"]): item["state"] for item in result["compared"] if item["state"] != "ok"}
