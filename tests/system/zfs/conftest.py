# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One machine with real OpenZFS for all tests, and new pools for each."""

from __future__ import annotations

import pytest

from tests.helpers.prerequisites import skip_because
from tests.system.zfs.pools import RealPools, clear
from tools.openzfs.build import image, why_not
from tools.openzfs.machine import booted


@pytest.fixture(scope="session")
def running_machine():
    skip_because(why_not())
    with booted(image()) as machine:
        yield machine


@pytest.fixture
def machine(running_machine):
    """The machine without any pool."""
    yield running_machine
    clear(running_machine)


@pytest.fixture
def real_pools(machine, monkeypatch):
    """``real_pools(lab, pve2=Vdev(...))`` puts real ZFS under a lab: see :class:`tests.system.zfs.pools.RealPools`."""

    def attach(lab, **vdevs):
        pools = RealPools(machine, lab)
        pools.create(vdevs)
        pools.take_over(monkeypatch)
        return pools

    return attach
