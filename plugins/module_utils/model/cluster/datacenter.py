# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the wanted keys of datacenter.cfg with the current ones, sub-key by sub-key.

Proxmox VE replaces a whole property with each write, so whoever sets one sub-key must send the others too.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.errors import Invalid
from ...common.propstring import parse_bool, parse_properties
from ..software.release import Release

Values = Mapping[str, str]
"""Sub-keys of a property; a property without sub-keys has its value under ``""``."""

SCALAR = ""


@dataclass(frozen=True, slots=True)
class Property:
    """A key of datacenter.cfg.

    :ivar subs: the sub-keys that can be set, each with the type or the choices of its option.
    :ivar default: the sub-key whose name may be omitted.
    :ivar since: the first release that has the key.
    :ivar whole: the first release that can read every value of the key.
    """

    name: str
    subs: Mapping[str, type | tuple[str, ...]]
    default: str = ""
    since: Release = (0, 0)
    whole: Release = (0, 0)


PROPERTIES: dict[str, Property] = {
    item.name: item
    for item in (
        Property("bwlimit", dict.fromkeys(("clone", "default", "migration", "move", "restore"), str)),
        Property(
            "crs",
            {
                "ha": ("basic", "static", "dynamic"),
                "ha-rebalance-on-start": bool,
                "ha-auto-rebalance": bool,
                "ha-auto-rebalance-threshold": float,
                "ha-auto-rebalance-method": ("bruteforce", "topsis"),
                "ha-auto-rebalance-hold-duration": int,
                "ha-auto-rebalance-margin": float,
            },
            "ha",
            whole=(9, 2),
        ),
        Property("ha", {"shutdown_policy": ("freeze", "failover", "conditional", "migrate")}, "shutdown_policy"),
        Property("max_workers", {SCALAR: int}),
        Property("migration", {"type": ("secure", "insecure"), "network": str}, "type"),
        Property("next-id", {"lower": int, "upper": int, "enforce": bool, "unique": bool}, whole=(9, 3)),
        Property("replication", {"type": ("secure", "insecure"), "network": str}, "type", since=(9, 0)),
        Property(
            "token-policy",
            {
                "max-lifetime": str,
                "require-expiry": bool,
                "default-to-max-lifetime": bool,
                "require-privilege-separation": bool,
                "disallow-expiry-extension": bool,
                "allow-extension-on-regenerate": bool,
            },
            since=(9, 3),
        ),
    )
}
NETWORKED = ("migration", "replication")
_LATE = ("ha-auto-rebalance", "enforce", "unique")
"""Prefixes of the sub-keys that a later release added to their key."""
_BOOLEANS = frozenset({"ha-rebalance-on-start", "ha-auto-rebalance"})


@dataclass(frozen=True, slots=True)
class WantedOptions:
    """The changes to datacenter.cfg that the user asks for.

    :ivar values: the sub-keys to set, by key.
    :ivar absent: what to remove, as ``key`` or ``key.sub-key``.
    """

    values: Mapping[str, Values] = field(default_factory=dict)
    absent: tuple[str, ...] = ()

    def needs(self) -> tuple[Release, str]:
        """Return the oldest release that supports all wanted options, and the option that requires it."""
        found: list[tuple[Release, str]] = [((0, 0), "")]
        found += [(PROPERTIES[key].since, key) for key in self.values]
        late = [(key, sub) for key, subs in self.values.items() for sub in subs if sub.startswith(_LATE)]
        if self.values.get("crs", {}).get("ha") == "dynamic":
            late.append(("crs", "ha=dynamic"))
        found += [(PROPERTIES[key].whole, f"{key}: {what}") for key, what in late]
        return max(found)


@dataclass(frozen=True, slots=True)
class DatacenterChange:
    """The managed keys of datacenter.cfg before and after a change."""

    before: Mapping[str, Values]
    after: Mapping[str, Values]

    @property
    def put(self) -> dict[str, str]:
        """The changed properties, as the strings that the API takes."""
        return {key: format_property(values) for key, values in self.after.items() if self.before.get(key) != values}

    @property
    def delete(self) -> list[str]:
        """The keys to delete."""
        return sorted(set(self.before) - set(self.after))

    @property
    def changed(self) -> bool:
        return bool(self.put or self.delete)

    def network(self, key: str) -> str | None:
        """Return the network of a property, if this change sets it."""
        new = self.after.get(key, {}).get("network")
        return new if new and not is_same_value("network", new, self.before.get(key, {}).get("network", "")) else None


