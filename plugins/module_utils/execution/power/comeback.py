# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings one guest back: its ISOs, its start, its boot, and its debt."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from ...api.errors import MobilityError
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.guests.start_command import start_command
from ...model.verdicts.final_state import MOST_NAMED
from ...work.owner import NotOwner
from ...work.steps import ClusterSteps, Steps
from ..guest.discs import describe_discs, put_back
from ..guest.find import read_guest_now
from .owed import OwedStarts
from .reading import Power
from .start import start_again


def bring_back(cluster: ClusterSteps, guest: Guest, owed: OwedStarts, discs: Mapping[str, str] | None = None) -> Steps:
    """Start a guest that was asked to shut down, and settle that debt unless it may still go off. Return warnings.

    :param discs: ISOs to put back before the start, besides those that the record owes, by drive.
    :raises MobilityError: the guest does not run. Its start is still owed.
    """
    warnings = []
    if discs := {**owed.discs_due(guest), **(discs or {})}:
        try:
            inserted = yield from cluster.ask(put_back, cluster.session, guest, discs)
            if inserted and cluster.session.clock.announce is not None:
                cluster.session.clock.announce(f"  {guest.label}  has {describe_discs(inserted)} again")
        except NotOwner:
            raise
        except MobilityError as error:
            warnings.append(f"{guest.label} may start without {describe_discs(discs)}: {error.message}")
    power: Power = yield from start_again(cluster, guest, owed.check)
    # HA starts its guests again by itself, unless the failed shutdown has made it give them up.
    if power.unfinished_shutdown_at and power.guest.hastate in (None, "ignored", "error"):
        warnings += yield from cluster.ask(owed.keep, power.guest, power.unfinished_shutdown_at)
        warnings.append(may_go_off_warning(power.guest))
    else:
        owed.settle(guest)
    return warnings


def may_go_off_warning(guest: Guest) -> str:
    """Return the sentences about a guest that runs after a failed shutdown."""
    return (
        f"{guest.label} may still go off, so its start stays owed to the next run. To start it yourself then, run on"
        f" {guest.node}: {start_command(replace(guest, status='stopped'))}."
    )


def commands_to_start(session: Session, guests: Iterable[Guest]) -> str:
    """Return a sentence for each node with the commands that start those of the guests that are off there."""
    now = (read_guest_now(session, guest.vmid) for guest in list(guests)[:MOST_NAMED])
    off = [guest for guest in now if guest is not None and guest.status == "stopped"]
    sentences = []
    for node, there in group_by_key((guest.node, guest) for guest in off).items():
        labels = format_short_list([guest.label for guest in there], MOST_NAMED)
        sentences.append(f"To start {labels}, run on {node}: {'; '.join(map(start_command, there))}.")
    return " ".join(sentences)
