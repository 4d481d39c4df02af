---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
trivial:
  - The mutation tests cover the guards of shutdowns, starts, ISO ejection, and the ZFS snapshots of other tools.
