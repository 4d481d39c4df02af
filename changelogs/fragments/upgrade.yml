---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - rolling_upgrade - plans and reports name the version once if ``pve-manager`` does not change.
bugfixes:
  - drain, rolling_upgrade - with ``pinned=stop``, a running guest with a lock is refused at the start. Its shutdown failed
    after the other guests had left, and put an HA resource into the state ``error``.
