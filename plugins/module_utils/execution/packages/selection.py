# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes apt install given versions, by hiding all newer ones from it.

They are hidden in a file of preferences that only our own calls of apt read. So the node keeps no pin and no hold, its
own pins still apply, and apt never downgrades.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from ...api.errors import Blocked
from ...model.software.hypervisor import (
    KERNEL,
    MANAGER,
    Versions,
    format_versions,
    hypervisor_versions,
    is_newer,
    newest_version,
)
from ...model.software.kernel import kernels_in, listed_kernels
from ...model.software.old_code import QEMU_PACKAGE
from .apt import Apt, InstalledPackages, PendingUpgrade
from .headers import kernel_of, without_headers

NEWEST = "To continue with the newest packages, add versions=newest."
_NEEDED = frozenset({MANAGER, KERNEL, QEMU_PACKAGE})


def read_versions(apt: Apt, installed: InstalledPackages) -> dict[str, str]:
    """Return the versions of the hypervisor that a node has."""
    listing = apt.host.run(("proxmox-boot-tool", "kernel", "list"))[0].text
    return hypervisor_versions(installed.versions, listed_kernels(listing))


@dataclass(slots=True)
class Selection:
    """The versions that one node is to get.

    :ivar present: the versions of the hypervisor that the node has.
    :ivar offered: the versions in the node's repositories, by package.
    :ivar notes: warnings, as sentences.
    """

    node: str
    wanted: Versions
    present: Versions
    held: tuple[str, ...]
    offered: dict[str, list[str]]
    notes: list[str] = field(default_factory=list)

    @classmethod
    def read(cls, apt: Apt, installed: InstalledPackages, wanted: Versions) -> Selection:
        """Read which versions the node has and which its repositories offer."""
        present = read_versions(apt, installed)
        wanted = without_headers(wanted)
        names = {*present, *wanted, *apt.kernel_packages()} - {KERNEL}
        return cls(apt.node, wanted, present, held=installed.held, offered=apt.offered(names))

    def versions_of(self, name: str) -> list[str]:
        """Return what the repositories have of a package, or their kernels."""
        return kernels_in(self.offered) if name == KERNEL else self.offered.get(name, [])

    def _updates(self) -> dict[str, str]:
        """Return the wanted versions that are newer than those of the node. It gets no package that it lacks."""
        return {
            name: version
            for name, version in self.wanted.items()
            if name in self.present and name not in self.held and is_newer(version, self.present[name])
        }

    def require_offered(self, *, lists_are_fresh: bool = True) -> None:
        """Check that the repositories have the wanted versions.

        :raises Blocked: the repositories lack a wanted version.
        """
        missing = {name: version for name, version in self._updates().items() if version not in self.versions_of(name)}
        # Nodes keep packages of earlier releases, such as their kernels, which no source has any more.
        obsolete = {}
        for name in sorted(missing.keys() - _NEEDED):
            if not self.versions_of(name):
                obsolete[name] = missing.pop(name)
        if obsolete:
            self.notes.append(f"It does not get {format_versions(obsolete)}: its package sources have no such package.")
        if not missing:
            return
        replaced = any(is_newer(newest_version(self.versions_of(name)), version) for name, version in missing.items())
        if replaced:
            raise Blocked(f"The package sources of {self.node} no longer have {format_versions(missing)}. {NEWEST}")
        if lists_are_fresh:
            raise Blocked(
                f"The package sources of {self.node} do not have {format_versions(missing)}. Give it the same sources"
                f" as the node that got these versions. {NEWEST}"
            )
        self.notes.append(
            f"Its cached package lists do not have {format_versions(missing)}. A real run refreshes them first."
        )

    def require_same_release(self, ceilings: Versions) -> None:
        """Refuse to hold Proxmox VE at an older major release than its package sources have.

        :raises Blocked: Debian's packages would go to the next release, and those of Proxmox VE would not.
        """
        available = newest_version(self.versions_of(MANAGER))
        wanted = newest_version([ceilings.get(MANAGER, available), self.present[MANAGER]])
        if is_newer(available.partition(".")[0], wanted.partition(".")[0]):
            raise Blocked(
                f"The package sources of {self.node} are those of Proxmox VE {available}, so it cannot stay at"
                f" {wanted}. Restore its sources, or leave out goal and add versions=newest."
            )

    def preferences(self, ceilings: Versions) -> str:
        """Return the text for apt_preferences(5) that hides what is newer than the ceilings."""
        return "".join(
            f"Package: {name}\nPin: version {version}\nPin-Priority: -1\n\n"
            for name, version in self._versions_above(ceilings)
        )

    def limited(self, ceilings: Versions) -> tuple[str, ...]:
        """Return the packages that have versions above the ceilings."""
        return tuple(dict(self._versions_above(ceilings)))

    def _versions_above(self, ceilings: Versions) -> Iterator[tuple[str, str]]:
        """Yield each offered package and version that is newer than its ceiling."""
        for package, versions in sorted(self.offered.items()):
            kernel = newest_version(kernels_in([package]))
            name = KERNEL if kernel else package
            ceiling = self._ceiling(name, ceilings)
            for version in versions:
                if ceiling and is_newer(kernel or version, ceiling):
                    yield package, version

    def _ceiling(self, name: str, ceilings: Versions) -> str:
        """Return the newest version that a package may get; empty if any. Headers go as far as their kernel."""
        leader = kernel_of(name) or name
        if leader not in ceilings:
            leader = name
        if leader not in ceilings:
            return ""
        return newest_version([ceilings[leader], self.present.get(leader, ""), self.present.get(name, "")])

    def verify(self, pending: PendingUpgrade) -> None:
        """Check that the simulated upgrade installs the wanted versions.

        :raises Blocked: apt would not install one of the wanted versions.
        """
        result = hypervisor_versions({change.name: change.new for change in pending.changes if change.new})
        missed = {}
        for name, version in self._updates().items():
            if result.get(name) != version and version in self.versions_of(name):
                missed[name] = version
        if kernel := missed.pop(KERNEL, ""):
            self.notes.append(f"It does not get kernel {kernel}: none of its packages depends on that one.")
        if missed:
            raise Blocked(
                f"apt does not install {format_versions(missed)} on {self.node}. Correct its pins or package sources"
                f" (apt-cache policy). {NEWEST}"
            )
        ahead = {
            name: version for name, version in self.present.items() if is_newer(version, self.wanted.get(name, version))
        }
        if ahead:
            self.notes.append(f"It keeps {format_versions(ahead)}, newer than wanted: nothing is downgraded.")
