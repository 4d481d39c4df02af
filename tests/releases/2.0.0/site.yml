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
  vars:
    site_holders: "{{ ([site_node] + site_replicas) | unique }}"
    site_guest: "{{ site_cluster.guests | selectattr('name', 'eq', inventory_hostname) }}"
    site_needs_rule: "{{ site_replicas != [] and site_guest | selectattr('hastate') != [] }}"
    site_disk_blocks: "{{ site_disk_check.findings | default([]) | selectattr('severity', 'eq', 'block') }}"
    site_migration_blocks: "{{ site_migration_check.findings | default([]) | selectattr('severity', 'eq', 'block') }}"
    site_failover: "{{ site_disk_blocks | selectattr('id', 'eq', 'ha-failover-lost') | map(attribute='evidence') }}"
    # A guest may leave shared storage if a replica gives it a failover again. A rule of yours must name no other nodes.
    site_replica_takes_over: >-
      {{ site_failover != [] and site_failover[0].by_replica | intersect(site_holders) != []
      and (not site_failover[0].has_rule or site_failover[0].nodes is subset(site_holders)) }}
  tasks:
    - name: Read the guests
      pve.mobility.cluster_info:
        subset: [guests]
      register: site_cluster
      run_once: true  # noqa: run-once[task]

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

    - name: Check the disk move
      pve.mobility.move_disk: &disks
        guest: "{{ inventory_hostname }}"
        disk: all
        storage: "{{ site_storage }}"
        delete: true
        allow_stop: "{{ site_allow_stop | default(false) }}"
      check_mode: true
      register: site_disk_check
      failed_when: false  # The real move says why it is refused.
      when: site_storage is defined and (site_replicas == [] or site_needs_rule)

    # Only ZFS can be replicated, so the jobs have to go before a guest leaves it.
    - name: Remove the jobs that block this disk move
      pve.mobility.replication_job: &no_jobs
        guest: "{{ inventory_hostname }}"
        state: absent
      when: site_replicas == [] and 'disk-leaves-replication' in site_disk_blocks | map(attribute='id')

    - name: Check that HA can be restricted to the replicas
      pve.mobility.replication_policy: &rule
        rules:
          - guests: {listed: ["{{ inventory_hostname }}"]}
            replicas: "{{ site_holders }}"
        ha: create
      check_mode: true
      changed_when: false
      when: site_replica_takes_over

    - name: Move the disks to their storage
      pve.mobility.move_disk:
        <<: *disks
        accept: "{{ ['ha-failover-lost'] if site_replica_takes_over else [] }}"
      when: site_storage is defined

    - name: Check whether the guest has to migrate
      pve.mobility.migrate: &migration
        guest: "{{ inventory_hostname }}"
        target: "{{ site_node }}"
      check_mode: true
      register: site_migration_check
      failed_when: false  # The real migration says why it is refused.

    - name: Bring the guest to its node
      when: site_migration_check is changed or site_migration_check.failure is defined
      block:
        # A VM that has jobs only migrates live to a replica.
        - name: Remove the jobs that alone block the migration
          pve.mobility.replication_job: *no_jobs
          when: site_replicas == [] and site_migration_blocks | map(attribute='id') == ['replica-missing']

        # With a replica on its target, a migration only sends what has changed.
        # The old replicas stay: if the migration is refused, HA still needs them.
        - name: Copy the guest to its node
          pve.mobility.replication_job:
            guest: "{{ inventory_hostname }}"
            target: "{{ site_node }}"
            schedule: "{{ site_replication_schedule }}"
            rate: "{{ site_replication_rate }}"
            wait_for_sync: true
          when: site_replicas != []

        - name: Migrate the guest to its node
          pve.mobility.migrate: *migration

    # This also removes the copy that a migration has left, and enables a job that somebody has disabled.
    - name: Replicate the guest
      pve.mobility.replication_job:
        guest: "{{ inventory_hostname }}"
        replicas: "{{ site_holders }}"
        schedule: "{{ site_replication_schedule }}"
        rate: "{{ site_replication_rate }}"
        wait_for_sync: true
      when: site_replicas != []

    # HA does not know about replicas, and would choose a node without the disks.
    - name: Restrict HA to the nodes with the disks
      pve.mobility.replication_policy: *rule
      when: site_needs_rule

    - name: Remove the jobs of a guest without replicas
      pve.mobility.replication_job: *no_jobs
      when: site_replicas == []
