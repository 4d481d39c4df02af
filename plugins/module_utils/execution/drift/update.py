# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables of a file, changed as little as possible so that they describe the cluster again."""

from __future__ import annotations

import copy
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...common.grouped import group_by_key
from ...inputs.guests import GuestIndex, parse_guests
from ...model.cluster.resources import Guest
from ...model.guests.known_guests import format_known_guests
from ...model.ha.ha_config import HaRule
from ...model.storage.zfs_storage import Fixed, plan_storage_change
from ...model.verdicts.ha_placement import as_ha_rules, has_equivalent_ha_rule, rule_id
from ...planning.drift.export import exported_rule_name, selector_notes
from ...planning.drift.network import differing_options
from ...planning.drift.placement import rule_holds
from ...planning.drift.replicas import Replicas, compare_replicas
from ...planning.drift.storages import unlisted_storages
from .resolve import Comparison

Rule = dict[str, Any]
_NETWORK = {
    "migration.network": "migration_network_network",
    "migration.type": "migration_network_type",
    "replication": "migration_network_replication",
    "bwlimit": "migration_network_bwlimit",
}
"""The variable for an option of the cluster, or for all of a kind."""
_JOB_DEFAULTS = {"rate": 0, "comment": "", "enabled": True, "skip_freeze": False}
_NAMING = ("listed", "vmids", "names")


