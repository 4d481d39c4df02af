---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
trivial:
  - The tests are grouped into fewer folders, a slow test carries its own marker, and ``make sanity`` runs ansible-test unchanged.
  - CONTRIBUTING.md is shorter, and its examples are tested. Its reference parts are pages in ``docs/``.
