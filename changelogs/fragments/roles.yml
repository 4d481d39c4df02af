# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - roles - a refusal has ``failure.plan`` and ``failure.diff`` again, as in 1.8.0. A ``rescue`` that read them failed.
