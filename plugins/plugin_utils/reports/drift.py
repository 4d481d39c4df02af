# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A comparison as a report: the usual forms, JUnit XML for CI, and text for the textfile collector of Prometheus."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Mapping
from typing import Any
from xml.etree import ElementTree

from ...module_utils.api.clock import Clock
from ...module_utils.common.grouped import group_by_key
from ...module_utils.work.report import label_of
from . import page
from .lists import write_lists

TYPES = (*page.TYPES, ".xml", ".prom")
_COLUMNS = ("state", "area", "subject", "wanted", "found")
_JUNIT = {"drifted": "failure", "unknown": "error"}


def write(path: str, result: Mapping[str, Any], host: str) -> None:
    """:param host: stands for the cluster in the inventory. :raises Invalid: the file cannot be written."""
    if path.lower().endswith(".xml"):
        page.write_text(path, _junit(result, host))
    elif path.lower().endswith(".prom"):
        page.write_text(path, _metrics(result, host))
    else:
        _page(path, result, host)


def _page(path: str, result: Mapping[str, Any], host: str) -> None:
    cluster = result.get("cluster") or {"name": None, "version": None}
    by_state = group_by_key((item["state"], item) for item in result["compared"])
    uncovered = [row | {"label": label_of(row)} for row in result.get("uncovered", ())]
    facts = {key: value for key, value in result.items() if key not in ("msg", "invocation", "exception")}
    write_lists(
        path,
        f"Drift of {cluster['name'] or host}",
        result["summary"],
        {
            "Drifted": (_COLUMNS, by_state.get("drifted")),
            "Unknown": (_COLUMNS, by_state.get("unknown")),
            "In order": (_COLUMNS, by_state.get("ok")),
            "Guests that no replication rule covers": (("label", "node", "replicas"), uncovered),
            "Not compared": (("area",), [{"area": area} for area in result.get("not_compared", ())]),
        },
        facts | {"cluster": cluster},
        good=result["state"] == "ok",
    )


def write_steps(path: str, result: Mapping[str, Any], host: str) -> None:
    """Write the report of ``apply``. :raises Invalid: the file cannot be written."""
    cluster = result.get("cluster") or {"name": None, "version": None}
    left = [item for item in result.get("compared", ()) if item["state"] != "ok"]
    facts = {key: value for key, value in result.items() if key not in ("msg", "invocation", "exception", "failure")}
    plan = f", plan {result['plan_id']}" if result.get("steps") else ""
    write_lists(
        path,
        f"Repair of {cluster['name'] or host}{plan}",
        result.get("msg") or result["summary"],
        {
            "Steps": (("state", "area", "what", "needs", "why"), result.get("steps")),
            "Warnings": (("warning",), [{"warning": text} for text in result.get("warnings", ())]),
            "Not as wanted": (_COLUMNS, left),
        },
        {"summary": result.get("msg"), **facts, "cluster": cluster},
        good=bool(result.get("done")),
    )


def _junit(result: Mapping[str, Any], host: str) -> str:
    counts = result["counts"]
    totals = {"tests": sum(counts.values()), "failures": counts["drifted"], "errors": counts["unknown"]}
    attributes = {"name": f"drift of {host}", **{name: str(number) for name, number in totals.items()}}
    root = ElementTree.Element("testsuites", attributes)
    suite = ElementTree.SubElement(root, "testsuite", attributes)
    for item in result["compared"]:
        case = ElementTree.SubElement(
            suite, "testcase", classname=f"{host}.{item['area']}", name=_legal(item["subject"])
        )
        if item["state"] in _JUNIT:
            message = _legal(f"wanted: {item['wanted']}; found: {item['found']}")
            ElementTree.SubElement(case, _JUNIT[item["state"]], type=item["state"], message=message).text = message
    ElementTree.indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{ElementTree.tostring(root, encoding="unicode")}\n'


def _legal(text: str) -> str:
    """XML cannot hold control characters, not even escaped."""
    return "".join(char if char.isprintable() else " " for char in text)


def _metrics(result: Mapping[str, Any], host: str) -> str:
    own = f"inventory_host={json.dumps(_legal(host), ensure_ascii=False)}"
    items = Counter((item["area"], item["state"]) for item in result["compared"])
    areas = sorted({area for area, _state in items})
    metrics = {
        "items": (
            "Compared items by area and state.",
            {
                f'{own},area="{area}",state="{state}"': items[area, state]
                for area in areas
                for state in result["counts"]
            },
        ),
        "uncovered_guests": (
            "Guests that no replication rule covers.",
            {own: len(result["uncovered"])} if "uncovered" in result else {},
        ),
        "last_run_timestamp_seconds": ("When the comparison ran.", {own: int(Clock().date())}),
    }
    lines = []
    for name, (meaning, samples) in metrics.items():
        lines += [f"# HELP pve_mobility_drift_{name} {meaning}", f"# TYPE pve_mobility_drift_{name} gauge"]
        lines += [f"pve_mobility_drift_{name}{{{labels}}} {value}" for labels, value in samples.items()]
    return "\n".join(lines) + "\n"
