# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A refusal of ``guest_layout`` is false if an administrator can fulfil the wish by hand, and loses nothing.

``python -m tests.integration.layout.refusals --cases 1000`` is the long run.
"""

import random
import sys
from dataclasses import replace
from functools import partial

from tests.helpers.failover import survivals
from tests.helpers.wire import scratch
from tests.integration.layout import events, marks, wishes
from tests.integration.layout.by_hand import ORDERS, Administrator, Stuck
from tests.integration.layout.losses import Handover, stock_of
from tests.integration.layout.past import add_disks
from tests.integration.layout.sweep import options_of, sweep
from tests.integration.layout.wishes import GUEST, after_each_write, place_of, unfulfilled


def draw(seed, has_ssh=True):
    """Return a drawn wish whose guest may have more kinds of disk. Only root has the privileges for 8.4."""
    case = wishes.draw(seed)
    guest = case.cluster["guests"][GUEST]
    add_disks(random.Random(f"refusals {seed}"), guest, guest.get("rootfs", guest.get("scsi0")).partition(":")[0])
    features = {} if case.cluster["node_defaults"]["release"] == "8.4" else {"features": ["everyday", "ha"]}
    return replace(case, login={} if has_ssh else features | {"shells": False})


def done_by_hand(case, order):
    """Return the lab after the steps. :raises Stuck: they have failed, or cost something."""
    lab = case.start()
    marks.mark_disks(lab)
    place, before, full = place_of(lab), stock_of(lab), _full_pools(lab)
    handover = Handover(lab, before)
    administrator = Administrator(lab, case)
    with after_each_write(lab, handover.look):
        administrator.fulfil(order)
    lab.advance(60)
    after = stock_of(lab)
    costs = [*unfulfilled(case, lab, place), *(f"{name} is full" for name in _full_pools(lab) - full)]
    costs += [f"{name} is left behind" for name in _orphans(lab)]
    if before.own - after.own:
        costs.append("data is lost")
    if case.wish.get("replicas") != [] and before.working and (handover.is_early or not after.working):
        costs.append("it was without a replica")
    if administrator.replicas and not after.volumes:
        costs.append("its replicas are empty")
    shared = (mark for mark in before.in_use if None in before.holders[mark])
    if administrator.replicas and any(after.holders.get(mark) == {administrator.node} for mark in shared):
        costs.append("nothing copies a disk that has left shared storage")
    if costs:
        raise Stuck("; ".join(costs))
    return lab


def _orphans(lab):
    guest = lab.cluster.guest(GUEST)
    named = (value.partition(",")[0] for value in lab.cluster.config(guest).current.values())
    used = [lab.cluster.storages.find(volid, guest.node) for volid in named]
    here = (volume for node, _place, volume in marks.volumes(lab) if node in (None, guest.node))
    return [volume.name for volume in here if volume not in used]


def _full_pools(lab):
    places = lab.cluster.storages.backings()
    return {f"{name} on {node}" for node, name, place in places if place.avail < place.size // 100}


def obstacle(case, order):
    """Return why these steps do not fulfil the wish without a loss; nothing if they do."""
    try:
        done_by_hand(case, order)
    except Stuck as stuck:
        return str(stuck)
    if not case.cluster["guests"][GUEST]["ha"]:
        return ""
    before = list(survivals(partial(_ready_to_fail, case.start), GUEST))
    after = list(survivals(partial(_ready_to_fail, partial(done_by_hand, case, order)), GUEST))
    return "it loses its failover" if any(before) > any(after) or all(before) > all(after) else ""


def _ready_to_fail(make_lab):
    """The loss of a second node would cost the quorum, and HA starts no guest that is to be off."""
    events.node_returns(lab := make_lab())
    guest = lab.cluster.guest(GUEST)
    if not lab.cluster.is_running(guest):
        lab.post(f"/nodes/{guest.node}/{guest.type}/{GUEST}/status/start")
        lab.advance(60)
    return lab


def judge(case, tell=lambda _text: None):
    """Return the refusal of check mode, and that again if it is false."""
    with scratch():
        result = case.run(case.start(), check=True)
    if not result.get("failed"):
        return "not refused", []
    for order in ORDERS:
        reason = obstacle(case, order)
        tell(f"by hand, {' and '.join(step.__name__ for step in order)}: {reason or 'it works'}")
        if not reason:
            return "refused in vain", [result["msg"]]
    return result["msg"], []


def main():
    parser = options_of(__doc__)
    parser.add_argument("--token", action="store_true", help="instead of root with SSH")
    options = parser.parse_args()
    return sweep(options, partial(draw, has_ssh=not options.token), judge)


if __name__ == "__main__":
    sys.exit(main())
