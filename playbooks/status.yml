---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Show unfinished drains, upgrades and other work, and the commands that finish them.
#
#   ansible-playbook pve.mobility.status
#
# The token needs the feature audit.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Show the work in progress
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        takes: {}

    - name: Read the records of work
      pve.mobility.status_info:
      register: recorded

    - name: Show the work
      ansible.builtin.debug:
        msg: "{{ recorded.lines }}"
