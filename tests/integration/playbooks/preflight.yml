---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A move, a drain and the cluster, judged before anything is touched, and what can be said beside it.
- name: What would block and what would hurt
  hosts: all
  gather_facts: false
  tasks:
    - name: Judge one move
      pve.mobility.preflight:
        scope: move
        guest: "{{ apart }}"
        target: "{{ target }}"
      register: move
      failed_when: move is not failed

    - name: The sentence says what, where and how to fix it
      ansible.builtin.assert:
        that:
          - move.failure.kind == 'blocked'
          - move.msg is search('Migrating ' ~ apart ~ ' .* from ' ~ source ~ ' to ' ~ target)
          - move.findings[0].severity == 'block'
          - move.findings | selectattr('id', 'equalto', 'ha-rule') | map(attribute='guest') | list == [apart]
          - move.findings | selectattr('id', 'equalto', 'version-backwards') | length == 1
          - not move.ok

    - name: Judge a drain, and write a page
      pve.mobility.preflight:
        scope: drain
        node: "{{ source }}"
        fail_on: never
        report: "{{ folder }}/drain.html"
      register: drain

    - name: Each trouble is found where it is
      ansible.builtin.assert:
        that:
          - drain is not changed
          - item.1 in drain.findings | selectattr('guest', 'equalto', item.0) | map(attribute='id')
        fail_msg: "{{ item }}: {{ drain.findings | selectattr('guest', 'equalto', item.0) | map(attribute='id') }}"
        quiet: true
      loop: "{{ troubles }}"

    - name: What can go is told where it goes, and what it takes
      ansible.builtin.assert:
        that:
          - going | map(attribute='guest') | list == movable
          - going | map(attribute='target') | unique | list == [safe]
          - drain.summary.guests == drain.moves | length
          - drain.summary.staying == drain.moves | length - movable | length
          - drain.report == folder ~ '/drain.html'
      vars:
        going: "{{ drain.moves | selectattr('target') }}"

    - name: Judge the cluster, with known findings accepted and a rule of our own
      pve.mobility.preflight:
        scope: cluster
        accept: [network-corosync, mixed-releases, node-down]
        accept_note: the new switch comes in May
        thresholds:
          replica_gaps: 100
        rules:
          - id: no-tags
            severity: info
            message: "{label} has no tag"
            remedy: tag it
            expression: "guests[?!tags].{vmid: vmid, node: node, label: label}"
        report: "{{ folder }}/cluster.json"
      register: whole

    - name: What is accepted does not count, and it is told who accepted it and why
      ansible.builtin.assert:
        that:
          - whole.ok
          - whole.accepted | map(attribute='id') | list == ['mixed-releases', 'network-corosync', 'node-down']
          - whole.accepted | map(attribute='note') | unique | list == ['the new switch comes in May']
          - whole.accepted[0].by | length > 0
          - whole.findings | selectattr('accepted') | map(attribute='id') | unique | sort
            == ['mixed-releases', 'network-corosync', 'node-down']
          - whole.findings | selectattr('id', 'equalto', 'no-tags') | map(attribute='remedy') | unique | list == ['tag it']
          - whole.findings | selectattr('id', 'equalto', 'replica-stale') | length == 0
          - whole.findings | selectattr('id', 'equalto', 'pinned') | length > 3

    - name: Read the cluster once
      pve.mobility.cluster_info:
        subset: [all]
      register: snapshot

    - name: Keep what was read
      ansible.builtin.copy:
        content: "{{ snapshot | to_json }}"
        dest: "{{ folder }}/snapshot.json"
        mode: "0600"

    - name: Judge what was read before, and write it down
      pve.mobility.preflight:
        scope: move
        guest: "{{ shared }}"
        target: "{{ target }}"
        mode: offline
        accept: [network-corosync, version-backwards]
        facts: "{{ folder }}/snapshot.json"
        report: "{{ folder }}/move.md"
      register: known

    - name: It is the same cluster
      ansible.builtin.assert:
        that:
          - known.ok
          - known.moves[0].target == target
          - known.collected_at == snapshot.collected_at

    - name: Ask for what cannot be
      pve.mobility.preflight: "{{ item.ask | combine({'facts': item.facts | default(snapshot)}) }}"
      register: refused
      failed_when: false
      loop: "{{ nonsense }}"
      loop_control:
        label: "{{ item.words }}"

    - name: Each gets one clear sentence
      ansible.builtin.assert:
        that:
          - item.failure.kind == 'invalid'
          - item.item.words in item.msg
          - item.msg is match('.*[.?]$')
          - "'Traceback' not in item.msg"
        fail_msg: "{{ item.item.words }}: {{ item.msg | default(item) }}"
        quiet: true
      loop: "{{ refused.results }}"
      loop_control:
        label: "{{ item.msg | default('') }}"
