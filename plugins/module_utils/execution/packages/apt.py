# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks apt and dpkg on a node. Nothing here installs anything, or needs Proxmox VE to work."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace

from ...api.clock import Clock
from ...api.errors import Blocked, Invalid
from ...common.grouped import group_by_key
from ...common.quantity import format_short_clauses, join_with_and
from ...model.software.hypervisor import is_newer, newest_version
from ...model.software.kernel import kernels_in
from ...work.engine import wait
from ..node.host import Host, Output
from .boot_loader import require_boot_loader

LOCK_TIMEOUT = 600
"""Seconds to wait for another program that uses apt, such as the daily update of the package lists."""
LIST_PACKAGES = ("dpkg-query", "-Wf", r"${db:Status-Abbrev}|${Package}|${Version}\n")
CHECK_SOURCES = "Run apt-get -s full-upgrade there, and correct its package sources or held packages."
_TRIAL_PREFERENCES = "/run/pve-mobility-trial.pref"
_VITAL = ("proxmox-ve", "pve-manager", "ceph-mon", "ceph-osd", "corosync-qdevice", "ifupdown2", "zfs-initramfs")
"""The packages that must not be removed: a node may lose its storage, votes, network or root file system with one."""
_CHUNK = 50_000
_NAMES_PER_COMMAND = 1000
_UNITS = {"B": 1, "kB": 10**3, "MB": 10**6, "GB": 10**9}
_SIZE = r"([\d.]+) ([kMG]?B)"


@dataclass(frozen=True, slots=True)
class PackageChange:
    """A change of one package: ``old`` is None for a new one, ``new`` for one that is removed."""

    name: str
    old: str | None
    new: str | None


@dataclass(frozen=True, slots=True)
class InstalledPackages:
    """The packages that dpkg lists on a node.

    :ivar unfinished: packages that are half unpacked or not configured.
    :ivar half_unpacked: the part of ``unfinished`` that is half unpacked.
    """

    versions: Mapping[str, str]
    held: tuple[str, ...]
    unfinished: tuple[str, ...]
    half_unpacked: tuple[str, ...]

    @classmethod
    def parse(cls, text: str) -> InstalledPackages:
        """Read the output of :data:`LIST_PACKAGES`."""
        versions = {}
        held, unfinished, half_unpacked = [], [], []
        for status, name, version in re.findall(r"^(\w\w.)\|(\S+)\|(\S*)$", text, re.M):
            # The three letters of dpkg: the desired action, the state of the package, and an error flag.
            desired, state, error = status
            if state in "nc":
                # It is not installed, or only its configuration files are left.
                continue
            versions[name] = version
            if desired == "h":
                held.append(name)
            if state != "i" or error != " ":
                unfinished.append(name)
            if (desired == "i" and state == "H") or error == "R":
                half_unpacked.append(name)
        return cls(versions, tuple(held), tuple(unfinished), half_unpacked=tuple(half_unpacked))

    @property
    def version(self) -> str:
        """The installed version of Proxmox VE (pve-manager)."""
        return self.versions.get("pve-manager", "")

    def after(self, changes: Iterable[PackageChange]) -> dict[str, str]:
        """Return the versions of the packages that are left after these changes."""
        versions = {**self.versions, **{change.name: change.new for change in changes}}
        return {name: version for name, version in versions.items() if version is not None}

    def changes_since(self, before: InstalledPackages) -> list[PackageChange]:
        old, new = before.versions, self.versions
        return [
            PackageChange(name, old.get(name), new.get(name))
            for name in sorted({*old, *new})
            if old.get(name) != new.get(name)
        ]


