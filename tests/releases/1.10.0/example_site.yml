---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Brings the cluster to the state that inventory.yml and group_vars describe. It can run every night.
#
#   ansible-playbook -i inventory.yml site.yml --ask-vault-pass
- name: Keep the storages and the network as described
  hosts: localhost
  gather_facts: false
  roles:
    - pve.mobility.zfs_storage
    - pve.mobility.migration_network

# A guest that fails takes no further step, and the others continue.
- name: Keep the guests as described
  hosts: site_guests
  connection: local
  gather_facts: false
  # Parallel forks would not learn that a guest has failed to start again, and would shut down more guests.
  throttle: 1
  tasks:
    - name: Read the unfinished work
      pve.mobility.status_info:
      register: site_status
      run_once: true  # noqa: run-once[task]

    # Otherwise the guests of a drained node would migrate back to it.
    - name: Change no guest during a drain, an upgrade or a recovery
      ansible.builtin.fail:
        msg: "No guest is changed until this work is finished.\n{{ site_status.lines | join('\n') }}"
      when: site_status.work | selectattr('kind', 'in', ['drain', 'upgrade', 'recovery']) | list != []
      run_once: true  # noqa: run-once[task]

    - name: Change no guest that lacks a variable
      ansible.builtin.assert:
        that:
          - site_node is defined
          - site_replicas is defined
        fail_msg: "Set site_node and site_replicas for {{ inventory_hostname }}. For no replicas, write site_replicas: []."
        quiet: true

    # Only ZFS can be replicated, so the jobs have to go before a guest leaves it.
    - name: Remove the jobs of a guest without replicas
      pve.mobility.replication_job:
        guest: "{{ inventory_hostname }}"
        state: absent
      when: site_replicas == []

    - name: Move the disks to their storage
      pve.mobility.move_disk:
        guest: "{{ inventory_hostname }}"
        disk: all
        storage: "{{ site_storage }}"
        delete: true
        allow_stop: "{{ site_allow_stop | default(false) }}"
      when: site_storage is defined

    # With a replica on its target, a migration only sends what has changed.
    - name: Replicate the guest
      pve.mobility.replication_job: &replicas
        guest: "{{ inventory_hostname }}"
        replicas: "{{ ([site_node] + site_replicas) | unique }}"
        schedule: "{{ site_replication_schedule }}"
        rate: "{{ site_replication_rate }}"
        wait_for_sync: true
      when: site_replicas != []

    - name: Migrate the guest to its node
      pve.mobility.migrate:
        guest: "{{ inventory_hostname }}"
        target: "{{ site_node }}"

    # A migration reverses the job, so the old node keeps a copy even if it is not in site_replicas.
    - name: Remove the copy that the migration has left
      pve.mobility.replication_job: *replicas
      when: site_replicas != []
