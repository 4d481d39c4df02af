#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Recovery of the guests of a dead node."""

from __future__ import annotations

DOCUMENTATION = r"""
module: recover_node
short_description: Start the guests of a dead node on the others, and bring them back later
version_added: 1.0.0
description:
  - Starts the VMs and containers that HA does not recover, from their replicas or from shared storage. Each goes to the
    node with the newest complete copy that it can start from. Check mode shows what each would lose.
  - It then waits for the guests that HA recovers, and holds their replication to the dead node too.
  - A guest that HA has put on a node without its disks is brought to a node that has them, also when the node is back.
  - Nothing else is recovered without O(powered_off), or while the node shows a sign of life. Never run it
    automatically; for that, use HA, with a QDevice if there are two nodes.
  - Replication to the dead node is held, because it would overwrite what the node wrote last as soon as it returns.
  - The guide R(Recover a dead node, ansible_collections.pve.mobility.docsite.recovery) describes all steps.
notes:
  - It needs a root shell on a surviving node, so use C(delegate_to). That node reaches the others by SSH.
  - "Privileges: C(Sys.Audit), C(VM.Audit), C(Datastore.Audit), C(SDN.Audit), C(Mapping.Audit), C(VM.PowerMgmt) and
    C(VM.Replicate). C(VM.Migrate) to migrate guests home. C(VM.GuestAgent.Audit) to prove the boot of VMs, and
    C(VM.GuestAgent.Unrestricted) with O(proof)."
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes
  - pve.mobility.policy
  - pve.mobility.policy.placement
  - pve.mobility.record
options:
  node:
    description: The node that has died.
    type: str
    required: true
  state:
    description: What to do.
    type: str
    choices:
      recovered: Take the guests from the node, and start them.
      returned: The node is back. Keep what it wrote last, resume replication, and migrate the guests home.
      retired: The node is lost. Move its replicas to other nodes, and list what still names it.
      abandoned: Remove the record. Guests stay where they are, and held jobs stay disabled.
    default: recovered
  powered_off:
    description: Your statement that these nodes have no power. It must include O(node). If it is wrong, guests run
      twice, and destroy their disks on shared storage.
    type: list
    elements: str
    default: []
  fencing:
    description: For playbooks that cut the power of O(node) themselves, instead of naming it in O(powered_off).
    type: str
    choices:
      planned: Only in check mode, just before the power is cut. Fails if the recovery could not follow.
      done: The power was cut. The result says so, also if it is a failure.
  lower_expected_votes:
    description: Run C(pvecm expected) if the remaining nodes have no quorum. All missing nodes must be in
      O(powered_off).
    type: bool
    default: false
  guests:
    description: Only recover these guests, or only migrate these home. IDs, ranges, names, or for example V(tags=db).
    type: raw
  exclude:
    description: Guests to leave alone, written like O(guests).
    type: raw
  to:
    description: The only nodes that get guests and new replicas.
    type: list
    aliases: [target, targets]
    elements: str
    default: []
  accept:
    description: Risks that do not keep a guest from being recovered.
    type: list
    elements: str
    choices:
      missing-disk: Remove disks without a copy from the configuration. Their lines stay in the notes of the guest.
      missing-device: The same for devices that the target does not have.
      mixed-times: Start a guest whose replica is older than its disks on shared storage.
      no-room: Start a guest although the memory, or a mapped device, of the target is assigned to others.
      may-not-start: Take a guest although the target lacks something else, such as a bridge.
      moved-away: Take a guest that may have migrated to another cluster. If it was off, it stays off and locked.
      placement: Take a guest to a node that a strict placement rule does not allow.
    default: []
  accept_old_copy:
    description:
      - Guests, written like O(guests), that may start from a copy that is too old.
      - A copy is too old if it is more than 30 minutes behind another one, or if it was older than three intervals of
        its schedule plus 30 minutes when the node died. If a guest's node lacks its disks and no node is offline, every
        replica counts as too old.
    type: raw
  discard:
    description:
      - Guests, written like O(guests), or V(all), whose data beyond the recovered copy is not kept.
      - That is what the node wrote last, and what an interrupted replication has left on the others.
      - An old disk is always kept if it has no snapshot in common with the guest's disk, or if a hold or a clone keeps
        replication from overwriting it.
    type: raw
  start:
    description: Which guests to start. V(auto) means those that ran until the node died or was shut down, or if that is
      unknown, those with C(onboot). V(all) also starts those that an earlier run has left off.
    type: str
    choices: [auto, all, none]
    default: auto
  boot_order:
    description: Tags. Guests with the first one boot first. Within that, their option C(startup) decides.
    type: list
    elements: str
    default: []
  restore_redundancy:
    description: Replace each replica on the dead node by a new one on a remaining node, and wait for it.
    type: bool
    default: false
  move_home:
    description: With O(state=returned), whether the guests migrate back. Containers restart for that. Guests that
      O(placement) keeps at home always do.
    type: bool
    default: true
  timeout:
    description: Seconds to wait for replication, and for the migrations home. V(0) means no limit.
    type: str
    default: "0"
  offsite:
    description: Results of M(pve.mobility.zfs_info) with all snapshots, by inventory host, to find offsite copies.
    type: dict
seealso:
  - module: pve.mobility.failover_info
  - module: pve.mobility.failover_drill
  - module: pve.mobility.offsite_restore
"""

