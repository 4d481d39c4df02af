# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sheets of an xlsx file as rows of text. It needs the optional package openpyxl."""

from __future__ import annotations

import io
import re
import sys
import warnings
import zipfile
import zlib
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from typing import IO, Any

from ..common.errors import Invalid
from ..common.quantity import format_size
from .limits import MAX_COLUMNS, MAX_ROWS, MAX_WORKBOOK_BYTES, MAX_WORKBOOK_ELEMENTS

Lines = Iterator[tuple[int, list[str]]]
"""The number of each line, and its cells."""
SHEET_LINES = 2**20
"""The number of lines that a spreadsheet has. It may save all of them, however empty."""

_HIDDEN = re.compile(rb'<(?:\w+:)?row r="(\d+)"[^<>]{0,300} hidden="(?:1|true)"[^<>/]{0,300}>')
_NOT_CALCULATED = re.compile(rb'<c r="(\w+)"(?: s="\d+")?><f>[^<]*</f>(?:<v ?/>|<v></v>)?</c>')
_MERGED = re.compile(rb'mergeCell ref="([A-Z]{1,2})(\d{1,7}):[A-Z]+(\d{1,7})"')
# openpyxl has no error of its own for a damaged file.
_DAMAGE = (zipfile.BadZipFile, zlib.error, OSError, EOFError, SyntaxError, RuntimeError)
_NONSENSE = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError)


class BoundedArchive(zipfile.ZipFile):
    """A ZIP archive that enforces the size limits before a part is parsed.

    Sheets that are not read do not count.
    """

    def __init__(self, content: bytes, title: str) -> None:
        super().__init__(io.BytesIO(content))
        self._title = title
        self._parts: dict[str, bytes] = {}
        self._bytes = self._elements = 0

    def open(self, name: Any, *_arguments: Any, **_options: Any) -> IO[bytes]:
        """Return a part of the archive, unpacked once, after checking it against the limits."""
        if name not in self._parts:
            if self.getinfo(name).compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
                raise zipfile.BadZipFile
            with super().open(name) as packed:
                part = self._parts[name] = packed.read(MAX_WORKBOOK_BYTES - self._bytes + 1)
            self._bytes += len(part)
            self._elements += part.count(b"<") - part.count(b"</")
            if self._bytes > MAX_WORKBOOK_BYTES or self._elements > MAX_WORKBOOK_ELEMENTS:
                raise Invalid(
                    f"The table {self._title} unpacks to more than the limit of {format_size(MAX_WORKBOOK_BYTES)} or"
                    f" {MAX_WORKBOOK_ELEMENTS:,} XML elements: save the sheet as CSV."
                )
            # Entities would grow after they were counted, and UTF-16 would hide them. No spreadsheet writes either.
            if b"<!DOCTYPE" in part or b"\0" in part:
                raise zipfile.BadZipFile
        return io.BytesIO(self._parts[name])


@contextmanager
def _reporting_damage(name: str) -> Iterator[None]:
    """Turn the errors of reading a damaged workbook into ``Invalid``, and silence warnings."""
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            yield
    except _DAMAGE + _NONSENSE:
        raise Invalid(f"The table {name} is damaged or not an xlsx file: save it again, as xlsx or CSV.") from None


def read_sheets(content: bytes, name: str, preferred: Collection[str]) -> Iterator[tuple[str, Lines]]:
    """Return the name for messages and the rows of the preferred sheets, or else of all visible ones."""
    try:
        from openpyxl.reader.excel import ExcelReader
        from openpyxl.utils import column_index_from_string
    except ImportError:
        raise Invalid(
            f"Reading {name} needs the Python package openpyxl: install it ({sys.executable} -m pip install openpyxl),"
            " or save the sheet as CSV."
        ) from None
    with _reporting_damage(name):
        # load_workbook would also read the styles, and look into each of the two dozen sheets of RVTools.
        reader: Any = ExcelReader(io.BytesIO(content), read_only=True, data_only=True, keep_links=False)
        reader.archive = BoundedArchive(content, name)
        reader.read_manifest()
        reader.read_workbook()
        visible = [sheet for sheet in reader.parser.sheets if sheet.state == "visible"]
        reader.parser.sheets = [sheet for sheet in visible if sheet.name.casefold() in preferred] or visible
        parts = {sheet.name: reader.archive.read(link.target) for sheet, link in reader.parser.find_sheets()}
        reader.read_strings()
        reader.read_worksheets()
    for sheet in reader.wb.worksheets:
        title = f"{name}, sheet {sheet.title}"
        xml = parts[sheet.title]
        merged = {
            (int(top), column_index_from_string(at.decode()) - 1): int(end) for at, top, end in _MERGED.findall(xml)
        }
        yield title, _sheet_rows(sheet, xml, title, merged)


def _sheet_rows(sheet: Any, xml: bytes, name: str, merged: dict[tuple[int, int], int]) -> Lines:
    """Yield the rows of a sheet as text, and refuse hidden rows and formulas without a result.

    :param merged: the last line for which the value of each merged cell counts, by the line and column of the cell.
    """
    # Some programs state a wrong size.
    sheet.reset_dimensions()
    rows = enumerate(sheet.iter_rows(values_only=True), 1)
    spans: dict[int, tuple[int, str]] = {}
    cells_left = MAX_ROWS * MAX_COLUMNS
    while True:
        with _reporting_damage(name):
            line, values = next((row for row in rows if row[1] or row[0] > SHEET_LINES), (0, ()))
        if not line:
            break
        cells_left -= len(values)
        if cells_left < 0:
            raise Invalid(f"{name} has more than the limit of {MAX_COLUMNS} columns. Remove unused ones.")
        cells = ["" if value is None else str(value) for value in values]
        if merged:
            spans |= {at: (merged[line, at], cell) for at, cell in enumerate(cells) if (line, at) in merged}
            spans = {at: span for at, span in spans.items() if span[0] >= line}
            cells += [""] * (max(spans, default=0) + 1 - len(cells))
            cells = [spans[at][1] if at in spans else cell for at, cell in enumerate(cells)]
        yield line, cells
    if match := _HIDDEN.search(xml):
        raise Invalid(
            f"{name}, line {match[1].decode()} is hidden, so it is unclear whether it is meant. Show or delete hidden"
            " rows, or copy the visible ones to a new file."
        )
    if match := _NOT_CALCULATED.search(xml):
        raise Invalid(
            f"{name}, cell {match[1].decode()}: its formula has no result. Open and save it in a spreadsheet."
        )
