# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``python -m tools.openzfs``: build the machine ahead of the tests, and print its folder."""

from __future__ import annotations

import sys

from tools.openzfs.build import BuildFailed, image, why_not

if reason := why_not():
    sys.exit(reason)
try:
    print(image())
except BuildFailed as error:
    sys.exit(str(error))
