---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - guest_layout - ``layouts`` takes many guests, with one plan, and works side by side. ``storage`` may name each disk.
    ``bwlimit``, ``stop_timeout`` and ``parallel`` are new.
  - export - ``layouts=guests.yml`` writes where all guests are. The site example uses that file.
breaking_changes:
  - guest_layout - a node that lacks the VM's cloud-init snippet is refused. Copy it there, or accept ``snippet-local``.