class Update:
    """Update the variables of a file to match the cluster.

    Only what differs is touched, so the user's own spelling and rules stay.

    :ivar notes: what the user should know of the change.
    """

    def __init__(self, seen: Comparison, previous: Mapping[str, Any], exported: Mapping[str, Any]) -> None:
        self.seen, self.exported = seen, exported
        self.variables: dict[str, Any] = copy.deepcopy(dict(previous))
        self.notes: list[str] = []
        self._gone = {guest.word for guest in seen.gone}
        self._shapes = {vmid: rule for rule in exported.get("replication_rules", ()) for vmid in rule["guests"]}
        """The replication rule that a fresh export gives each guest, by VMID."""
        self._reshaped: dict[int, Rule] = {}
        """The exported rule for each rule of the file whose guests have all changed alike, by that rule's number."""
        self._new_rules: dict[tuple[int, str], Rule] = {}
        """The replication rules to insert, by their place in the list and their name."""

    def run(self) -> dict[str, Any]:
        """Update all parts, and return the variables."""
        self._update_identities()
        self._update_storages()
        self._update_network()
        self._update_replication_rules()
        self._update_placement_rules()
        self.notes += [f"{guest.label} was taken out of its rules: {guest.why}." for guest in self.seen.gone]
        for name in ("replication_rules", "pve_placement"):
            self.notes += selector_notes(self.seen.found.state.guests, self.variables.get(name) or ())
        return self.variables

    def _set(self, name: str, value: Any) -> None:
        """Set a variable, or remove it if it has become empty. One that was empty stays as it was."""
        if value:
            self.variables[name] = value
        elif self.variables.get(name):
            del self.variables[name]

    def _update_identities(self) -> None:
        """Update the variables that identify the cluster and its guests."""
        wanted = self.seen.wanted
        if wanted.exact and not wanted.cluster:
            self.variables["pve_cluster"] = self.exported["pve_cluster"]
        if wanted.exact or wanted.guests is not None:
            self.variables["pve_guests"] = format_known_guests(self.seen.found.state.guests, wanted.guests)
            self.variables["pve_identities"] = self.exported["pve_identities"]

    def _update_storages(self) -> None:
        seen = self.seen
        in_file = dict(self.variables.get("zfs_storage_standard") or {})
        exported = self.exported.get("zfs_storage_standard", {})
        for want in seen.storages:
            if want.id not in exported:
                del in_file[want.id]
                continue
            try:
                change = plan_storage_change(seen.found.zfs[want.id], want)
            except Fixed:
                in_file[want.id] = exported[want.id]
                continue
            in_file[want.id] = _with_values(in_file[want.id], exported[want.id], [*change.put, *change.delete])
        new = [name for name in seen.leaving if name not in seen.wanted.absent]
        if seen.wanted.exact:
            new += unlisted_storages(seen.found, seen.storages, seen.leaving)
        self._set("zfs_storage_standard", in_file | {name: exported[name] for name in sorted(new)})

    def _update_network(self) -> None:
        """Set the variables of the migration network options that differ to their exported values."""
        changes = differing_options(self.seen.found, self.seen.wanted.options)
        names = [_NETWORK.get(key) or _NETWORK[key.partition(".")[0]] for key in changes]
        if names and "migration_network_accept" in self.exported.keys() - self.variables.keys():
            names.append("migration_network_accept")
        self.variables = _with_values(self.variables, self.exported, names)

    # ------------------------------------------------------------ replication

    def _update_replication_rules(self) -> None:
        seen = self.seen
        rules: list[Rule] = [dict(rule) for rule in self.variables.get("replication_rules") or ()]
        for rule in rules:
            self._remove_guests(rule, self._gone)
        numbers = {id(rule): number for number, rule in enumerate(seen.all_rules)}
        members = group_by_key((numbers[id(rule)], vmid) for vmid, rule in seen.rules.items() if rule is not None)
        drifted = [item for item in compare_replicas(seen.found, seen.rules, seen.wanted.exact) if item.drifted]
        # Guests without a rule count as those of one after the last.
        by_rule = group_by_key((numbers.get(id(item.rule), len(rules)), item) for item in drifted)
        for number, vmids in members.items():
            shape = self._shapes.get(vmids[0])
            alike = shape is not None and all(self._shapes.get(vmid) is shape for vmid in vmids)
            if shape is not None and alike and number in by_rule and "sets" not in rules[number]:
                _reshape(rules[number], shape, seen.wanted.exact)
                self._reshaped[number] = shape
                del by_rule[number]
        for number, items in by_rule.items():
            for item in items:
                self._regroup(rules, number, item)
        names = {rule.get("name") for rule in rules}
        for (place, name), rule in sorted(self._new_rules.items(), key=lambda pair: pair[0], reverse=True):
            rule["name"] = f"{name} ({rule['guests'][0]})" if name in names else name
            names.add(rule["name"])
            rules.insert(place, rule)
        self._set("replication_rules", [rule for rule in rules if rule.get("guests") != []])

    def _regroup(self, rules: list[Rule], number: int, item: Replicas) -> None:
        """Take a guest out of the rule with that number, and put it into one that its jobs meet."""
        guest, shape = item.guest, self._shapes.get(item.guest.vmid)
        is_free = number == len(rules) or self._remove_guests(rules[number], {str(guest.vmid), guest.name})
        if shape is None:
            if not is_free:
                name = self.seen.all_rules[number].name
                self.notes.append(f"{guest.label} has no replica, but the rule '{name}' selects it. Change one.")
            return
        # The first rule that matches applies, so a guest that a tag may still select needs an earlier one.
        place = len(rules) if is_free and all(map(_only_lists, rules[number + 1 :])) else number
        for candidate, rule in enumerate(rules[:place]):
            if _only_lists(rule) and self._meets(item, candidate):
                _add_guest(rule, guest)
                return
        _add_guest(self._new_rules.setdefault((place, shape["name"]), shape | {"guests": []}), guest)

    def _meets(self, item: Replicas, number: int) -> bool:
        """Whether the jobs of a guest are as the rule with that number says."""
        if number in self._reshaped:
            return self._reshaped[number] is self._shapes[item.guest.vmid]
        rule, node = self.seen.all_rules[number], item.guest.node
        if node not in rule.replicas(node):
            return False
        return not replace(item, rule=rule, wanted=rule.by_target(node, item.jobs.values())).drifted

    @staticmethod
    def _remove_guests(rule: Rule, words: Collection[str]) -> bool:
        """Take IDs and names out of a rule. Return whether it had one. Its guests are ``[]`` if none is left."""
        selection = parse_guests(rule.get("guests"))
        named = [key for key in _NAMING if any(word in words for word in selection.get(key, ()))]
        for key in named:
            selection[key] = [word for word in selection[key] if word not in words]
        if not named:
            return False
        if not all(selection.values()):
            rule["guests"] = []
        elif selection.keys() == {"listed"}:
            rule["guests"] = _digits_to_ints(selection["listed"])
        else:
            rule["guests"] = {key: _digits_to_ints(values) for key, values in selection.items()}
        return True

    # ------------------------------------------------------------ placement

    def _update_placement_rules(self) -> None:
        """Update the placement rules that were made from HA rules, so that they match those HA rules.

        The user's own placement rules say what should be, and stay.
        """
        of_ha = {rule["name"]: rule for rule in self.exported.get("pve_placement", ())}
        resolved = {rule.name: rule for rule in self.seen.placement}
        rules = []
        for number, written in enumerate(self.variables.get("pve_placement") or (), 1):
            rule = dict(written)
            name = str(written.get("name", number))
            self._remove_guests(rule, self._gone)
            placement_rule = resolved.get(name)
            kept: Sequence[HaRule] = []
            if placement_rule is not None and placement_rule.ha:
                kept = as_ha_rules(self.seen.found.state, placement_rule)
            exported = of_ha.pop(rule_id(name), None)
            for part in kept:
                exported_part = of_ha.pop(part.id, None)
                if not exported:
                    exported = exported_part if len(kept) == 1 else None
            if placement_rule is not None and exported is None and not rule_holds(self.seen.found, placement_rule):
                self.notes.append(f"'{name}' stays, although it does not hold. pve.mobility.apply migrates the guests.")
            rules.append(self._follow_ha_rule(rule, name, kept, exported))
        if self.seen.wanted.exact:
            rules += of_ha.values()
        self._set("pve_placement", [rule for rule in rules if rule.get("guests") != []])

    def _follow_ha_rule(self, rule: Rule, name: str, kept: Sequence[HaRule], now: Rule | None) -> Rule:
        """Return the placement rule, changed to match its HA rule as that is now.

        :param kept: the HA rules that the placement rule asks for.
        :param now: the export of the HA rule that has the placement rule's name; None if there is none.
        """
        if kept and all(has_equivalent_ha_rule(self.seen.found.state, part) for part in kept):
            return rule
        if kept and (now is None or len(kept) > 1):
            self.notes.append(f"HA no longer keeps '{name}', so ha was taken out of that rule.")
            return _with_values(rule, {}, ["ha", "priorities"])
        if now is None:
            return rule
        keys = ["keep", "nodes", "strict"]
        if kept:
            keys.append("priorities")
        if _only_ids(rule):
            keys.append("guests")
        return _with_values(rule, now, [key for key in keys if _unordered(rule.get(key)) != _unordered(now.get(key))])


