# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Package sources on the way from Debian 12 to 13."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.software.apt_sources import (
    convert_sources,
    uses_release,
)


@pytest.mark.parametrize(
    ("path", "before", "after"),
    [
        (
            "a.list",
            "# for bookworm\ndeb http://a bookworm-security main\n",
            "# for bookworm\ndeb http://a trixie-security main\n",
        ),
        ("a.list", "deb http://a/ceph-reef bookworm pvetest\r\n", "deb http://a/ceph-squid trixie pve-test\r\n"),
        ("a.list", "deb\thttp://a bookworm-backports main", "# deb\thttp://a bookworm-backports main"),
        (
            "a.list",
            "deb [ signed-by=/bookworm.gpg ] http://a bookworm x",
            "deb [ signed-by=/bookworm.gpg ] http://a trixie x",
        ),
        ("a.sources", "suites: bookworm\n bookworm-backports\nComponents: x\n", "suites: trixie\nComponents: x\n"),
        (
            "a.sources",
            "Types: deb\nSuites: bookworm-backports\n\nSuites: bookworm\n",
            "# Types: deb\n# Suites: bookworm-backports\n\nSuites: trixie\n",
        ),
        (
            "a.sources",
            "Suites: bookworm\nSigned-By: /etc/apt/trusted.gpg.d/proxmox-release-bookworm.gpg",
            "Suites: trixie\nSigned-By: /usr/share/keyrings/proxmox-archive-keyring.gpg",
        ),
    ],
)
def test_sources_are_converted_once_and_backports_are_removed(path, before, after):
    assert convert_sources(path, before) == after == convert_sources(path, after)
    assert uses_release(path, before, "bookworm")
    assert not uses_release(path, after, "bookworm")


def test_a_disabled_source_is_not_in_use():
    assert not uses_release("a.sources", "Suites: bookworm\nEnabled: no\n\nSuites: trixie\n", "bookworm")
