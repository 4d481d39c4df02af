# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Through which release datacenter.cfg is written, and what happens if the write does not last."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MaybeSent
from ansible_collections.pve.mobility.plugins.module_utils.execution.datacenter import cluster_options, network_info
from tests.unit.api.canned import CannedSession, InTurn, outcome
from tests.unit.placement.small import names

BEFORE = {"mac_prefix": "BC:24:11", "keyboard": "de"}
LIMITED = BEFORE | {"bwlimit": "migration=100"}
LIMIT = {"bwlimit": {"migration": 100}}
DIFFERS = (
    "Conflict: datacenter.cfg was written, but {} differs, because another user changed the file at"
    " the same time. Check the file and run this again."
)


def cluster_of(*versions, options=(BEFORE,), **more):
    """The first node is the API host, and a node without a version is off."""
    nodes = dict(zip(names(123), versions, strict=False))
    return CannedSession(
        {
            "/version": {"version": versions[0]},
            "/nodes": [{"node": name, "status": "online" if version else "offline"} for name, version in nodes.items()],
            **{f"/nodes/{name}/version": {"version": version} for name, version in nodes.items()},
            "/cluster/options": InTurn(*options),
            "/cluster/ha/status/current": [{"quorate": 1}],
            "/access/permissions": {"/": {"Sys.Modify": 1, "Sys.Audit": 1}},
        }
        | more
    )


def change(session, options, check=False):
    return outcome(cluster_options.run, session, cluster_options.from_options(options), check)


@pytest.mark.parametrize(
    "answer, after, expected",
    [
        (None, LIMITED, ["bwlimit"]),
        (MaybeSent("lost"), LIMITED, ["bwlimit"]),
        (MaybeSent("lost"), BEFORE, "MaybeSent: lost"),
        (None, BEFORE, DIFFERS.format("bwlimit")),
        (None, {"mac_prefix": "BC:24:11", "bwlimit": "migration=100"}, DIFFERS.format("keyboard")),
    ],
)
def test_a_write_is_read_back(answer, after, expected):
    session = cluster_of("9.1.4", options=(BEFORE, after), **{"PUT /cluster/options": answer})
    result = change(session, LIMIT)
    assert (result if isinstance(result, str) else result["updated"]) == expected
    assert session.writes == [("PUT /cluster/options", {"bwlimit": "migration=100"})]


REPLICATION = {"replication": {"type": "secure"}}


@pytest.mark.parametrize(
    "versions, options, refusal",
    [
        (
            ("8.4.1", "9.1.4", "9.2.0"),
            REPLICATION,
            (
                "Unsupported: replication needs Proxmox VE 9.0, and the newest API host, lab, runs 8.4.1. Add"
                " pve3 to api_host, or omit the option."
            ),
        ),
        (
            ("8.4.1", "8.4.2"),
            REPLICATION,
            (
                "Unsupported: replication needs Proxmox VE 9.0, and the newest API host, lab, runs 8.4.1. No"
                " online node runs that release. Upgrade the cluster to 9.0 first, or omit the option."
            ),
        ),
        (
            ("8.4.1", "9.1.4"),
            {"absent": ["replication"]},
            (
                "Unsupported: The API host lab runs 8.4.1 and would remove settings from datacenter.cfg that"
                " only pve2 (9.1.4) can read. Add one of these nodes to api_host."
            ),
        ),
        (("9",), LIMIT, "Invalid: lab does not report its release of Proxmox VE. Check api_host and api_port."),
    ],
)
def test_a_host_that_is_too_old_neither_writes_nor_calls_a_key_absent(versions, options, refusal):
    assert (change(session := cluster_of(*versions), options), session.writes) == (refusal, [])


def test_older_nodes_are_warned_of():
    assert change(cluster_of("9.1.4", "8.4.1"), REPLICATION, check=True)["warnings"] == [
        (
            "pve2 cannot read replication and will erase it the next time it writes datacenter.cfg: upgrade"
            " the nodes soon, and do not change datacenter.cfg through them."
        )
    ]


@pytest.mark.parametrize(
    "before, preflight, warns",
    [({}, "warn", True), ({}, "skip", False), ({"migration": "type=insecure"}, "warn", False)],
)
def test_insecure_is_warned_of_when_it_is_new(before, preflight, warns):
    options = {"migration": {"type": "insecure"}, "preflight": preflight} | LIMIT
    assert len(change(cluster_of("9.1.4", options=[BEFORE | before]), options, check=True)["findings"]) == warns


def test_without_a_network_no_node_is_asked():
    session = cluster_of("9.1.4", **{"/access/permissions": {"/": {}}})
    result = network_info.run(session, [], 0)
    assert (result["networks"], result["link_mbit"], result["unread"]) == ([], None, [])
    assert session.asked == ["/version", "/cluster/options", "/access/permissions"]
