# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tests of several folders share: the lab's client, ways to run modules and playbooks, and clusters."""
