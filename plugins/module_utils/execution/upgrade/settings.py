# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Changes the settings of guests for an upgrade: through the API, or as root on a node if the token may not."""

from __future__ import annotations

import shlex
from collections.abc import Mapping

from ...api.errors import MobilityError, NodeUnreachable, PermissionDenied
from ...api.task_list import guest_history
from ...common.ignoring import ignoring
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ..node.host import Host, usable_host
from .readiness import wait_for_tasks
from .run import UpgradeRun


def set_guest_options(run: UpgradeRun, guest: Guest, options: Mapping[str, str]) -> None:
    """Set options of a guest, and delete those whose value is empty."""
    if not options:
        return
    # The move of a disk locks the configuration without showing that.
    if (
        guest.lock == "backup"
        or run.session.retry(lambda: guest_history(run.session, guest.vmid, guest.node)).running()
    ):
        wait_for_tasks(run.task, [guest.node])
    _put(run, f"{guest.path}/config", _parameters(guest, options), as_root=guest.condition is Condition.HIBERNATED)


def command_to_set(guest: Guest, options: Mapping[str, str]) -> str:
    """Return the command that does :func:`set_guest_options` on the guest's node."""
    return f"{guest.tool} set {guest.vmid} {shlex.join(_as_arguments(_parameters(guest, options)))}"


def set_ha_state(run: UpgradeRun, sid: str, state: str) -> None:
    _put(run, f"/cluster/ha/resources/{sid}", {"state": state})


def _parameters(guest: Guest, options: Mapping[str, str]) -> dict[str, str]:
    parameters = {key: value for key, value in options.items() if value}
    if deleted := [key for key, value in options.items() if not value]:
        parameters["delete"] = ",".join(deleted)
    if guest.condition is Condition.HIBERNATED:
        # The lock of a hibernated VM protects its hardware and disks, and only root may skip it.
        parameters["skiplock"] = "1"
    return parameters


def _as_arguments(parameters: Mapping[str, str]) -> list[str]:
    return [word for key, value in parameters.items() for word in (f"--{key}", value)]


def _put(run: UpgradeRun, path: str, parameters: dict[str, str], *, as_root: bool = False) -> None:
    run.require_lease()
    if not as_root:
        with ignoring(PermissionDenied):
            run.session.retry(lambda: run.session.put(path, parameters))
            return
    _shell_with_quorum(run).read("pvesh", "set", path, *_as_arguments(parameters))


def _shell_with_quorum(run: UpgradeRun) -> Host:
    """Return the shell of the task's host, or of another node if that is the one that has failed."""
    session = run.session
    online = [row["name"] for row in session.get("/cluster/status") if row.get("online")]
    if usable_host(run.host, session) and run.host.prove(session, None) in online:
        return run.host
    for name in online:
        with ignoring(MobilityError):
            if session.host_of is not None and (host := usable_host(session.host_of(session, name), session)):
                return host
    raise NodeUnreachable("No node that is online answers by SSH. Add the other nodes to the inventory.")
