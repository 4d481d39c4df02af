# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finding guests and nodes by what users call them, and checking names that the API returns."""

from __future__ import annotations

import re
from functools import partial

from ..api.errors import Invalid, NodeUnreachable, NotFound
from ..api.read import get_or_none
from ..api.session import Session
from ..common.quantity import format_short_list
from ..common.spelling import match_ignoring_case, suggest_name, unknown_node_message
from ..inputs.guests import single_guests
from ..model.cluster.resources import Guest, Node, Resources, describe_unnamed_guests, parse_resources
from .current_names import with_current_names

_NAMES = {
    "node": re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"),
    "cluster": re.compile(r"\w[\w .-]*"),
    "replication job": re.compile(r"\d+-\d+"),
}


def validated_name(kind: str, name: str) -> str:
    """Validate and return a name from the API, which may become part of a path, rule or command.

    :raises Invalid: Proxmox VE does not allow this name for a thing of this kind.
    """
    if not _NAMES[kind].fullmatch(name):
        raise Invalid(f"The API returned {name!r} as the name of a {kind}, which is not valid. Check api_host.")
    return name


BOOTED = 180
"""Seconds after the start of a node's kernel in which it may know nothing of the others yet."""
TRIES = 20
LIST_LAG_S = 12.0
"""Seconds until the cluster's list of guests shows a new status."""


def read_resources(session: Session, fresh: float = 0.0) -> Resources:
    """Read the cluster's list of nodes, guests and other resources with one request.

    A host that has just booted knows nothing yet, so the next one is asked.

    :param fresh: the age in seconds up to which an earlier answer is used again; see :meth:`Session.get`.
    :raises Invalid: a node has an impossible name.
    """
    return session.once((Resources,), partial(_read_resources, session, fresh))


def _read_resources(session: Session, fresh: float) -> Resources:
    for _try in range(TRIES):
        seen = parse_resources(with_current_names(session, session.get("/cluster/resources", fresh=fresh)))
        if all(node.status != "unknown" for node in seen.nodes) or not _has_just_booted(session):
            break
        session.switch_host_and_wait()
    for name in {node.name for node in seen.nodes} | {guest.node for guest in seen.guests}:
        validated_name("node", name)
    return seen


def _has_just_booted(session: Session) -> bool:
    status = get_or_none(session, "/nodes/localhost/status") or {}
    return int(status.get("uptime", BOOTED)) < BOOTED


def is_node_offline(session: Session, node: str) -> bool:
    """Return whether the cluster lists a node as offline; False if the list cannot be read."""
    return any(row["node"] == node and row.get("status") == "offline" for row in get_or_none(session, "/nodes") or ())


def find_guest(seen: Resources, wanted: str, *, with_hint: bool = True) -> Guest:
    """Find a guest by its VMID, or by a name that is unique.

    :param with_hint: whether an error suggests what an unknown name may mean. That compares it with all names.
    :raises NotFound: the guest does not exist, or the user may not see it.
    :raises Invalid: several guests have the name, or ``wanted`` is empty or stands for several guests.
    :raises NodeUnreachable: no guest is known to have the name, but some names are unknown, as on a node that is off.
    """
    if not wanted:
        # This would find a guest whose name is unknown.
        raise Invalid("guest is empty. Set it to the ID or name of a guest.")
    if wanted.isdecimal():
        guest = seen.guest(int(wanted))
        if guest is None:
            raise NotFound(
                f"There is no guest {wanted} in the cluster, or the user may not see it (VM.Audit on /vms/{wanted}).",
                path=f"/vms/{wanted}",
                privileges=["VM.Audit"],
            )
        return guest
    found = seen.named(wanted) or seen.named(match_ignoring_case(wanted, seen.spellings(wanted)))
    if len(found) > 1:
        listed = ", ".join(f"{guest.vmid} on {guest.node}" for guest in found)
        raise Invalid(f"The name {wanted} is not unique: {listed}. Use the VMID.")
    if found:
        return found[0]
    if single_guests(wanted, "guest") != [wanted]:
        raise Invalid(f"guest is {wanted}, but this takes the ID or name of one guest. Run it once for each guest.")
    if unknown := describe_unnamed_guests(seen.named(""), seen.nodes):
        raise NodeUnreachable(
            f"No guest with a known name is called {wanted}. {unknown} If it is one of them, use its VMID."
        )
    hint = _hint_on_name(seen, wanted) if with_hint else ""
    raise NotFound(f"No guest is called {wanted}, or the user may not see it (VM.Audit).{hint}")


def _hint_on_name(seen: Resources, wanted: str) -> str:
    hint = suggest_name(wanted, (guest.name for guest in seen.guests))
    new = [str(guest.vmid) for guest in seen.guests if guest.name in (f"VM {guest.vmid}", f"CT{guest.vmid}")]
    if new:
        hint += f" Guests without a name, such as those that are still being created: {format_short_list(new)}."
    return hint


def find_node(seen: Resources, name: str) -> Node:
    """Return the node with this name.

    :raises NotFound: the cluster has no such node.
    """
    node = seen.node(name)
    if node is None:
        raise NotFound(unknown_node_message(name, (node.name for node in seen.nodes)))
    return node
