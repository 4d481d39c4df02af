---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Write ZFS storages, migration options, replicas and placement to a cluster file. Read-only.
#
#   ansible-playbook pve.mobility.export -e dest=cluster.yml
#   ansible-playbook pve.mobility.export -e dest=cluster.yml -e update=true --diff
#   ansible-playbook pve.mobility.export -e layouts=guests.yml
#
# The token needs the feature audit.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   dest (cluster.yml): the file. A folder such as host_vars gets HOST.yml for each cluster.
#   layouts: instead, a file with the node, storage and replicas of each guest, for guest_layout
#   update (false): update the file, and keep its comments and your rules; needs
#     ruamel.yaml
#   overwrite (false): replace a file that differs
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Export a cluster
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        takes:
          dest: cluster.yml
          layouts: null
          update: false
          overwrite: false
      register: variables

    - name: Write the cluster to a file
      pve.mobility.export:
        dest: "{{ omit if variables.given.layouts and dest is undefined else variables.given.dest }}"
        layouts: "{{ variables.given.layouts or omit }}"
        update: "{{ variables.given['update'] }}"
        overwrite: "{{ variables.given.overwrite }}"
      register: exported

    - name: Show the file, its changes, and what could be standardised
      ansible.builtin.debug:
        msg: "{{ [('Layouts: ' if variables.given.layouts else 'Cluster file: ') ~ exported.dest] + exported.changes | default([]) + exported.notes }}"
