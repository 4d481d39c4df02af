---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    migrate, drain, apply - a guest is not migrated off a node that is shutting down (``node-shutting-down``). It arrived off and
    missed the start at its node's boot, or HA held the shutdown up.
