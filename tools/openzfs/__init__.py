# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real OpenZFS for tests, in a small machine of its own. Nothing is loaded into the kernel of this one."""
