# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
---
minor_changes:
  - api_access - the features ``move_disk`` and ``drain_storage`` have the privileges that a new storage ID needs for mount
    points and cloud-init drives, and ``migrate`` has those to judge bridges and mapped devices. Run it again for existing
    tokens.
bugfixes:
  - move_disk, drain_storage, apply - a change of the storage ID is refused before the shutdown if a privilege is missing,
    a container has ``protection``, or HA rebalances guests. If a write fails, the old ID is written back, and the error
    says what the configuration has.
  - move_disk, drain_storage, migrate, apply - a disk that ZFS encrypts does not move to a place without encryption unless
    ``disk-decrypted`` is accepted. This needs the node in the inventory.
