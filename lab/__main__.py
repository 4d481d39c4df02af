# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Deprecated: ``python -m lab`` runs ``pve-lab serve --json``."""

import sys

from pve_lab.__main__ import main

if __name__ == "__main__":
    # Scripts take the first line of output for JSON, also with 2>&1.
    if sys.stderr.isatty():
        print("python -m lab is deprecated. Use pve-lab serve --json.", file=sys.stderr)
    sys.exit(main(["serve", "--json", *sys.argv[1:]]))
