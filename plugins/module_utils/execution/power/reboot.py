# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets a node shut its guests down and reboot, as one step that needs no controller.

The controller may be one of these guests, or reach the node through one.

The step is a script in a transient unit of systemd, which the reboot removes. If a guest does not shut down, the node
starts the others again instead of rebooting.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import replace

from ...api.errors import MobilityError, NodeUnreachable
from ...api.session import Session
from ...common.ignoring import log_ignored
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ...model.guests.start_command import start_command
from ...model.guests.startup import STOP_TIMEOUT_S
from ...model.ha.timing import HA_ACTS_S
from ..node.host import Host
from ..node.processes import LIST_GUESTS
from .shutdown import patience_s
from .together import Shutdown

UNIT = "pve-mobility-reboot"
_LATE_UNIT = "pve-mobility-start"
LATE_S = 900
"""Seconds for which the node waits for a guest that has not shut down in time, in order to start it again."""
_SSH_FAILED = 255


def reboot_script(groups: Sequence[Sequence[Shutdown]]) -> str:
    """Return the script for the node: each group is shut down, and is started again if anything after that fails."""
    script = _reboot([item for group in groups for item in group if item.guest.managed])
    for group in reversed(groups):
        requests = " & ".join(map(shutdown_command, group))
        waits = " && ".join(_wait_command(item, _wait_s(item)) for item in group)
        starts = "; ".join(map(_start_command, group))
        script = f"{requests} & {waits} && wait && {{ {script}; }}; {starts}"
    return f"{script}; exit 1"


def longest_s(groups: Sequence[Sequence[Shutdown]]) -> int:
    """Return the most seconds for which the script waits for guests."""
    return sum(_wait_s(item) + item.startup.up_s for group in groups for item in group)


def _reboot(managed: Sequence[Shutdown]) -> str:
    """Return the commands that reboot, and leave HA-managed guests as a plain reboot does: frozen, and to be started.

    HA freezes the services of a resource manager that is stopped. So it neither starts nor migrates them until the
    node is back, whatever its shutdown policy is. Nor does it shut down a guest that it has put on the node meanwhile,
    so such a guest prevents the reboot.

    A start that HA reads before the freeze is frozen too, but only while ``ha-rebalance-on-start`` is off.
    """
    if not managed:
        return "systemctl reboot && exit 0"
    starts = " && ".join(map(_start_command, managed))
    if_empty = f"{shlex.join(LIST_GUESTS)} || {{ {starts} && systemctl reboot && exit 0; }}"
    return f"systemctl stop pve-ha-lrm && {{ {if_empty}; }}; systemctl start pve-ha-lrm"


def shutdown_command(item: Shutdown) -> str:
    if item.guest.condition is Condition.STRANDED:
        return f"qm stop {item.guest.vmid}"
    return f"{item.guest.tool} shutdown {item.guest.vmid} --timeout {item.chosen_s or STOP_TIMEOUT_S}"


def _wait_s(item: Shutdown) -> int:
    return patience_s(item.chosen_s) + (HA_ACTS_S if item.guest.managed else 0)


def _wait_command(item: Shutdown, seconds: int) -> str:
    if item.guest.type == "qemu":
        return f"qm wait {item.guest.vmid} --timeout {seconds}"
    return f"lxc-wait -n {item.guest.vmid} -s STOPPED -t {seconds}"


def _start_command(item: Shutdown) -> str:
    """Return the command that starts a guest now, or else as soon as it has gone off."""
    guest = item.guest
    if guest.managed:
        # After a failed shutdown, HA has given the guest up, and only takes the state "disabled".
        revive = start_command(replace(guest, hastate="error"))
        return f"{{ ha-manager set {guest.sid} --state started || {{ {revive}; }}; }}"
    start = f"{guest.tool} start {guest.vmid}"
    later = shlex.quote(f"{_wait_command(item, LATE_S)} && {start}")
    delay = f"; sleep {item.startup.up_s}" if item.startup.up_s else ""
    return f"{start} || systemd-run --unit={_LATE_UNIT}-{guest.vmid} --collect sh -c {later}{delay}"


def start_step(session: Session, host: Host, node: str, groups: Sequence[Sequence[Shutdown]]) -> None:
    """Hand the step to the node. The starts of the guests must be in the record.

    :raises MobilityError: the node has refused it.
    """
    host.prove(session, node)
    forget_step(host)
    # An earlier step may still wait to start a guest.
    host.run(["systemctl", "stop", f"{_LATE_UNIT}-*"])
    session.written.made = True
    try:
        output = host.run(["systemd-run", f"--unit={UNIT}", "sh", "-c", reboot_script(groups)])[0]
    except NodeUnreachable as error:
        # The state of the unit shows whether the command has arrived.
        log_ignored(error)
        return
    if output.rc:
        raise MobilityError(f"systemd-run failed on {node}: {output.reason}. No guest was shut down.")


def state_of_step(session: Session, host: Host, node: str) -> str:
    """Return ``active``, also while the node goes down, ``failed`` or ``inactive``; empty if it does not answer.

    :param host: the shell of any node.
    """
    try:
        unit, system = host.run_on(session, node, ["systemctl", "is-active", UNIT], ["systemctl", "is-system-running"])
    except MobilityError as error:
        log_ignored(error)
        return ""
    state = unit.text.strip()
    if system.text.strip() == "stopping":
        return "active"
    # The node may have stopped answering between the two commands.
    return state if state in ("active", "failed", "inactive") and system.rc != _SSH_FAILED else ""


def command_to_stop(guest: Guest) -> str:
    """Return the commands that stop a guest by force after a failed step, without the node starting it again."""
    return f"systemctl stop {_LATE_UNIT}-{guest.vmid}; {guest.tool} stop {guest.vmid}"


def forget_step(host: Host) -> None:
    """Remove the unit of a step that has failed."""
    host.run(["systemctl", "reset-failed", UNIT])
