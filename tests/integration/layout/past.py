# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives a drawn cluster a past, and its wish to one of the modules that can fulfil it."""

import random
from dataclasses import dataclass, replace
from itertools import count

from tests.helpers.by_token import task
from tests.integration.layout import events, marks, wishes
from tests.integration.layout.wishes import GUEST, Case

KILL = "run_is_killed"
MODULES = (*["guest_layout"] * 5, *["replication_job", "move_disk"] * 2, "replication_policy", "apply", "migrate")


@dataclass(frozen=True)
class Story:
    """:ivar past: the name of a function in ``events``, and its arguments. :ivar tasks: modules with their options.

    :ivar is_nightly: the tasks ask for what the guest had before its past.
    """

    case: Case
    past: tuple
    tasks: tuple
    is_nightly: bool = False

    def start(self, tell=lambda _text: None):
        """Return the lab before the tasks. A killed run at the end of the past is left out: it is judged with them."""
        lab = self.case.start()
        marks.mark_disks(lab)
        marks.write(lab, 1)
        for number, (name, *given) in enumerate(self.past[: -1 if self.last_kill else None], 2):
            getattr(events, name)(lab, *[self.run] * (name == KILL), *given)
            if lab.cluster.is_running(lab.cluster.guest(GUEST)) and not events.is_busy(lab):
                marks.write(lab, number)
            tell(f"after {name}: {state_of(lab)}")
        return lab

    @property
    def last_kill(self):
        return self.past[-1][1:] if self.past and self.past[-1][0] == KILL else ()

    def run(self, lab, accept=()):
        """Return the results of the tasks, up to the first that fails."""
        results, consent = [], {"accept": sorted(accept)} if accept else {}
        for module, options in self.tasks:
            results.append(task(lab, module, **options, **self.case.login, **consent))
            if results[-1].get("failed"):
                break
        return results

    def text(self):
        rows = [*(f"# past: {event}" for event in self.past), *(f"# task: {item}" for item in self.tasks)]
        return "\n".join([*rows, self.case.text()])


def state_of(lab):
    """Return the guest, its jobs and its volumes in words."""
    node, guest = events.home_of(lab), lab.cluster.guest(GUEST)
    dead = [item.name for item in events.dead_nodes(lab)]
    config = lab.cluster.config(guest).current
    rows = [f"at {lab.now:.0f} s on {node.name}, running: {lab.cluster.is_running(guest)}, dead: {dead}"]
    rows += [str({key: value.partition(",")[0] for key, value in config.items() if f"-{GUEST}-" in value})]
    for job in events.jobs_of(lab):
        state = node.replication_state.get(job.id, {})
        rows += [f"job {job.id} {job.values}, last_sync {state.get('last_sync')} {state.get('error', '')[:150]!r}"]
    rows += [f"{name or 'shared'} {place}/{volume.name}: {volume.data}" for name, place, volume in marks.volumes(lab)]
    return "\n    ".join(rows)


def draw(seed):
    rng = random.Random(f"past {seed}")
    cases = (wishes.draw(f"{seed} {number}") for number in count())
    needs_replica = rng.random() < 0.9
    case = next(item for item in cases if "replicate" in item.cluster["guests"][GUEST] or not needs_replica)
    guest = case.cluster["guests"][GUEST]
    boot = "rootfs" if "rootfs" in guest else "scsi0"
    now = {"node": guest["node"], "storage": guest[boot].partition(":")[0], "replicas": guest.get("replicate", [])}
    add_disks(rng, guest, now["storage"])
    kind = rng.choice([*["nightly"] * 5, *["near"] * 10, "pool", "pool", "successor"])
    wish = _nightly_wish(rng, now) if kind == "nightly" else _near_wish(rng, case, now)
    past = draw_past(rng, case.cluster["nodes"], now, boot)
    if kind == "pool" and now["replicas"]:
        wish = {"storage": "fast" if now["storage"] == "tank" else "tank", "allow_stop": True}
        past = rng.choice([past, (("job_fails_once",),), (_kill(rng),)])
        _add_slowness(case.cluster, guest, now["storage"])
    if kind == "successor" and now["replicas"]:
        # Nothing shows that the only job that is to stay cannot work.
        wish = {"replicas": now["replicas"][:1]}
        past = (("job_is_disabled", 0), ("job_loses_its_base", 0))
    has_failover = any(event[0] == "failover" for event in past)
    case = replace(case, wish=wish, offline="" if has_failover else case.offline, disabled=False)
    return Story(case, past, _tasks(rng, guest, now, wish), kind == "nightly")


