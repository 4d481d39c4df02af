#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""How fresh the copies are."""

from __future__ import annotations

DOCUMENTATION = r"""
module: replication_info
short_description: Show how old the replicas of guests are, and whether guests could start from them
version_added: 1.0.0
description:
  - Shows for each replication job how old its copy is, whether it is behind schedule, how long runs take, and how much
    work would be lost now and in the worst case.
  - A copy is V(ok) only if it has every replicated disk and nothing else is known to prevent the guest from starting on
    the target. After M(pve.mobility.move_disk) a copy lacks the moved disk until the next run of its job.
  - The worst-case age of a copy is the sum of the longest interval of its schedule, the other jobs of the node (they
    run one after the other), the run itself, and the delay after a failed run.
notes:
  - "Privileges: those of M(pve.mobility.cluster_info). Missing privileges are listed in RV(unread), and what depends on
    them is V(unknown)."
  - This costs six requests for each node, one to three for each job, and about twenty more.
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes.info
  - pve.mobility.attributes
  - pve.mobility.options.guests
  - pve.mobility.options.report
options:
  warn_after:
    description:
      - Age in seconds from which a copy is V(warn). Defaults to the age that schedule, queue and run can explain.
    type: str
  crit_after:
    description:
      - Age in seconds from which a copy is V(crit). By default, two more runs may be missed.
    type: str
  previous:
    description:
      - Earlier result of this module. It provides the durations of earlier runs for the trend, because Proxmox VE only
        knows the last one. It can also be the path of a JSON file on the controller.
    type: dict
  bytes:
    description: Whether to estimate how many bytes would be lost, based on the last run.
    type: bool
    default: false
  zfs_nodes:
    description:
      - The nodes that may be asked for their datasets, over SSH as root. Defaults to all that the inventory has. With
        an empty list, copies are judged by the API alone.
    type: list
    elements: str
    version_added: 1.3.0
  offsite:
    description:
      - Results of M(pve.mobility.zfs_info) with all snapshots, by host, for hosts outside the cluster that have copies
        made by C(pve-zsync). They are returned in RV(offsite).
      - Their schedules are unknown. Without O(warn_after) and O(crit_after), they are too old after 26 and 50 hours.
    type: dict
seealso:
  - module: pve.mobility.replication_job
  - module: pve.mobility.failover_info
"""

EXAMPLES = r"""
- name: Check the age of the copies of the databases
  pve.mobility.replication_info:
    guests:
      tags: [db]
    crit_after: 1h
  register: copies

- name: Fail if one is too old
  ansible.builtin.assert:
    that: copies.worst in ['ok', 'warn']
    fail_msg: "{{ copies.jobs | rejectattr('state', 'in', ['ok', 'warn']) | map(attribute='label') | join(', ') }}"
"""

