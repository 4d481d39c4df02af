---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Replicate guests with a tag to a set of nodes. To add a guest, give it the tag and run this again.
#
#   ansible-playbook docs/examples/replicate_by_tag.yml -e tag=db -e '{"replicas": ["pve1", "pve2", "pve3"]}' --check --diff
- name: Keep copies of guests with a tag
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Make it true, every five minutes, at 80 MB/s at most
      ansible.builtin.include_role:
        name: pve.mobility.replication
      vars:
        replication_rules:
          - name: "{{ tag }}"
            guests:
              tags: ["{{ tag }}"]
            replicas: "{{ replicas }}"
            schedule: "*/5"
            rate: 80  # MB/s
