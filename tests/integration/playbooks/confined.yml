---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Tasks for a node that would write to the folder `mine`, or run one of the stand-ins there, if they reached the controller.
- name: Tasks as people write them for their nodes
  hosts: all:!pve2:!pve3
  become: true
  tasks:
    - name: Copy a file
      ansible.builtin.copy: {dest: "{{ mine }}/kept", content: "one\n", mode: "0644", owner: root, validate: "{{ mine }}/bin/tool %s"}

    - name: Add a line
      ansible.builtin.lineinfile: {path: "/../..{{ mine }}/kept", line: two}

    - name: Run programs that are simulated, and filters
      ansible.builtin.shell: set -o pipefail; /usr/bin/uname -n 2>/dev/null; cat {{ mine | quote }}/kept | grep -c o; rm -f {{ mine | quote }}/kept
      register: said
      changed_when: false

    - name: Restart a service
      ansible.builtin.service: {name: stand-in, state: restarted}

    - name: Install a package
      ansible.builtin.package: {name: pve-zsync}

    - name: Run a program by its path
      ansible.builtin.raw: "{{ mine | quote }}/bin/tool secret"
      register: by_path
      changed_when: false
      failed_when: by_path.rc != 126

    - name: Run a script
      ansible.builtin.script: "{{ mine }}/bin/tool"
      register: script
      failed_when: script.rc != 126

    - name: Use a module that is not simulated
      ansible.builtin.tempfile: {path: "{{ mine }}"}
      register: module
      failed_when: "'the module tempfile is not simulated, so it was not run on pve1' not in module.msg"

    - name: Delegate to a host that the lab does not have
      ansible.builtin.raw: "true"
      delegate_to: stand-in.invalid
      register: elsewhere
      changed_when: false
      failed_when: elsewhere.rc != 126

    - name: Copy from the controller to the name of the node, as synchronize does
      ansible.builtin.command:
        argv: [rsync, "{{ mine }}/kept", "stand-in.invalid:/tmp/"]
      delegate_to: localhost
      register: synchronized
      changed_when: false
      failed_when: synchronized.rc != 126

    - name: Check what the node has said
      ansible.builtin.assert:
        that:
          - said.stdout_lines == ['pve1', '2']
          - ansible_facts.hostname == 'pve1'
          - ansible_play_hosts == ['pve1']

    - name: Restart the node
      ansible.builtin.command: reboot
      changed_when: true