RETURN = r"""
collected_at:
  description: Unix time in the cluster.
  returned: success
  type: int
  sample: 1795402232
worst:
  description: The worst state of all jobs; V(ok) if there are none.
  returned: success
  type: str
  sample: ok
summary:
  description: Number of jobs in each state.
  returned: success
  type: dict
  sample: {"ok": 41, "pending": 0, "warn": 1, "unknown": 0, "never": 0, "failing": 1, "crit": 0}
jobs:
  description:
    - The jobs, except those being removed. Each also has C(id), C(guest) (an ID), C(name), C(label) (both), C(source),
      C(schedule), C(enabled) and C(running).
  returned: success
  type: list
  elements: dict
  contains:
    target: {description: The node that has the copy., type: str, sample: pve2}
    rate: {description: Limit in MB/s; null means no limit., type: float, sample: 80.0}
    state:
      description:
        - V(ok), V(warn) (the copy is older than its schedule explains, or the guest cannot start on the target),
          V(pending) (the job is new and has not finished its first run), V(unknown) (something could not be read),
          V(never) (there is no copy, or it lacks a disk), V(failing) (the last run failed, or the next one will) or
          V(crit) (the copy is too old).
      type: str
      sample: ok
    complete:
      description: Whether the copy has the boot disk and all disks that its job copies; null if that is unknown.
      type: bool
      sample: true
    skipped:
      description:
        - Local disks that the job does not copy, each with its C(key), the C(cause), and C(boot) if the guest boots
          from it. Without the boot disk, the state is V(never). A skipped data disk does not change the state.
      type: list
      elements: dict
      sample: [{key: scsi1, cause: replicate=0, boot: false}]
    evidence:
      description:
        - What the verdict rests on, best first. V(datasets) of the target, read over SSH; its V(volumes) in the API;
          the V(log) of the last run, which does not show what the target has lost since; or only the V(job).
      type: str
      sample: datasets
    missing:
      description: Disks missing from the copy, by their keys in the configuration.
      type: list
      elements: str
      sample: []
    problems:
      description: Why the guest could not start from the copy, or what is unknown.
      type: list
      elements: str
      sample: []
    last_sync: {description: Unix time of the last good run; 0 means never., type: int, sample: 1795402020}
    age_s: {description: Age of the copy in seconds., type: int, sample: 212}
    interval_s: {description: Longest interval of the schedule in seconds., type: int, sample: 900}
    lag_s: {description: Seconds by which the copy exceeds that interval., type: int, sample: 0}
    duration_s: {description: Duration of the last run in seconds., type: float, sample: 4.2}
    trend:
      description:
        - Whether runs take longer over time. V(growing), V(steady) or V(shrinking), with O(previous) after six runs.
      type: str
      sample: steady
    queue_s: {description: Seconds that it may have to wait for other jobs of its node., type: float, sample: 31.5}
    backoff_s: {description: Seconds until a failed run is retried., type: int, sample: 0}
    at_risk_s:
      description: Seconds of work that would be lost now; null if the copy is missing or lacks a disk.
      type: int
      sample: 212
    at_risk_worst_s:
      description:
        - Seconds of work that could be lost in the worst case; null if there is no limit, because the job is disabled
          or its target is offline.
      type: float
      sample: 935.7
    delta_bytes: {description: Bytes sent by the last run., returned: with O(bytes), type: int, sample: 31457280}
    at_risk_bytes:
      description: Estimated bytes that would be lost now.
      returned: with O(bytes)
      type: int
      sample: 7409937
    at_risk_worst_bytes:
      description: Estimated bytes that could be lost in the worst case.
      returned: with O(bytes)
      type: int
      sample: 32705326
    fail_count: {description: Number of failures in a row., type: int, sample: 0}
    error:
      description: The last error of the job.
      type: str
      sample: "command 'set -o pipefail && pvesm export' failed: exit code 255"
    cause:
      description: Why the job fails, or will fail at its next run; null if it works.
      type: str
      sample: "cannot receive incremental stream: out of space"
    cure:
      description: What to do about that.
      type: str
      sample: "free space in the pool on pve2, then run: ansible-playbook pve.mobility.replicate -e guest=104 …"
    next_sync: {description: Unix time of the next run; 0 if there will be none., type: int, sample: 1795402800}
    runs:
      description: The last known runs, twenty at most.
      type: list
      elements: dict
      sample: [{"at": 1795402020, "duration_s": 4.2}]
offsite:
  description:
    - Copies of guests on the hosts of O(offsite). Only copies with all disks count. C(problems) lists missing disks,
      and a foreign snapshot that would make the next copy fail.
    - C(uncopied) lists disks that no copy has, such as new ones. The copies without them count, but C(state) is
      V(failing).
  returned: success
  type: list
  elements: dict
  sample:
    [{guest: 104, label: 104 billing-db, host: backup1, dataset: tank/offsite, name: offsite, state: ok, copies: 14,
    last_sync: 1795370400, age_s: 31832, uncopied: [], problems: []}]
orphans:
  description:
    - IDs of jobs whose guest no longer exists. To remove them, use M(pve.mobility.replication_job) with the ID of the
      guest and C(state=absent).
  returned: success
  type: list
  elements: str
  sample: []
removing:
  description: IDs of jobs that are being removed. One whose removal is stuck is also in RV(jobs).
  returned: success
  type: list
  elements: str
  sample: []
nodes:
  description: Replication load of the nodes.
  returned: success
  type: list
  elements: dict
  contains:
    node: {description: The node., type: str, sample: pve1}
    jobs: {description: Number of its jobs., type: int, sample: 12}
    busy_s: {description: Duration of all its jobs together in seconds., type: float, sample: 50.4}
    worst: {description: The worst state of its jobs., type: str, sample: ok}
offsite_unread:
  description: Hosts of O(offsite) that did not answer or have no ZFS pool, so that their copies are unknown.
  returned: success
  type: list
  elements: str
  sample: []
unread:
  description: Nodes and guests that may be missing from the result, with the reason.
  returned: success
  type: list
  elements: str
  sample: []
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: no_quorum}
"""

from typing import Any

from ..module_utils.argument_spec import GUESTS, spec
from ..module_utils.execution.replication import info
from ..module_utils.surface import Call, main, read_only_module

SPEC = spec(
    guests=GUESTS,
    warn_after={"type": "str"},
    crit_after={"type": "str"},
    previous={"type": "dict"},
    bytes={"type": "bool", "default": False},
    report={"type": "path"},
    offsite={"type": "dict"},
    zfs_nodes={"type": "list", "elements": "str"},
)


@read_only_module
def work(call: Call) -> dict[str, Any]:
    return info.run(call.session, info.from_options(call.params))


if __name__ == "__main__":
    main(SPEC, work)
