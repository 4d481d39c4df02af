# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The acceptance suite: each playbook and role on a test cluster, or on the lab."""
