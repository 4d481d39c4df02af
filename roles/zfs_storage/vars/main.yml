---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Storages that the standard does not name only count with zfs_storage_move_disks.
zfs_storage_to_move: "{{ zfs_storage_result.plan if zfs_storage_move_disks | bool else zfs_storage_result.required }}"
zfs_storage_findings: "{{ zfs_storage_result.findings + (zfs_storage_result.unlisted.findings if zfs_storage_move_disks | bool else []) }}"
