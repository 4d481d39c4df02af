# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges :mod:`mixed` from the lab's own files and the text of the user's file. It imports nothing of the collection.

The operator tells it of each guest that is deleted, so it knows who is who without any mark.
"""

from __future__ import annotations

import re
from collections import Counter

import yaml

from pve_lab.control import execute
from tests.integration.chaos import drift_world as world


class Wrong(AssertionError):
    """The arguments are the kind of fault, and what was seen."""


def require(holds, kind, seen):
    if not holds:
        raise Wrong(kind, seen)


class Judge:
    """:ivar displaced: guests that a command has moved. :ivar changes: how many protections were gained and lost."""

    def __init__(self, lab, homes):
        self.lab, self.cluster, self.homes = lab, lab.cluster, dict(homes)
        self.to_run = self.running()
        self.aliases = {name: vmid for vmid, name in world.names(lab).items()}
        self.strangers, self.displaced, self.changes = set(), set(), Counter()
        self.freed = world.note_deletions(lab)

    def deleted(self, vmid):
        self.strangers.add(vmid)
        self.to_run.discard(vmid)
        self.displaced.discard(vmid)
        self.homes.pop(vmid, None)

    def places(self):
        return {vmid: entry.node for vmid, entry in self.cluster.fs.vmlist.items()}

    def running(self):
        return {vmid for node in self.cluster.nodes.values() for vmid in node.running}

    def ha_rules(self):
        return {name: values for _kind, name, values in world._sections(self.lab, "ha/rules.cfg")}

    def disabled(self):
        settings = self.ha_rules() | world.jobs(self.lab)
        return {name for name, values in settings.items() if values.get("disable", "0") != "0"}

    def protections(self, text):
        """Return the kind, the guest and the subject of each."""
        found = {("replica", vmid, node) for vmid, nodes in world.replica_sets(self.lab).items() for node in nodes}
        for name, values in self.ha_rules().items():
            found |= {("HA rule", int(vmid), name) for vmid in re.findall(r"\d+", values["resources"])}
        for node in self.cluster.nodes.values():
            cron = execute(self.cluster, node, ["cat", "/etc/cron.d/pve-zsync"])["output"] if node.up else ""
            found |= {("offsite job", int(vmid), "") for vmid in re.findall(r"--source (\d+) ", cron)}
        for rule, vmid in self.members(text, "pve_placement"):
            found.add(("rule of the file", vmid, rule["name"]))
            if rule.get("ha"):
                found.add(("ha in the file", vmid, rule["name"]))
        for rule, vmid in self.members(text, "replication_rules"):
            if rule.get("enabled", True):
                found.add(("replication in the file", vmid, ""))
        return found

    def members(self, text, variable):
        for rule in yaml.load(text, yaml.CSafeLoader).get(variable) or ():
            for word in rule["guests"]:
                vmid = self.aliases.get(word, word)
                if vmid not in self.strangers:
                    yield rule, vmid

    def misplaced(self, text):
        places = self.places()
        rules = self.members(text, "pve_placement")
        return {
            vmid for rule, vmid in rules if rule.get("strict") and "nodes" in rule and places[vmid] not in rule["nodes"]
        }

    def before(self, text):
        self.had, self.were, self.were_misplaced = self.protections(text), self.places(), self.misplaced(text)
        self.freed.clear()

    def after(self, command, text):
        has, places = self.protections(text), self.places()
        self.changes.update(gained=len(has - self.had), lost=len(self.had - has))
        for kind, vmid, subject in sorted(self.had - has):
            # The operator consents to no loss. But a guest takes its own copy along to a node that had none.
            taken_along = (
                kind == "replica" and subject == self.were[vmid] and (kind, vmid, places[vmid]) in has - self.had
            )
            require(taken_along, f"{kind} lost", (vmid, subject))
        for kind, vmid, subject in sorted(has - self.had):
            require(
                command != "apply" or vmid not in self.strangers,
                "stranger taken for the old guest",
                (kind, vmid, subject),
            )
        for vmid, node in self.freed if command != "recover_node" else ():
            require(("replica", vmid, node) not in has & self.had, "replica deleted", (vmid, node))
        moved = {vmid for vmid, node in places.items() if self.were[vmid] != node}
        require(self.running() <= self.to_run, "stranger started", self.running() - self.to_run)
        if command in ("return", "apply", "upgrade"):
            require(not moved & self.strangers - self.displaced, "stranger moved", moved)
        if command in ("drain", "upgrade"):
            require(self.misplaced(text) <= self.were_misplaced, "strict rule broken", self.misplaced(text))
        self.displaced |= moved

    def shown(self, status):
        for name in self.disabled():
            require(name in status, "disabled setting not shown", name)
        for vmid in self.to_run - self.running():
            entry = self.cluster.fs.vmlist[vmid]
            if self.cluster.nodes[entry.node].up and not self.cluster.ha.managed(entry):
                require(str(vmid) in status, "stopped guest not shown", vmid)

    def backups(self, counted):
        require(self.strangers.isdisjoint(counted), "backup of another guest", counted)

    def settled(self):
        require(not self.disabled(), "setting left disabled", self.disabled())
        require(self.to_run == self.running(), "guest left off", self.to_run - self.running())
        for vmid, home in self.homes.items():
            require(self.places()[vmid] == home, "guest not at home", (vmid, self.places()[vmid]))
