# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Text and JSON files as editors, shells and Ansible write them."""

from __future__ import annotations

import sys
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid, MissingPackage
from ansible_collections.pve.mobility.plugins.module_utils.inputs.files import read_json, read_text, replace_file

TEXT = '{"name": "Büro"}\r\n'


@pytest.mark.parametrize(
    "content",
    [
        *(TEXT.encode(name) for name in ("utf-8", "utf-8-sig", "utf-16", "utf-32", "cp1252")),
        f"\ufeff{TEXT}".encode("utf-16-be"),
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
    "not a text file": b"PK\x03\x04\0\0",
    "save it as UTF-8": TEXT.encode("utf-16-le"),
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


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("note", ["Büro", "Größe geprüft", "São Paulo", "€ 5", "“old”"])
def test_text_stays_as_it_was_typed(tmp_path, encoding, note):
    text = f"name;memory;note\r\nweb01;4096;{note}\r\ndb01;8192;\r\n"
    (tmp_path / "a.csv").write_bytes(text.encode(encoding))
    assert read_text(tmp_path / "a.csv", "table") == text


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32"])
@pytest.mark.parametrize(
    "text", ["# ✓ ok\n", "vm\r\n✅ geprüft\r\n", "✅ Facturación", "→", "é", "±½ °C ™", "日本", "a: 1"]
)
def test_a_short_file_with_symbols_is_read_as_it_was_saved(tmp_path, encoding, text):
    (tmp_path / "a").write_bytes(text.encode(encoding))
    assert read_text(tmp_path / "a", "table") == text


@pytest.mark.parametrize("text", ["é", "# € ok\n", "±½ °C ™", "„Büro“ – groß", "año; ¿qué?"])
def test_a_short_file_that_is_not_utf_8_is_windows_1252(tmp_path, text):
    (tmp_path / "a").write_bytes(text.encode("cp1252"))
    assert read_text(tmp_path / "a", "table") == text


def test_a_missing_library_is_not_taken_for_a_damaged_file(tmp_path):
    (tmp_path / "a.json").write_text("{}")
    with mock.patch.dict(sys.modules, charset_normalizer=None), pytest.raises(MissingPackage) as raised:
        read_json(tmp_path / "a.json", "journal")
    assert "pip install charset-normalizer" in raised.value.message and not isinstance(raised.value, Invalid)


def test_a_replaced_file_keeps_its_permissions_and_its_links(tmp_path):
    replace_file(tmp_path / "file", b"old", mode=0o600)
    (tmp_path / "link").symlink_to("file")
    replace_file(tmp_path / "link", b"new")
    assert ((tmp_path / "file").read_bytes(), (tmp_path / "file").stat().st_mode & 0o777) == (b"new", 0o600)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["file", "link"]


def test_a_write_that_fails_leaves_the_old_file(tmp_path):
    (tmp_path / "file").write_bytes(b"old")
    with (
        mock.patch("os.fsync", side_effect=OSError(28, "No space left on device")),
        pytest.raises(OSError, match="space"),
    ):
        replace_file(tmp_path / "file", b"new")
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [b"old"]
