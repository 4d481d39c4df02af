# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each kind of loan: whether it is still in force, what speaks for keeping it, and how people give it back."""

from __future__ import annotations

import shlex
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from ...common.grouped import group_by_key
from ...common.propstring import parse_bool
from ...common.quantity import format_short_list
from ...model.cluster.condition import Condition
from ...model.cluster.datacenter import format_property
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import HaRule, allowed_nodes, fails_back
from ...model.ha.timing import HA_ACTS_S
from ...model.records.left_behind import failback_command
from ...model.records.record import (
    BALANCER_OFF,
    BOOT_OPTIONS,
    FAILBACK_OFF,
    FROM_HA,
    HELD,
    LIMITED,
    MAINTENANCE_MODE,
    NOOUT,
    PAUSED,
    RULE_DISABLED,
    cordoned_nodes,
)
from ...model.records.recovery import holding_recovery_node, recover_node_command
from ..placement.relaxing import members_sharing_a_node
from .jobs import has_failed_over
from .loan import AUTO_REBALANCE, Loan
from .surroundings import Surroundings

WHOLE_CEPH = "cluster"


@dataclass(frozen=True, slots=True)
class Objection:
    """Why a loan is kept.

    :ivar why: a clause that follows "because".
    :ivar first: what has to happen before the loan is given back, as a clause that follows "when".
    :ivar passes: whether the cause ends by itself.
    """

    why: str
    first: str
    passes: bool = False


class LoanKind(ABC):
    """The pure knowledge about one kind of loan."""

    @abstractmethod
    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        """Return whether the setting is still as work has left it. What a user has changed since stays."""

    @abstractmethod
    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        """Return why it is not safe to give a loan in force back now."""

    @abstractmethod
    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        """Return a clause for each thing that is borrowed, with the command that gives it back."""

    def setting_of(self, loan: Loan, now: Surroundings) -> str:
        """Return the name of the setting. Loans that share one are only given back together."""
        return loan.subject


def _unproven(node: str) -> Objection:
    return Objection(f"{node} is out of service", f"{node} is healthy")


def _offline(node: str) -> Objection:
    return Objection(f"{node} is not online", f"{node} is back, or its guests are recovered")


def _keeps_data(node: str) -> Objection:
    why = f"that would overwrite what the recovery of {node} keeps"
    return Objection(why, f"that data is kept ({recover_node_command(node, 'returned')})")


def _not_at_rest(guest: Guest, now: Surroundings) -> Objection | None:
    """Return why it is unknown where a guest runs, or will run in a moment."""
    if guest.node not in now.online:
        # A silent node may still run the guest.
        return _offline(guest.node)
    if guest.vmid in now.migrating:
        return Objection(f"{guest.label} is migrating", "that migration has ended", passes=True)
    return None


def _guests_of(loans: Iterable[Loan], now: Surroundings) -> list[tuple[Loan, Guest]]:
    return [(loan, guest) for loan in loans if (guest := now.guest(loan.subject))]


class MaintenanceMode(LoanKind):
    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        state = now.ha_nodes.get(loan.subject)
        return state is not None and bool(state.switched_on or state.queued or state.arriving)

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        return _unproven(loan.subject) if loan.subject in now.out_of_service else None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        names = [loan.subject for loan in loans]
        commands = (f"ha-manager crm-command node-maintenance disable {name}" for name in names)
        return {f"HA maintenance mode stays on for {format_short_list(names)}": "; ".join(commands)}


class HaState(LoanKind):
    """A guest that HA ignores: a misplaced one during its recovery, or one of an upgrade of release 1.6.0."""

    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        resource = now.resources.get(loan.subject)
        # A service in error can only be disabled, so a recovery may have been stopped there.
        lent = ("ignored",) if loan.work == "upgrade" else ("ignored", "disabled")
        return resource is not None and resource.state in lent and resource.state != loan.detail

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        guest = now.guest(loan.subject)
        if guest is None:
            return Objection(f"{loan.subject} is not in the list of guests", "the guest is on a node that is online")
        if objection := _not_at_rest(guest, now):
            return objection
        failback = fails_back(now.resources[guest.sid], now.rules_of(guest))
        for node in now.kept_elsewhere(guest):
            # A strict rule moves the guest even without failback.
            if allowed_nodes(now.rules_of(guest), (guest.node, node), failback=failback) == {node}:
                return _keeps_data(node)
        state = now.ha_nodes[guest.node]
        if state.requested:
            why = f"{guest.node} is in maintenance mode, where HA would migrate it"
            return Objection(why, f"{guest.node} is healthy")
        if state.known and (state.node_state != "online" or state.mode == "maintenance"):
            return Objection(f"HA does not list {guest.node} as online", "ha-manager status lists it so", passes=True)
        return None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        found = {}
        for loan in loans:
            guest = now.guest(loan.subject)
            # HA has to see the end of maintenance mode first.
            command = f"sleep {HA_ACTS_S}; ha-manager set {loan.subject} --state {loan.detail}"
            found[f"HA ignores {guest.label if guest else loan.subject}"] = command
        return found


