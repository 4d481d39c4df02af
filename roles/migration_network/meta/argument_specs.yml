---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Set a dedicated network for migrations and replication
    version_added: 1.0.0
    author: pve.mobility contributors (@pve-mobility)
    description:
      - Checks that every node has exactly one address in the network, that it is not corosync's link 0, and that links are
        fast enough. Unequal MTUs cause a warning. Then sets the type, network and bandwidth limits.
      - V(insecure) requires O(migration_network_isolated). The role shows the measured rates with it.
      - Changes to datacenter.cfg are always shown, even without C(--diff).
      - The role logs in through the inventory. It needs no credentials if Ansible is root on the nodes, directly or with
        C(become). Run the play on the nodes, list them in the group C(pve_nodes), or name one in C(pve_api_host).
      - To use an API token instead, set it in the environment, in variables such as C(pve_api_token_id), or in C(module_defaults)
        for the group C(pve.mobility.api). See R(Privileges, ansible_collections.pve.mobility.docsite.privileges).
      - For short output without the skipped tasks, use the callback P(pve.mobility.changes#callback).
    examples: |
      - name: Use a dedicated network for migrations
        hosts: localhost
        gather_facts: false
        roles:
          - role: pve.mobility.migration_network
            migration_network_network: 10.10.0.0/24
            migration_network_bwlimit: {migration: 800000}
            migration_network_nodes: [pve1, pve2, pve3, pve4]
            migration_network_min_speed: 10000
            migration_network_measure: true
    options:
      migration_network_network:
        description: The network that migrations use, without host bits, such as V(10.10.0.0/24).
        type: str
        required: true
      migration_network_type:
        description:
          - Whether migrations are encrypted. V(secure) uses SSH. V(insecure) sends memory and disks unencrypted.
        type: str
        choices: [secure, insecure]
        default: secure
      migration_network_isolated:
        description: Whether the network is isolated, so that nobody else can listen to it. Required for V(insecure).
        type: bool
        default: false
      migration_network_replication:
        description:
          - C(type) and C(network) for replication, from Proxmox VE 9.0 on. Values that you do not give stay as they
            are. By default, replication uses the settings for migrations.
        type: dict
        default: {}
        options:
          type:
            description: Whether replication is encrypted. V(secure) uses SSH.
            type: str
            choices: [secure, insecure]
          network:
            description: The network that replication uses, such as V(10.20.0.0/24).
            type: str
      migration_network_bwlimit:
        description: "Bandwidth limits in KiB/s by type of traffic, such as V({migration: 800000}). Others are not changed."
        type: dict
        default: {}
      migration_network_nodes:
        description:
          - Inventory hosts that are nodes of the cluster, reachable by SSH as root. The role fails if one of them is
            not. It uses them to read the speed of links and to measure SSH. The default, V(auto), finds them.
        type: list
        elements: str
      migration_network_min_speed:
        description:
          - Minimum speed of every link in Mbit/s. A link with unknown speed fails this check. For a bond, the slowest
            port counts, because a migration uses one connection.
        type: int
        default: 0
      migration_network_min_mtu:
        description: Minimum MTU of every interface.
        type: int
        default: 0
      migration_network_recent:
        description: Number of recent migrations per node to take rates from.
        type: int
        default: 10
      migration_network_measure:
        description:
          - Whether to measure the speed of SSH from each node to the next, with the cipher that migrations use. This
            loads a CPU and the network for some seconds.
        type: bool
        default: false
      migration_network_measure_mib:
        description: MiB to send for each measurement.
        type: int
        default: 512
      migration_network_accept:
        description: IDs of known findings to accept, such as V(network-corosync).
        type: list
        elements: str
        default: []
      migration_network_fail_on:
        description:
          - The role fails on findings of this severity or worse.
          - A network is never set if a node has no address or several addresses in it, or if that is unknown, unless
            you accept the finding.
        type: str
        choices: [block, warn, never]
        default: block
