---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    drain - a return that was interrupted while a VM was off for its restart migration starts that VM when it is run again. It
    ended with ok, and left the VM off.
  - >-
    status - names the guests that an abandoned drain or upgrade could not start again (``guest-left-off``), and those that stay
    frozen in the maintenance mode of a drain.
  - rolling_upgrade - a node is only done if its guests still run after the time that they get to boot.
