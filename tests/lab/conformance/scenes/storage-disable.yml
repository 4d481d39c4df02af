---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# A storage is switched off and on, one waits for its mount point, and one is removed.
cluster:
  nodes: [pve1, pve2, pve3]
  storages:
    tmpst: {type: dir, path: /srv/tmpst, content: images}
replay:
  - storage-update-disable
  - storage-get-disabled
  - storage-update-enable
  - storage-get-enabled
  - storage-update-delete-disable
  - storage-create-inactive-is-mountpoint
  - node-storage-status-not-mounted
  - storage-delete-ok
