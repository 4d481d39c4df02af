# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``make mutants``: changes the guards of irreversible steps one at a time, and expects a test to fail for each."""
