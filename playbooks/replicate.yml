---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Keep the data of a guest on a set of nodes, and wait until each of them has a complete copy.
#
#   ansible-playbook pve.mobility.replicate -e guest=billing-db -e replicas=pve1,pve2 --check
#   ansible-playbook pve.mobility.replicate -e guest=billing-db -e replicas=pve1,pve2
#   ansible-playbook pve.mobility.replicate -e guest=billing-db -e replicas=pve1,pve2,pve3 -e schedule=*/5 -e rate=80
#   ansible-playbook pve.mobility.replicate -e guest=billing-db -e repair=true
#
# The token needs the feature replication. Jobs to other nodes are removed, with their copies. To set old volumes aside, a
# repair needs the guest's node and the target in the inventory, with SSH as root.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path, for example in
# an inventory with one host per cluster.
#
# Variables, with defaults in parentheses (lists can be separated by commas):
#   guest: ID or name of the guest
#   replicas: nodes for its data, including its own; by default those of its jobs (list)
#   schedule (unchanged, or every 15 minutes): when the jobs run, as a calendar event such as hourly or 22:30
#   rate (unchanged): limit in MB/s; 0 means no limit
#   wait_for_sync (true): wait until each copy has all disks
#   repair (false): repair failing jobs, and set old volumes aside
#   discard: the guest's ID or name, to delete those volumes instead (list)
#   accept: IDs of findings to accept
#   sync_timeout: how long to wait, by default 1h plus twice the time of the copies; 0 means no limit
#   pve_hosts (localhost): inventory hosts that represent clusters
- name: Replicate a guest
  hosts: "{{ lookup('pve.mobility.play_hosts', pve_hosts | default('localhost')) }}"
  gather_facts: false
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        needs: [guest]
        takes:
          replicas: []
          schedule: ""
          rate: ""
          wait_for_sync: true
          repair: false
          discard: []
          accept: []
          sync_timeout: ""
      register: variables

    - name: Replicate the guest
      pve.mobility.replication_job:
        guest: "{{ variables.given.guest }}"
        replicas: "{{ variables.given.replicas or omit }}"
        schedule: "{{ variables.given.schedule or omit }}"
        rate: "{{ variables.given.rate | string or omit }}"
        wait_for_sync: "{{ variables.given.wait_for_sync }}"
        repair: "{{ variables.given.repair }}"
        discard: "{{ variables.given.discard }}"
        accept: "{{ variables.given.accept }}"
        timeout: "{{ omit if variables.given.sync_timeout == '' else variables.given.sync_timeout }}"
      register: replicated

    - name: Show the copies
      ansible.builtin.debug:
        msg: "{{ lookup('ansible.builtin.template', 'replicate.txt.j2').splitlines() }}"
