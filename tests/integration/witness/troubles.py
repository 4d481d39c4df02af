# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What happens to a replication job while a task waits for it. The name of a trouble is ``MOMENT+DEED``."""

from pve_lab.guests.replication.jobs import jobs
from pve_lab.pve import parts

CALM = "calm"


def _source_of(lab, job):
    return lab.cluster.nodes[lab.cluster.guest(job.guest).node]


def _is_due(lab, job):
    """Return whether a job is new, asked to run, or marked for removal."""
    state = _source_of(lab, job).replication_state.get(job.id, {})
    return bool(job.removal) or not state.get("last_try")


def _is_running(lab, job):
    return "pid" in _source_of(lab, job).replication_state.get(job.id, {})


def _is_removed(_lab, job):
    return bool(job.removal)


def _fail(lab, job):
    lab.cluster.faults.add({"task": "replicate", "vmid": job.guest, "effect": {"fail": "Broken pipe"}})


def _disable(lab, job):
    lab.put(f"/cluster/replication/{job.id}", {"disable": 1})


def _delete(lab, job):
    lab.delete(f"/cluster/replication/{job.id}", {"force": 1})


def _slow_down(lab, job):
    """A copy of 4 GiB then takes more than an hour."""
    lab.put(f"/cluster/replication/{job.id}", {"rate": 1})


def _cut_power_of_target(lab, job):
    lab.cluster.power_off(lab.cluster.nodes[job.target])


def _cut_power_of_source(lab, job):
    lab.cluster.power_off(_source_of(lab, job))


def _silence_target(lab, job):
    """The copy has to last until the node counts as unknown."""
    lab.put(f"/cluster/replication/{job.id}", {"rate": 10})
    parts.set_state(lab.cluster, lab.cluster.nodes[job.target], "pvestatd", "down")


TROUBLES = {
    CALM: (lambda _lab, _job: False, None),
    "due+fails": (_is_due, _fail),
    "due+disabled": (_is_due, _disable),
    "due+slow": (_is_due, _slow_down),
    "due+target-off": (_is_due, _cut_power_of_target),
    "due+target-silent": (_is_due, _silence_target),
    "running+disabled": (_is_running, _disable),
    "running+deleted": (_is_running, _delete),
    "running+target-off": (_is_running, _cut_power_of_target),
    "running+source-off": (_is_running, _cut_power_of_source),
    "removal+fails": (_is_removed, _fail),
    "removal+target-off": (_is_removed, _cut_power_of_target),
}


class Trouble:
    """It strikes the first job that reaches its moment, so that it does not depend on the number of requests."""

    def __init__(self, name, lab):
        self._name, self._lab = name, lab
        self._has_struck = False

    def strike_if_due(self):
        is_moment, deed = TROUBLES[self._name]
        for job in jobs(self._lab.cluster).values():
            if not self._has_struck and is_moment(self._lab, job):
                self._has_struck = True
                deed(self._lab, job)
