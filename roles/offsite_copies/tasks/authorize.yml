---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Lets the keys in offsite_copies_keys work on the copies in the dataset, and on nothing else: see files/gate.py.
- name: Authorize the nodes on the offsite server
  delegate_to: "{{ offsite_copies_host }}"
  run_once: true
  vars:
    offsite_copies_key_id: "{{ (offsite_copies_key.split()[1] | hash('sha256'))[:16] }}"
  block:
    - name: Allow the dataset for the SSH key of each node
      ansible.builtin.lineinfile:
        path: ~/.ssh/pve-mobility-datasets
        line: "{{ offsite_copies_key_id }} {{ offsite_copies_dataset }}"
        create: true
        mode: "0600"
      loop: "{{ offsite_copies_keys }}"
      loop_control: &owner
        loop_var: offsite_copies_key
        label: "{{ offsite_copies_key.split()[2:] | join(' ') }}"

    - name: Find the home folder of root
      ansible.builtin.stat:
        path: "~"
      register: offsite_copies_home

    - name: Install the program that restricts those keys
      ansible.builtin.copy:
        src: gate.py
        dest: "{{ offsite_copies_home.stat.path }}/.ssh/pve-mobility-gate.py"
        mode: "0600"
      diff: false

    # A key that is there already keeps its options, because it may have other uses.
    - name: Read the authorized keys
      ansible.builtin.slurp:
        src: ~/.ssh/authorized_keys
      register: offsite_copies_authorized
      failed_when: false

    - name: Authorize the new keys for that program
      ansible.builtin.lineinfile:
        path: ~/.ssh/authorized_keys
        line: restrict,command="python3 -I ~/.ssh/pve-mobility-gate.py {{ offsite_copies_key_id }}" {{ offsite_copies_key }}
        create: true
        # A node of another cluster has a link here, which matches this mode but not 0600.
        mode: u+rw
      loop: "{{ offsite_copies_keys }}"
      loop_control: *owner
      when: >-
        offsite_copies_authorized.content | default('') | b64decode
        is not search('^[^#\n]*' ~ offsite_copies_key.split()[1] | regex_escape, multiline=true)
