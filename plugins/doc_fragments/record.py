# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Options of modules that keep a record of their work."""

from __future__ import annotations


class ModuleDocFragment:
    DOCUMENTATION = r"""
options:
  record:
    description:
      - Where to record work in progress. With V(cluster), any controller can see, resume and finish it. With V(file),
        only this machine can.
      - Defaults to E(PVE_MOBILITY_RECORD), or else to V(cluster). Without C(Pool.Allocate) and C(Pool.Audit) on
        C(/pool/pve-mobility), a file is used, with a warning.
    type: str
    choices: [cluster, file]
  take_over:
    description:
      - Take the work over from another run at once. That run then starts nothing more.
      - Not needed if its lease has run out, or if it ran on this machine and is dead.
    type: bool
    default: false
"""
