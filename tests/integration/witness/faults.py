# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The faults, and the ways in which the work ends after each."""

import re
from dataclasses import dataclass

from tests.integration.witness.goals import SOURCE
from tests.integration.witness.moments import RECORD, WAIT, WRITE
from tests.integration.witness.world import World

REPEAT, ABANDON, NOBODY = "repeat", "abandon", "nobody"
RECOVER = "recover+"
_ENDS = (REPEAT, ABANDON, NOBODY)
_WITH_RECOVERY = (*_ENDS, RECOVER + REPEAT, RECOVER + ABANDON)
_TO_TARGET = r"migrate|relocate|replicat|(runs|off)\.pve[23]|pve1\.away"
_TO_GUEST = r"\d{3}|reboot|install$"


@dataclass(frozen=True)
class Fault:
    """:ivar deed: a method of ``World``. It gets the ``source``, the ``target`` or the ``guest``, as ``hits`` says.

    :ivar kills: whether the controller dies. :ivar answer: the lab's fault for the request of the moment.
    :ivar matters: what makes a moment new for this fault. Any other is merged with the one before it.
    :ivar spoils: the names of the writes that it is meant for. It then comes before the write, and not after it.
    """

    name: str
    deed: object = None
    hits: str = ""
    kills: bool = False
    answer: dict | None = None
    moments: tuple = (WRITE, WAIT)
    matters: str = ""
    spoils: str = ""
    ends: tuple = _ENDS

    def victim(self, moment):
        return {"source": SOURCE, "target": moment.target, "guest": moment.guest, "write": moment.write}[self.hits]

    def fits(self, moment):
        if self.spoils:
            return moment.kind == WRITE and re.search(self.spoils, moment.name)
        if moment.kind not in self.moments or (self.answer and moment.name.startswith("sh:")):
            return False
        return not moment.news or re.search(self.matters, moment.news)


_STARTS_A_TASK = r"^post:pve\d\.\d+\.(migrate|move_disk|move_volume|shutdown|start)"
FAULTS = (
    Fault("dies", kills=True, moments=(WRITE, RECORD, WAIT)),
    Fault("answer-lost", answer={"cut": "after"}, moments=(WRITE, RECORD), matters=r"^(?!record~)"),
    Fault("source-power", World.cut_power, "source", ends=_WITH_RECOVERY),
    Fault("source-network", World.cut_network, "source"),
    Fault("source-corosync", World.stop_corosync, "source"),
    Fault("target-power", World.cut_power, "target", matters=_TO_TARGET, ends=_WITH_RECOVERY),
    Fault("target-network", World.cut_network, "target", matters=_TO_TARGET),
    Fault("target-corosync", World.stop_corosync, "target", matters=_TO_TARGET),
    Fault("reboot", World.reboot, "source"),
    Fault("migration", World.migrate, "guest", matters=_TO_GUEST),
    Fault("shutdown", World.shut_guest_down, "guest", matters=_TO_GUEST),
    # The controller may be a guest of that node.
    Fault("dies+source-power", World.cut_power, "source", kills=True, moments=(WRITE,), ends=_WITH_RECOVERY),
    Fault("dies+reboot", World.reboot_later, "source", kills=True, moments=(WRITE,)),
    # A single step fails on a cluster that is healthy.
    Fault("request-lost", answer={"cut": "before"}, spoils=r"^(?!sh:)"),
    Fault("refused", answer={"status": 500}, spoils=r"^(?!sh:)"),
    Fault("command-fails", World.fail_command, "write", spoils=r"^sh:"),
    Fault("task-fails", World.fail_task, "write", spoils=_STARTS_A_TASK),
    Fault("task-killed", World.kill_task, "write", spoils=_STARTS_A_TASK),
    Fault("start-fails", World.fail_starts, "guest", spoils=r"\.shutdown"),
    Fault("slow-shutdown", World.prolong_shutdown, "guest", spoils=r"\.shutdown"),
    Fault("ha-drops", World.drop_ha_command, "guest", spoils=r"^post:ha\."),
)


def rows_at(scene, moment):
    """Yield each fault of a moment with its ends. Leaving is the only way to abandon a command without a record."""
    for fault in FAULTS:
        if fault.fits(moment) and fault.name in (scene.faults or (fault.name,)):
            ends = [end for end in fault.ends if scene.abandon or not end.endswith(ABANDON)]
            yield fault, [end for end in ends if end in (scene.ends or ends)]
