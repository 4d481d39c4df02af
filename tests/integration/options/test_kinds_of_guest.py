# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rows of the table are about a running VM. They also hold for a stopped VM and a container, where they apply."""

import copy
from dataclasses import replace

import pytest

from tests.helpers.ha_rules import places
from tests.helpers.wire import scratch
from tests.integration.options.runs import run, start
from tests.integration.options.table import CLUSTER, OK, USUAL
from tests.integration.options.values_table import all_rows

VOLUMES = {"scsi0": "rootfs", "scsi1": "mp0"}
NOT_FOR = {
    "stopped": {
        "migrate": "mode max_pause link_mbit proof proof_by_tag",
        "preflight": "mode report",
    },
    "container": {
        "migrate": "mode eject migration_type migration_network link_mbit with_conntrack_state proof proof_by_tag",
        "move_disk": "format wait",
        "preflight": "eject fail_on report",
    },
}
"""Options that the kind does not have, or whose row is about memory, a guest agent or a CD-ROM drive."""


def stopped(_module, row):
    return replace(row, guest=row.guest | {"running": False})


def for_volumes(value):
    if isinstance(value, dict):
        return {VOLUMES.get(key, key): for_volumes(item) for key, item in value.items()}
    return VOLUMES.get(value, value) if isinstance(value, str) else value


def container(module, row):
    guest = for_volumes(CLUSTER["guests"][100] | row.guest) | {"type": "ct"}
    stops = {"allow_stop": True} if module in ("move_disk", "guest_layout") else {}
    options = for_volumes(USUAL[module] | stops | row.options)
    cluster = copy.deepcopy(CLUSTER | row.cluster)
    cluster["storages"]["local"]["content"] += ",rootdir"
    cluster["guests"][100] = guest
    return replace(row, value=for_volumes(row.value), guest={}, cluster=cluster, options=options)


ROWS = [
    pytest.param(module, option, kind(module, row), id=f"{kind.__name__}-{module}-{option}-{number}")
    for kind in (stopped, container)
    for module, options in all_rows().items()
    for option, rows in options.items()
    for number, row in enumerate(rows)
    if option != "guest" and "guest" not in row.options and row.ends[1] == OK
    if option not in NOT_FOR[kind.__name__].get(module, "").split()
]


@pytest.mark.parametrize(("module", "option", "row"), ROWS)
def test_an_option_has_its_effect_and_the_guest_keeps_its_power_state(module, option, row):
    lab = start(row)
    with scratch() as folder:
        done = run(lab, module, row.options | {option: row.value}, folder, row.check)
    assert (done.end, row.look(done)) == (OK, row.changed), done.result.get("msg")
    lab.advance(1800)
    assert set(places(lab)) == done.ran