# ---------------------------------------------------------------- reading


def current_options(answer: Mapping[str, Any]) -> dict[str, Values]:
    """Return the managed keys of ``GET /cluster/options``, which has some as objects and some as text."""
    found: dict[str, Values] = {}
    for name, item in PROPERTIES.items():
        value = answer.get(name)
        if value in (None, ""):
            continue
        if SCALAR in item.subs:
            found[name] = {SCALAR: str(value)}
        elif isinstance(value, Mapping):
            found[name] = {str(sub): _format_value(entry) for sub, entry in value.items()}
        else:
            found[name] = parse_properties(str(value), item.default)
    return found


def format_options(values: Mapping[str, Values]) -> str:
    """Return the keys as in datacenter.cfg, one per line."""
    return "".join(f"{key}: {format_property(values[key])}\n" for key in sorted(values))


def format_property(values: Values) -> str:
    """Return a property string: ``type`` and ``ha`` first, the rest in order."""
    if SCALAR in values:
        return values[SCALAR]
    first = [sub for sub in ("type", "ha") if sub in values]
    return ",".join(f"{sub}={values[sub]}" for sub in (*first, *sorted(set(values) - set(first))))


# ---------------------------------------------------------------- wanted values


def parse_wanted_options(options: Mapping[str, Any], absent: Iterable[str]) -> WantedOptions:
    """Validate a module's options, and return the wanted changes to datacenter.cfg.

    Options that were not given are None.

    :raises Invalid: an option has an invalid value, or is both set and listed in ``absent``.
    """
    values: dict[str, Values] = {}
    for name, item in PROPERTIES.items():
        given = options.get(name.replace("-", "_"))
        if given is None:
            continue
        if SCALAR in item.subs:
            values[name] = {SCALAR: _format_value(given)}
            continue
        subs = {
            sub: _format_value(value) for sub in item.subs if (value := given.get(sub.replace("-", "_"))) is not None
        }
        if subs:
            values[name] = subs
    gone = tuple(sorted(set(absent)))
    for entry in gone:
        _check_absent(entry, values)
    for key in NETWORKED:
        if network := values.get(key, {}).get("network"):
            check_network(f"{key}.network", network)
    if "max_workers" in values and int(values["max_workers"][SCALAR]) < 1:
        raise Invalid("max_workers must be 1 or more.")
    return WantedOptions(values, gone)


def _check_absent(entry: str, values: Mapping[str, Values]) -> None:
    """Raise ``Invalid`` if an entry of ``absent`` is unknown, or is also being set."""
    key, dot, sub = entry.partition(".")
    known = PROPERTIES.get(key)
    if known is None or (dot and sub not in known.subs):
        names = ", ".join(PROPERTIES)
        raise Invalid(f"absent: unknown key '{entry}'. Use {names}, or a sub-key such as bwlimit.move.")
    is_set = sub in values.get(key, {}) if dot else key in values
    if is_set:
        raise Invalid(f"{entry} is both set and listed in absent. Use only one of them.")


def check_network(name: str, value: str) -> None:
    """Raise ``Invalid`` unless the value is a network that Proxmox VE accepts, without host bits."""
    try:
        interface = ipaddress.ip_interface(value)
    except ValueError:
        raise Invalid(f"{name}: '{value}' is not a network: write it as 10.10.0.0/24.") from None
    if "/" not in value:
        raise Invalid(f"{name}: '{value}' has no prefix length: write it as 10.10.0.0/24.")
    if interface.ip != interface.network.network_address:
        raise Invalid(f"{name}: {value} has host bits set: the network is {interface.network}.")
    if interface.network.prefixlen < 8:
        raise Invalid(f"{name}: {value} is larger than Proxmox VE accepts: the prefix length is 8 or more.")


# ---------------------------------------------------------------- comparing


