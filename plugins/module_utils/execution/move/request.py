# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a user asks of ``migrate``, checked as far as it can be without the cluster."""

from __future__ import annotations

import ipaddress
from collections.abc import Container, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...api.connection import Connection
from ...api.errors import Invalid, Unsupported
from ...checks.corosync_link import FLOODED
from ...checks.judge import move_kinds
from ...model.cluster.resources import Guest
from ...model.guests.startup import STOP_TIMEOUT_S
from ...planning.placement.options import storage_map
from ..common_options import build_request, check_minimum, parse_accept, unique_names
from ..guest.proofs import Proofs
from ..time_limit import DEFAULT_TIMEOUT_S


@dataclass(frozen=True, slots=True)
class Restriction:
    """The guests for which an option does not work.

    A move of one guest refuses an option that does not work for it. A move of many leaves it out for that guest.

    :ivar option: the name of the option, as users write it.
    :ivar request_field: the field of :class:`MoveRequest`, if it has another name.
    :ivar only_for: ``qemu`` or ``lxc``, if only one type of guest has the option.
    :ivar ignored_by_ha: whether the HA manager fails to pass the option on to the move.
    :ivar essential: whether a move of many guests refuses the option too, because leaving it out is not safe.
    :ivar any_restart: whether both types of guest have the option if the mode is ``restart``.
    """

    option: str
    request_field: str = ""
    only_for: str = ""
    ignored_by_ha: bool = True
    essential: bool = False
    any_restart: bool = False

    @property
    def field_name(self) -> str:
        return self.request_field or self.option

    def fits_type(self, guest: Guest, mode: str) -> bool:
        return self.only_for in ("", guest.type) or (self.any_restart and mode == "restart")

    def works_for(self, guest: Guest, mode: str) -> bool:
        return self.fits_type(guest, mode) and not (self.ignored_by_ha and guest.managed)


RESTRICTIONS = (
    Restriction("target_storage", request_field="storage_map"),
    Restriction("bwlimit"),
    Restriction("migration_type", only_for="qemu", essential=True),
    Restriction("migration_network", only_for="qemu", essential=True),
    Restriction("with_conntrack_state", only_for="qemu"),
    Restriction("restart_timeout", only_for="lxc", ignored_by_ha=False, any_restart=True),
    Restriction("with_local_disks"),
)


