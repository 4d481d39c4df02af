# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
---
minor_changes:
  - apply, drift, export - a placement rule with ``ha`` is also kept as an HA rule, with the ``priorities`` of its nodes. The
    export sets both for the rules that it takes from HA. Other rules about guests under HA get a warning.
  - drain, migrate, rolling_upgrade - a placement rule that names a deleted guest gives the warning
    ``placement-guest-gone``, and no longer stops the work.
