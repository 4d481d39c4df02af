# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which findings fail the role zfs_storage."""

import pytest

from ansible_collections.pve.mobility.plugins.filter.failing_standard import failing_standard

FINDINGS = [
    {"id": "storage-undefined", "severity": "block"},
    {"id": "storage-twice", "severity": "block"},
    {"id": "dataset-missing", "severity": "block", "node": "pve2"},
]


@pytest.mark.parametrize(
    ("criteria", "left"),
    [
        ({"repair": True, "move_disks": True}, [0, 1, 2]),
        ({"check_mode": True}, [0, 1, 2]),
        ({"check_mode": True, "repair": True}, [1, 2]),
        ({"check_mode": True, "move_disks": True}, [2]),
        ({"outside_limit": ["pve2"], "accept": ["storage-twice"]}, [0]),
        ({"fail_on": "never"}, []),
    ],
)
def test_a_finding_counts_if_a_real_run_would_leave_it(criteria, left):
    assert failing_standard(FINDINGS, **criteria) == [FINDINGS[index] for index in left]