@dataclass(frozen=True, slots=True)
class PendingUpgrade:
    """What apt would do.

    :ivar version: the version of Proxmox VE after the upgrade.
    :ivar kept_back: updates that do not resolve.
    :ivar preferences: the apt preferences under which apt makes these changes; see ``selection.py``.
    :ivar limited: packages whose newest version these preferences hide.
    :ivar added: packages that apt is told to install, because nothing depends on them.
    """

    changes: list[PackageChange]
    version: str
    download_bytes: int
    growth_bytes: int
    kept_back: tuple[str, ...] = ()
    preferences: str = ""
    limited: tuple[str, ...] = ()
    added: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Apt:
    """Run apt and dpkg on one node, without installing anything.

    :ivar options: extra options for apt-get, to work with other package sources than the node's.
    """

    host: Host
    node: str
    clock: Clock
    options: tuple[str, ...] = ()

    def installed(self) -> InstalledPackages:
        """Read the installed packages.

        :raises Invalid: the host has no Proxmox VE.
        """
        packages = InstalledPackages.parse(self.host.read(*LIST_PACKAGES))
        if not packages.version:
            raise Invalid(
                f"pve-manager is not installed on {self.host.name}. Correct the inventory, or install proxmox-ve."
            )
        return packages

    def refresh(self) -> None:
        """Update the package lists.

        :raises Blocked: a repository fails, which apt by default only warns of.
        """
        self._fetch("read its package sources", "-o", "APT::Update::Error-Mode=any", "update")

    def kernel_packages(self) -> list[str]:
        """Return the names of the packages that contain a kernel, installed or not."""
        names = self.host.read("apt-cache", *self.options, "pkgnames", "proxmox-kernel-").split()
        return [name for name in names if kernels_in([name])]

    def offered(self, names: Collection[str]) -> dict[str, list[str]]:
        """Return the versions that the package lists have of these packages."""
        text = self.host.read("apt-cache", *self.options, "madison", *sorted(names)) if names else ""
        rows = re.findall(r"^ *(\S+) \| +(\S+) \| .* Packages$", text, re.M)
        return dict(group_by_key(dict.fromkeys(rows)))

    def held_back(self, installed: InstalledPackages, pending: PendingUpgrade) -> list[dict[str, str]]:
        """Return name and newest version of each installed package that does not get that version, and why."""
        reasons = dict.fromkeys(pending.kept_back, "dependencies")
        reasons |= dict.fromkeys(pending.limited, "limit")
        reasons |= dict.fromkeys(installed.held, "hold")
        after = installed.after(pending.changes)
        found = []
        for name, versions in sorted(self.offered(reasons.keys() & installed.versions.keys()).items()):
            if (version := after.get(name)) and is_newer(newest_version(versions), version):
                found.append({"name": name, "newest": newest_version(versions), "why": reasons[name]})
        return found

    def upgradable(self) -> set[str]:
        """Return the names of the packages that an upgrade to the newest versions would install."""
        simulated = self.host.run(self._command("-s", "--fix-broken", "full-upgrade"))[0]
        return set(re.findall(r"^Inst (\S+)", simulated.text, re.M))

    def describe(self, packages: Mapping[str, Collection[str]]) -> str:
        """Return the control fields of these versions."""
        names = [f"{name}={version}" for name, versions in packages.items() for version in versions]
        texts = []
        for start in range(0, len(names), _NAMES_PER_COMMAND):
            texts.append(self.host.read("apt-cache", *self.options, "show", *names[start : start + _NAMES_PER_COMMAND]))
        return "\n\n".join(texts)

    @contextmanager
    def preferring(self, preferences: str) -> Iterator[Apt]:
        """Provide an apt that reads these preferences before those of the node."""
        if not preferences:
            yield self
            return
        try:
            options = write_preferences(self.host, _TRIAL_PREFERENCES, preferences)
            yield replace(self, options=(*self.options, *options))
        finally:
            self.host.run(("rm", "-rf", _TRIAL_PREFERENCES))

    def download(self, added: Iterable[str] = ()) -> None:
        """Download the packages of the upgrade into apt's cache.

        :raises Blocked: the download fails.
        """
        self._fetch("download its packages", "--download-only", "--assume-yes", "--fix-broken", "full-upgrade", *added)

    def pending(self, installed: InstalledPackages, added: tuple[str, ...] = ()) -> PendingUpgrade:
        """Simulate the upgrade, and return what it would change.

        :raises Blocked: the upgrade does not resolve, or would remove a vital package.
        """
        simulated, sizes = self.host.run(
            self._command("-s", "--fix-broken", "full-upgrade", *added),
            self._command("--print-uris", "--assume-yes", "--fix-broken", "full-upgrade", *added),
        )
        if simulated.rc:
            raise Blocked(
                f"The packages of {self.node} cannot be resolved: {summarize_apt_errors(simulated)}. {CHECK_SOURCES}"
            )
        versions: dict[str, str | None] = dict.fromkeys(re.findall(r"^(?:Remv|Purg) (\S+)", simulated.text, re.M))
        versions.update(re.findall(r"^Inst (\S+) (?:\[\S+\] )?\((\S+)", simulated.text, re.M))
        kept_back = " ".join(re.findall(r"have been kept back:((?:\n .*)+)", simulated.text)).split()
        for name in ("proxmox-ve", "pve-manager"):
            if name in kept_back and not installed.held:
                raise Blocked(f"The update of {name} on {self.node} needs packages that it cannot get. {CHECK_SOURCES}")
        if lost := [name for name in _VITAL if versions.get(name, "") is None]:
            raise Blocked(f"The upgrade would remove {join_with_and(lost)} from {self.node}. {CHECK_SOURCES}")
        changes = [PackageChange(name, installed.versions.get(name), new) for name, new in sorted(versions.items())]
        require_boot_loader(self.host, self.node, installed.versions, installed.after(changes))
        if sizes.rc:
            raise Blocked(f"apt refuses to upgrade {self.node}: {summarize_apt_errors(sizes)}. {CHECK_SOURCES}")
        return PendingUpgrade(
            changes=changes,
            version=versions.get("pve-manager") or installed.version,
            download_bytes=_parse_size(rf"Need to get {_SIZE}", sizes.text),
            growth_bytes=_parse_size(rf"{_SIZE} of additional disk space", sizes.text),
            kept_back=tuple(name for name in kept_back if name not in installed.held),
            added=added,
        )

    def _command(self, *arguments: str) -> tuple[str, ...]:
        return ("apt-get", "-q", *self.options, *arguments)

    def _fetch(self, purpose: str, *arguments: str) -> None:
        """Run an apt-get command that downloads, waiting for apt's lock; raise ``Blocked`` if it fails."""
        output = Output(0, "")

        def got_lock() -> bool:
            """Run the command once, and return False if another program holds apt's lock."""
            nonlocal output
            output = self.host.run(self._command(*arguments))[0]
            return not output.rc or "Could not get lock" not in output.text

        # DPkg::Lock::Timeout does not apply to the locks of the lists and the cache.
        until = self.clock.monotonic() + LOCK_TIMEOUT
        if not wait(got_lock, self.clock, until, 10, f"another program that uses apt on {self.node}"):
            remedy = "Wait until that program has finished"
        elif re.search(r"^E: .* 401\s", output.text, re.M):
            remedy = "Enter a subscription key, or replace the enterprise repository with the no-subscription one"
        elif re.search("No space left|enough free space", output.text):
            remedy = "Free some space there"
        else:
            remedy = "Check its network, or fix or disable the source that fails"
        if output.rc:
            raise Blocked(
                f"{self.node} cannot {purpose}: {summarize_apt_errors(output)}. {remedy}.",
                missing_key="NO_PUBKEY" in output.text,
            )


