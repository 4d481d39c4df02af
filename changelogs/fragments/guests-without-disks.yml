---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - preflight, status_info - the finding ``guest-without-disks`` names a guest whose node lacks its disks, and the cure.
bugfixes:
  - recover_node - brings a guest that HA has put on a node without its disks to a node that has them, and starts it. It
    reported success and left the guest down.
  - recover_node - ``state=returned`` only sets old disks aside if the guest's node has its disks, and keeps its record
    until replication has made the new copies.
