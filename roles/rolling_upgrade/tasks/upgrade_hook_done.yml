---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Record that the hook has run
  pve.mobility.upgrade_step: {step: end_hook, node: "{{ rolling_upgrade_node }}"}
