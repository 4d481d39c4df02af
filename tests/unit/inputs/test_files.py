# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Text and JSON files as editors, shells and Ansible write them."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.inputs.files import read_json, read_text

TEXT = '{"name": "Büro"}\r\n'


@pytest.mark.parametrize(
    "content",
    [
        *(TEXT.encode(name) for name in ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32")),
        f"localhost | SUCCESS => {TEXT}".encode(),
        f"[WARNING]: No inventory was parsed\n\x1b[0;32mlocalhost | CHANGED => {TEXT}\x1b[0m".encode(),
    ],
)
def test_json_is_read_however_it_was_saved(tmp_path, content):
    (tmp_path / "a.json").write_bytes(content)
    assert read_json(tmp_path / "a.json", "plan") == {"name": "Büro"}


WRONG = {
    "is empty": b" \n",
    "cut off": b'{"name": [1,',
    "line 2, column 1": b'{"a": 1,\nname: "a long name"}',
    "save it as UTF-8": TEXT.encode("cp1252"),
    "not a text file": b"PK\x03\x04\0\0",
    "limit of 50 levels": b"[" * 51 + b"]" * 51,
    "nested deeper": b"[" * 100_000,
    "NaN in place of a number": b'{"cpu": NaN}',
    "thousands of digits": b"1" * 5000,
}


@pytest.mark.parametrize("cause", WRONG)
def test_an_error_names_the_file_and_the_cause(tmp_path, cause):
    (tmp_path / "a.json").write_bytes(WRONG[cause])
    with pytest.raises(Invalid, match=rf"The plan /.*a\.json .*{cause}"):
        read_json(tmp_path / "a.json", "plan")


def test_the_fallback_is_only_for_what_is_not_unicode(tmp_path):
    for encoding in ("cp1252", "utf-8"):
        (tmp_path / "a.csv").write_bytes("Büro".encode(encoding))
        assert read_text(tmp_path / "a.csv", "table", fallback="cp1252") == "Büro"
