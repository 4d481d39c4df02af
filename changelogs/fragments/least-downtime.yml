---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - target_storage - only the entries that a guest needs are checked and sent. A map for other guests kept every guest on its node,
    and ``pinned=stop`` then shut them all down.
