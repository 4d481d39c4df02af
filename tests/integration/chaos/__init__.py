# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random work on random clusters in which random things fail, and a judge who only looks at the cluster.

``python -m tests.integration.chaos --runs 1000 --seed 0`` tries the seeds from 0 on.
``--show`` prints the run of one seed.
"""

from __future__ import annotations

import tests.integration.predictions  # noqa: F401  # pylint: disable=unused-import  # finds the collection outside of pytest
