---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Guests first, maintenance mode second: what the HA manager has been asked to move stays where it was sent, and what it
# moves on its own comes back.
- name: Load the hooks
  pve.mobility.drain_hooks:
    step: load
    node: "{{ drain_node_name }}"
    files: ["{{ drain_node_before_drain }}", "{{ drain_node_after_drain }}"]
  when: drain_node_hook_names != []

- name: Find out whether a guest only leaves in maintenance mode
  when: drain_node_maintenance is none and drain_node_pinned == 'auto' and drain_node_require_empty | bool
  check_mode: true
  changed_when: false
  # The drain itself prints the plan, or the refusal.
  failed_when: false
  no_log: true
  vars: {drain_node_uses_maintenance: false}
  pve.mobility.drain: &drain
    node: "{{ drain_node_name }}"
    policy: "{{ drain_node_whole }}"
    pinned: "{{ drain_node_pinned }}"
    stay: "{{ drain_node_stay }}"
    relax_ha_rules: "{{ drain_node_relax_ha_rules }}"
    to: "{{ drain_node_to }}"
    order: "{{ drain_node_order }}"
    stopped: "{{ drain_node_stopped }}"
    plan: "{{ drain_node_plan or omit }}"
    target_storage: "{{ drain_node_target_storage or omit }}"
    accept: "{{ drain_node_accept }}"
    thresholds: "{{ drain_node_thresholds or omit }}"
    stop_timeout: "{{ drain_node_stop_timeout }}"
    exclude: "{{ drain_node_exclude }}"
    hooks: "{{ drain_node_hook_names }}"
    drop_safeguards: "{{ drain_node_drop_safeguards }}"
    take_over: "{{ drain_node_take_over }}"
    record: "{{ drain_node_record or omit }}"
    maintenance: "{{ drain_node_uses_maintenance }}"
    require_empty: "{{ drain_node_require_empty }}"
    journal: "{{ drain_node_journal or omit }}"
    report: "{{ drain_node_report or omit }}"
  register: drain_node_trial

- name: Find the host of the node
  pve.mobility.node_hosts_info:
    nodes: ["{{ drain_node_name }}"]
  register: drain_node_found
  when:
    - drain_node_host | lower in ['', drain_node_name | lower]
    - drain_node_uses_maintenance

- name: Make sure that maintenance mode can be turned on
  pve.mobility.node_maintenance: &maintenance
    node: "{{ drain_node_name }}"
    timeout: "{{ drain_node_maintenance_timeout }}"
  delegate_to: "{{ drain_node_delegate }}"
  check_mode: true
  changed_when: false
  when: drain_node_uses_maintenance

- name: Wait for migrations in progress
  pve.mobility.drain_hooks:
    step: wait
    node: "{{ drain_node_name }}"
    take_over: "{{ drain_node_take_over }}"
    record: "{{ drain_node_record or omit }}"
    journal: "{{ drain_node_journal or omit }}"
  when: drain_node_has_hooks

- name: Find out what will happen to the guests
  when: drain_node_has_hooks
  check_mode: true
  changed_when: false
  pve.mobility.drain: *drain
  register: drain_node_foreseen

- name: Drain the node between the hooks
  block:
    - name: Remember the guests that will be affected
      ansible.builtin.include_tasks: owe.yml
      vars: {drain_node_guests: "{{ drain_node_foreseen.guests }}"}
      when: drain_node_owes and drain_node_foreseen is not skipped

    - name: Run the hook before the first guest leaves
      ansible.builtin.include_tasks: hook.yml
      vars:
        drain_node_hook: before_drain
        pve_guests: "{{ drain_node_foreseen.guests | default([]) }}"
      when: drain_node_before_drain != '' and pve_guests != []

    - name: Drain the node
      pve.mobility.drain: *drain
      register: drain_node_result

    - name: Remember the guests that were not foreseen
      ansible.builtin.include_tasks: owe.yml
      vars: {drain_node_guests: "{{ drain_node_result.guests }}"}
      when: drain_node_owes

    - name: Turn on HA maintenance mode
      when: drain_node_uses_maintenance
      block:
        - name: Turn on maintenance mode and wait until no active services are left
          pve.mobility.node_maintenance: *maintenance
          delegate_to: "{{ drain_node_delegate }}"
          register: drain_node_switched
      rescue:
        - name: Turn maintenance mode off again
          pve.mobility.node_maintenance:
            node: "{{ drain_node_name }}"
            state: inactive
          delegate_to: "{{ drain_node_delegate }}"
          register: drain_node_switched_off
          # The guests that have left would move once more, and a live move has just killed one.
          when: not drain_node_switched.failure.switched | default(false)

        - name: Report the cause
          ansible.builtin.fail:
            msg: >-
              {{ drain_node_switched.msg | default(ansible_failed_result.msg | default('It failed')) }}
              {% if drain_node_switched_off is changed %}Maintenance mode was switched off again.{% endif %}
      always:
        - name: Add what maintenance mode has migrated
          pve.mobility.drain_hooks:
            step: total
            node: "{{ drain_node_name }}"
            results: ["{{ drain_node_result | combine({'state': 'drained'}) }}", "{{ drain_node_switched }}"]
          register: drain_node_total
          when: not ansible_check_mode
  always:
    - name: Run the hook after the drain, also if it has failed
      ansible.builtin.include_tasks: after_drain.yml
      when: not ansible_check_mode

- name: Make sure that the node is empty
  ansible.builtin.assert:
    that: drain_node_result.in_the_way == []
    fail_msg: >-
      {{ drain_node_name }} is not empty: {{ drain_node_result.in_the_way | join(', ') }}
      {{ (drain_node_result.in_the_way | length == 1) | ternary('is', 'are') }} still there. The reasons are shown above.
    quiet: true
  when:
    - drain_node_require_empty | bool
    - not ansible_check_mode
