---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Lets a node log in to the other host as root. Both keys are read over the connections of Ansible, which are trusted.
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

- name: Trust the SSH host key of {{ offsite_copies_host }}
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

- name: Authorize the SSH keys of the nodes for root
  ansible.builtin.lineinfile:
    path: ~/.ssh/authorized_keys
    line: "{{ hostvars[item].offsite_copies_node_key.content | b64decode | trim }}"
    create: true
    # A node of another cluster has a link here, which matches this mode but not 0600.
    mode: u+rw
  delegate_to: "{{ offsite_copies_host }}"
  run_once: true
  loop: "{{ ansible_play_batch }}"
  when: hostvars[item].offsite_copies_node_key.content is defined

- name: Look for the dataset
  ansible.builtin.command:
    argv: [zfs, list, "{{ offsite_copies_dataset }}"]
  delegate_to: "{{ offsite_copies_host }}"
  run_once: true
  register: offsite_copies_exists
  changed_when: false
  failed_when: false
  check_mode: false

- name: Create dataset {{ offsite_copies_dataset }}
  ansible.builtin.command:
    argv: [zfs, create, -p, "{{ offsite_copies_dataset }}"]
  delegate_to: "{{ offsite_copies_host }}"
  run_once: true
  changed_when: true
  when: offsite_copies_exists.rc != 0
