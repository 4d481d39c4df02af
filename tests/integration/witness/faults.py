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

    :ivar kills: whether the controller dies. :ivar answer: the lab's fault for the write of the moment.
    :ivar matters: what makes a moment new for this fault. Any other is merged with the one before it.
    """

    name: str
    deed: object = None
    hits: str = ""
    kills: bool = False
    answer: dict | None = None
    moments: tuple = (WRITE, WAIT)
    matters: str = ""
    ends: tuple = _ENDS

    def victim(self, moment):
        return {"source": SOURCE, "target": moment.target, "guest": moment.guest}[self.hits]


FAULTS = (
    Fault("dies", kills=True, moments=(WRITE, RECORD, WAIT)),
    Fault("answer-lost", answer={"cut": "after"}, moments=(WRITE, RECORD), matters=r"^(?!record~)"),
    Fault("refused", answer={"status": 500}, moments=(WRITE,)),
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
)


def rows_at(scene, moment):
    """Yield each fault of a moment with its ends. Leaving is the only way to abandon a command without a record."""
    for fault in FAULTS:
        is_new = moment.kind in fault.moments and (not moment.news or re.search(fault.matters, moment.news))
        if is_new and fault.name in (scene.only or (fault.name,)):
            ends = [end for end in fault.ends if scene.abandon or not end.endswith(ABANDON)]
            yield fault, [NOBODY] if scene.name == "upgrade-readme" else ends
