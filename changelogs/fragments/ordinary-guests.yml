---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - Unused disks on LVM-thin no longer block work that fits. With SSH, ``lvs`` measures them. One that cannot be measured
    and may not fit needs ``accept=space-unsure``, except on its way home.
  - drain - ``state=restored`` starts a container that an interrupted migration left off.
