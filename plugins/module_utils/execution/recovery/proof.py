# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a guest is taken from a node: the proof that the node is off, and a quorum without it."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial

from ...api.errors import Blocked, NoQuorum
from ...api.quorum import has_quorum
from ...common.propstring import natural_sort_key
from ...common.quantity import join_with_and, singular_or_plural
from ...model.cluster.votes import QUORUMTOOL
from ...work.engine import wait
from ..node.life import sign_of_life, still_alive_error
from .context import Recovery

WITNESSES = 2
"""The number of nodes that look for signs of life. Each takes some seconds to find none."""


def require_off(run: Recovery) -> None:
    """Require the user's statement that the node is off, and look for signs of life from other nodes.

    Check mode needs no statement.

    :raises Blocked: nobody has said that the node is off, or the node shows a sign of life.
    """
    node, session = run.node, run.session
    how = f"cut its power and set powered_off={node}, or give the playbook tasks that do it with fence=FILE"
    if not run.request.powered_off:
        if not run.check:
            raise Blocked(
                f"It is not certain that {node} is off. If it is only cut off, its guests would run twice. To recover"
                f" them, {how}."
            )
        run.result.notes.append(f"To recover the guests of {node}, {how}.")
        return
    status = session.retry(lambda: session.get("/cluster/status"))
    corosync = session.retry(lambda: session.get("/cluster/config/nodes"))
    online = [item.name for item in run.state.nodes if item.online]
    for witness in list(dict.fromkeys([run.shell.here, *online]))[:WITNESSES]:
        # An error of the connection to the witness would look like an answer of the dead node.
        if witness != run.shell.here and run.shell.run(witness, ["uname"])[0].rc:
            continue
        for name in run.request.powered_off:
            if name == node and run.request.fencing == "planned":
                continue
            if sign := sign_of_life(partial(run.shell.run, witness), name, status, corosync):
                raise still_alive_error(name, f"{sign}, as seen from {witness}")


def require_quorum(run: Recovery) -> None:
    """Require a quorum, lowering the expected votes if that is needed and allowed.

    :raises NoQuorum: there is no quorum, so /etc/pve cannot be written.
    """
    state, session, votes = run.state, run.session, run.state.voting
    if state.quorate is not False:
        return
    if obstacle := reason_not_to_lower_votes(run):
        text = f"The remaining nodes have no quorum ({votes.tally(state.offline)}). {obstacle}"
        if not run.check or run.request.powered_off:
            raise NoQuorum(text)
        run.result.failures.append(text)
        run.result.needs_proof = False
        return
    left = votes.left(state.offline)
    if not run.check:
        (output,) = run.shell.run(run.shell.here, ("pvecm", "expected", str(left)))
        quorate = partial(has_quorum, session)
        if output.rc or not wait(quorate, session.clock, session.clock.monotonic() + 30, 1.0, "the quorum"):
            raise NoQuorum(
                f"pvecm expected {left} gave {run.shell.here} no quorum ({output.reason}). See pvecm status."
            )
    run.result.changed = True
    run.result.notes.append(
        f"The expected votes {'would be' if run.check else 'are'} lowered to {left} until {run.node} joins again or"
        " corosync restarts. Do not add or remove nodes meanwhile."
    )


def reason_not_to_lower_votes(run: Recovery) -> str:
    """Return why the expected votes cannot or may not be lowered; empty if they may."""
    offline = run.state.offline
    if others := sorted(offline - {run.node, *run.request.powered_off}, key=natural_sort_key):
        return (
            f"{join_with_and(others)} {singular_or_plural(others)} missing too, and may have a quorum with {run.node}."
            f" Bring a node back, or cut their power and set powered_off={','.join(sorted(offline))} and"
            " lower_expected_votes=true."
        )
    votes = run.state.voting
    if votes.qdevice is not None and votes.left(offline) <= votes.qdevice.votes:
        return "Bring the QDevice back: corosync cannot be told to do without its votes."
    if votes.qdevice is not None and votes.spare(offline) >= 0:
        return f"The QDevice does not vote for them, so it may vote for {run.node}. See pvecm status on both sides."
    if not run.request.lower_expected_votes:
        return "To continue without one, set lower_expected_votes=true."
    here = run.shell.here
    (output,) = run.shell.run(here, QUORUMTOOL)
    if "Quorate:" not in output.text:
        return f"Corosync does not run on {here} ({output.reason}), so {run.node} may be healthy. Start it there."
    return ""


def require_fit_to_fence(run: Recovery, targets: Iterable[str]) -> None:
    """Check, just before the power is cut, that the node is still gone and the targets are reachable.

    :raises Blocked: the recovery could not go on after the power is cut, or the node is back.
    """
    node = run.node
    if run.shell.entry == node:
        raise Blocked(f"The recovery would lose its shell with the power of {node}. Set node_host to a surviving node.")
    for target in sorted(set(targets)):
        (output,) = run.shell.run(target, ["uname"])
        if output.rc:
            raise Blocked(
                f"{target} is to take guests, but {run.shell.entry} cannot reach it by SSH ({output.reason}). Fix that,"
                " or name other nodes with to."
            )
    if run.is_back():
        raise Blocked(f"{node} has just joined the cluster again, so it is not fenced.")
