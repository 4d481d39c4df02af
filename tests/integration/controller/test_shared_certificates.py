# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The shells of one task are verified against one reading of the certificates, unless that is out of date."""

from unittest import mock

import pytest

from tests.helpers.by_token import session_of
from tests.helpers.client import Lab
from tests.helpers.lab_host import LabHost

pytestmark = pytest.mark.main_path


def test_two_nodes_cost_the_requests_of_one():
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"]})
    session = session_of(lab)
    assert [LabHost(lab.cluster, node).prove(session, node) for node in ("pve1", "pve2")] == ["pve1", "pve2"]
    assert session.sent == 2


def test_a_node_whose_certificate_was_renewed_since_the_reading_is_accepted():
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"]})
    session = session_of(lab)
    (cached,) = (row for row in session.get("/nodes", fresh=60.0) if row["node"] == "pve2")
    with mock.patch.dict(cached, ssl_fingerprint=":".join(["AA"] * 32)):
        assert LabHost(lab.cluster, "pve2").prove(session, "pve2") == "pve2"
    assert session.sent == 4
