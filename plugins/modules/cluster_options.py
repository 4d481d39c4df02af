#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Options of the datacenter."""

from __future__ import annotations

DOCUMENTATION = r"""
module: cluster_options
short_description: Manage options in datacenter.cfg
version_added: 1.0.0
description:
  - Sets single sub-keys of C(datacenter.cfg) and keeps all others. Proxmox VE itself replaces the whole property with
    each write.
  - Before it sets a network, it checks that migrations can use it, which Proxmox VE does not. Each node must have
    exactly one active address in it, and it must not be the corosync link.
  - Changes go through the newest of the API hosts, which must run Proxmox VE 9.0 or newer. The module refuses to write
    if the cluster has a newer node, because an older node would erase options that it does not know.
  - While a recovery keeps the old disks of an HA-managed guest, it does not turn HA's balancer on, and warns instead.
notes:
  - The finding C(release-unproven) means that an offline node may run a newer release than every API host, so that
    the change might remove options that only that node knows.
  - "Privileges: C(Sys.Audit) and C(Sys.Modify) on C(/), and C(SDN.Audit) on C(/sdn/zones/localnetwork) to see the
    bridges of nodes when a network is set."
  - The file has no digest, so the module reads it again after the write and fails if the result is wrong.
  - Before a network is set, the addresses of each node are read from its kernel, by SSH if the inventory has the node,
    and otherwise from its system report, which takes several seconds.
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes
  - pve.mobility.options.findings
  - pve.mobility.options.limits
options:
  migration:
    description:
      - Settings for migrations.
      - If the property is not set yet and O(migration.type) is not given, the current type is written, because Proxmox
        VE requires one.
    type: dict
    suboptions:
      type:
        description:
          - V(secure) uses SSH. V(insecure) sends memory and disks unencrypted.
        type: str
        choices: [secure, insecure]
      network:
        description: Network in which every node has one address, without host bits, such as V(10.10.0.0/24).
        type: str
  replication:
    description:
      - Settings for replication. By default, replication uses the settings for migrations.
    type: dict
    suboptions:
      type:
        description: As for migrations. Defaults to their type if the property is not set yet.
        type: str
        choices: [secure, insecure]
      network:
        description: As for migrations. It must not overlap with the migration network, unless they are the same.
        type: str
  max_workers:
    description: How many guests a node starts, stops or migrates at the same time in bulk actions. The HA manager uses
      it too.
    type: int
  ha:
    description: The HA manager.
    type: dict
    suboptions:
      shutdown_policy:
        description: What happens to HA services when their node is shut down.
        type: str
        choices: [freeze, failover, conditional, migrate]
  crs:
    description: Scheduling of HA services. V(dynamic) and automatic rebalancing require Proxmox VE 9.2.
    type: dict
    suboptions:
      ha:
        description: How the load of nodes is compared.
        type: str
        choices: [basic, static, dynamic]
      ha_rebalance_on_start:
        description: Whether a service may start on a different node than before.
        type: bool
      ha_auto_rebalance:
        description: Whether running services are migrated to balance the load.
        type: bool
      ha_auto_rebalance_threshold:
        description: Imbalance in per cent from which services are migrated.
        type: float
      ha_auto_rebalance_method:
        description: How to choose the service to migrate.
        type: str
        choices: [bruteforce, topsis]
      ha_auto_rebalance_hold_duration:
        description: Number of rounds that the imbalance must last.
        type: int
      ha_auto_rebalance_margin:
        description: Minimum improvement by a migration, in per cent.
        type: float
  next_id:
    description: Numbers that Proxmox VE proposes for new guests.
    type: dict
    suboptions:
      lower:
        description: Lowest number.
        type: int
      upper:
        description: First number above the range.
        type: int
      enforce:
        description: Whether to refuse other numbers for new guests. Requires Proxmox VE 9.3.
        type: bool
      unique:
        description: Whether to never propose a number again that a removed guest had. Requires Proxmox VE 9.3.
        type: bool
  token_policy:
    description: Rules for new and changed API tokens, from Proxmox VE 9.3 on.
    type: dict
    suboptions:
      max_lifetime:
        description: Longest lifetime, in seconds or as V(90d). Tokens must then have an expiration date.
        type: str
      require_expiry:
        description: Whether tokens must have an expiration date.
        type: bool
      default_to_max_lifetime:
        description: Whether a new token without an expiration date gets the longest lifetime. Otherwise it is refused.
        type: bool
      require_privilege_separation:
        description: Whether tokens must have their own rights.
        type: bool
      disallow_expiry_extension:
        description: Whether the expiration date of a token can no longer be removed or set to a later date.
        type: bool
      allow_extension_on_regenerate:
        description: Whether a token can still get a later date together with a new secret.
        type: bool
  absent:
    description:
      - Keys to remove, such as V(replication), or single sub-keys, such as V(migration.network) and V(bwlimit.move). A
        key whose last sub-key is removed is removed too.
    type: list
    elements: str
    default: []
attributes:
  diff_mode:
    details:
      - Shows the lines of C(datacenter.cfg) for the keys that this module manages.
seealso:
  - module: pve.mobility.migration_network_info
  - module: pve.mobility.zfs_storage
"""

