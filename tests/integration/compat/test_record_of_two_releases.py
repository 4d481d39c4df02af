# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of work in a cluster that is halfway from 8.4 to 9."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection, from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.execution.remote.belongings import join_pool
from ansible_collections.pve.mobility.plugins.module_utils.execution.remote.side import Side
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from ansible_collections.pve.mobility.plugins.module_utils.work.stores import PoolStore
from tests.helpers.as_user import call
from tests.helpers.harness import running_lab
from tests.helpers.upgrade_job import Job, records
from tests.integration.compat.two_releases import half_upgraded
from tests.integration.upgrade import steps

start = steps.start
CLUSTER = {"nodes": {"old": {"release": "8.4"}, "new": {"release": "9.2"}}, "roles": {"Copier": ["VM.Replicate"]}}


def test_roles_keep_the_privileges_of_9() -> None:
    with running_lab(CLUSTER) as lab:
        options = {"api_host": lab.info["hosts"], "ca_path": lab.info["ca"], "api_user": "root@pam"}
        options |= {"api_token_id": "lab", "api_token_secret": lab.info["token_secret"]}
        store = PoolStore(Session(from_options(options)))
        store.create("pve-mobility/trial", "text")
        assert store.read()["pve-mobility/trial"] == "text"
        store.delete("pve-mobility/trial")
        assert lab.api("/access/roles/Copier", host=1) == {"VM.Replicate": 1}


class ThroughPve1(Job):
    def session(self):
        return Session(Connection(("pve1:8006",), "root@pam", token_name="lab", token_secret="-"))


def copier(lab):
    return lab.get("/access/roles/Copier", node="pve3")


def test_without_an_api_host_of_9_new_work_is_recorded_in_a_file(start):
    lab = half_upgraded(start, roles=CLUSTER["roles"])
    upgrade = ThroughPve1(lab, nodes=["pve2"]).succeed()
    assert "only recorded on this machine" in upgrade.text and "add pve3 to api_host" in upgrade.text
    assert (copier(lab), records(lab)) == ({"VM.Replicate": 1}, {})


def test_a_guest_from_another_cluster_joins_its_pool_through_9(start):
    lab = half_upgraded(start, roles=CLUSTER["roles"])
    join_pool(Side(Job(lab).session()), Guest(100, "qemu", "pve1"), "shop")
    assert (copier(lab), list(records(lab))) == ({"VM.Replicate": 1}, ["shop"])


def test_without_own_roles_nothing_can_be_lost(start):
    assert "api_host" not in ThroughPve1(half_upgraded(start), nodes=["pve2"]).succeed().text


@pytest.mark.parametrize("state", ["upgraded", "abandoned"])
def test_an_upgrade_is_not_continued_through_8_if_a_role_was_adapted(start, state):
    lab = half_upgraded(start)
    steps.killed(lab, "start_installation", nodes=["pve2"], order=[])
    lab.post("/access/roles", {"roleid": "Copier", "privs": "VM.Audit,VM.Replicate"}, node="pve3")
    refused = ThroughPve1(lab, state=state, take_over=True).run()
    assert "would remove VM.Replicate from the role Copier" in refused.error and "Add pve3 to" in refused.error
    Job(lab, state=state, take_over=True).succeed()
    assert copier(lab) == {"VM.Audit": 1, "VM.Replicate": 1}


def test_it_is_continued_if_no_role_has_a_privilege_of_9(start):
    lab = half_upgraded(start, roles={"Copier": ["VM.Audit"]})
    steps.killed(lab, "start_installation", nodes=["pve2"], order=[])
    assert "Add pve3 to api_host" in ThroughPve1(lab, take_over=True).succeed().text
    assert records(lab) == {}


MONITORING = {"Agent": ["VM.Audit", "VM.Monitor"], "Reader": ["VM.Audit"]}
MAJOR = {"major": True, "accept_checks": ["pve8to9:VM.Monitor"], "homing": "never"}


class ThroughPve3(Job):
    def session(self):
        return Session(Connection(("pve3:8006",), "root@pam", token_name="lab", token_secret="-"))


def stored(lab):
    return [line for line in lab.cluster.fs.read("user.cfg").splitlines() if line.startswith("role:")]


def all_of_eight(start):
    defaults = {"release": "8.4", "memory": "32G", "boot": "20s"}
    guests = {100: steps.VM}
    return start(nodes=["pve1", "pve2", "pve3"], node_defaults=defaults, ceph=None, guests=guests, roles=MONITORING)


def test_the_upgrade_to_9_names_the_roles_with_vm_monitor_and_changes_none(start, tmp_path):
    lab = all_of_eight(start)
    before = stored(lab)
    assert "VM.Monitor is in the role Agent." in Job(lab, check=True, **MAJOR).succeed().text
    assert "VM.Monitor" not in Job(lab, check=True).succeed().text, "no node of 9 is in sight"
    first = Job(lab, max_nodes=1, folder=tmp_path, **MAJOR).succeed()
    assert "only recorded on this machine" in first.text and "which removes VM.Monitor" in first.text
    assert Job(lab, folder=tmp_path, **MAJOR).succeed().result["finished"]
    assert stored(lab) == before


def test_a_record_in_the_cluster_is_written_through_8_while_nodes_need_vm_monitor(start):
    lab = all_of_eight(start)
    before = stored(lab)
    Job(lab, max_nodes=1, order=["pve3"], record="cluster", **MAJOR).succeed()
    refused = ThroughPve3(lab, **MAJOR).run().error
    assert "would remove VM.Monitor from the role Agent" in refused and "Add pve1 to api_host." in refused
    Job(lab, max_nodes=1, **MAJOR).succeed()
    assert stored(lab) == before
    assert Job(lab, **MAJOR).succeed().result["finished"]


@pytest.mark.parametrize(
    ("job", "roles", "warning"),
    [
        (Job, MONITORING, ""),
        (ThroughPve3, MONITORING, "add pve1 to api_host, because a write through Proxmox VE 9 removes VM.Monitor"),
        (Job, MONITORING | CLUSTER["roles"], "remove VM.Monitor from the role Agent"),
    ],
)
def test_other_work_changes_no_role_either(start, job, roles, warning):
    lab = half_upgraded(start, roles=roles)
    before = stored(lab)
    lease = Records(job(lab).session()).acquire("drain", "pve1")
    lease.save(cordoned=("pve1",))
    assert (warning in "".join(lease.warnings), bool(records(lab))) == (True, not warning)
    lease.close()
    assert (stored(lab), records(lab)) == (before, {})


def test_a_guest_from_another_cluster_joins_its_pool_through_8_for_vm_monitor(start):
    lab = half_upgraded(start, roles=MONITORING)
    before = stored(lab)
    join_pool(Side(Job(lab).session()), Guest(100, "qemu", "pve1"), "shop")
    assert (stored(lab), list(records(lab))) == (before, ["shop"])


def test_the_record_is_read_back_through_the_node_that_has_written_it(start):
    lab = half_upgraded(start)
    usual, stale = lab.request, lab.request("GET", "/pools")

    def lagging(method, path, *arguments, **options):
        """pve1 has not applied any write of pve3 yet."""
        if (method, options.get("node")) == ("GET", "pve1") and path.endswith("/pools"):
            return stale
        return usual(method, path, *arguments, **options)

    lab.request = lagging
    Records(Job(lab).session()).acquire("drain", "pve1").save(cordoned=("pve1",))
    lab.request = usual
    assert [row["cordoned"] for row in call(lab, "status_info", {}).result["work"]] == [["pve1"]]
