# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tasks of the role ``drain_node`` on a cluster whose guests prefer pve1, in one process."""

from unittest import mock

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import ModeOptions
from pve_lab.pve.storage import Storages
from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, prefers, without_failback
from tests.helpers.recovery_case import STORAGES

WITHOUT_HA = ("drain", "maintenance", "stop")
BALANCED = {"crs": {"ha": "static", "ha-auto-rebalance": 1}}
CONTAINER = {"type": "ct"}
TIED = {"type": "resource-affinity", "resources": ["ct:200", "ct:201"], "affinity": "positive"}
ONE_REPLICA = {"disk": "tank:1G", "replicate": ["pve3"]}


def start(guests, rules=None, release=9.3, **more):
    sids = [f"{guest.get('type', 'vm')}:{vmid}" for vmid, guest in guests.items() if guest.get("ha", True)]
    lab = Lab.from_dict(
        {
            "node_defaults": {"release": release},
            "nodes": ["pve1", "pve2", "pve3"],
            "storages": STORAGES,
            "guest_defaults": {"node": "pve1", "disk": "nas:1G", "ha": True},
            "guests": guests,
            "ha": {"master": "pve3", "rules": rules or {"home": prefers(sids)}},
            **more,
        }
    )
    lab.advance(120)
    return lab


def role(lab, state, maintenance=None, node="pve1", **options):
    mode = ModeOptions(wanted=maintenance, timeout=300)
    result = task(lab, "drain", of_action={"mode": mode}, node=node, state=state, **options)
    lab.advance(120)
    return result


def drained(guests, rules=None, options=None, **more):
    lab = start(guests, rules, **more)
    result = role(lab, "drained", **{"pinned": "auto", "require_empty": True} | (options or {}))
    assert not result.get("failed"), result["msg"]
    assert "pve1" not in places(lab).values()
    return lab


def left_to_ha(guests, rules=None, **options):
    """Without pinned=auto, a drain borrows no failback."""
    return drained(guests, rules, {"pinned": "fail", "maintenance": True, **options})


def without_storage(name):
    usual = Storages.active_backing

    def backing(self, section, node):
        return None if (node, section.id) == ("pve1", name) else usual(self, section, node)

    return mock.patch.object(Storages, "active_backing", backing)


def is_in_maintenance(lab):
    return lab.cluster.ha.status.node_status["pve1"] == "maintenance"


def assert_as_before(lab):
    assert places(lab) == dict.fromkeys(lab.cluster.fs.vmlist, "pve1")
    assert without_failback(lab) == [] and not is_in_maintenance(lab)
    assert succeeds(lab, "status_info")["work"] == []


def is_balanced(lab):
    return str(lab.get("/cluster/options")["crs"]["ha-auto-rebalance"]) == "1"
