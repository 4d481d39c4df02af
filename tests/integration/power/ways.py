# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each way in which a command shuts a guest down."""

import copy
import importlib
from dataclasses import dataclass
from functools import partial
from unittest import mock

import pytest
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ansible_collections.pve.mobility.plugins.module_utils import surface
from ansible_collections.pve.mobility.plugins.plugin_utils.reports import maintenance, page
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.printer import Terminal
from tests.helpers.as_user import MODULES
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import ACCESS, connected
from tests.integration.advice import works

VMID, NEIGHBOUR = 100, 101
CLUSTER = {
    "node_defaults": {"cpu": "xeon-gold-6148", "boot": "1m"},
    "nodes": {"pve1": {"cpu": "epyc-7302", "usb": ["0529:0001"]}, "pve2": {}, "pve3": {}},
    "storages": {
        "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,rootdir"},
        "san": {"type": "nfs", "server": "10.0.0.6", "export": "/pve", "content": "images,rootdir"},
    },
    "guest_defaults": {"node": "pve1", "memory": "1G", "disk": "nas:1G", "shutdown": "10s"},
}
RESTARTS = {"vm": {"cpu": "host"}, "ct": {"type": "ct"}}
STAYS = {"vm": {"usb0": "host=0529:0001"}, "ct": {"type": "ct", "mp0": "/tank/share,mp=/srv"}}
HAS_TO_BE_OFF = {"vm": {"tpm": "nas"}, "ct": {"type": "ct"}}


class Screen(Terminal):
    """The terminal, which keeps its lines."""

    def __init__(self):
        super().__init__()
        self.lines = []

    def say(self, text, colour=None):
        self.lines.append(text)


def module(name, lab, again=False, **options):
    """Run a module, and return its message if it fails."""
    code = importlib.import_module(f"{MODULES}.{name}")
    options |= {"take_over": True} if again and "take_over" in code.SPEC else {}
    hosts = [f"{node}:8006" for node in lab.cluster.nodes]
    checked = ArgumentSpecValidator(code.SPEC).validate({**ACCESS, "api_host": hosts, **options})
    assert not checked.error_messages
    result = surface.run_module_work(code.SPEC, code.work, checked.validated_parameters, check=False, report=Screen())
    assert "exception" not in result, result["exception"]
    if name == "drain" and "moves" in (facts := result.get("failure", result)) and "summary" in facts:
        maintenance.write_drain("report.md", facts | {"cluster": None})
    return result["msg"] if result.get("failed") else ""


def upgrade(lab, again=False, **variables):
    job = Job(lab, pinned="auto", nodes=["pve1"], restart_only=True, audit="never", take_over=again, **variables)
    job.show = Screen().show
    job.run()
    if job.report is not None:
        page.render("work", maintenance.values(job.report, None, None))
    return job.error


@dataclass(frozen=True)
class Way:
    """:ivar runs: what the operator runs, one after the other. :ivar neighbour: whether a second guest takes part."""

    guests: dict
    runs: tuple
    neighbour: bool = False


DRAIN = partial(module, "drain", node="pve1")
MOVE_DISK = partial(module, "move_disk", guest=VMID, disk=["all"], storage="san", allow_stop=True)
WAYS = {
    "migrate": Way(RESTARTS, (partial(module, "migrate", guest=[VMID], target=["pve2"], mode="restart"),)),
    "move_disk": Way(HAS_TO_BE_OFF, (MOVE_DISK,)),
    "move_disk-no-wait": Way(HAS_TO_BE_OFF, (partial(MOVE_DISK, wait=False),)),
    "drain-restart": Way(RESTARTS, (partial(DRAIN, pinned="auto"),), neighbour=True),
    "drain-stop": Way(STAYS, (partial(DRAIN, pinned="stop"), partial(DRAIN, state="returned")), neighbour=True),
    "upgrade": Way(STAYS, (upgrade,), neighbour=True),
}


def lab_for(way, kind, ha, **settings):
    guests = {VMID: WAYS[way].guests[kind] | {"ha": ha} | settings}
    if WAYS[way].neighbour:
        guests[NEIGHBOUR] = WAYS[way].guests["vm"] | {"shutdown": "40s"}
    lab = Lab.from_dict(copy.deepcopy(CLUSTER | {"guests": guests}))
    lab.advance(30)
    return lab


def interrupted_after_the_start(way, kind, ha):
    """Return a lab whose guest has been down and runs again, and whose run was killed before it could note that."""
    lab, tasks = lab_for(way, kind, ha), set()
    lab.cluster.tasks.on_start.append(lambda task: tasks.add((task.type, task.id)))
    send = lab.request

    def dying(*request, **options):
        if {("qmstart", str(VMID)), ("vzstart", str(VMID))} & tasks:
            raise Killed
        return send(*request, **options)

    with mock.patch.object(lab, "request", dying), connected(lab), pytest.raises(Killed):
        for run in WAYS[way].runs:
            run(lab)
    lab.advance(60)
    assert works(lab, VMID)
    return lab
