---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Summary
  pve.mobility.upgrade_step: {step: result}
  register: rolling_upgrade_result
