# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each judge of ``losses`` notices the harm that an operator does by hand, and excuses what happens anyway."""

from dataclasses import dataclass

import pytest

from tests.helpers.by_token import sh
from tests.integration.layout import events
from tests.integration.layout.losses import judge
from tests.integration.layout.past import Story
from tests.integration.layout.sweep import kind_of
from tests.integration.layout.wishes import ZFS, Case

FAILOVER, DISABLED, BACK = ("failover", "pve2"), ("job_is_disabled", "all"), ("node_returns",)


@dataclass(frozen=True)
class ByHand(Story):
    """A task that takes these steps. :ivar consent: it refuses them without that one."""

    steps: tuple = ()
    consent: str = ""

    def run(self, lab, accept=()):
        if self.consent and self.consent not in accept:
            return [{"failed": True, "changed": False, "msg": f"To go on anyway, set accept={self.consent}."}]
        for step in self.steps:
            step(lab)
        return [{"changed": True}]


def faults(past, *steps, replicas=("pve2",), wanted=("pve2",), **more):
    cluster = {
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": {"tank": ZFS | {"pool": "tank"}},
        "guests": {100: {"node": "pve1", "memory": "1G", "scsi0": "tank:1G", "ha": True, "replicate": list(replicas)}},
        "ha": {"settled": True},
    }
    wish = {"replicas": list(wanted)}
    story = ByHand(Case(cluster, wish, {}), tuple(past), (("guest_layout", wish),), steps=steps, **more)
    return [fault.removeprefix("guest_layout: ") for fault in judge(story)[1]]


def enable(lab):
    lab.put("/cluster/replication/100-0", {"disable": 0})


def remove(lab):
    lab.delete("/cluster/replication/100-0")


def add_job(lab):
    lab.post("/cluster/replication", {"id": "100-5", "type": "local", "target": "pve3"})


@pytest.mark.parametrize("past", [(FAILOVER, DISABLED, BACK), (FAILOVER, DISABLED)], ids=["back", "dead"])
@pytest.mark.parametrize("step", [enable, remove])
def test_the_loss_of_a_failed_nodes_writes_is_noticed(past, step):
    assert faults(past, step, wanted=()) == ["the newest data is gone: scsi0@1 of pve1"]


def test_what_the_jobs_would_have_overwritten_anyway_is_excused():
    assert faults([FAILOVER], remove, wanted=()) == []


@pytest.mark.parametrize(("consent", "count"), [("replica-newer-data", 0), ("replica-only-copy", 1), ("memory", 1)])
def test_only_its_own_consent_excuses_the_loss_of_newer_data(consent, count):
    assert len(faults([FAILOVER, DISABLED, BACK], enable, consent=consent)) == count


@pytest.mark.parametrize(
    ("consent", "expected"),
    [("replica-newer-data", ["only a dead node still has scsi0@0"]), ("replica-only-copy", [])],
)
def test_a_copy_on_a_dead_node_does_not_replace_the_last_one_in_reach(consent, expected):
    assert faults([("failover", "pve3")], remove, wanted=(), consent=consent) == expected


def test_data_that_the_guest_no_longer_uses_is_noticed():
    def detach(lab):
        lab.put("/nodes/pve1/qemu/100/config", {"delete": "scsi0"})

    assert "the guest's disks have lost scsi0@0, scsi0@1" in faults([], detach)


def test_a_job_that_is_broken_for_good_is_noticed():
    def destroy_base(lab):
        sh(lab, "pve2", f"zfs destroy {sh(lab, 'pve2', 'zfs list -H -t snapshot -o name').strip()}")
        enable(lab)

    assert faults([], destroy_base) == [
        "job 100-0 is broken for good: No common base snapshot",
        "no replica works any more",
    ]
    assert faults([], destroy_base, consent="space-headroom") == []


def test_the_consent_to_a_full_pool_does_not_excuse_a_removal():
    assert "no replica works any more" in faults([], remove, consent="space-headroom")


def test_a_job_that_was_broken_before_is_excused():
    assert faults([("job_loses_its_base", "all"), DISABLED], enable) == []


def test_a_job_that_is_left_disabled_is_noticed():
    assert "job 100-0 is left disabled" in faults([], lambda lab: events.job_is_disabled(lab, "all"))


def test_a_replica_that_goes_before_its_successor_works_is_noticed():
    assert faults([], add_job, remove) == ["a working replica has gone before its successor had its data"]
    assert faults([], add_job, events.run_jobs, remove) == []


def test_a_night_that_costs_a_replica_is_noticed():
    both = ("pve2", "pve3")
    assert faults([], remove, replicas=both, wanted=both, is_nightly=True) == ["an unchanged wish has cost a replica"]


def test_messages_that_differ_in_names_and_numbers_are_of_one_kind():
    one = kind_of("100 vm100 cannot move scsi0 and efidisk0 to tank on pve1, pve2:\n 1.5 GiB free")
    assert (
        one
        == kind_of("101 ct101 cannot move rootfs to fast on pve3: 20 MiB free")
        == "_ cannot move _ to _ on _: _ free"
    )
