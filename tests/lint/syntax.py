# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Many rules search the same source, which takes seconds to parse."""

import ast
from functools import cache


@cache
def nodes_of(source):
    """Return all nodes of a file's text, its module first."""
    return tuple(ast.walk(ast.parse(source)))
