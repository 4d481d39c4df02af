---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
security_fixes:
  - >-
    pve-lab rehearse - no longer changes the real cluster if the play names its connection. The modules of the collection work on the
    copy wherever their connection comes from, and Ansible's SSH leads only to simulated nodes. The same holds for new scenarios of
    ``pve-lab scenario``. Update both the lab and the collection.
minor_changes:
  - pve-lab rehearse - the command can have your own inventory with ``-i``, also the dynamic one of community.proxmox.
  - pve-lab rehearse - says at the start that tasks of other collections really run.
