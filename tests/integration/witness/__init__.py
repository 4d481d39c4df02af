# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One table in which each command meets each fault at each moment, and one judge. See docs/testing.md."""