def _with_values(own: Mapping[str, Any], now: Mapping[str, Any], keys: Collection[str]) -> dict[str, Any]:
    """Return ``own`` with these keys as they are in ``now``, which leaves out defaults."""
    kept = {key: value for key, value in own.items() if key not in keys or key in now}
    return kept | {key: now[key] for key in keys if key in now}


def _reshape(rule: Rule, shape: Rule, exact: bool) -> None:
    """Give a rule the replicas and settings that all its guests have now. A name that the export made follows."""
    replicas = rule.get("replicas")
    if isinstance(replicas, list) and rule.get("name") == exported_rule_name(replicas, rule.get("schedule", "")):
        rule["name"] = exported_rule_name(shape["replicas"], shape["schedule"])
    if _unordered(rule.get("replicas")) != _unordered(shape["replicas"]):
        rule["replicas"] = shape["replicas"]
    if "schedule" in rule or (exact and shape["schedule"] != "*/15"):
        rule["schedule"] = shape["schedule"]
    for key, default in _JOB_DEFAULTS.items():
        if key in rule or (key in shape and (exact or key == "enabled")):
            rule[key] = shape.get(key, default)
    if "per_replica" in shape:
        rule["per_replica"] = shape["per_replica"]
    else:
        rule.pop("per_replica", None)


def _add_guest(rule: Rule, guest: Guest) -> None:
    """Add a guest to a rule's list, unless it selects the guest already. A list of IDs stays in order."""
    listed = list(rule["guests"])
    if GuestIndex([guest], lenient=True).select(listed):
        return
    if all(isinstance(word, int) for word in listed):
        later = [number for number, vmid in enumerate(listed) if vmid > guest.vmid]
        listed.insert(later[0] if later else len(listed), guest.vmid)
    else:
        listed.append(guest.vmid)
    rule["guests"] = listed


def _only_lists(rule: Rule) -> bool:
    """Whether a rule has a list of single guests, and no condition."""
    listed = rule.get("guests")
    if "query" in rule or not isinstance(listed, list):
        return False
    return all(word != "all" and set(str(word)).isdisjoint("*?[=") for word in listed)


def _only_ids(rule: Rule) -> bool:
    """Return whether a rule's guests are a list of VMIDs only."""
    return isinstance(rule.get("guests"), list) and all(isinstance(word, int) for word in rule["guests"])


def _digits_to_ints(words: list[str]) -> list[int | str]:
    return [int(word) if word.isdecimal() else word for word in words]


def _unordered(value: Any) -> Any:
    """Return a value in a form that compares equal whatever the order of a list; None if it is empty."""
    if isinstance(value, list):
        return sorted(map(str, value))
    return value or None
