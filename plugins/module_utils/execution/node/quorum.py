# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Do the other nodes keep the quorum when some are taken out? Read from the cluster at this moment."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from ...api.errors import MobilityError
from ...api.read import get_or_none
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.propstring import natural_sort_key
from ...common.quantity import join_with_and
from ...model.cluster.votes import QUORUMTOOL, Votes, parse_votes, spare_by_corosync
from .host import Host, usable_host

QDEVICE = "/cluster/config/qdevice"


@dataclass(frozen=True, slots=True)
class QuorumLoss:
    """What taking nodes out would do to the quorum, and the remedy.

    :ivar check: ``fencing`` if HA would reset the remaining nodes, otherwise ``quorum``.
    """

    check: str
    message: str
    remedy: str


def read_votes(session: Session, nodes: Collection[str]) -> Votes:
    """Read the votes with two requests. What cannot be read is unknown."""
    return parse_votes(nodes, get_or_none(session, "/cluster/config/nodes"), get_or_none(session, QDEVICE))


def quorum_losses(
    session: Session, nodes: Mapping[str, bool], without: Collection[str], host: Host | None, accept_option: str
) -> list[QuorumLoss]:
    """Return the problems if the quorum would be lost without these nodes, or without any one node.

    :param nodes: all nodes, and whether they are online.
    :param host: the shell of any node; if it can be used, corosync's own count decides.
    :param accept_option: the option with which the user accepts a check.
    """
    if len(nodes) < 2:
        return []
    counted = read_votes(session, nodes)
    offline = {name for name, online in nodes.items() if not online}
    heaviest = max(sorted(nodes.keys() - offline), key=lambda name: counted.nodes.get(name, 0), default="")
    absent = offline.union(without or [heaviest])
    spare = _spare_votes_by_corosync(session, usable_host(host, session), absent, counted)
    if counted.qdevice is not None:
        without_qdevice = replace(counted, qdevice=replace(counted.qdevice, connected=False))
        if without_qdevice.spare(absent) < 0 <= counted.spare(absent):
            # Only the vote of the QDevice keeps the quorum, so it has to be certain.
            qdevice_votes = _qdevice_connected_everywhere(session) if spare is None else spare >= 0
            if not qdevice_votes:
                counted = without_qdevice
    if spare is None:
        spare = counted.spare(absent)
    if spare >= 0:
        return []
    tally = counted.tally(absent) if counted.spare(absent) < 0 else "corosync expects more votes: see pvecm status"
    if without:
        who = join_with_and(sorted(without, key=natural_sort_key))
    elif len(set(counted.nodes.values())) == 1:
        who = "one more node"
    else:
        who = heaviest
    remedy = _quorum_remedy(counted, offline.difference(without), without)
    would_fence = _has_watchdogs(session, nodes.keys() - offline - set(without))
    if len(nodes) == 2 and len(absent) == 1 and counted.known and counted.qdevice is None and not would_fence:
        remedy += (
            f". Or add {accept_option}=quorum: while one node is down, the guests of the other keep running, but none"
            " can be started, changed or backed up. If the node stays down, turn it off and run pvecm expected 1 on the"
            " other"
        )
    found = [QuorumLoss("quorum", f"without {who} the cluster would lose its quorum ({tally})", remedy)]
    if without and would_fence:
        text = f"without {who} the other nodes have no quorum, and HA would reset them with all their guests"
        found.append(QuorumLoss("fencing", text, f"{remedy}, or disarm HA during the work"))
    return found


def _spare_votes_by_corosync(
    session: Session, host: Host | None, absent: Collection[str], counted: Votes
) -> int | None:
    """Return the votes to spare without the absent nodes, as corosync counts them; None if unknown."""
    if host is not None:
        with ignoring(MobilityError):
            rows = [row for row in session.get("/cluster/status") if row["type"] == "node" and row["name"] in absent]
            return spare_by_corosync(
                host.run(QUORUMTOOL)[0].text, {int(row["nodeid"]) for row in rows}, counted.qdevice
            )
    return None


def _qdevice_connected_everywhere(session: Session) -> bool:
    """Return whether each of the other API hosts is connected to the QDevice.

    Each node has its own connection, and reports only that one.
    """
    states = []
    for _host in session.connection.hosts[1:]:
        session.rotate()
        states.append((get_or_none(session, QDEVICE) or {}).get("State"))
    session.rotate()
    return all(state == "Connected" for state in states)


def _quorum_remedy(counted: Votes, offline: Collection[str], without: Collection[str]) -> str:
    if not counted.known:
        return f"the votes could not be read: check that the API answers {QDEVICE}"
    if offline:
        return f"bring back {join_with_and(sorted(offline, key=natural_sort_key))}"
    if counted.qdevice is not None and not counted.qdevice.connected:
        return "check corosync-qnetd on the QDevice, and corosync-qdevice on each node (pvecm status)"
    if len(without) > 1:
        return "take fewer nodes out of service at a time"
    if len(set(counted.nodes.values())) > 1:
        return "give all nodes the same quorum_votes in corosync.conf"
    return "add a QDevice (pvecm qdevice setup ADDRESS), or start corosync-qdevice if there is one"


def _has_watchdogs(session: Session, remaining: Collection[str]) -> bool:
    """Whether a remaining node has an armed watchdog, or gets one with the HA guests of the others."""
    answer = get_or_none(session, "/cluster/ha/status/manager_status")
    if answer is None:
        return True
    manager = answer.get("manager_status") or {}
    agents = answer.get("lrm_status") or {}
    active = any((agents.get(name) or {}).get("state") == "active" for name in remaining)
    return not manager.get("disarm") and (active or bool(manager.get("service_status")))
