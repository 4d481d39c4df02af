# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a user asks of ``recover_node``."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...api.errors import Invalid
from ...inputs.guests import parse_guests
from ...planning.placement.policy import Policy
from ..common_options import build_request, check_minimum, unique_names
from ..move.policy import move_request_template, parse_move_policy
from ..move.repeated import options_to_record
from ..move.request import MoveRequest
from ..replication.info import facts_by_host


@dataclass(frozen=True, slots=True, kw_only=True)
class RecoveryRequest:
    """The options of the module ``recover_node``; durations in seconds.

    :ivar move: the options with which each guest is moved home.
    :ivar repeated: the options that a printed command repeats.
    """

    node: str
    state: str = "recovered"
    powered_off: tuple[str, ...] = ()
    fencing: str = ""
    lower_expected_votes: bool = False
    guests: Any = None
    exclude: Any = None
    discard: Any = None
    to: tuple[str, ...] = ()
    accept: tuple[str, ...] = ()
    accept_old_copy: Any = None
    start: str = "auto"
    boot_order: tuple[str, ...] = ()
    parallel: int = 4
    restore_redundancy: bool = False
    move_home: bool = True
    timeout: float = 0.0
    offsite: Mapping[str, Any] = field(default_factory=dict)
    record: str | None = None
    take_over: bool = False
    policy: Policy = field(default_factory=Policy)
    move: MoveRequest = field(default_factory=lambda: MoveRequest("", ()))
    repeated: Mapping[str, str] = field(default_factory=dict)


def from_options(options: Mapping[str, Any]) -> RecoveryRequest:
    """Validate the module's options, and return them as a request.

    :raises Invalid: an option has a value that cannot be right.
    """
    check_minimum(options, parallel=1, boot_timeout=0, timeout=0)
    node = str(options["node"]).strip()
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9-]{0,62}", node):
        raise Invalid(f"node must be the name of one node, such as pve1, not {node!r}.")
    if options.get("guests") is not None and not parse_guests(options["guests"]):
        raise Invalid("guests is empty. Omit it to take all guests of the node.")
    lists = {name: unique_names(options.get(name)) for name in ("powered_off", "to", "accept", "boot_order")}
    if options.get("fencing"):
        lists["powered_off"] = unique_names([*lists["powered_off"], node])
    if lists["powered_off"] and node.lower() not in map(str.lower, lists["powered_off"]):
        raise Invalid(f"powered_off must name the node that has died. If {node} is off, set powered_off={node}.")
    # Here, accept names risks of the recovery, not findings.
    policy = parse_move_policy({**options, "accept": None}, parallel_in_all=True)
    move = replace(move_request_template(options, policy), targets=(node,))
    offsite = facts_by_host("offsite", options)
    state = options.get("state") or "recovered"
    repeated = options_to_record("recovery", options, "" if state == "recovered" else state)
    return build_request(
        RecoveryRequest, options, node=node, offsite=offsite, policy=policy, move=move, repeated=repeated, **lists
    )
