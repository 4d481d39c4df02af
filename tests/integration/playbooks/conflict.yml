---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# While a guest moves to one node, a run that wants another one does not interfere.
- name: Two wishes for one guest
  hosts: all
  gather_facts: false
  tasks:
    - name: Start a move
      pve.mobility.migrate:
        guest: "{{ disk_vm }}"
        target: "{{ target }}"
        wait: false
      register: first

    - name: Want it elsewhere
      pve.mobility.migrate:
        guest: "{{ disk_vm }}"
        target: "{{ other }}"
      register: second
      failed_when: second is not failed

    - name: It is a conflict
      ansible.builtin.assert:
        that:
          - second.failure.kind == 'conflict'
          - second.msg is search('already migrating from ' ~ source ~ ' to ' ~ target)

    - name: Follow the first one to its end
      pve.mobility.follow:
        guests: ["{{ first.follow }}"]
      register: end

    - name: It has arrived
      ansible.builtin.assert:
        that:
          - end.finished
          - end.guests[0].state == 'done'
          - end.guests[0].node == target
