# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runs of layouts, policies, ``apply``, storages, remote moves, imports and offsite copies.

They are there to be compared. The tests of each feature judge it, so a run is only wrong if it crashes or never ends.
"""

import random
from dataclasses import replace
from functools import partial
from itertools import count
from unittest import mock

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.offsite_site import Site
from tests.helpers.two_clusters import TwoClusters
from tests.helpers.wire import connected
from tests.integration.chaos import remote
from tests.integration.imports import esxi
from tests.integration.layout import draw_crowds, events, past
from tests.integration.layout.wishes import GUEST, ZFS
from tests.integration.witness.controller import Failed
from tests.integration.witness.logins import ROOT, Login
from tests.integration.witness.run import Run
from tests.integration.witness.troubles import CALM, TROUBLES, Trouble
from tests.integration.witness.world import WARM_UP

MODULES = ("guest_layout", "replication_policy", "apply", "drain_storage", "import_vm", "import_wave")
"""Those that only the runs of features start by their action plugin."""
PAUSE = 400
"""Seconds before the work is repeated. A node boots in that time."""

_CLUSTER = {
    "node_defaults": {"link_speed": "1Gbit"},
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "tank": ZFS | {"pool": "tank"},
        "fast": ZFS | {"pool": "fast"},
    },
    "ha": {"settled": True},
}
_DISK = {"storage": "tank", "size": "8G", "used": "4G"}
_BARE = {"node": "pve1", "memory": "1G", "ha": True, "disk": _DISK}
_VM = _BARE | {"replicate": ["pve2"]}
_CONTAINER = _VM | {"type": "ct"}
_LAYOUTS = {"100": {"node": "pve2", "replicas": ["pve3"]}, "101": {"storage": "fast"}}
# The first copy of a job without a rate gets one for a while, which would undo a trouble that slows it down.
_RULES = [
    {"guests": {"vmids": [100]}, "replicas": ["pve1", "pve3"], "rate": 80},
    {"guests": {"vmids": [101, 102]}, "replicas": ["pve1", "pve3"]},
]
_OTHER_POOL = {"tank": {"state": "absent", "move_to": "fast"}}
_NEW_ID = {"tank": {"state": "absent", "move_to": "vmdata"}, "vmdata": {"pool": "tank", "sparse": True}}


def _task(module, **options):
    return module, options


def _apply(**wanted):
    return _task("apply", wanted=wanted, allow=["moves", "stops", "removals"])


def _move_to(storage):
    return _task("move_disk", guest="100", disk="all", storage=storage, delete=True)


_WAITING = {
    "guest_layout": ([_VM], [_task("guest_layout", guest="100", node="pve3", replicas=["pve1"])]),
    "layouts": ([_VM, _CONTAINER], [_task("guest_layout", layouts=_LAYOUTS, allow_stop=True)]),
    "replication_job": ([_VM], [_task("replication_job", guest="100", replicas=["pve3"], wait_for_sync=True)]),
    "replication_policy": ([_BARE, _BARE, _VM], [_task("replication_policy", rules=_RULES, ha="create")]),
    "apply": ([_VM, _BARE, _BARE], [_apply(replication_rules=_RULES, replication_ha="create")]),
    "apply-new-id": ([_VM], [_apply(zfs_storage_standard=_NEW_ID)]),
    "apply-other-pool": ([_VM], [_apply(zfs_storage_standard=_OTHER_POOL)]),
    "move_disk": ([_VM], [_move_to("fast")]),
    "move_disk-back": ([_VM | {"ha": False}], [_move_to("fast"), _move_to("tank")]),
    "drain_storage": ([_VM, _CONTAINER], [_task("drain_storage", storage="tank", targets="fast", allow_stop=True)]),
    "recover_node": ([_VM], [_task("recover_node", node="pve1", state="returned")]),
}
"""For each feature, guests and tasks that have to wait for their replication jobs."""
_THROUGH_NEWEST_HOST = ("replication_job", "replication_policy")
"""These write with a copy of their session if the first API host has an older release."""


class FeatureRun(Run):
    """Plays its work in check mode, with something that goes wrong, and again when the cluster is repaired."""

    def __init__(self, lab, login, show):
        super().__init__({"guests": {}}, login, show, lab)

    def outcome(self, name):
        with self._playing():
            self._play()
            self.is_finished = not self.tasks[-1].error
            self.refusal = self.tasks[-1].error
        self.lab.advance(PAUSE)
        self._note_end()
        return self._outcome(name)

    def _try(self, task, *given, **options):
        """Run a task that may fail or be killed."""
        try:
            task(*given, **options)
        except (Failed, Killed) as failure:
            self._say(f"[failed] {failure!r}")


class Tasks(FeatureRun):
    """:param tasks: modules with their options. :param kill: see ``events.run_is_killed``."""

    def __init__(self, lab, tasks, show, *, login=ROOT, trouble=CALM, kill=()):
        super().__init__(lab, login, show)
        self._wanted, self._kill = tasks, kill
        self._trouble = Trouble(trouble, lab)

    def _play(self):
        self._run_tasks(check=True)
        if self._kill:
            events.run_is_killed(self.lab, lambda _lab: self._run_tasks(), *self._kill)
        with connected(self.lab, self._trouble.strike_if_due):
            self._run_tasks()
        self.world.mend_steps()
        self.world.repair()
        self.lab.advance(PAUSE)
        self._run_tasks()

    def _run_tasks(self, check=False):
        user = self._user()
        for module, options in self._wanted:
            self._try(user.module, module, check=check, **options)


class Return(Tasks):
    """The tasks follow the loss of pve1, its recovery and its boot."""

    def _play(self):
        self.world.cut_power("pve1")
        self.lab.advance(PAUSE)
        self._try(self._user().module, "recover_node", node="pve1", powered_off=["pve1"])
        self.world.repair()
        self.lab.advance(PAUSE)
        super()._play()


class RemoteMove(FeatureRun):
    def __init__(self, seed, show):
        self._dice, self._rows = random.Random(seed), ()
        file, self._options = remote.draw(self._dice)
        super().__init__(TwoClusters(file), ROOT, show)

    def _play(self):
        self._migrate(check=True)
        # One guest that is blocked would hold back all others.
        able = [row["vmid"] for row in self._rows if row["state"] != "blocked"]
        self._options["guests"] = able or self._options["guests"]
        fault, step = remote.inject(self._dice, self.lab)
        self._say(f"[{fault}]")
        self._migrate(step)
        for side in (self.lab, self.lab.target):
            side.cluster.faults.clear()
        self.lab.advance(PAUSE)
        self._migrate(take_over=True)

    def _migrate(self, step=lambda: None, **more):
        def work(**options):
            result = self.lab.migrate(step=step, **options)
            self._say(result.pop("printed"))
            self._rows = result.get("guests", ())
            return result

        self._try(self._user().call, "remote_migrate", work, **self._options, **more)


class Offsite(FeatureRun):
    """Jobs are created and changed, and a lost guest is restored. The pool of the server is too small for guest 106."""

    def __init__(self, seed, show):
        self._dice, self._site = random.Random(f"offsite {seed}"), Site()
        super().__init__(self._site.lab, ROOT, show)

    def _play(self):
        site, dice = self._site, self._dice
        vmids = [104, *dice.sample([105, 106, 107, 108], dice.randint(0, 2))]
        keep = partial(site.keep, "pve1", *vmids)
        self._on_host("offsite_jobs", keep, check=True)
        self._on_host("offsite_jobs", keep)
        if dice.random() < 0.5:
            site.add_disk(104, scsi1=dice.choice(("tank:1", "fast:1")))
        site.cron(104)
        change = dice.choice(({}, {"keep_offsite": 1}, {"schedule": "0 4 * * *"}, {"others": "warn"}))
        self._on_host("offsite_jobs", partial(site.keep, "pve1", 104), **change)
        if dice.random() < 0.8:
            site.lose(104)
        restore = partial(site.restore, 104)
        self._on_host("offsite_restore", restore, check=True)
        if dice.random() < 0.5:
            self.world.fail_command("zfs send")
        for _run in range(2):
            self._on_host("offsite_restore", restore)

    def _on_host(self, module, work, **options):
        run_command = self._site.do

        def noted(node, words, data=None):
            self.note_command(node, words)
            return run_command(node, words, data)

        def result_of(**given):
            try:
                return work(**given)
            except MobilityError as error:
                return {"failed": True, "msg": error.message, "failure": {"kind": error.kind, **error.details}}

        with mock.patch.object(self._site, "do", noted):
            self._try(self._user().call, module, result_of, **options)


def _waiting(feature, trouble, show):
    guests, tasks = _WAITING[feature]
    cluster = _CLUSTER | {"guests": dict(enumerate(guests, GUEST))}
    if feature in _THROUGH_NEWEST_HOST:
        cluster["nodes"] = {"pve1": {"release": 9.1}, "pve2": {}, "pve3": {}}
    lab = Lab.from_dict(cluster)
    lab.advance(WARM_UP)
    kind = Return if feature == "recover_node" else Tasks
    return kind(lab, tasks, show, trouble=trouble)


def _login_of(drawn):
    has_shells = drawn.get("shells", True)
    return Login(tuple(drawn.get("features", ())), has_inventory=has_shells, has_ssh=has_shells)


def _story(module, seed, show):
    """Return a drawn wish for one guest with a past."""
    stories = (past.draw(f"{seed} {number}") for number in count())
    story = next(item for item in stories if item.tasks[0][0] == module)
    # A killed run is one of the collection, so it belongs into the transcript.
    without_kills = tuple(event for event in story.past if event[0] != past.KILL)
    lab = replace(story, past=without_kills).start()
    return Tasks(lab, story.tasks, show, login=_login_of(story.case.login), kill=story.last_kill)


def _crowd(feature, seed, show):
    """Return a task for several drawn guests with a past."""
    crowd = draw_crowds.draw(f"{feature} {seed}")
    if feature == "layouts":
        layouts = {str(vmid): wish for vmid, wish in crowd.layouts.items()}
        task = ("guest_layout", {"layouts": layouts, **crowd.options})
    else:
        storage, *targets = random.Random(seed).sample(["tank", "fast", "ceph"], 3)
        task = ("drain_storage", {"storage": storage, "targets": targets, "allow_stop": True})
    return Tasks(crowd.start(), [task], show, login=_login_of(crowd.login), kill=crowd.kill)


def _import(module, seed, show):
    """Return an import of some of the VMs and files of the cluster ``vmware``, not all of which can be imported."""
    dice = random.Random(f"{module} {seed}")
    sources = [f"esx:{name}" for host in esxi.CLUSTER["esxi"].values() for name in host["vms"]]
    sources += [f"{export['storage']}:{export['file']}" for export in esxi.CLUSTER["exports"]]
    options = {"storage": "tank", "networks": "vmbr0", "live": dice.random() < 0.3}
    if module == "import_vm":
        options["source"] = dice.choice(sources)
    else:
        options["vms"] = [{"source": source} for source in dice.sample(sources, 3)]
    faults = dice.choice(([], [], [{"task": "qmconfig", "effect": "lose-source", "count": 1}]))
    kill = dice.choice(((), (dice.randint(1, 4), 20)))
    return Tasks(esxi.lab(faults=faults), [(module, options)], show, kill=kill)


def prepare(name, show):
    """Return the run of a name such as ``7/apply`` or ``due+fails/apply``."""
    case, feature = name.split("/")
    if case in TROUBLES:
        return _waiting(feature, case, show)
    if feature == "remote_migrate":
        return RemoteMove(int(case), show)
    if feature == "offsite":
        return Offsite(case, show)
    if feature in ("import_vm", "import_wave"):
        return _import(feature, case, show)
    if feature in ("layouts", "drain_storage"):
        return _crowd(feature, case, show)
    return _story(feature, case, show)
