---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - The manual is a third shorter. Its first pages show the installer's cluster, and "Make your guests movable" is new.
  - migrate - a refusal names ``eject`` or ``mode=restart`` if they would let the VM move.