def option_parameters(guest: Guest, options: Mapping[str, str]) -> dict[str, str]:
    """Return the parameters that set options of a guest, and delete those whose value is empty."""
    parameters = {key: value for key, value in options.items() if value}
    if deleted := [key for key, value in options.items() if not value]:
        parameters["delete"] = ",".join(deleted)
    if guest.condition is Condition.HIBERNATED:
        # The lock of a hibernated VM protects its hardware and disks, and only root may skip it.
        parameters["skiplock"] = "1"
    return parameters


def as_arguments(parameters: Mapping[str, str]) -> list[str]:
    return [word for key, value in parameters.items() for word in (f"--{key}", value)]


class BootOptions(LoanKind):
    """``onboot`` that ``keep_stopped`` has turned off, and the options that release 1.6.0 gave to ignored guests."""

    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        guest = now.guest(loan.subject)
        if guest is None or now.seen.node(guest.node) is None:
            return False
        present = now.options.get(guest.vmid)
        return present is None or any(present.get(key, "") != value for key, value in loan.options.items())

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        guest = now.guest(loan.subject)
        if guest is None:
            return None
        if guest.node not in now.online:
            return _offline(guest.node)
        resource = now.resources.get(guest.sid)
        if resource is not None and resource.state == "ignored" and loan.options != {"onboot": "1"}:
            return Objection("nothing else would start it while HA ignores it", "HA manages it again")
        return _unproven(loan.node) if loan.node in now.out_of_service and not now.is_ending else None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        found = {}
        for loan, guest in _guests_of(loans, now):
            what = "onboot is turned off for" if loan.options == {"onboot": "1"} else "the start at boot is changed for"
            arguments = shlex.join(as_arguments(option_parameters(guest, loan.options)))
            found[f"{what} {guest.label} on {guest.node}"] = f"{guest.tool} set {guest.vmid} {arguments}"
        return found


class Noout(LoanKind):
    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        return now.noout is None or loan.subject.partition(".")[0] in now.noout

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        # Without the flag, no guest gets to the node. But Ceph copies the data of a node that is away.
        if loan.node in now.out_of_service and not (now.is_ending and loan.node in now.online):
            return _unproven(loan.node)
        return None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        found = {}
        if osds := [loan.subject for loan in loans if loan.subject != WHOLE_CEPH]:
            found[f"noout is set for {format_short_list(osds)}"] = f"ceph osd unset-group noout {' '.join(osds)}"
        if len(osds) < len(loans):
            found["noout is set for all of Ceph"] = "ceph osd unset noout"
        return found


class Balancer(LoanKind):
    """What other work needs. Whether drains need the pause is the rule of ``balancer.py``."""

    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        # An older API host does not show the key.
        return not parse_bool(now.crs.get(loan.subject))

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        for guest in now.seen.guests:
            if guest.managed and (keeping := now.kept_elsewhere(guest)):
                return _keeps_data(keeping[0])
        others = [record for record in now.records if loan.work != "drain" or record.kind == "upgrade"]
        held = now.out_of_service.intersection(cordoned_nodes(others))
        exposed = [name for name in sorted(held) if not now.ha_nodes[name].requested]
        if exposed:
            return _unproven(exposed[0])
        if (loan.work, loan.subject) == ("upgrade", AUTO_REBALANCE) and not now.is_ending:
            return Objection("it would cross the migrations of the upgrade", "the upgrade has ended")
        return None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        keys = [loan.subject for loan in loans]
        crs = shlex.quote(format_property({**now.crs, **dict.fromkeys(keys, "1")}))
        return {f"HA's balancer is paused ({', '.join(keys)})": f"pvesh set /cluster/options --crs {crs}"}


class Rule(LoanKind):
    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        return any(rule.id == loan.subject and rule.disabled for rule in now.rules)

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        rule = next(rule for rule in now.rules if rule.id == loan.subject)
        members = sorted(member for sid in rule.sids for member in now.partner_group(sid))
        for guest in filter(None, map(now.guest, members)):
            for node in now.kept_elsewhere(guest):
                if rule.prefers(node, guest.node):
                    return _keeps_data(node)
        keeps_apart = rule.type == "resource-affinity" and not rule.positive
        together = members_sharing_a_node(rule, now.seen.guests) if keeps_apart else []
        if not together or loan.work == "apply":
            return None
        # The HA manager would migrate them itself, without any check.
        labels = format_short_list([guest.label for guest in together if guest.node == together[0].node])
        return Objection(f"{labels} share {together[0].node}", "you have migrated them apart with pve.mobility.migrate")

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        names = {loan.subject for loan in loans}
        return {
            f"the HA rule {rule.id} stays disabled": f"ha-manager rules set {rule.type} {rule.id} --delete disable"
            for rule in now.rules
            if rule.id in names
        }


def group_of(loan: Loan, now: Surroundings) -> HaRule | None:
    """Return the HA group that has the failback of a loan. Proxmox VE 9 moves that setting to its resources."""
    return next((rule for rule in now.rules if rule.group and rule.id == loan.detail), None)


