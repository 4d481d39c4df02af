# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A table beyond the limits gives one sentence, within 1 GB of memory and 10 s of processor time."""

from __future__ import annotations

import subprocess
import sys

import pytest

from .workbooks import with_sheet

READER = """
import resource, sys
resource.setrlimit(resource.RLIMIT_AS, (10**9, 10**9))
resource.setrlimit(resource.RLIMIT_CPU, (10, 10))
sys.path[:0] = sys.argv[2:]
from ansible_collections.pve.mobility.plugins.module_utils.inputs.vm_table import Invalid, read_vm_table
try:
    print(len(read_vm_table(sys.argv[1]).rows), "VMs")
except Invalid as problem:
    print(problem)
"""
SHEET = b'<worksheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"><sheetData>%b</sheetData></worksheet>'
TABLES = {
    "the most rows": (lambda: b"source\n" + b"esx:a\n" * 20_000, "20000 VMs"),
    "a million rows": (lambda: b"source\n" + b"esx:a\n" * 10**6, "limit of 20,000 rows"),
    "a million empty rows": (lambda: b"source;name\nesx:a\n" + b";\n" * 10**6, "1 VMs"),
    "only line ends": (lambda: b"\n" * 30_000_000, "limit of 20,000 rows"),
    "one line": (lambda: b"a," * 15_000_000, "limit of 100,000 characters"),
    "columns": (lambda: b"source" + b",a" * 600, "limit of 500 columns"),
    "size": (lambda: b"a" * 34_000_000, "limit of 32 MiB"),
    "xlsx that unpacks huge": (lambda: with_sheet([b" " * 2**20] * 600), "unpacks to more than the limit"),
    "xlsx with countless cells": (
        lambda: with_sheet([SHEET % (b"<c/>" * 5_000_000)]),
        "unpacks to more than the limit",
    ),
    "xlsx with a far row": (lambda: with_sheet([SHEET % b'<row r="999999999999"><c/></row>']), "limit of 20,000 rows"),
}


@pytest.mark.parametrize("name", TABLES)
@pytest.mark.many_cases
def test_limits(name, tmp_path):
    content, answer = TABLES[name]
    (tmp_path / "table").write_bytes(content())
    words = [sys.executable, "-c", READER, tmp_path / "table", *sys.path]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr, done.stdout.count("\n")) == (0, "", 1)
    assert answer in done.stdout
