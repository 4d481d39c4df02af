# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a user asks of ``replication_job``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...api.errors import Invalid
from ...checks.judge import disk_kinds, move_kinds
from ...planning.replication.replica_set import Settings
from ..common_options import build_request, parse_accept
from ..time_limit import DEFAULT_TIMEOUT_S

LEAST_RATE = 1.0
"""The lowest rate limit that Proxmox VE accepts, in MB/s."""
LONGEST_COMMENT = 4096
LONGEST_SCHEDULE = 128


@dataclass(frozen=True, slots=True)
class ReplicationRequest:
    """The options of ``replication_job``; units as in the module's documentation.

    :ivar nodes: the nodes that have the guest's data, including its own; for removal, the targets whose jobs are
        removed, None for all. With ``present``, None means the enabled jobs that the guest has.
    :ivar single: whether only the job to the one node in ``nodes`` is meant.
    :ivar keeps_others: whether jobs to other nodes than ``nodes`` stay.
    :ivar judges_ha: whether to judge what the change means for HA. A caller with further steps judges their end.
    :ivar on_copy: is called whenever an awaited copy is complete.
    :ivar discard: IDs or names of guests whose old volumes a repair deletes.
    """

    guest: str
    nodes: tuple[str, ...] | None = None
    single: bool = False
    keeps_others: bool = False
    judges_ha: bool = True
    settings: Settings = field(default_factory=Settings)
    present: bool = True
    cleanup: str = "full"
    wait_for_sync: bool = False
    sync_now: bool = False
    repair: bool = False
    discard: tuple[str, ...] = ()
    accept: frozenset[str] = frozenset()
    wait: bool = True
    timeout: float = DEFAULT_TIMEOUT_S
    has_default_timeout: bool = False
    on_copy: Callable[[], None] = field(default=lambda: None, compare=False)

    @property
    def awaits_copies(self) -> bool:
        return self.wait_for_sync or self.sync_now or self.repair


def from_options(options: Mapping[str, Any]) -> ReplicationRequest:
    """Validate the options of ``replication_job``, and return them as a request.

    :raises Invalid: the options contradict each other, or one is missing or not valid.
    """
    present = options.get("state", "present") == "present"
    replicas, target = options.get("replicas"), str(options.get("target") or "").strip()
    nodes = None if replicas is None else tuple(str(name).strip() for name in replicas if str(name).strip())
    waits = options.get("wait_for_sync") or options.get("sync_now") or options.get("repair")
    if replicas is not None and target:
        raise Invalid(
            "Use either replicas (all nodes with the guest's data) or target (the node of one job), not both."
        )
    if present and replicas is None and not target and not waits:
        raise Invalid("Set replicas or target, for example replicas: [pve1, pve2] or target: pve2.")
    if replicas is not None and not nodes:
        raise Invalid("replicas is empty. List the nodes, or remove all jobs with state: absent.")
    if not present and waits:
        raise Invalid("wait_for_sync, sync_now and repair cannot be used with state: absent.")
    if options.get("enabled") is False and waits:
        raise Invalid(
            "wait_for_sync, sync_now and repair cannot be used with enabled: false, because a disabled job does not"
            " run."
        )
    return build_request(
        ReplicationRequest,
        options,
        guest=str(options["guest"]).strip(),
        nodes=(target,) if target else nodes,
        single=bool(target),
        settings=parse_job_settings(options),
        present=present,
        discard=discarded_guests(options),
        accept=parse_accept(options, [*move_kinds(), *disk_kinds()]),
    )


def discarded_guests(options: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the guests that ``discard`` names.

    :raises Invalid: ``discard`` is set without ``repair``.
    """
    names = tuple(str(name).strip() for name in options.get("discard") or () if str(name).strip())
    if names and not options.get("repair"):
        raise Invalid("discard only applies to a repair. Add repair: true, or omit it.")
    return names


def parse_job_settings(options: Mapping[str, Any]) -> Settings:
    """Return the validated job settings from the options of a module or a rule of a policy.

    They include ``schedule``, ``rate``, ``comment`` and ``enabled``.

    :raises Invalid: Proxmox VE would refuse one of the values.
    """
    rate = options.get("rate")
    if rate is not None and rate != 0 and rate < LEAST_RATE:
        raise Invalid(f"rate must be at least {LEAST_RATE:g} MB/s, or 0 for no limit, not {rate:g}.")
    schedule = options.get("schedule")
    if schedule is not None and not str(schedule).strip():
        raise Invalid('schedule is empty. Use a calendar event such as "*/15", or omit the option.')
    if schedule is not None and len(schedule) > LONGEST_SCHEDULE:
        raise Invalid(f"schedule is longer than {LONGEST_SCHEDULE} characters.")
    comment = options.get("comment")
    if comment is not None and len(comment) > LONGEST_COMMENT:
        raise Invalid(f"comment is longer than {LONGEST_COMMENT} characters.")
    return Settings(
        None if schedule is None else str(schedule).strip(),
        rate=None if rate is None else float(rate),
        # Proxmox VE does not store blanks around it.
        comment=None if comment is None else str(comment).strip(),
        enabled=options.get("enabled"),
        skip_freeze=options.get("skip_freeze"),
    )
