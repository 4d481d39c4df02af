---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - rolling_upgrade - plans and reports name the version once if ``pve-manager`` does not change.
