---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Make sure that the cluster can run without a node
  pve.mobility.upgrade_step: {step: check}
  delegate_to: "{{ rolling_upgrade_shell }}"
  register: rolling_upgrade_checked
