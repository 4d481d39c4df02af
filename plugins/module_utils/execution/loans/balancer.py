# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Borrows HA's balancer, which would fill a drained node that is not in maintenance mode.

A node drops the keys of datacenter.cfg that it does not know, and API hosts may be older than other nodes. So the
option is read and written on the newest node. A drain has no shell, and writes as ``cluster_options`` does.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection
from functools import partial

from ...api.errors import ApiError, Blocked, MobilityError, NodeUnreachable, PermissionDenied, Unsupported
from ...api.read import datacenter_options
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.propstring import parse_bool
from ...common.quantity import join_with_and
from ...model.cluster.datacenter import WantedOptions, current_options, format_property
from ...model.ha.balancer import HOW_TO_EXEMPT, vms_kept_with_containers
from ...model.records.record import BALANCER_OFF
from ...model.software.release import parse_version
from ...planning.loans.loan import AUTO_REBALANCE, BALANCER_KEYS, Loan
from ...planning.loans.surroundings import Surroundings
from ...work.record import Records
from ..datacenter import cluster_options
from ..datacenter.newest_node import newest_host
from ..locate import read_resources
from .lender import Lender
from .surroundings import with_partners

_REFUSALS = (Blocked, NodeUnreachable, PermissionDenied, Unsupported)


def pause_balancer(lender: Lender, wanted: Collection[str] = BALANCER_KEYS) -> list[str]:
    """Record and turn off what makes HA migrate guests to the emptiest node. Return the keys that were on."""
    crs, write = _open_crs(lender)
    keys = [key for key in wanted if parse_bool(crs.get(key))]
    if keys:
        loans = [Loan(BALANCER_OFF, key) for key in keys]
        lender.record(loans)
        try:
            write(crs | dict.fromkeys(keys, "0"))
        except (Blocked, PermissionDenied, Unsupported):
            lender.forget(loans)
            raise
    return keys


def pause_auto_rebalance(lender: Lender, tolerated: tuple[type[MobilityError], ...] = ()) -> bool:
    """Keep the balancer from crossing the migrations of work, and return whether it was turned off now.

    Work that may not turn it off goes on beside it, with a warning. Check mode only finds out which it would be.

    :param tolerated: further errors that only cause that warning.
    """
    session = lender.session
    warned: tuple[type[MobilityError], ...] = (*_REFUSALS, *tolerated)
    try:
        return _is_auto_rebalancing(session) and bool(pause_balancer(lender, [AUTO_REBALANCE]))
    except warned as error:
        warning = f"HA's balancer cannot be paused, and may migrate guests: {error.message} {_advice(session)}"
        if warning not in session.written.warnings:
            lender.report.say(f"  Warning: {warning}", "yellow")
            session.written.warnings.append(warning)
    return False


def _advice(session: Session) -> str:
    """Return what to do about a balancer that stays on, with the VMs that it can reboot."""
    advice = "Or turn ha-auto-rebalance off yourself, until the work has ended."
    try:
        now = with_partners(session, Surroundings(read_resources(session), online=frozenset()))
    except ApiError:
        return f"{advice} It is unknown whether it can reboot a VM."
    labels = [vm.label for vm in vms_kept_with_containers(now.seen.guests, now.rules, now.exempt_from_balancer)]
    if not labels:
        return advice
    return (
        f"{advice} It can reboot each VM that an HA rule keeps with a container: {join_with_and(labels)}. From Proxmox"
        f" VE 9.2 on, {HOW_TO_EXEMPT} prevents that for good."
    )


def may_pause_auto_rebalance(records: Records) -> bool:
    """Return whether the balancer is on, and can be turned off through the API. Writes nothing."""
    with ignoring(*_REFUSALS):
        return _is_auto_rebalancing(records.session) and bool(pause_balancer(Lender(records, None), [AUTO_REBALANCE]))
    return False


def _is_auto_rebalancing(session: Session) -> bool:
    options = current_options(session.retry(partial(datacenter_options, session)))
    return parse_bool(options.get("crs", {}).get(AUTO_REBALANCE))


def resume_balancer(lender: Lender, keys: Collection[str]) -> None:
    """Turn the keys on again, unless somebody has removed them."""
    crs, write = _open_crs(lender)
    if paused := [key for key in keys if key in crs and not parse_bool(crs[key])]:
        write(crs | dict.fromkeys(paused, "1"))


def _open_crs(lender: Lender) -> tuple[dict[str, str], Callable[[dict[str, str]], None]]:
    """Return the option ``crs``, and the function that writes it."""
    if lender.host is None:
        options = current_options(datacenter_options(newest_host(lender.session).session))
        return dict(options.get("crs", {})), partial(_put_crs, lender)
    node = _newest_node(lender)
    return _read_crs(lender, node), partial(_write_crs, lender, node)


def _put_crs(lender: Lender, crs: dict[str, str]) -> None:
    lender.require_ownership()
    request = cluster_options.OptionsRequest(WantedOptions({"crs": crs}), accept=None)
    cluster_options.run(lender.session, request, check=lender.require_lease is None)


def _newest_node(lender: Lender) -> str:
    session = lender.session
    versions = {}
    for node in session.retry(partial(read_resources, session)).nodes:
        with ignoring(ApiError):
            if node.online:
                versions[node.name] = parse_version(session.get(f"/nodes/{node.name}/version")["version"])
    here = lender.shell().prove(session, None)
    return max(versions, key=lambda name: (versions[name], name == here), default=here)


def _read_crs(lender: Lender, node: str) -> dict[str, str]:
    command = ["pvesh", "get", "/cluster/options", "--output-format", "json"]
    (output,) = lender.shell().run_on(lender.session, node, command)
    answer = re.search(r"^\{.*\}$", output.text, re.M)
    if output.rc or answer is None:
        raise MobilityError(f"The datacenter options cannot be read on {node}: {output.reason}. Run this again.")
    return dict(current_options(json.loads(answer[0])).get("crs", {}))


def _write_crs(lender: Lender, node: str, crs: dict[str, str]) -> None:
    if lender.require_lease is None:
        return
    lender.require_ownership()
    lender.session.written.made = True
    command = ["pvesh", "set", "/cluster/options", "--crs", format_property(crs)]
    (output,) = lender.shell().run_on(lender.session, node, command)
    if output.rc:
        raise MobilityError(f"The datacenter option crs cannot be set on {node}: {output.reason}. Run this again.")
