---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Renew the QEMU of VMs, and migrate guests back, after the last node
  pve.mobility.upgrade_step: {step: complete, began: "{{ rolling_upgrade_run.began }}"}
  delegate_to: "{{ rolling_upgrade_shell }}"
