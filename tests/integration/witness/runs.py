# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names of the drawn runs, and how to play one. Only playing imports the collection, which may be a release's."""

from functools import lru_cache

import yaml

WORK = ("migrate", "drain", "maintenance", "upgrade", "recovery")
CALL = "call"
CLUSTERS, CALLS = 300, 1000
"""The size of the full comparison. Samples only have its runs."""
EVERY = {"maintenance": 2, "upgrade": 4, "recovery": 2}
"""Work that takes long to play is only compared on each so many clusters, unless it is asked for by name."""


def names_of(clusters=0, calls=0, first=0):
    """Return names such as ``7/drain`` and ``7/call``. The number is the seed."""
    journeys = [f"{seed}/{work}" for seed in range(first, first + clusters) for work in WORK]
    return [*journeys, *(f"{seed}/{CALL}" for seed in range(first, first + calls))]


def is_compared(name):
    seed, work = name.split("/")
    return int(seed) % EVERY.get(work, 1) == 0


@lru_cache(maxsize=1)
def _cluster_of(seed):
    """Drawing starts several labs, and the runs of a seed follow each other."""
    from tests.integration.witness.additions import draw

    return draw(seed)


def play(name, show=False, login=None):
    """Return the outcome of a run. :param login: the name of a login for a drawn cluster, instead of the drawn one."""
    from tests.integration.witness.additions import PLAIN_SEEDS
    from tests.integration.witness.caller import Caller
    from tests.integration.witness.calls import draw_call
    from tests.integration.witness.journeys import Journey

    seed, work = name.split("/")
    call = draw_call(int(seed)) if work == CALL else None
    layout = call.layout if call else _cluster_of(int(seed))
    if show:
        print(yaml.safe_dump(layout, default_flow_style=None, width=120))
    run = Caller(call, show) if call else Journey(layout, int(seed), show, login)
    if call or int(seed) not in PLAIN_SEEDS:
        run.add_mishap(name, run.guests_to_migrate())
    return run.outcome(name if call else work)
