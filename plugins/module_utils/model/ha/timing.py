# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The seconds that HA needs, all counted in its rounds (docs/proxmox-ve.md §7)."""

from __future__ import annotations

HA_ROUND_S = 10
"""The manager and each local resource manager act this often."""
HA_UNSEEN_S = 1.5 * HA_ROUND_S
"""For this long, a request may not show in the manager's status."""
HA_NOTICES_S = 3 * HA_ROUND_S
"""By then, the manager has seen a new state, or the end of a task. Until then it may refuse or drop a request."""
HA_ACTS_S = 6 * HA_ROUND_S
"""By then, HA has acted on a request or on a guest that is off, unless its workers are busy."""
HA_OVERDUE_S = 12 * HA_ROUND_S
"""After this long, a step of HA is no longer waited for. A node that is gone has been fenced by then."""
