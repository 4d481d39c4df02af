---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
drain_storage_targets: []
drain_storage_nodes: []
drain_storage_exclude: []
drain_storage_parallel: 2
drain_storage_bwlimit: "0"
drain_storage_reserve: 5
drain_storage_allow_stop: false
drain_storage_stop_timeout: 3m
drain_storage_accept: []
drain_storage_until: ""
drain_storage_report: ""
drain_storage_require_empty: true
