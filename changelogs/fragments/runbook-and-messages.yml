---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - docs - the guide and the page of the role ``rolling_upgrade`` begin with a runbook that has hooks and a canary.
  - preflight - says that it checks no migration if ``guest`` has no ``target``.
  - replication_job - the error for an invalid ``schedule`` says that ``22:30`` needs quotes.
  - rolling_upgrade role - names ``--limit`` if a play meets the unfinished upgrade of a later play.
bugfixes:
  - rolling_upgrade role - in check mode, ``summary`` said that no node was upgraded although ``upgraded`` was true.
