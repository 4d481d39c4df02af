---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Brings the cluster to the state in group_vars/all/cluster.yml, in one run.
#
#   ansible-playbook -i inventory.yml site.yml --ask-vault-pass
- name: Keep the cluster as described
  hosts: localhost
  gather_facts: false
  roles:
    - pve.mobility.zfs_storage
    - pve.mobility.migration_network
  tasks:
    # Only ZFS can be replicated, so the jobs have to go before a guest leaves it.
    - name: Remove the jobs of guests without replicas
      pve.mobility.replication_job:
        guest: "{{ item.name }}"
        state: absent
      loop: "{{ site_guests }}"
      when: item.replicas | default([]) | length < 2

    - name: Move the disks to their storage
      pve.mobility.move_disk:
        guest: "{{ item.name }}"
        disk: all
        storage: "{{ item.storage }}"
        delete: true
        allow_stop: true  # containers, and VMs with a TPM state
      loop: "{{ site_guests }}"

    # With a replica on its target, a migration only sends what has changed.
    - name: Replicate the guests
      pve.mobility.replication_job: &replicas
        guest: "{{ item.name }}"
        replicas: "{{ item.replicas }}"
        schedule: "{{ site_replication_schedule }}"
        rate: "{{ site_replication_rate }}"
        wait_for_sync: true
      loop: "{{ site_guests }}"
      when: item.replicas | default([]) | length > 1

    - name: Migrate the guests to their nodes
      pve.mobility.migrate:
        guest: "{{ item.name }}"
        target: "{{ item.node }}"
      loop: "{{ site_guests }}"

    # A migration reverses the job, so the old node keeps a copy even if it is not in replicas.
    - name: Remove the copies that the migrations have left
      pve.mobility.replication_job: *replicas
      loop: "{{ site_guests }}"
      when: item.replicas | default([]) | length > 1
