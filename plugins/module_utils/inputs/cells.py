# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Values as spreadsheets write them. Each function raises ``ValueError`` with what to write instead."""

from __future__ import annotations

import re
from collections.abc import Mapping
from decimal import Decimal

_TRUE = "yes y true t on 1 1.0 x ja wahr oui vrai sí si verdadero vero waar sim verdadeiro sant prawda истина"
_FALSE = "no n false f off 0 0.0 nein falsch non faux falso nee onwaar não falskt fałsz ложь"
_BOOLEANS = {**dict.fromkeys(_TRUE.split(), True), **dict.fromkeys(_FALSE.split(), False)}
_WHOLE = re.compile(r"(\d{1,12}|[1-9]\d{0,2}(?:[,. '\u2019]\d{3}){1,3})(?:[.,]00?)?", re.ASCII)
_SCIENTIFIC = re.compile(r"\d(?:[.,](\d{0,20}))?E([+-]?\d{1,3})", re.ASCII | re.IGNORECASE)
_SIZE = re.compile(r"(\d[\d,. '\u2019]{0,20}?(?:E[+-]?\d{1,3})?) ?(?:([MGT])(?:i?B)?)?", re.ASCII | re.IGNORECASE)


def parse_yes_no_cell(text: str) -> bool:
    """Read yes or no, also as spreadsheets translate TRUE and FALSE."""
    if text.lower() not in _BOOLEANS:
        raise ValueError("write yes or no")
    return _BOOLEANS[text.lower()]


def parse_int_cell(text: str, least: int = 0, most: int = 999_999_999) -> int:
    """Parse ``4096``, ``4096.0`` or ``4,096`` into an integer within the limits.

    ``4,000`` is refused, because it may mean 4 or 4000.
    """
    if re.fullmatch(r"\d{1,3}[.,]000", text):
        raise ValueError(f"it is ambiguous, write {text[:-4]} or {text[:-4]}000")
    exact = _parse_scientific(text)
    if exact is not None and exact == int(exact):
        text = str(int(exact))
    match = _WHOLE.fullmatch(text)
    number = int(re.sub(r"\D", "", match[1])) if match else None
    if number is None or not least <= number <= most:
        raise ValueError(f"write a whole number from {least} to {most}")
    return number


def parse_mib_cell(text: str, unit: str = "M") -> int:
    """Parse a size such as ``4096``, ``16G`` or ``1,5 GB`` into MiB.

    :param unit: the unit of a number that has none.
    """
    match = _SIZE.fullmatch(text)
    if match is None:
        raise ValueError(f"write {unit.upper()}iB, or for example 16G")
    factor: int = 1024 ** "MGT".index((match[2] or unit).upper())
    if factor == 1:
        return parse_int_cell(match[1])
    mib = _parse_decimal(match[1]) * factor
    if 0 < mib < 1:
        # Rounded to 0, it would mean that no size is set.
        raise ValueError("write at least 1 MiB")
    return round(mib)


def _parse_decimal(text: str) -> Decimal:
    """Parse ``1.5``, ``1,5``, ``1.5E+00`` or ``1 024``. ``1,024`` is refused: its separator may be for decimals."""
    if (exact := _parse_scientific(text)) is not None:
        return exact
    if re.fullmatch(r"[1-9]\d{0,2}[.,]\d{3}", text):
        raise ValueError("it is ambiguous, write it without a thousands separator and with at most two decimals")
    if re.fullmatch(r"\d+(?:[.,]\d+)?", text):
        return Decimal(text.replace(",", "."))
    if _WHOLE.fullmatch(text):
        return Decimal(parse_int_cell(text))
    raise ValueError("write a number such as 16 or 1.5")


def _parse_scientific(text: str) -> Decimal | None:
    """Parse ``4E+00`` or ``4,096E+03``; return None for any other notation. A number that lacks digits is refused."""
    match = _SCIENTIFIC.fullmatch(text)
    if match is None:
        return None
    if len(match[1] or "") < int(match[2]):
        raise ValueError("the spreadsheet may have rounded it, so write all its digits")
    return Decimal(text.replace(",", "."))


def parse_choice_cell(text: str, values: Mapping[str, str]) -> str:
    """Return the value for a spelling, in any letter case."""
    if text.lower() not in values:
        raise ValueError(f"write {' or '.join(dict.fromkeys(values.values()))}")
    return values[text.lower()]


def parse_list_cell(text: str) -> list[str]:
    """Split a cell at commas, semicolons and line breaks.

    Empty items keep their place.
    """
    return [item.strip() for item in re.split(r"[,;\n]", text.rstrip(",;"))]
