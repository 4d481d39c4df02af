# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The module ``guest_layout``."""

# Its long run needs the collection on the path, as those of that package do.
import tests.integration.predictions  # noqa: F401
