---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - lab - ``GET /lab/twice`` lists each time that a guest has run on two nodes at once. The saved state has format 9, and older ones still load.
bugfixes:
  - lab - a node that has left the cluster answers with the configuration that it saw last, including pools and their comments, as in Proxmox VE.
