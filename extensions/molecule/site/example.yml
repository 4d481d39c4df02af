---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: The example, with the addresses, the CA and the secret of the lab
  ansible.builtin.import_playbook: ../../../docs/examples/site/site.yml
  vars:
    pve_api_host: "{{ hostvars.cluster.lab.hosts }}"
    pve_ca_path: "{{ hostvars.cluster.lab.ca }}"
    vault_pve_token_secret: "{{ lookup('ansible.builtin.file', (hostvars.cluster.lab_info | dirname) ~ '/mobility.secret') }}"
    # cluster.yml
    zfs_storage_standard:
      tank: {pool: tank/vm, sparse: true}
    zfs_storage_create_datasets: true
    migration_network_network: 10.10.0.0/24
    # guests.yml
    pve_layouts:
      web: {node: pve1, storage: tank, replicas: [pve1, pve2], rate: 100}
      db: {node: pve2, storage: tank, replicas: [pve2, pve3], rate: 100}
      build: {node: pve3, storage: local-lvm, replicas: []}