def plan_datacenter_change(answer: Mapping[str, Any], wanted: WantedOptions) -> DatacenterChange:
    """Return the change that brings datacenter.cfg to the wanted values.

    Sub-keys that are not mentioned stay.

    :raises Invalid: the resulting options would have overlapping networks, an invalid range of IDs, or rebalancing
        details without ``ha-auto-rebalance``.
    """
    before = current_options(answer)
    after: dict[str, Values] = dict(before)
    for key, subs in wanted.values.items():
        merged = dict(before.get(key, {}))
        for sub, value in subs.items():
            if not is_same_value(sub, value, merged.get(sub)):
                merged[sub] = value
        after[key] = merged
    for entry in wanted.absent:
        key, dot, sub = entry.partition(".")
        left = {name: value for name, value in after.get(key, {}).items() if dot and name != sub}
        after.pop(key, None)
        if left:
            after[key] = left
    for key in NETWORKED:
        if "network" in after.get(key, {}) and "type" not in after[key]:
            # The type is mandatory as soon as the property is set; what holds now is kept.
            after[key] = {"type": _type_in_force(key, answer, after)} | dict(after[key])
    _check_overlap(after)
    if "next-id" in wanted.values:
        _check_range(after["next-id"])
    if after.get("crs") != before.get("crs"):
        _check_rebalancing(after.get("crs", {}))
    return DatacenterChange(before, after)


def _type_in_force(key: str, answer: Mapping[str, Any], after: Mapping[str, Values]) -> str:
    """Return whether migration or replication is currently ``secure`` or ``insecure`` by default."""
    if key == "replication":
        return after.get("migration", {}).get("type", "secure")
    return "insecure" if parse_bool(answer.get("migration_unsecure")) else "secure"


def _check_overlap(after: Mapping[str, Values]) -> None:
    """Raise ``Invalid`` if the migration and replication networks overlap but are not identical."""
    networks = [after.get(key, {}).get("network") for key in NETWORKED]
    try:
        one, other = (ipaddress.ip_network(text or "", strict=False) for text in networks)
    except ValueError:
        return
    if one != other and one.version == other.version and one.overlaps(other):
        raise Invalid(
            f"The migration network {one} and the replication network {other} overlap but are not identical: a node"
            " with an address in both would have two addresses in the larger one, which Proxmox VE refuses."
        )


def _check_range(values: Values) -> None:
    """Raise ``Invalid`` unless Proxmox VE accepts the range of ``next-id`` and can propose an ID in it."""
    lower, upper = int(values.get("lower", 100)), int(values.get("upper", 1_000_000))
    if not 100 <= lower < upper <= 1_000_000_000:
        raise Invalid(
            f"next_id: lower is {lower}, and upper is {upper}. lower must be 100 or more, and upper must be greater"
            " than lower and at most 1000000000."
        )


def _check_rebalancing(values: Values) -> None:
    """Raise ``Invalid`` if details of rebalancing are set without the option that turns it on or off.

    Proxmox VE refuses that.
    """
    details = sorted(sub for sub in values if sub.startswith("ha-auto-rebalance-"))
    if details and "ha-auto-rebalance" not in values:
        raise Invalid(
            f"crs: {details[0].replace('-', '_')} requires ha_auto_rebalance. Set both or neither; absent removes"
            " sub-keys."
        )


def is_same_value(sub: str, one: str | None, other: str | None) -> bool:
    """Return whether two values of a sub-key mean the same, however they are spelled."""
    if one is None or other is None:
        return one is other
    if one == other:
        return True
    if sub == "network":
        try:
            return ipaddress.ip_network(one, strict=False) == ipaddress.ip_network(other, strict=False)
        except ValueError:
            return False
    if sub in _BOOLEANS:
        return parse_bool(one) == parse_bool(other)
    try:
        return float(one) == float(other)
    except ValueError:
        return False


def same_values(one: Values, other: Values) -> bool:
    """Return whether two properties have the same sub-keys with equivalent values."""
    return set(one) == set(other) and all(is_same_value(sub, one[sub], other[sub]) for sub in one)


def _format_value(value: Any) -> str:
    """Return a value as datacenter.cfg spells it: booleans and whole numbers as integers."""
    if isinstance(value, bool):
        return str(int(value))
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    return str(value)
