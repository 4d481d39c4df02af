# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names of the drawn runs, and how to play one. Only playing imports the collection, which may be a release's."""

from functools import lru_cache

import yaml

from tests.integration.witness.troubles import TROUBLES

DETOURS = ("revisit", "resume", "throttled")
WORK = ("migrate", "drain", "maintenance", "upgrade", "recovery", *DETOURS)
CALL = "call"
CLUSTERS, CALLS = 300, 1000
"""The size of the full comparison. Samples only have its runs."""
EVERY = {"maintenance": 2, "upgrade": 4, "recovery": 2, "revisit": 5, "resume": 3, "throttled": 7}
"""Work that takes long to play is only compared on each so many clusters, unless it is asked for by name."""
_OF_JOBS = ("guest_layout", "layouts", "replication_policy", "apply", "drain_storage", "replication_job", "move_disk")
DRAWN_FEATURES = (*_OF_JOBS, "remote_migrate", "import_vm", "import_wave", "offsite")
WAITING_FEATURES = (*_OF_JOBS, "recover_node", "apply-new-id", "apply-other-pool", "move_disk-back")
"""Each of these meets each trouble of a replication job."""


def names_of(clusters=0, calls=0, first=0):
    """Return names such as ``7/drain`` and ``7/call``. The number is the seed."""
    journeys = [f"{seed}/{work}" for seed in range(first, first + clusters) for work in WORK]
    return [*journeys, *(f"{seed}/{CALL}" for seed in range(first, first + calls))]


def names_of_features(cases, first=0):
    """Return names such as ``7/apply`` and ``due+fails/apply``."""
    drawn = [f"{seed}/{feature}" for seed in range(first, first + cases) for feature in DRAWN_FEATURES]
    return [*drawn, *(f"{trouble}/{feature}" for trouble in TROUBLES for feature in WAITING_FEATURES)]


def is_compared(name):
    seed, work = name.split("/")
    return int(seed) % EVERY.get(work, 1) == 0


def is_of_feature(name):
    return name.split("/")[1] in (*DRAWN_FEATURES, *WAITING_FEATURES)


@lru_cache(maxsize=1)
def _cluster_of(seed):
    """Drawing starts several labs, and the runs of a seed follow each other."""
    from tests.integration.witness.additions import draw

    return draw(seed)


def draw(name):
    """Return the call or the cluster of a run. The run of a feature draws its own."""
    from tests.integration.witness.calls import draw_call
    from tests.integration.witness.detours import with_slow_storages

    if is_of_feature(name):
        return None
    seed, work = name.split("/")
    if work == CALL:
        return draw_call(int(seed))
    layout = _cluster_of(int(seed))
    return with_slow_storages(layout, seed) if work == "throttled" else layout


def prepare(name, drawn, show=False, login=None):
    """Return a run on its lab. :param login: the name of a login for a drawn cluster, instead of the drawn one."""
    from tests.integration.witness.caller import Caller
    from tests.integration.witness.detours import Detour
    from tests.integration.witness.journeys import Journey

    if is_of_feature(name):
        # Only now, because an early release lacks what it imports.
        from tests.integration.witness import features

        return features.prepare(name, show)
    seed, work = name.split("/")
    if show:
        print(yaml.safe_dump(drawn.layout if work == CALL else drawn, default_flow_style=None, width=120))
    if work == CALL:
        return Caller(drawn, show)
    return (Detour if work in DETOURS else Journey)(drawn, int(seed), show, login)


def finish(name, run):
    """Play a prepared run, and return its outcome."""
    from tests.integration.witness.additions import PLAIN_SEEDS

    if is_of_feature(name):
        return run.outcome(name)
    seed, work = name.split("/")
    if work == CALL or (int(seed) not in PLAIN_SEEDS and work not in DETOURS):
        run.add_mishap(name, run.guests_to_migrate())
    return run.outcome(name if work == CALL else work)


def play(name, show=False, login=None):
    """Return the outcome of a run."""
    return finish(name, prepare(name, draw(name), show, login))
