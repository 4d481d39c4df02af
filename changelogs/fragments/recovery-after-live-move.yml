---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - recover_node - starts a VM from the disks that it has left in a live move. It took them for an interrupted
    replication, and waited for a full copy of them, or refused without the space for one.
  - lab - after a live move, the old disks of a replicated VM are ahead of their snapshot, as on real ZFS.
