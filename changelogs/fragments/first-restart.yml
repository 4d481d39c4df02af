---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - >-
    drain, migrate, rolling_upgrade - let the first restart migration go alone, and start no further one while a guest
    is off after a failed one. Several containers that could not start again were shut down together.
