#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""A cluster against its variables."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drift_info
short_description: Compare a cluster with the variables that say how it should be
version_added: 1.0.0
description:
  - Lists each ZFS storage, option of migrations, replicated guest and placement rule with what is wanted and what was
    found. Each is V(ok), V(drifted), or V(unknown) if it could not be read.
  - A migration to a replica, a reversed job, and what a recorded drain, upgrade or recovery has changed do not count as
    drift.
  - Drift does not fail the task; see RV(state). The playbook C(pve.mobility.drift) fails on it.
  - A guest that a rule names and that is gone is one drifted item, and so is a rule that selects no guest.
  - The task fails for the variables of another cluster, and for a rule that names a node that is gone or contradicts
    another one.
notes:
  - "Privileges: C(VM.Audit) on C(/vms), C(Sys.Audit) on C(/), C(Datastore.Audit) on C(/storage). If the account may not
    read the records of work, maintenance by other controllers looks like drift."
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes.info
  - pve.mobility.attributes
  - pve.mobility.wanted
options:
  report:
    description:
      - Files on the controller to write, also if the task fails. The type is C(.html), C(.md), C(.json), C(.xml) for
        JUnit, or C(.prom) for the textfile collector of Prometheus.
      - In a play with several hosts, the name of the host is added to each name that does not have it.
    type: list
    elements: path
    default: []
seealso:
  - module: pve.mobility.export_info
  - module: pve.mobility.apply
"""

EXAMPLES = r"""
- name: Compare the ZFS storages with their standard
  pve.mobility.drift_info:
    wanted:
      zfs_storage_standard:
        tank: {pool: tank/vm, sparse: true}
  register: drift
"""

RETURN = r"""
state:
  description: V(drifted) if any item is, otherwise V(unknown) if any item is or the task has failed, otherwise V(ok).
  returned: always
  type: str
  sample: drifted
summary: {description: The result in one line., returned: always, type: str, sample: "Of 9 items: 1 drifted (tank)."}
counts: {description: Items by state., returned: always, type: dict, sample: {drifted: 1, unknown: 0, ok: 8}}
compared:
  description: The items, the worst first. C(area) is V(storages), V(network), V(replicas) or V(placement).
  returned: always
  type: list
  elements: dict
  sample: [{area: storages, subject: tank, state: drifted, wanted: sparse 1, found: sparse 0}]
uncovered:
  description: Guests that no replication rule covers, each with the nodes that have a replica of it. Empty without ZFS.
  returned: success
  type: list
  elements: dict
  sample: [{vmid: 102, name: mail, node: pve1, replicas: []}]
not_compared:
  description: Areas about which the variables say nothing.
  returned: success
  type: list
  elements: str
  sample: [placement]
cluster:
  description: The name and version of the cluster, and its Unix time when it was read.
  returned: success
  type: dict
  sample: {name: demo, version: 9.2.11, collected_at: 1795402691}
report: {description: The reports that were written., returned: always, type: list, elements: str, sample: []}
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: invalid}
"""

from typing import Any

from ..module_utils.argument_spec import spec
from ..module_utils.execution.drift.compare import run as compare
from ..module_utils.execution.drift.wanted import WANTED_OPTIONS, read_wanted
from ..module_utils.inputs.host_facts import port_speeds
from ..module_utils.surface import Call, main, read_only_module

SPEC = spec(**WANTED_OPTIONS, report={"type": "list", "elements": "path", "default": []})


@read_only_module
def work(call: Call) -> dict[str, Any]:
    return compare(call.session, read_wanted(call.params["wanted"]), port_speeds(call.params["host_facts"]))


if __name__ == "__main__":
    main(SPEC, work)
