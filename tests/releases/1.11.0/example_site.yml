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
    - role: pve.mobility.zfs_storage
      when: zfs_storage_standard is defined
    - role: pve.mobility.migration_network
      when: migration_network_network is defined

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

    # Otherwise the guests of a drained node would migrate back to it. A restored node is in service again.
    - name: Change no guest during a drain, an upgrade or a recovery
      ansible.builtin.fail:
        msg: "No guest is changed until this work is finished.\n{{ site_status.lines | join('\n') }}"
      when: site_status.work | selectattr('out_of_service') | list != []
      run_once: true  # noqa: run-once[task]

    - name: Change no guest that lacks a variable
      ansible.builtin.assert:
        that:
          - site_node is defined
          - site_replicas is defined
          - site_replicas is sequence and site_replicas is not string and site_replicas is not mapping
        fail_msg: >-
          Set site_node for {{ inventory_hostname }}, and site_replicas as a list, such as [pve2].
          For no replicas, write site_replicas: [].
        quiet: true

    - name: Change no guest that would lose its last replica by mistake
      ansible.builtin.fail:
        msg: >-
          site_replicas of {{ inventory_hostname }} only names its site_node, {{ site_node }}, so no replica would be left.
          Name another node. For no replicas, write site_replicas: [].
      when: site_replicas | unique == [site_node]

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
    # This also enables a job that somebody has disabled.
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
      register: site_migration

    # A migration reverses the job, so the old node keeps a copy even if it is not in site_replicas.
    # If a run ends before this task, "Replicate the guest" removes that copy in the next run.
    - name: Remove the copy that the migration has left
      pve.mobility.replication_job: *replicas
      when: site_replicas != [] and site_migration is changed
