---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Nodes of the lab
  ansible.builtin.import_playbook: ../shared/nodes.yml

- name: The run after a merge
  ansible.builtin.import_playbook: example.yml
  vars: {site_allow_stop: true}