def write_preferences(host: Host, path: str, preferences: str) -> tuple[str, str]:
    """Write an apt preferences file on the host, and return the option that makes apt read it.

    apt then ignores the node's own preferences file, so the new file includes its text.
    """
    node_preferences = host.run(("cat", "/etc/apt/preferences"))[0]
    text = preferences if node_preferences.rc else preferences + node_preferences.text
    # One argument holds at most 128 KiB, and is quoted several times on its way.
    for start in range(0, len(text), _CHUNK):
        arrow = ">>" if start else ">"
        host.read("sh", "-c", f"printf %s {shlex.quote(text[start : start + _CHUNK])} {arrow} {path}")
    return "-o", f"Dir::Etc::Preferences={path}"


def summarize_apt_errors(output: Output) -> str:
    """Return the first errors of apt and dpkg, as part of a sentence."""
    errors = re.findall(
        r"^(?:E: (?!Some (?:index )?files)|dpkg: (?:error|unrecoverable)| \S+ : ).*(?:\n .*)?", output.text, re.M
    )
    clauses = dict.fromkeys(" ".join(error.split()).rstrip(".") for error in errors)
    text = format_short_clauses(list(clauses), 2) or output.reason
    return re.sub(r"://[^/\s]+@", "://", text)


def _parse_size(pattern: str, text: str) -> int:
    """Return the bytes of the size that the pattern finds in apt's output; 0 if there is none."""
    match = re.search(pattern, text)
    return round(float(match[1]) * _UNITS[match[2]]) if match else 0
