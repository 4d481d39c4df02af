---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - An unset ``timeout`` is one hour plus twice the time of the copies that it covers, in all modules. Set ``1h`` for the old limit.
bugfixes:
  - A first copy of a replica that a task awaits no longer fills corosync's only link. A job without ``rate`` borrows a safe one meanwhile.
