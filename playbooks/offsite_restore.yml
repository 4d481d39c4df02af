---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Restore a guest from its offsite copy to a node. The guest is not started, and the copy is not changed.
#
#   ansible-playbook -i hosts.yml pve.mobility.offsite_restore -e guest=104 -e node=pve2 -e storage=tank -e host=backup1 -e dataset=tank/offsite --check
#   ansible-playbook -i hosts.yml pve.mobility.offsite_restore -e guest=104 -e node=pve2 -e storage=tank -e host=backup1 -e dataset=tank/offsite
#
# The node and the host with the copies must be hosts in the inventory where Ansible is root. The cluster can be a new one.
#
# Set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path.
#
# Variables, with defaults in parentheses:
#   guest: ID of the guest
#   node: inventory host of the node that gets it
#   storage: ZFS storage for its disks
#   host: inventory host with the copies
#   dataset: dataset with the copies on that host
#   address (its ansible_host or name): address at which the node reaches the host
#   job (offsite): name of the jobs that made the copies
#   time (the newest complete one): time of the copy, such as 2026-11-23_02:00:00
#   powered_off: for a guest of a dead node, your statement that this node has no power (list)
#   fence: instead, a file with your tasks that cut the power of fence_node, as for recover_node
- name: Restore a guest from its offsite copy
  hosts: "{{ node | default('localhost') }}"
  gather_facts: false
  vars:
    restore_address: >-
      {{ variables.given.address or hostvars[variables.given.host].ansible_host | default(variables.given.host) }}
    restore_source: "{{ '[' ~ restore_address ~ ']' if ':' in restore_address else restore_address }}:{{ variables.given.dataset }}"
    restore_fenced: "{{ restore_first.failure.offline_node | default('') }}"
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        needs: [guest, node, storage, host, dataset]
        takes:
          host: ""
          dataset: ""
          address: ""
          job: offsite
          time: ""
          powered_off: []
          fence: ""
      register: variables

    - name: Make sure that the host is a node of the cluster
      pve.mobility.node_identity:

    - name: Read the copies
      pve.mobility.offsite_info:
        dataset: "{{ variables.given.dataset }}"
        guest: "{{ variables.given.guest }}"
        name: "{{ variables.given.job }}"
      delegate_to: "{{ variables.given.host }}"
      register: restore_server

    - name: Find out whether the guest is on a node that has to be fenced
      pve.mobility.offsite_restore: &restore
        guest: "{{ variables.given.guest }}"
        source: "{{ restore_source }}"
        storage: "{{ variables.given.storage }}"
        name: "{{ variables.given.job }}"
        time: "{{ variables.given.time }}"
        server_facts: "{{ restore_server }}"
        powered_off: "{{ variables.given.powered_off + [restore_fenced] | select | list }}"
      check_mode: true
      diff: false
      changed_when: false
      failed_when: false
      register: restore_first
      when: variables.given.fence != ''

    - name: Fence that node
      ansible.builtin.import_tasks: tasks/fence.yml
      vars:
        fence_node: "{{ restore_fenced }}"

    - name: Make sure that the guest can be restored
      pve.mobility.offsite_restore: *restore
      check_mode: true
      diff: false
      changed_when: false
      when: not ansible_check_mode

    - name: Connect the node with the offsite server
      ansible.builtin.include_role:
        name: pve.mobility.offsite_copies
        tasks_from: connect.yml
      vars:
        offsite_copies_host: "{{ variables.given.host }}"
        offsite_copies_address: "{{ restore_address }}"
        offsite_copies_dataset: "{{ variables.given.dataset }}"

    - name: Copy the disks from the offsite server, and create the guest
      pve.mobility.offsite_restore: *restore
      register: restore_result

    - name: Publish the result
      ansible.builtin.set_stats:
        data:
          pve_mobility: "{{ {inventory_hostname: {'offsite_restore': restore_published}} }}"
      vars:
        restore_published:
          changed: "{{ restore_result.changed }}"
          check_mode: "{{ ansible_check_mode }}"
          vmid: "{{ restore_result.vmid }}"
          node: "{{ restore_result.node }}"
          summary: "{{ restore_result.summary }}"

    - name: Show what to do next
      ansible.builtin.debug:
        msg: "{{ restore_result.summary }}"
