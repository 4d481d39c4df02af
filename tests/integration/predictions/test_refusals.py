# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each refusal in the sources of Proxmox VE has its finding or a reason, and each block a refusal or a harm."""

from __future__ import annotations

from pathlib import Path

import yaml

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Severity
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import disk_kinds, move_kinds
from tests.integration.predictions.causes import refuses, shows

TABLE = yaml.safe_load(Path(__file__).with_name("refusals.yml").read_text(encoding="utf-8"))
ROWS = [(words, row) for rows in TABLE["refusals"].values() for words, row in rows.items()]
FINDINGS = [(words, row["finding"]) for words, row in ROWS if "finding" in row]
KINDS = move_kinds() | disk_kinds()


def test_each_refusal_has_a_known_finding_or_a_reason() -> None:
    assert all(list(row) in (["finding"], ["handled"], ["unforeseeable"]) for _words, row in ROWS)
    assert {name for _words, name in FINDINGS} - set(KINDS) == set()


def test_the_random_cases_expect_these_words_of_each_finding() -> None:
    assert [(words, name) for words, name in FINDINGS if refuses(name) and not shows(name, words)] == []


def test_only_a_refusal_or_certain_harm_blocks() -> None:
    refused = {name for words, name in FINDINGS if not words.startswith("skips")} | set(filter(refuses, KINDS))
    blocking = {name for name, kind in KINDS.items() if kind.severity is Severity.BLOCK}
    assert blocking - refused == set(TABLE["harm"])
