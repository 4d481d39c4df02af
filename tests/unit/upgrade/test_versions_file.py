# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The file of versions as people save and edit it."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.plugin_utils.versions_file import (
    as_text,
    read_versions_file,
    write_versions_file,
)

VERSIONS = {"kernel": "7.0.2-1-pve", "lxcfs": "6.10", "pve-manager": "9.2.11", "qemu-server": "1:9.2.6"}
TEXT = as_text(VERSIONS)


def read(tmp_path, content):
    (tmp_path / "tested.yml").write_bytes(content if isinstance(content, bytes) else content.encode())
    return read_versions_file(str(tmp_path / "tested.yml"))


@pytest.mark.parametrize("content", [TEXT, TEXT.replace('"', ""), TEXT.replace("\n", "\r\n").encode("utf-16")])
def test_it_is_read_as_it_was_typed(tmp_path, content):
    assert read(tmp_path, content) == VERSIONS


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("", "has no 'versions:'"),
        (TEXT[: TEXT.index("  qemu")], "it is cut short"),
        (TEXT.replace("format: 1", "format: 2"), "has format 2, and this version reads 1"),
        (TEXT.replace("lxcfs", "kernel"), "has 'kernel' twice. Remove one of them; see line 5"),
        (TEXT.replace("lxcfs", "openssl"), "openssl is not a package of the kernel, .* Correct line 5"),
        (TEXT.replace("6.10", r"6\nPin-Priority: 1001"), "is not a version of lxcfs"),
        (TEXT.replace("  qemu", "qemu"), "unknown key 'qemu-server' in line 7"),
        (TEXT.replace("pve-manager", "pve-cluster"), "has no version of pve-manager"),
        (TEXT.replace("  lxcfs", "<<<<<<< HEAD\n  lxcfs"), "not valid YAML .*Correct line"),
    ],
)
def test_what_is_wrong_is_named(tmp_path, content, message):
    with pytest.raises(Invalid, match=message):
        read(tmp_path, content)


def test_no_other_file_is_replaced(tmp_path):
    path = tmp_path / "cluster.yml"
    assert [write_versions_file(str(path), versions) for versions in (None, VERSIONS, VERSIONS)] == [False, True, False]
    path.write_text("pve_exact: true\n")
    with pytest.raises(Invalid, match="would replace"):
        write_versions_file(str(path), None)
    assert [(file.name, file.read_text()) for file in tmp_path.iterdir()] == [("cluster.yml", "pve_exact: true\n")]
