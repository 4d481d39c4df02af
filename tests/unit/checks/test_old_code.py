# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Updates that are installed, but not in effect."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.checks.old_code import check_updates_in_effect
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.running import RunningVm
from ansible_collections.pve.mobility.plugins.module_utils.model.software.old_code import OldCode

from .fixtures import Fixture
from .made import VM, scope

PACKAGES = {"pve-qemu-kvm": "10.1.2-4", "proxmox-kernel-6.17.10-1-pve-signed": "6.17.10-1"}


def node(qemu="10.1.2", kernel="6.17.10-1-pve"):
    facts = NodeFacts(VM.node, kernel=kernel, packages=PACKAGES)
    return scope(node_facts=(facts,), running=(RunningVm(VM.vmid, VM.node, qemu=qemu),))


FIXTURES = [
    Fixture("old-qemu", lambda: node(qemu="10.0.2"), node),
    Fixture("restart-pending", lambda: node(kernel="6.17.4-1-pve"), node),
]


def test_the_shell_knows_of_revisions_and_of_pinned_kernels():
    asked = replace(node(kernel="6.17.4-1-pve"), old_code={VM.node: OldCode(vms=(VM.vmid,))})
    assert [finding.id for finding in check_updates_in_effect(asked)] == ["old-qemu"]
