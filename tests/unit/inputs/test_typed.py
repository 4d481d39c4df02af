# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Durations, rates, paths and names of variables as people type them."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.argument_spec import normalize_options
from ansible_collections.pve.mobility.plugins.module_utils.common.quantity import (
    parse_rate_kib,
    parse_rate_mb,
    parse_seconds,
)
from ansible_collections.pve.mobility.plugins.module_utils.common.spelling import likely_intended_names
from ansible_collections.pve.mobility.plugins.module_utils.surface import mask_secrets


@pytest.mark.parametrize(
    ("text", "value"),
    [
        (90, 90),
        ("90", 90),
        ("90s", 90),
        ("15m", 900),
        ("1h30m", 5400),
        ("1 h 30 min", 5400),
        (2.5, 2.5),
    ],
)
def test_a_duration(text: Any, value: float) -> None:
    assert parse_seconds(text) == value


@pytest.mark.parametrize(("text", "value"), [(100, 100), ("100", 100), ("100M", 102400), ("2 GiB/s", 2097152)])
def test_a_rate(text: Any, value: float) -> None:
    assert parse_rate_kib(text) == value


def test_a_rate_of_replication_is_in_megabytes() -> None:
    assert [parse_rate_mb(text) for text in (1.5, "80", "80M")] == [1.5, 80, 80]


@pytest.mark.parametrize("text", ["", "1x", "h", "15m later", "nan", "inf", "100M", True])
def test_what_is_no_duration_is_refused_with_its_option(text: Any) -> None:
    with pytest.raises(Invalid, match="timeout: "):
        normalize_options({"timeout": text}, {"timeout": {"type": "str"}})


def test_options_become_numbers_and_absolute_paths_at_every_depth(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    path, rate = {"type": "path"}, {"type": "str"}
    spec: dict[str, Any] = {
        "ca_path": path,
        "journal": path,
        "dest": {"type": "list", "elements": "path"},
        "rpo_by_tag": {"type": "dict"},
        "rules": {"type": "list", "elements": "dict", "options": {"rate": rate}},
    }
    given = {
        "ca_path": "ca.pem",
        "journal": None,
        "dest": ["a.md", "/b.md"],
        "rpo_by_tag": {"db": "5m"},
        "rules": [{"rate": "50M"}, {"rate": None}],
    }
    assert normalize_options(given, spec) == {
        "ca_path": str(tmp_path / "ca.pem"),
        "journal": None,
        "dest": [str(tmp_path / "a.md"), "/b.md"],
        "rpo_by_tag": {"db": 300},
        "rules": [{"rate": 50}, {"rate": None}],
    }


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("tagret", "targets"),
        ("target_node", "targets"),
        ("ndoe", "node"),
        ("paralel", "parallel"),
        *((name, None) for name in ("region", "port", "stage", "mode", "node_exporter_version", "report_email")),
    ],
)
def test_only_what_was_hardly_anything_else_is_misspelt(written: str, meant: str | None) -> None:
    known = ["node", "targets", "parallel", "state", "storages", "report"]
    assert next(iter(likely_intended_names(written, known)), None) == meant


def test_a_secret_is_masked_without_the_line_break_of_its_file() -> None:
    assert mask_secrets({"msg": ["no s3cret here"]}, {"s3cret\n", "\n"}) == {"msg": ["no ******** here"]}
