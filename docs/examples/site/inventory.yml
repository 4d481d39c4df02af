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

# Each host is a guest, by its name in Proxmox VE. Ansible does not connect to it.
site_guests:
  hosts:
    web: {site_node: pve1, site_replicas: [pve2], site_storage: tank}
    db: {site_node: pve2, site_replicas: [pve3], site_storage: tank, site_allow_stop: true}
    build: {site_node: pve3, site_replicas: [], site_storage: local-lvm}