def add_disks(rng, guest, storage):
    if "rootfs" not in guest:
        guest |= {"cloudinit": storage} if rng.random() < 0.25 else {}
        guest |= {"efidisk": storage} if rng.random() < 0.15 else {}
    guest |= {"unused0": f"{storage}:1G"} if rng.random() < 0.2 else {}


def _add_slowness(cluster, guest, storage):
    """Let the moves of two disks and the runs of the jobs take minutes, so that they meet."""
    cluster["datacenter"] = {"bwlimit": {"move": 24 * 1024}}
    guest["replicate"] = {name: {"schedule": "*/1", "rate": 8} for name in guest["replicate"]}
    guest |= {"mp0": f"{storage}:2G,mp=/srv"} if "rootfs" in guest else {"scsi1": f"{storage}:2G"}


def _nightly_wish(rng, now):
    left_out = rng.choice([(), (), ("node",), ("node", "storage")])
    return {name: value for name, value in now.items() if name not in left_out} | {"allow_stop": True}


def _near_wish(rng, case, now):
    """Return the drawn wish, or one that only changes the replicas or the pool."""
    others = [name for name in case.cluster["nodes"] if name != now["node"]]
    replicas = {"replicas": sorted(rng.sample(others, rng.choice([0, 0, 1, 1, 2])))}
    fewer = {"replicas": [rng.choice(now["replicas"] or others)]}
    pool = {"storage": rng.choice(["fast", "fast", "tank", now["storage"]]), "allow_stop": True}
    return rng.choice([case.wish, case.wish, replicas, replicas, fewer, pool])


def _kill(rng):
    return KILL, rng.randint(1, 8), rng.choice([0, 3, 200])


def draw_past(rng, names, now, boot):
    others = [name for name in names if name != now["node"]]
    which = rng.choice([0, 1, "all"])
    storage = rng.choice([name for name in ("tank", "fast", "ceph", "ceph") if name != now["storage"]])
    failover = ("failover", rng.choice([*others, *now["replicas"]]))
    back = ("node_returns", rng.choice([0, 0, 400]))
    disabled = ("job_is_disabled", which)
    broken = ("job_loses_its_base", which)
    small = [
        disabled,
        broken,
        ("job_fails_once",),
        ("disk_is_moved", boot, storage, rng.random() < 0.35),
        _kill(rng),
    ]
    one, two, three = (rng.choice(small) for _number in range(3))
    return rng.choice(
        [
            *[(one,)] * 4,
            *[(one, two)] * 2,
            (one, two, three),
            (failover,),
            (failover, back),
            (failover, one),
            (one, failover),
            (failover, disabled, back),
            (failover, one, back),
            (one, failover, back),
            (failover, back, one),
        ]
    )


def _tasks(rng, guest, now, wish):
    """Return tasks that ask for the wish, or for the part of it that their module can do."""
    module, name = rng.choice(MODULES), {"guest": str(GUEST)}
    nodes = sorted({now["node"], *wish.get("replicas", ())})
    if module == "replication_job" and "replicas" in wish:
        return ((module, name | ({"replicas": nodes} if wish["replicas"] else {"state": "absent"})),)
    if module == "replication_policy" and len(nodes) > 1:
        return ((module, {"rules": [{"guests": {"vmids": [GUEST]}, "replicas": nodes}], "ha": "create"}),)
    if module == "apply" and len(nodes) > 1:
        wanted = {"replication_rules": [{"guests": [GUEST], "replicas": nodes}], "replication_ha": "create"}
        return ((module, {"wanted": wanted, "allow": ["moves", "stops", "removals"]}),)
    if "storage" in wish and module != "guest_layout" and (module == "move_disk" or "replicas" not in wish):
        options = name | {"storage": wish["storage"], "delete": rng.random() < 0.8, "allow_stop": True}
        disks = rng.choice([["all"], [key for key in ("scsi0", "scsi1", "rootfs", "mp0") if key in guest]])
        return tuple(("move_disk", options | {"disk": [disk]}) for disk in disks)
    if module == "migrate" and "node" in wish:
        return ((module, name | {"target": [wish["node"]]}),)
    return (("guest_layout", name | wish),)