EXAMPLES = r"""
- name: Use a dedicated network for migrations
  pve.mobility.cluster_options:
    migration:
      type: secure
      network: 10.10.0.0/24

- name: Limit the rate of disk moves, and keep other limits
  pve.mobility.cluster_options:
    bwlimit:
      move: 200000

- name: Use the migration settings for replication again
  pve.mobility.cluster_options:
    absent: [replication]

- name: Preview migrating HA services away when a node is shut down
  pve.mobility.cluster_options:
    ha:
      shutdown_policy: migrate
  check_mode: true
  diff: true
"""

RETURN = r"""
options:
  description: The keys as they are now, or would be in check mode. Sub-keys are text, as Proxmox VE writes them.
  returned: success
  type: dict
  sample: {"bwlimit": {"move": "200000"}, "migration": {"type": "secure", "network": "10.10.0.0/24"}}
updated:
  description: Keys that were written.
  returned: success
  type: list
  elements: str
  sample: [migration]
removed:
  description: Keys that were removed.
  returned: success
  type: list
  elements: str
  sample: []
findings:
  description:
    - Findings about the change, in the same form as those of M(pve.mobility.preflight).
    - The IDs are V(network-no-address), V(network-many-addresses), V(network-unproven), V(network-corosync),
      V(network-mtu), V(network-prefix), V(network-overlap), V(network-insecure) and V(options-forgotten).
  returned: always
  type: list
  elements: dict
  sample: [{"id": "network-no-address", "severity": "block", "node": "pve3"}]
through:
  description: The API host that was used, and its release.
  returned: success
  type: dict
  sample: {"host": "pve1.example.org:8006", "release": "9.2"}
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: blocked}
"""

from typing import Any

from ..module_utils.argument_spec import FINDINGS, property_option, spec
from ..module_utils.execution.datacenter.cluster_options import from_options
from ..module_utils.execution.datacenter.cluster_options import run as keep
from ..module_utils.surface import Call, main

SPEC = spec(
    migration=property_option("migration"),
    replication=property_option("replication"),
    bwlimit=property_option("bwlimit"),
    max_workers={"type": "int"},
    ha=property_option("ha"),
    crs=property_option("crs"),
    next_id=property_option("next-id"),
    token_policy=property_option("token-policy") | {"no_log": False},
    absent={"type": "list", "elements": "str", "default": []},
    **FINDINGS,
)


def work(call: Call) -> dict[str, Any]:
    return keep(call.session, from_options(call.params), check=call.check)


if __name__ == "__main__":
    main(SPEC, work)
