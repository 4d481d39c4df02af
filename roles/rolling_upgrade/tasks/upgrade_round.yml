---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The steps of the nodes that are away together. A node skips what it has done already, and all that follows a failure.
- name: Drain the next nodes
  pve.mobility.upgrade_step: {step: begin_round, began: "{{ rolling_upgrade_run.began }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_round

- name: Upgrade them
  when: rolling_upgrade_round.steps != []
  block:
    - name: Run the hook before the first guest leaves
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: before_drain}
      when: &given rolling_upgrade_hook in rolling_upgrade_run.hooks
      loop: &steps "{{ rolling_upgrade_round.steps }}"
      loop_control: &step {loop_var: rolling_upgrade_step, label: "{{ rolling_upgrade_node }}"}
    - name: Drain the nodes after the hooks
      pve.mobility.upgrade_step: {step: empty}
      delegate_to: "{{ rolling_upgrade_shell }}"
      when: "'before_drain' in rolling_upgrade_run.hooks"
    - name: Run the hook before the upgrade
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: before}
      when: *given
      loop: *steps
      loop_control: *step
    - name: Start the installation
      pve.mobility.upgrade_step: {step: start_installation, node: "{{ item }}"}
      delegate_to: &node "{{ rolling_upgrade_inventory.hosts[item] | default(item) }}"
      loop: &nodes "{{ rolling_upgrade_round.steps | map(attribute='node') }}"
    - name: Run the hook that installs
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: install}
      when: *given
      loop: *steps
      loop_control: *step
    - name: Wait for the installation
      pve.mobility.upgrade_step: {step: finish_installation, node: "{{ item }}"}
      delegate_to: *node
      loop: *nodes
    - name: Make sure again that the cluster can run without the nodes
      pve.mobility.upgrade_step: {step: allow_restarts}
      delegate_to: "{{ rolling_upgrade_shell }}"
    - name: Reboot the nodes that need it
      pve.mobility.upgrade_step: {step: restart, node: "{{ item }}"}
      delegate_to: *node
      loop: *nodes
    - name: Run the hook that reboots
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: restart}
      when: *given
      loop: *steps
      loop_control: *step
    - name: Wait until the nodes are back
      pve.mobility.upgrade_step: {step: wait, node: "{{ item }}"}
      delegate_to: *node
      loop: *nodes
    - name: Run the hook after the upgrade
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: after}
      when: *given
      loop: *steps
      loop_control: *step
    - name: Let the guests run again before the hook
      pve.mobility.upgrade_step: {step: release}
      delegate_to: "{{ rolling_upgrade_shell }}"
      when: "'after_drain' in rolling_upgrade_run.hooks"
    - name: Run the hook after the guests run again
      ansible.builtin.include_tasks: upgrade_hook.yml
      vars: {rolling_upgrade_hook: after_drain}
      when: *given
      loop: *steps
      loop_control: *step
    - name: Return the nodes to service, unless a step has failed
      pve.mobility.upgrade_step: {step: end_round}
      delegate_to: "{{ rolling_upgrade_shell }}"

- name: Migrate guests back after the round, between the hooks
  ansible.builtin.include_tasks: upgrade_moves.yml
  vars: {rolling_upgrade_purpose: round}
  when: rolling_upgrade_round.steps != [] and rolling_upgrade_has_drain_hooks
