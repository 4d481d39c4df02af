# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation of deprecated options."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of ``module_utils/old_calls/short_calls.py``."""

    DOCUMENTATION = r"""
options:
  follow:
    description:
      - The C(follow) value of an earlier call, to continue that work. The other options must be the same.
      - Deprecated, and will be removed in version 2.0.0. Run the same task again instead.
    type: dict
"""

    FOR_SECONDS = r"""
options:
  for_seconds:
    description:
      - Return after so many seconds, also if the work has not ended. The result then has C(follow).
      - Deprecated, and will be removed in version 2.0.0. Use C(async) instead.
    type: float
"""

    WAIT = r"""
options:
  wait:
    description:
      - With V(false), only the first migrations are started, and the result has C(follow).
      - Deprecated, and will be removed in version 2.0.0. Use C(async) instead.
    type: bool
"""
