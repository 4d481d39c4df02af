---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: Upgrade the cluster
  ansible.builtin.import_playbook: pve.mobility.rolling_upgrade
  vars:
    pve_hosts: cluster
    auto: true
    pinned: stop
    rolling_upgrade_folder: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/state"
    report: ["{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/report.json"]
