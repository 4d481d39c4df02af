# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The file of an upgrade's journal."""

from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade.journal import write_journal


def test_a_journal_is_private_and_readable(tmp_path):
    path = tmp_path / "a" / "b" / "journal.json"
    write_journal(path, {"é": 1})
    assert (path.read_text(encoding="utf-8"), path.stat().st_mode & 0o777, path.parent.stat().st_mode & 0o777) == (
        '{"é": 1}',
        0o600,
        0o700,
    )
