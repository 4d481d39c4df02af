# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An administrator's own rules: JMESPath over the snapshot."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ..module_utils.checks.finding import Finding, Severity
from ..module_utils.common.errors import Invalid

_ID = re.compile(r"^[a-z][a-z0-9-]*$")
_FIELD = re.compile(r"\{(\w+)\}")


@dataclass(frozen=True, slots=True)
class CustomRule:
    """``expression`` finds what is wrong: each item of a list it yields is a finding, as is a plain ``true``."""

    id: str
    severity: Severity
    message: str
    remedy: str
    expression: Any

    def findings(self, snapshot: Mapping[str, Any]) -> Iterator[Finding]:
        """Yield what the rule finds in a cluster snapshot.

        :raises Invalid: the expression does not fit the cluster snapshot.
        """
        from jmespath.exceptions import JMESPathError

        try:
            answer = self.expression.search(snapshot)
        except JMESPathError as problem:
            raise Invalid(f"Rule {self.id} does not fit the cluster snapshot: {_one_line(problem)}.") from None
        for item in answer if isinstance(answer, list) else [answer] if answer else ():
            row = item if isinstance(item, Mapping) else {"value": item}
            yield Finding(
                id=self.id,
                severity=self.severity,
                message=_filled(self.message, row),
                remedy=_filled(self.remedy, row),
                guest=row["vmid"] if isinstance(row.get("vmid"), int) else None,
                node=_name(row, "node"),
                storage=_name(row, "storage"),
                evidence={key: value for key, value in row.items() if isinstance(value, str | int | float | bool)},
            )


def parse(rows: Iterable[Mapping[str, Any]], known: Iterable[str]) -> list[CustomRule]:
    """Read the option ``rules``.

    :param known: ids of the built-in findings, which a rule cannot take. :raises Invalid: a rule is wrong.
    """
    taken = set(known)
    found = []
    for number, row in enumerate(rows, 1):
        name = row["id"]
        if not _ID.match(name):
            raise Invalid(f"Rule {number} has the id {name!r}: use lower-case letters, digits and hyphens.")
        if name in taken:
            raise Invalid(f"Rule {number} has the id {name}, which is already used. Choose another one.")
        taken.add(name)
        remedy = row["remedy"] or "see your rule"
        expression = _compiled(name, row["expression"])
        found.append(
            CustomRule(
                name, severity=Severity(row["severity"]), message=row["message"], remedy=remedy, expression=expression
            )
        )
    return found


def _compiled(name: str, expression: str) -> Any:
    try:
        import jmespath
        from jmespath.exceptions import JMESPathError
    except ImportError:
        raise Invalid(
            "Custom rules need the Python library jmespath on the controller: pip install jmespath."
        ) from None
    try:
        return jmespath.compile(expression)
    except JMESPathError as problem:
        raise Invalid(f"The expression of rule {name} is not valid JMESPath: {_one_line(problem)}.") from None


def _one_line(problem: Exception) -> str:
    return str(problem).strip().splitlines()[0].rstrip(".:")


def _filled(text: str, row: Mapping[str, Any]) -> str:
    """``{label}`` becomes that field of what was found; braces around other words stay."""
    return _FIELD.sub(lambda match: str(row.get(match[1], match[0])), text)


def _name(row: Mapping[str, Any], key: str) -> str | None:
    value = row.get(key)
    return value if isinstance(value, str) else None
