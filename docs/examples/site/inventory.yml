---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The roles use SSH to create datasets, and to read the pools and network ports of the nodes.
pve_nodes:
  hosts:
    pve1.example.org:
    pve2.example.org:
    pve3.example.org:
  vars:
    ansible_user: root