EXAMPLES = r"""
- name: Start the guests of pve4, whose power you have cut
  pve.mobility.recover_node:
    node: pve4
    powered_off: pve4
  delegate_to: pve2

- name: Move its replicas to other nodes, because it is lost for good
  pve.mobility.recover_node:
    node: pve4
    state: retired
  delegate_to: pve2
"""

RETURN = r"""
node:
  description: The node.
  returned: success
  type: str
  sample: pve1
summary:
  description: The result in one line.
  returned: success
  type: str
  sample: "pve1 has been offline since 2026-11-23 03:02 UTC. 3 guests: 2 booted, 1 left to HA."
lines:
  description: The whole result for people, with the next steps.
  returned: success, and if only some guests have failed
  type: list
  elements: str
  sample: [pve1 is back.]
died_at:
  description: Unix time at which the cluster last heard of the node; V(null) if unknown.
  returned: success
  type: int
  sample: 1795402920
needs_proof:
  description: Whether there is work for which the node has to be off. Only fence it if check mode with
    O(fencing=planned) returns V(true).
  returned: success
  type: bool
  sample: true
guests:
  description:
    - C(state) is V(planned), V(booted) (with a health check), V(started) (without), V(stopped), V(ha), V(blocked),
      V(no_copy) or V(failed); with O(state=returned) also V(returning), V(home) or V(away).
    - C(data) is V(replica) or V(shared). C(missing) are the disks, devices and media that it has to do without.
      C(restore) is the command for its newest backup or offsite copy.
  returned: success, and if only some guests have failed
  type: list
  elements: dict
  sample:
    [{vmid: 104, name: billing-db, source: pve1, state: booted, target: pve2, data: replica, data_time: 1795402800,
    loss_s: 120, start: true, start_order: 1, missing: [], proof: the guest agent answers, boot_s: 21, problem: null,
    restore: null, notes: []}]
held:
  description: Replication jobs that the recovery keeps disabled.
  returned: success
  type: list
  elements: str
  sample: [104-0]
old_disks:
  description: How much datasets hold beyond the copy of the time C(since), and where that is kept.
  returned: success
  type: list
  elements: dict
  sample:
    [{vmid: 104, node: pve1, dataset: tank/vm-104-disk-0, beyond_bytes: 24576000, since: 1795402800, kept_as:
    tank/kept-20261123-091500-vm-104-disk-0}]
leftovers:
  description: With O(state=retired), what still names the node.
  returned: success
  type: list
  elements: dict
  sample: [{what: storage tank, command: "pvesh set /storage/tank --nodes pve2,pve3"}]
problems:
  description: Guests that should run and do not, and other unfinished work. They fail the task, except in check mode.
  returned: success, and if only some guests have failed
  type: list
  elements: str
  sample: ["120 build cannot be recovered: it has no replica."]
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: blocked}
"""

from typing import Any

from ..module_utils.argument_spec import spec
from ..module_utils.execution.move.policy import WHOLE
from ..module_utils.execution.node.host import Host
from ..module_utils.execution.recovery.request import from_options
from ..module_utils.execution.recovery.run import run
from ..module_utils.planning.recovery.plan import RISKS
from ..module_utils.surface import Call, main
from ..module_utils.work.record import RECORD_OPTIONS

SPEC = spec(
    node={"type": "str", "required": True},
    state={"type": "str", "choices": ["recovered", "returned", "retired", "abandoned"], "default": "recovered"},
    powered_off={"type": "list", "elements": "str", "default": []},
    fencing={"type": "str", "choices": ["planned", "done"]},
    lower_expected_votes={"type": "bool", "default": False},
    guests={"type": "raw"},
    exclude={"type": "raw"},
    to={"type": "list", "elements": "str", "aliases": ["target", "targets"], "default": []},
    accept={"type": "list", "elements": "str", "choices": list(RISKS), "default": []},
    accept_old_copy={"type": "raw"},
    discard={"type": "raw"},
    start={"type": "str", "choices": ["auto", "all", "none"], "default": "auto"},
    boot_order={"type": "list", "elements": "str", "default": []},
    **WHOLE,
    restore_redundancy={"type": "bool", "default": False},
    move_home={"type": "bool", "default": True},
    timeout={"type": "str", "default": "0"},
    offsite={"type": "dict"},
    **RECORD_OPTIONS,
)


def work(call: Call, host: Host | None = None) -> dict[str, Any]:
    return run(call.session, from_options(call.params), host, call.report, call.check)


if __name__ == "__main__":
    main(SPEC, work)
