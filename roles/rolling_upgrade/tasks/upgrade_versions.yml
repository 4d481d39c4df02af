---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Save the versions
  pve.mobility.upgrade_step: {step: save_versions}
  delegate_to: "{{ rolling_upgrade_shell }}"
