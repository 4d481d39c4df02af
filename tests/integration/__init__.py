# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later

import os
import sys

from tests.helpers.uneven import VARIABLE

# A sweep that runs with python -m draws the same uneven clusters as its tests.
if any(word.startswith(f"{__name__}.") for word in sys.orig_argv):
    os.environ.setdefault(VARIABLE, "")
