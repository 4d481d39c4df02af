# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before packages are installed, and before a token or a permission is removed."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Conflict, Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution import api_access
from ansible_collections.pve.mobility.plugins.module_utils.execution.node import identity
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.packages import major, space
from ansible_collections.pve.mobility.plugins.module_utils.execution.packages.checklist import (
    checklist as run_checklist,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning import access

from . import FAILS, refuses

CA, OWN, OTHER = (":".join([byte] * 32) for byte in ("AA", "BB", "CC"))
GIB = 2**30


@pytest.mark.parametrize(
    ("shown", "wanted", "said"),
    [
        ((CA, OWN), "pve1", ""),
        ((CA, OWN), None, ""),
        ((CA, OWN), "pve2", "not pve2"),
        ((OTHER, OWN), "pve1", "another cluster"),
        ((CA, OTHER), "pve1", "another cluster"),
        ((), "pve1", "not a Proxmox VE node"),
    ],
)
def test_a_host_has_to_show_the_certificates_of_its_node(shown, wanted, said, monkeypatch):
    monkeypatch.setattr(identity, "ca_fingerprint", lambda _rows: CA)
    session = Mock(**{"get.return_value": [{"node": "pve1", "ssl_fingerprint": OWN}]})
    answer = "\n".join(["pve1.example.com", *(f"sha256 Fingerprint={item}" for item in shown)])
    assert refuses((Invalid, Conflict), identity.identify_node, session, "host", answer, wanted, saying=said) == bool(
        said
    )


def checklist(text, *accept):
    return run_checklist(Mock(node="pve1", **{"host.run.return_value": [Output(0, text)]}), accept)


@pytest.mark.parametrize(
    ("text", "accept", "said"),
    [
        ("FAIL: storage is offline\n= SUMMARY =\nFAILURES: 1", "", "storage is offline.*pve8to9:WORD"),
        ("FAIL: storage is offline\n= SUMMARY =\nFAILURES: 1", "pve8to9:is", "storage is offline"),
        ("FAIL: storage is offline\n= SUMMARY =\nFAILURES: 1", "storage is offline", "storage is offline"),
        ("WARN: uefi lacks a package\n= SUMMARY =\nFAILURES: 0", "", "accept_checks=pve8to9:uefi"),
        ("PASS: all is well\n= SUMMARY =\nFAILURES: 1", "", "newest packages"),
        ("not found", "", "newest packages"),
    ],
)
def test_pve8to9_has_to_end_without_a_failure(text, accept, said):
    assert refuses(Blocked, checklist, text, accept, saying=said)


def test_warnings_and_accepted_failures_of_pve8to9_are_passed_on():
    text = "WARN: a guest runs\nNOTICE: read this\nFAIL: storage is offline\n= SUMMARY =\nFAILURES: 1"
    notes = checklist(text, "pve8to9:Offline")
    assert notes == [
        "pve8to9 WARN: a guest runs",
        "pve8to9 NOTICE: read this",
        "pve8to9 FAIL (accepted): storage is offline",
    ]


def test_new_sources_have_to_lead_to_9():
    assert [refuses(Blocked, major.require_nine, "pve1", version) for version in ("8.4.16", "9.0.3")] == [True, False]


def space_notes(root_free, partition, growth=0):
    """A kernel of 1 GiB is new. :param partition: what df says about the boot partition."""
    apt = Mock(node="pve1")
    apt.host.read.side_effect = ["7.0.2-1-pve", f"{root_free} /\n" * 3]
    apt.host.run.side_effect = [[Output(0, f"{GIB} 0"), Output(0, "ABCD-1234\n")], [partition]]
    kernel = SimpleNamespace(name="proxmox-kernel-7.0.3-1-pve-signed", old=None)
    return space.require_space(apt, SimpleNamespace(changes=[kernel], growth_bytes=growth, download_bytes=GIB))


@pytest.mark.parametrize(
    ("root_free", "partition_free", "growth", "said"),
    [(3 * GIB, GIB, 0, ""), (3 * GIB, GIB, GIB, "free on /,"), (3 * GIB, GIB - 1, 0, "free on the boot partition")],
)
def test_an_upgrade_has_to_fit_everywhere(root_free, partition_free, growth, said):
    partition = Output(0, f"{partition_free} /mnt")
    assert refuses(Blocked, space_notes, root_free, partition, growth, saying=said) == bool(said)


def test_a_boot_partition_that_cannot_be_read_is_named():
    assert space_notes(3 * GIB, FAILS) == ["The free space on the boot partition ABCD-1234 is unknown: no."]


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("new", ""),
        ("old", ""),
        (None, "Set secret_file"),
        (".", "is a directory"),
        ("missing/new", "must be a directory"),
        ("old/new", "must be a directory"),
    ],
)
def test_a_token_is_only_replaced_if_its_secret_can_be_saved(name, said, tmp_path):
    (tmp_path / "old").touch()
    request = Mock(secret_file=name and tmp_path / name)
    assert refuses(Invalid, api_access.usable_secret_file, request, saying=said) == bool(said)


@pytest.mark.parametrize(
    ("who", "role", "options", "removed"),
    [
        ("ops@pve", "ours", {}, True),
        ("ops@pve", "theirs", {}, False),
        ("ops@pve", "theirs", {"exclusive": True}, True),
        ("ops@pve", "theirs", {"absent": True}, False),
        ("ops@pve!t", "theirs", {}, False),
        ("ops@pve!t", "theirs", {"absent": True}, True),
        ("other@pve", "ours", {"absent": True, "exclusive": True}, False),
    ],
)
def test_permissions_that_others_have_given_stay(who, role, options, removed):
    wanted = Mock(
        user="ops@pve", token_id="ops@pve!t", owns="ours".__eq__, **{"absent": False, "exclusive": False} | options
    )
    assert access._is_replaced(wanted, SimpleNamespace(who=who, role=role)) == removed


def test_pve8to9_does_not_block_for_a_kernel_that_is_not_installed():
    assert (
        checklist("FAIL: unable to determine installed proxmox-kernel-6.2 version\n= SUMMARY =\nFAILURES: 1", "") == []
    )
