---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Lets a node log in to the other host. Both keys are read over the connections of Ansible, which are trusted.
- name: Install pve-zsync
  ansible.builtin.apt:
    name: pve-zsync

- name: Read the host key of the other host
  ansible.builtin.command: cat /etc/ssh/ssh_host_ed25519_key.pub
  delegate_to: "{{ offsite_copies_host }}"
  run_once: true
  register: offsite_copies_host_key
  changed_when: false
  check_mode: false

- name: Trust the SSH host key of the offsite server
  ansible.builtin.lineinfile:
    path: ~/.ssh/known_hosts
    regexp: "^{{ offsite_copies_address | regex_escape }} ssh-ed25519 "
    line: "{{ offsite_copies_address }} {{ offsite_copies_host_key.stdout.split()[:2] | join(' ') }}"
    create: true
    mode: "0600"

- name: Read the key of the node
  ansible.builtin.slurp:
    src: ~/.ssh/id_rsa.pub
  register: offsite_copies_node_key

- name: Authorize the SSH keys of the nodes
  ansible.builtin.import_tasks: authorize.yml
  vars:
    offsite_copies_keys: >-
      {{ ansible_play_batch | map('extract', hostvars) | selectattr('offsite_copies_node_key.content', 'defined')
         | map(attribute='offsite_copies_node_key.content') | map('b64decode') | map('trim') }}

- name: Look for the dataset
  ansible.builtin.command:
    argv: [zfs, list, "{{ offsite_copies_dataset }}"]
  delegate_to: "{{ offsite_copies_host }}"
  run_once: true
  register: offsite_copies_exists
  changed_when: false
  failed_when: false
  check_mode: false

- name: Create the dataset on the offsite server
  ansible.builtin.command:
    argv: [zfs, create, -p, "{{ offsite_copies_dataset }}"]
  delegate_to: "{{ offsite_copies_host }}"
  run_once: true
  changed_when: true
  when: offsite_copies_exists.rc != 0
