#!/usr/bin/python
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The networks of migrations and replication."""

from __future__ import annotations

DOCUMENTATION = r"""
module: migration_network_info
short_description: Check that migrations can use a network, and show their real rates
version_added: 1.0.0
author: pve.mobility contributors (@pve-mobility)
description:
  - Shows the settings for migrations and replication. Checks that every node has exactly one active address in the
    network, that it is not the corosync link, and that all nodes use the same MTU.
  - Real rates come from the logs of recent migrations.
  - The role C(pve.mobility.migration_network) also checks the speed of links and of SSH, which the API does not know.
notes:
  - "Privileges: C(Sys.Audit) on C(/), C(SDN.Audit) on C(/sdn/zones/localnetwork) to see the bridges of nodes, and with
    O(recent) C(Sys.Audit) on C(/nodes) to see other users' migrations."
extends_documentation_fragment:
  - pve.mobility.api
  - pve.mobility.attributes.info
  - pve.mobility.attributes
options:
  networks:
    description: Networks to check, without host bits, such as V(10.10.0.0/24). Defaults to the configured ones.
    type: list
    elements: str
    default: []
  recent:
    description: Number of recent migrations per node to take rates from. V(0) means none.
    type: int
    default: 10
seealso:
  - module: pve.mobility.cluster_options
"""

EXAMPLES = r"""
- name: Check whether migrations can use this network
  pve.mobility.migration_network_info:
    networks: [10.10.0.0/24]
  register: network

- name: Show why not
  ansible.builtin.debug:
    msg: "{{ network.findings | map(attribute='message') | list }}"
  when: not network.ok
"""

RETURN = r"""
ok:
  description: Whether migrations can use the networks.
  returned: success
  type: bool
  sample: true
migration:
  description: Settings for migrations. Without a network, they use the address that the cluster has for each node.
  returned: success
  type: dict
  sample: {"type": "secure", "network": "10.10.0.0/24"}
replication:
  description: Settings for replication, and whether they are taken from migrations.
  returned: success
  type: dict
  sample: {"type": "secure", "network": "10.10.0.0/24", "follows_migration": true}
bwlimit:
  description: Limits in KiB/s.
  returned: success
  type: dict
  sample: {"migration": 512000}
networks:
  description: The networks, whether migrations can use them, and the nodes that have exactly one address there.
  returned: success
  type: list
  elements: dict
  sample:
    - network: 10.10.0.0/24
      ok: true
      nodes: [{node: pve1, interface: bond1, address: 10.10.0.1, mtu: 9000, ports: [eno2, eno3]}]
findings:
  description:
    - Problems with the networks, the worst first, in the same form as those of M(pve.mobility.preflight).
    - The IDs are V(network-no-address), V(network-many-addresses), V(network-unproven), V(network-corosync),
      V(network-mtu), V(network-prefix) and V(network-overlap).
  returned: success
  type: list
  elements: dict
  sample: [{"id": "network-no-address", "severity": "block", "node": "pve3"}]
unread:
  description: Parts that may be incomplete, with the missing privilege.
  returned: success
  type: list
  elements: str
  sample: []
observed:
  description: Median values of recent migrations, with rates in bytes per second; null if no log has them.
  returned: success
  type: dict
  sample: {"moves": 12, "rate_bytes_s": 229531766.0, "downtime_ms": 61.0, "pairs": []}
failure:
  description: Details. C(kind) is one of R(these errors, ansible_collections.pve.mobility.docsite.errors).
  returned: failure
  type: dict
  sample: {kind: permission}
"""

from typing import Any

from ..module_utils.execution.datacenter.network_info import run as look
from ..module_utils.surface import Call, main, observes, spec

SPEC = spec(
    networks={"type": "list", "elements": "str", "default": []},
    recent={"type": "int", "default": 10},
)


@observes
def work(call: Call) -> dict[str, Any]:
    return look(call.session, call.params["networks"], call.params["recent"])


if __name__ == "__main__":
    main(SPEC, work)
