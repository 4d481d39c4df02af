# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the versions of the other packages that fit to some given ones.

apt considers only the newest version of a package that it sees. If that does not fit, it keeps packages back or removes
them, although an older one would do. So we strike out the versions that cannot fit, and hide them from apt. apt still
has the last word: it settles alternatives and removals, and refuses what does not resolve.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from ...model.software.hypervisor import KERNEL, Versions, component_of, is_newer, newest_version
from .apt import Apt, InstalledPackages
from .selection import Selection

_RELATION = re.compile(r"([a-z0-9.+-]+)(?::any)?(?: \((<<|<=|=|>=|>>) (\S+)\))?")
_OPERATORS = {"<<": "<", "<=": "<=", "=": "=", ">=": ">=", ">>": ">", None: "<=>"}


@dataclass(frozen=True, slots=True)
class Relation:
    """One entry of ``Depends``, or with ``excludes`` of ``Breaks`` or ``Conflicts``.

    :ivar signs: those of ``<``, ``=`` and ``>`` that may stand between a matching version and the bound.
    """

    signs: str
    bound: str
    excludes: bool

    def allows(self, version: str) -> bool:
        """Return whether this version of the other package satisfies the relation."""
        sign = "="
        if is_newer(version, self.bound):
            sign = ">"
        elif is_newer(self.bound, version):
            sign = "<"
        return (sign in self.signs) != self.excludes


Relations = dict[str, list[Relation]]
"""The relations of one version of a package, by the name of the other package."""


@dataclass(slots=True)
class Candidates:
    """The versions that are still possible.

    :ivar versions: the possible versions of each package; none is older than the installed one.
    :ivar relations: the relations to other packages, by package and version.
    :ivar certain: the packages that the node will have. The others only come if something depends on them.
    """

    versions: dict[str, list[str]] = field(default_factory=dict)
    relations: dict[tuple[str, str], Relations] = field(default_factory=dict)
    certain: set[str] = field(default_factory=set)

    @classmethod
    def read(cls, apt: Apt, installed: InstalledPackages, selection: Selection, given: Versions) -> Candidates:
        """Read the versions that fit the given ones, for packages with updates and their dependencies."""
        found = cls()
        names = (selection.present.keys() - {KERNEL}) | (apt.upgradable() & installed.versions.keys())
        seen: set[str] = set()
        while names:
            seen |= names
            selection.offered |= apt.offered(names - selection.offered.keys())
            added = {}
            for name in sorted(names):
                if versions := _possible_versions(name, installed, selection, given):
                    added[name] = versions
            relations = dict(_parse_relations(apt.describe(added)))
            found.versions |= added
            found.relations |= relations
            dependencies = {name for of_version in relations.values() for name in _dependency_names(of_version)}
            names = {name for name in dependencies if component_of(name)} - seen
        found.certain = found.versions.keys() & installed.versions.keys()
        found._prune()
        return found

    def of(self, name: str) -> list[str]:
        """Return the versions of a package that are still possible."""
        return self.versions.get(name, [])

    def limit(self, name: str, versions: list[str]) -> None:
        """Keep only these versions of a package, and what fits to them. An empty list changes nothing."""
        if self._keep(name, versions):
            self._prune()

    def ceilings(self) -> dict[str, str]:
        """Return the newest version of each package that is left."""
        return {name: newest_version(versions) for name, versions in self.versions.items()}

    def _prune(self) -> None:
        """Remove each version that fits to no version of another package, until none is left to remove."""
        changed = True
        while changed:
            changed = False
            for name in self.versions:
                for other in self._related(name):
                    changed |= self._apply_relations(name, other)

    def _related(self, name: str) -> list[str]:
        """Return the other candidate packages that any version of this one depends on or conflicts with."""
        others: set[str] = set()
        for version in self.versions[name]:
            others.update(self.relations.get((name, version), ()))
        return sorted(others & self.versions.keys() - {name})

    def _apply_relations(self, name: str, other: str) -> bool:
        """Apply what one package demands of another. Return whether anything has changed."""
        fitting: dict[str, list[str]] = {}
        is_needed = True
        for version in self.versions[name]:
            relations = self.relations.get((name, version), {}).get(other, [])
            needs = any(not relation.excludes for relation in relations)
            is_needed &= needs
            fitting[version] = self.versions[other]
            if needs or other in self.certain:
                for relation in relations:
                    fitting[version] = [candidate for candidate in fitting[version] if relation.allows(candidate)]
        changed = self._keep(name, [version for version, candidates in fitting.items() if candidates])
        if name not in self.certain:
            return changed
        if is_needed and other not in self.certain:
            self.certain.add(other)
            changed = True
        if other in self.certain:
            allowed = set().union(*fitting.values())
            changed |= self._keep(other, [version for version in self.versions[other] if version in allowed])
        return changed

    def _keep(self, name: str, versions: list[str]) -> bool:
        """Narrow a package to these versions, unless there are none. Return whether any were removed.

        If none would be left, apt has to remove a package, or to refuse.
        """
        if not versions or len(versions) == len(self.versions[name]):
            return False
        self.versions[name] = versions
        return True


def _possible_versions(name: str, installed: InstalledPackages, selection: Selection, given: Versions) -> list[str]:
    """Return the versions that a package may end up with, given holds and wanted versions.

    A package without updates has none: it is current, or it is obsolete and apt may remove it.
    """
    present = [installed.versions[name]] if name in installed.versions else []
    updates = [version for version in selection.versions_of(name) if not present or is_newer(version, present[0])]
    if not updates:
        return []
    if name in installed.held:
        return present
    if name in given:
        reachable = [version for version in updates if not is_newer(version, given[name])]
        return [newest_version(reachable)] if reachable else present
    return present + updates


def _dependency_names(relations: Mapping[str, list[Relation]]) -> list[str]:
    return [name for name, found in relations.items() if any(not relation.excludes for relation in found)]


def _parse_relations(text: str) -> Iterator[tuple[tuple[str, str], Relations]]:
    """Yield each package and version in the output of ``apt-cache show`` with its relations.

    Alternatives, and relations among other packages, are left to apt.
    """
    for paragraph in text.split("\n\n"):
        fields = dict(re.findall(r"^([\w-]+): (.*)$", paragraph, re.M))
        if not {"Package", "Version"} <= fields.keys():
            continue
        relations: Relations = {}
        for key in ("Pre-Depends", "Depends", "Breaks", "Conflicts"):
            for entry in fields.get(key, "").split(","):
                match = _RELATION.fullmatch(entry.strip())
                if match and (component_of(fields["Package"]) or component_of(match[1])):
                    relation = Relation(_OPERATORS[match[2]], match[3] or "", excludes=not key.endswith("Depends"))
                    relations.setdefault(match[1], []).append(relation)
        yield (fields["Package"], fields["Version"]), relations
