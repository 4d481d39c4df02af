# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What guests and their nodes report of memory: after a boot, with shared pages, and with a standby cache."""

from __future__ import annotations

import pytest

from tests.helpers.client import Lab

GIB = 2**30


def lab_with(**more):
    vm = {"node": "pve1", "memory": "16G", "memory_used": "12G", "disk": "shared:1G"}
    return Lab.from_dict({"nodes": ["pve1", "pve2"], "guests": {100: vm | more}})


def figures(lab):
    """Return GiB: the VM's mem and memhost, and what its node uses and shares."""
    lab.advance(20)
    (vm,) = lab.get("/cluster/resources", {"type": "vm"})
    node = lab.get(f"/nodes/{vm['node']}/status")
    return [size / GIB for size in (vm["mem"], vm["memhost"], node["memory"]["used"], node["ksm"]["shared"])]


def migrate(lab):
    assert lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1})) == "OK"


@pytest.mark.parametrize(("ostype", "size"), [("l26", 2), ("win11", 12)])
def test_linux_is_small_after_a_boot_and_grows_wherever_it_runs(ostype, size):
    lab = lab_with(running=False, ostype=ostype)
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/status/start"))
    assert figures(lab) == [size, size, size + 2, 0]
    migrate(lab)
    assert figures(lab) == [size, size, size + 2, 0]
    lab.advance(5 * 3600)
    assert figures(lab) == [12, 12, 14, 0]


def test_shared_pages_arrive_unmerged():
    lab = lab_with(memory_shared="5G", memory_standby="1G")
    assert figures(lab) == [11, 7, 9, 5]
    migrate(lab)
    assert figures(lab) == [11, 12, 14, 0]
    lab.advance(3600)
    assert figures(lab) == [11, 7, 9, 5]
