# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How large the input of users may be. The page "Input and its limits" lists the same figures."""

from __future__ import annotations

MAX_JSON_BYTES = 100 * 2**20
MAX_JSON_VALUES = 3_000_000
MAX_NESTING = 50
MAX_YAML_BYTES = 8 * 2**20
MAX_YAML_VALUES = 400_000
MAX_TABLE_BYTES = 32 * 2**20
MAX_ROWS = 20_000
MAX_COLUMNS = 500
MAX_WORKBOOK_BYTES = 64 * 2**20
MAX_WORKBOOK_ELEMENTS = 2_000_000