class Failback(LoanKind):
    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        if group := group_of(loan, now):
            return not group.failback
        resource = now.resources.get(loan.subject)
        return resource is not None and not resource.failback

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        guest = now.guest(loan.subject)
        if guest is None:
            return None
        if keeping := now.kept_elsewhere(guest):
            return _keeps_data(keeping[0])
        home = now.drained_from.get((loan.node, guest.vmid), guest.node) if loan.work == "drain" else guest.node
        if guest.node == home and home not in now.online and home not in now.out_of_service:
            # Such a member of a group is where it was before the work.
            return None
        if objection := _not_at_rest(guest, now):
            return objection
        if guest.hastate == "error":
            # HA accepts no change of such a resource but the state "disabled".
            return Objection(f"{guest.label} is in the HA state error", "you have disabled and repaired it")
        targets = now.failback_targets(guest)
        if unfit := sorted(targets & now.out_of_service):
            return _unproven(unfit[0])
        if home != guest.node:
            # HA does not count a node that is off or in maintenance mode, but would as soon as it is back.
            targets = frozenset([home])
        if targets and not now.is_ending:
            # Our own migration is checked, and is not repeated for ever if it fails.
            return Objection(f"{guest.label} has yet to return to {min(targets)}", "it is back")
        return None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        pairs = _guests_of(loans, now)
        labels = format_short_list([guest.label for _loan, guest in pairs])
        commands = dict.fromkeys(failback_command(guest, group_of(loan, now)) for loan, guest in pairs)
        return {f"the failback of {labels} is off": "; ".join(commands)} if pairs else {}

    def setting_of(self, loan: Loan, now: Surroundings) -> str:
        return loan.detail if group_of(loan, now) else min(now.partner_group(loan.subject))


class HeldJob(LoanKind):
    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        job = now.jobs.get(loan.subject)
        return job is not None and (job.disabled or holding_recovery_node(job) == loan.node != "")

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        job = now.jobs[loan.subject]
        if job.target in now.nodes_keeping_data(job.guest):
            return _keeps_data(job.target)
        holder = holding_recovery_node(job)
        return _keeps_data(holder) if holder and loan.work != "recovery" else None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        found = {}
        for job in (now.jobs[loan.subject] for loan in loans):
            what = f"the replication job {job.id} stays disabled, and would overwrite what {job.target} wrote last"
            found[what] = f"pvesr enable {job.id}"
        return found


class PausedJob(HeldJob):
    """A job that is disabled so that no run loses a volume to a disk move."""

    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        return loan.subject in now.jobs and now.jobs[loan.subject].disabled

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        job = now.jobs[loan.subject]
        if objection := super().objection(loan, now):
            return objection
        if not job.seen:
            return _offline(job.source)
        if has_failed_over(job, loan):
            why = f"guest {job.guest} has failed over since, and {job.target} may have newer data"
            return Objection(why, "recover_node has kept that data, or it is not needed")
        if job.guest in now.moving_disks:
            return Objection(f"a disk of guest {job.guest} is still moving", "that move has ended")
        return None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        return {f"the replication job {loan.subject} stays disabled": f"pvesr enable {loan.subject}" for loan in loans}


class JobRate(LoanKind):
    def is_in_force(self, loan: Loan, now: Surroundings) -> bool:
        return loan.subject in now.jobs and now.jobs[loan.subject].rate == int(loan.detail)

    def objection(self, loan: Loan, now: Surroundings) -> Objection | None:
        # A run keeps the rate with which it has begun.
        return None

    def advice(self, loans: Sequence[Loan], now: Surroundings) -> dict[str, str]:
        found = {}
        for loan in loans:
            what = f"the replication job {loan.subject} stays limited to {loan.detail} MB/s"
            found[what] = f"pvesr update {loan.subject} --delete rate"
        return found


KINDS: Mapping[str, LoanKind] = {
    MAINTENANCE_MODE: MaintenanceMode(),
    FROM_HA: HaState(),
    BOOT_OPTIONS: BootOptions(),
    NOOUT: Noout(),
    RULE_DISABLED: Rule(),
    FAILBACK_OFF: Failback(),
    BALANCER_OFF: Balancer(),
    HELD: HeldJob(),
    LIMITED: JobRate(),
    PAUSED: PausedJob(),
}
"""The kinds in the order in which they are given back."""


def judge_loans(kind: LoanKind, loans: Iterable[Loan], now: Surroundings) -> dict[Loan, Objection | None]:
    """Return those loans of one kind that are in force, each with the objection to giving it back."""
    in_force = (loan for loan in loans if kind.is_in_force(loan, now))
    found: dict[Loan, Objection | None] = {}
    for sharing in group_by_key((kind.setting_of(loan, now), loan) for loan in in_force).values():
        objections = (kind.objection(loan, now) for loan in sharing)
        found |= dict.fromkeys(sharing, next(filter(None, objections), None))
    return found
