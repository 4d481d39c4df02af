---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - A misspelt choice, such as a feature of ``api_access``, is refused with a suggestion.
  - offsite_copies, offsite_restore - warn if ``host`` is not a host of the inventory.
