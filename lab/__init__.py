# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Deprecated: in a checkout, ``python -m lab.NAME`` runs ``python -m pve_lab.NAME``."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parent))
__path__.append(str(Path(__file__).with_name("pve_lab")))
