---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Restore guests from their offsite copies to a node. The copies are not changed.
#
#   ansible-playbook -i hosts.yml pve.mobility.offsite_restore -e guest=104 -e node=pve2 -e storage=tank -e host=backup1 -e dataset=tank/offsite --check
#   ansible-playbook -i hosts.yml pve.mobility.offsite_restore -e guest=104 -e node=pve2 -e storage=tank -e host=backup1 -e dataset=tank/offsite
#   ansible-playbook -i hosts.yml pve.mobility.offsite_restore -e guests=all -e node=pve2 -e storage=tank -e host=backup1 -e dataset=tank/offsite -e start=auto
#
# The node and the server must be in the inventory, with SSH as root. The cluster can be new.
#
# The token needs no more than the feature audit.
#
# To log in, an inventory with the nodes in the group pve_nodes is enough. For another account than root,
# set the connection in PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET and PROXMOX_CA_PATH, or
# in the variables pve_api_host, pve_api_user, pve_api_token_id, pve_api_token_secret and pve_ca_path.
#
# Variables, with defaults in parentheses:
#   guest: IDs or names, a selector such as tags=db, or all
#   node: inventory host of the node that gets them
#   storage: ZFS storage for their disks
#   host: inventory host with the copies
#   dataset: dataset with the copies on that host
#   address (its ansible_host or name): address at which the node reaches the host
#   job (offsite): name of the jobs that made the copies
#   time (the newest complete one): time of the copy, such as 2026-11-23_02:00:00; for several guests, the latest time or day
#   start (none): which restored guests to start: all, none, or auto for those that start at boot
#   boot_order (as a node starts them): tags; guests with the first one boot first (list)
#   proof: health check after the boot, a port or command (by default as in failover_drill)
#   proof_by_tag: the same for guests with a tag (dictionary)
#   boot_timeout (5m): how long to wait for each health check
#   placement (pve_placement): placement rules (list)
#   accept: placement, to restore guests against strict placement rules too (list)
#   powered_off: for guests of dead nodes, your statement that these nodes have no power (list)
#   fence: instead, a hook as for recover_node
- name: Find the node in the inventory
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Find the host of the node
      pve.mobility.node_hosts_info:
        named: [auto]
        nodes: ["{{ node }}"]
      register: restore_inventory
      # The next play says that it has no host.
      failed_when: false
      when: node is defined and node is string and not query('ansible.builtin.inventory_hostnames', node)

- name: Restore guests from their offsite copies
  hosts: >-
    {{ lookup('pve.mobility.play_hosts', hostvars.localhost.restore_inventory.usable | default([]) or node | default('localhost')) }}
  gather_facts: false
  vars:
    restore_address: >-
      {{ variables.given.address or hostvars[variables.given.host].ansible_host | default(variables.given.host) }}
    restore_source: "{{ '[' ~ restore_address ~ ']' if ':' in restore_address else restore_address }}:{{ variables.given.dataset }}"
    restore_fenced: "{{ restore_first.failure.offline_nodes | default([]) }}"
  tasks:
    - name: Read the variables
      pve.mobility.variables:
        hosts: "{{ hostvars.localhost.restore_inventory.usable | default([]) or node | default('localhost') }}"
        needs: [guest, node, storage, host, dataset]
        takes:
          host: ""
          dataset: ""
          address: ""
          job: offsite
          time: ""
          start: none
          boot_order: []
          proof: ""
          proof_by_tag: {}
          boot_timeout: 5m
          placement: null
          accept: []
          powered_off: []
          fence: ""
      register: variables

    - name: Make sure that only one node gets the guests
      ansible.builtin.assert:
        that: ansible_play_hosts_all | length == 1
        fail_msg: Give one node, not several ({{ ansible_play_hosts_all | join(',') }}), and run this once for each.
        quiet: true

    - name: Make sure that the host is a node of the cluster
      pve.mobility.node_identity_info:

    - name: Read the copies
      pve.mobility.offsite_info:
        dataset: "{{ variables.given.dataset }}"
        guest: "{{ variables.given.guest }}"
        name: "{{ variables.given.job }}"
        time: "{{ variables.given.time }}"
      delegate_to: "{{ variables.given.host }}"
      register: restore_server

    - name: Find out whether guests are on nodes that have to be fenced
      pve.mobility.offsite_restore: &restore
        guest: "{{ variables.given.guest }}"
        source: "{{ restore_source }}"
        storage: "{{ variables.given.storage }}"
        name: "{{ variables.given.job }}"
        time: "{{ variables.given.time }}"
        start: "{{ variables.given.start }}"
        boot_order: "{{ variables.given.boot_order }}"
        proof: "{{ variables.given.proof }}"
        proof_by_tag: "{{ variables.given.proof_by_tag }}"
        boot_timeout: "{{ variables.given.boot_timeout }}"
        placement: "{{ variables.given.placement or pve_placement | default([]) }}"
        accept: "{{ variables.given.accept }}"
        server_facts: "{{ restore_server }}"
        powered_off: "{{ variables.given.powered_off + restore_fenced }}"
      check_mode: true
      diff: false
      changed_when: false
      failed_when: false
      register: restore_first
      when: variables.given.fence != ''

    - name: Fence those nodes
      ansible.builtin.include_tasks: tasks/fence.yml
      loop: "{{ restore_fenced or [''] }}"
      loop_control:
        loop_var: fence_node
      when: variables.given.fence != ''

    - name: Make sure that a guest can be restored
      pve.mobility.offsite_restore: *restore
      check_mode: true
      diff: false
      register: restore_plan
      changed_when: false
      failed_when: restore_plan.guests | default([]) | rejectattr('state', 'eq', 'failed') | length == 0
      when: not ansible_check_mode

    - name: Connect the node with the offsite server
      ansible.builtin.include_role:
        name: pve.mobility.offsite_copies
        tasks_from: connect.yml
      vars:
        offsite_copies_host: "{{ variables.given.host }}"
        offsite_copies_address: "{{ restore_address }}"
        offsite_copies_dataset: "{{ variables.given.dataset }}"

    - name: Copy the disks from the offsite server, and create the guests
      pve.mobility.offsite_restore: *restore
      register: restore_result
      failed_when: restore_result.guests is not defined

    - name: Publish the result
      ansible.builtin.set_stats:
        data:
          pve_mobility: "{{ {inventory_hostname: {'offsite_restore': restore_published}} }}"
      vars:
        restore_published:
          changed: "{{ restore_result.changed }}"
          check_mode: "{{ ansible_check_mode }}"
          vmid: "{{ restore_result.vmid | default(none) }}"
          guests: "{{ restore_result.guests }}"
          node: "{{ restore_result.node }}"
          summary: "{{ restore_result.summary }}"

    - name: Show the result for each guest
      ansible.builtin.debug:
        msg: "{{ ([restore_result.summary] + restore_result.guests | map(attribute='result')) | unique }}"

    - name: Make sure that no guest has failed
      ansible.builtin.assert:
        that: restore_result.problems | length == 0
        fail_msg: The restore is not complete. Fix the causes that are shown above, and run this again.
        quiet: true