@dataclass(frozen=True, slots=True)
class MoveRequest:
    """The options of ``migrate``, with the units of the module's documentation.

    :ivar storage_map: the target storage for each source storage; the key ``""`` has the default.
    :ivar conntrack_if_supported: whether to take the state of connections along where both nodes support that. This is
        what ``with_conntrack_state: true`` means for many guests.
    :ivar timeout: the time limit of the move in seconds; 0 for none.
    :ivar has_default_timeout: whether the user has not set ``timeout``, so that copies extend it.
    :ivar max_pause: the longest allowed pause of a live move in seconds; 0 for no limit.
    :ivar trim: whether to trim the VMs whose disks a live move has filled on LVM-thin.
    :ivar same_pool: whether a storage that the target lacks is replaced by its ID for the same pool.
    :ivar stands_alone: whether the migrations are all that the user has asked for. Otherwise they are a step of work
        that holds HA still, and that moves as many guests as it can.
    """

    guest: str
    targets: tuple[str, ...]
    mode: str = "auto"
    with_local_disks: bool = True
    storage_map: Mapping[str, str] = field(default_factory=dict)
    bwlimit: int | None = None
    migration_type: str | None = None
    migration_network: str | None = None
    with_conntrack_state: bool | None = None
    conntrack_if_supported: bool = False
    restart_timeout: int | None = None
    stop_timeout: float = STOP_TIMEOUT_S
    sync_first: bool | None = None
    sync_max_age: int = 900
    preflight: str = "enforce"
    accept: frozenset[str] = frozenset()
    timeout: float = DEFAULT_TIMEOUT_S
    has_default_timeout: bool = False
    on_timeout: str = "leave"
    max_pause: float = 0.0
    trim: bool = False
    proofs: Proofs = field(default_factory=Proofs)
    eject: bool = False
    same_pool: bool = False
    stands_alone: bool = False

    @property
    def restricted_options(self) -> list[Restriction]:
        """The restrictions of those options that ask for something else than the default."""
        found = []
        for restriction in RESTRICTIONS:
            value = getattr(self, restriction.field_name)
            default = getattr(_DEFAULTS, restriction.field_name)
            switched_off = default is None and value is False
            if value != default and not switched_off:
                found.append(restriction)
        return found

    @property
    def may_limit(self) -> bool:
        """Whether the user has left the bandwidth limit to us."""
        return self.bwlimit is None and FLOODED.id not in self.accept

    def may_restart(self, guest: Guest) -> bool:
        """Return whether the guest would be shut down for its move."""
        return guest.running and (guest.type == "lxc" or self.mode == "restart")

    def for_one_of_many(self, guest: Guest, targets: tuple[str, ...]) -> MoveRequest:
        """Return the request for one guest of a batch, without the options that do not work for it."""
        request = replace(self, guest=str(guest.vmid), targets=targets)
        if self.with_conntrack_state:
            request = replace(request, with_conntrack_state=None, conntrack_if_supported=True)
        left_out = {
            restriction.field_name: getattr(_DEFAULTS, restriction.field_name)
            for restriction in request.restricted_options
            if not restriction.works_for(guest, self.mode) and not restriction.essential
        }
        return replace(request, **left_out)

    def require_fitting_type(self, guest: Guest) -> None:
        """Refuse an option that only the other type of guest has.

        :raises Unsupported: the request has such an option.
        """
        for restriction in self.restricted_options:
            if restriction.fits_type(guest, self.mode):
                continue
            if guest.type == "lxc":
                raise Unsupported(f"{guest.label} is a container, but {restriction.option} is only for VMs.")
            raise Unsupported(f"{guest.label} is a VM, but {restriction.option} is only for containers.")

    def require_nothing_ignored_by_ha(self, guest: Guest, passed_on: Container[str] = ()) -> None:
        """Refuse options that the HA manager would ignore without a word.

        :param passed_on: options that the HA manager of this cluster is new enough to pass on.
        :raises Unsupported: the request has such options.
        """
        given = [restriction.option for restriction in self.restricted_options if restriction.ignored_by_ha]
        ignored = [option for option in given if option not in passed_on]
        if ignored:
            them = "it" if len(ignored) == 1 else "them"
            raise Unsupported(
                f"{guest.label} is HA-managed, and the HA manager ignores {', '.join(ignored)}: omit {them}. HA uses"
                " the migration settings and bandwidth limits of the datacenter options.",
                options=ignored,
            )


_DEFAULTS = MoveRequest(guest="", targets=())


def from_options(options: Mapping[str, Any], connection: Connection) -> MoveRequest:
    """Validate the options of ``migrate``, and return them as a request that names no guest yet.

    :raises Invalid: an option has an invalid value.
    :raises Unsupported: this login may not use one of the options.
    """
    targets = unique_names(options["target"])
    if not targets:
        raise Invalid("target is empty. Set it to a node, or to a list of nodes in order of preference.")
    check_minimum(options, timeout=0)
    for name in ("migration_type", "migration_network"):
        if options.get(name) is not None and not connection.is_root_ticket:
            raise Unsupported(
                f"{name} can only be used by root@pam with a password. Proxmox VE refuses it for API tokens, even those"
                " of root. Log in through the inventory, or with api_user: root@pam and api_password, or set it for the"
                " whole datacenter (pve.mobility.cluster_options, migration)."
            )
    network = options.get("migration_network")
    return build_request(
        MoveRequest,
        options,
        guest="",
        targets=targets,
        stands_alone=True,
        storage_map=storage_map(options.get("target_storage")),
        accept=parse_accept(options, move_kinds()),
        proofs=Proofs.from_options(options),
        migration_network=_parse_network(network) if network is not None else None,
    )


def _parse_network(value: str) -> str:
    try:
        return str(ipaddress.ip_network(value))
    except ValueError as error:
        raise Invalid(f"migration_network must be a network such as 10.1.2.0/24: {error}.") from None
