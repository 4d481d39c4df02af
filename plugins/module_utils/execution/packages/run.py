# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks and installs the updates of one node. Each call starts from what it finds there, so it can be repeated."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from ...api.errors import ApiError, Blocked, Invalid, MobilityError, PermissionDenied, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.software.apt_sources import NEW, OLD, has_proxmox_source, uses_release
from ...model.software.hypervisor import (
    MANAGER,
    Versions,
    exceeds_goal,
    hypervisor_versions,
    newest_version,
    why_invalid,
)
from ...model.software.kernel import listed_kernels
from ...model.software.old_code import QEMU_PACKAGE
from ...model.software.release import parse_version
from ...model.software.version import is_older_version
from ...work.engine import wait
from ...work.report import SILENT, Report
from ..node.ceph import read_ceph_of
from ..node.host import Host
from . import checked, major, obstacles
from .apt import CHECK_SOURCES, Apt, InstalledPackages, PackageChange, PendingUpgrade
from .checklist import checklist, checklist_before_restart, is_step_to_nine
from .effects import RebootDecision, UpdateEffects
from .goal import choose_ceilings
from .headers import pending_with_headers
from .job import POLL, InstallJob
from .old_code import read_running_code
from .selection import NEWEST, Selection
from .space import require_space


@dataclass(frozen=True, slots=True)
class PackageRequest:
    """The options of the module ``node_packages``.

    :ivar timeout: the time limit of the installation, in seconds.
    """

    node: str
    state: str = "checked"
    run_id: str = ""
    goal: str | None = None
    major: bool = False
    reboot: str = "auto"
    timeout: float = 3 * 3600.0
    accept_checks: Sequence[str] = ()
    versions: Versions = field(default_factory=dict)


def run(
    session: Session, host: Host, request: PackageRequest, check: bool = False, report: Report = SILENT
) -> dict[str, Any]:
    """Check or install the updates of a node, and return the result of ``node_packages``.

    :raises MobilityError: the upgrade would fail, or has failed.
    """
    if not request.run_id and request.state in ("started", "installed"):
        raise Invalid(f"state={request.state} needs run_id, a name for this upgrade such as office-2027-01.")
    for name, value in (("node", request.node), ("run_id", request.run_id or "none")):
        if not re.fullmatch(r"\w[\w.-]{0,99}", value, re.ASCII):
            raise Invalid(f"{name} must consist of up to 100 letters, digits, dots, hyphens and underscores.")
    for name, version in request.versions.items():
        if not isinstance(version, str):
            raise Invalid(f"versions: put the version of {name} in quotes.")
        if why := why_invalid(str(name), version):
            raise Invalid(f"versions: {why}.")
    node = NodePackages(session, host, request, report=report)
    try:
        if request.state != "installed" or check:
            return node.run(check)
        # An installation that is running already may be restarting SSH or the network just now.
        return wait(lambda: node.run(check), session.clock, None, POLL, request.node) or {}
    except MobilityError as error:
        node.notes = [*node.notes, *error.details.get("notes", ())]
        error.details["notes"] = node.notes
        session.written.made |= node.changed
        # An earlier call may have started the installation.
        error.is_refusal &= request.state == "checked"
        raise
    finally:
        for note in dict.fromkeys(node.notes):
            report.say(f"  {request.node}: {note}", "yellow")


class NodePackages:
    """Carry out one call of ``node_packages`` on a node.

    :ivar notes: warnings, as sentences.
    :ivar held_back: the packages that do not get their newest version, as of the last simulated upgrade.
    """

    def __init__(self, session: Session, host: Host, request: PackageRequest, report: Report) -> None:
        self.session, self.request = session, request
        self.apt = Apt(host, request.node, session.clock)
        self.job = InstallJob(self.apt, request.run_id, report)
        self.until = session.clock.monotonic() + request.timeout
        self.notes: list[str] = []
        self.held_back: list[dict[str, str]] = []
        self.changed = False

    def run(self, check: bool) -> dict[str, Any]:
        """Check, install or inspect the packages, or switch the sources, as ``state`` says."""
        request, apt = self.request, self.apt
        before = self.job.packages_before() if request.run_id else None
        # The list was stored after the host had proved its identity, which it cannot do while it is half upgraded.
        if before is None:
            apt.host.prove(self.session, request.node)
        installed = apt.installed()
        if request.state == "checked" or (check and request.state != "inspected"):
            pending = self._check(installed, fetch=not check)
            result = self._result(installed, pending.changes, pending.version, foreseen=True)
            if check and result["why"]:
                result["why"] = f"by its cached package lists, {result['why']}"
            result["held_back"] = self.held_back
            return {**result, "changed": result["upgrade"] and request.state != "checked", "refreshed": not check}
        if request.state == "switched":
            self._switch(installed, upgrade_first=False)
            return {"changed": self.changed, "node": request.node, "notes": self.notes}
        if request.state != "inspected":
            if before is None:
                self.job.begin()
                before = installed
            self._install()
            if request.state == "started":
                return {"changed": self.changed, "node": request.node, "notes": self.notes, "log": self.job.log}
            installed = apt.installed()
        if installed.unfinished:
            raise TaskFailed(
                f"Packages on {request.node} are not completely installed: {format_short_list(installed.unfinished)}."
                " See dpkg --audit there."
            )
        if before:
            self.notes += self.job.boot_notes()
        if request.state == "installed" and before and is_step_to_nine(before.version, installed.version):
            self.notes += checklist_before_restart(apt, request.accept_checks)
        result = self._result(before or installed, installed.changes_since(before or installed), installed.version)
        return {**result, "kept_files": self.job.kept_files(), "log": self.job.log} if before else result

    def _goes_to_nine(self, installed: InstalledPackages) -> bool:
        """Return whether this is a major upgrade of a node that runs Proxmox VE 8."""
        return self.request.major and installed.version.startswith("8.")

    # ------------------------------------------------ before any guest moves

    def _check(self, installed: InstalledPackages, fetch: bool) -> PendingUpgrade:
        """Check that the node can be upgraded, also to 9 if asked, and return what would change."""
        if installed.held:
            unhold = f"apt-mark unhold {' '.join(installed.held)}"
            self.notes.append(f"Held packages are not upgraded: {format_short_list(installed.held, 10)} ({unhold}).")
        if installed.unfinished:
            self.notes.append(
                f"An interrupted installation will be repaired: {format_short_list(installed.unfinished)}."
            )
        if not any(has_proxmox_source(path, text) for path, text in major.read_sources(self.apt).items()):
            self.notes.append(
                "Neither pve-enterprise nor pve-no-subscription is enabled, so updates of Proxmox VE may be missing."
            )
        pending = self._dry_run(self.apt, installed, fetch)
        if fetch:
            checked.write_mark(self.apt, pending)
        # The operator may have switched the sources already.
        if installed.version.startswith("8.") and (self.request.major or not pending.version.startswith("8.")):
            self.notes += major.require_fit_for_nine(self.session, self.apt, installed, self.request.accept_checks)
        if not self._goes_to_nine(installed):
            self._require_goal(pending.version)
            return pending
        if fetch:
            try:
                with major.apt_with_sources_of_nine(self.apt) as apt:
                    nine = self._dry_run(apt, installed, fetch)
            except Blocked as error:
                new_keys = any(change.name.endswith("-keyring") for change in pending.changes)
                if not (new_keys and error.details.get("missing_key")):
                    raise Blocked(f"The package sources cannot be used with Debian 13. {error.message}") from None
                self.notes.append(
                    "The packages of Proxmox VE 9 cannot be checked until the updates of 8 bring their key."
                )
            else:
                major.require_nine(self.request.node, nine.version)
                self._require_goal(nine.version)
                if pending.changes and pending.version.startswith("8."):
                    # The updates of 8 are installed first, and their kernel stays.
                    both = pending.changes + nine.changes
                    growth = pending.growth_bytes + nine.growth_bytes
                    require_space(self.apt, replace(nine, changes=both, download_bytes=0, growth_bytes=growth))
                return nine
        return PendingUpgrade(pending.changes, "9.0", download_bytes=0, growth_bytes=0)

    def _dry_run(self, apt: Apt, installed: InstalledPackages, fetch: bool) -> PendingUpgrade:
        """Simulate the upgrade and check the disk space; with ``fetch``, also refresh and download."""
        if fetch:
            apt.refresh()
        pending = self._pending(apt, installed, lists_are_fresh=fetch)
        self.held_back = apt.held_back(installed, pending)
        if pending.kept_back:
            self.notes.append(
                f"Updates whose dependencies are missing are kept back: {format_short_list(pending.kept_back, 10)}."
            )
        if removed := [change.name for change in pending.changes if change.new is None]:
            self.notes.append(f"The upgrade removes packages: {format_short_list(removed, 10)}.")
        if pending.changes:
            self.notes += require_space(apt, pending)
            if fetch and not installed.unfinished:
                with apt.preferring(pending.preferences) as limited:
                    limited.download(pending.added)
        return pending

    def _pending(self, apt: Apt, installed: InstalledPackages, *, lists_are_fresh: bool = True) -> PendingUpgrade:
        """Simulate the upgrade to the wanted versions.

        :raises Blocked: the node cannot get the wanted versions.
        """
        wanted = self.request.versions
        if not (wanted or self._goal):
            return pending_with_headers(apt, installed)
        selection = Selection.read(apt, installed, wanted)
        if self._goes_to_nine(installed) and not exceeds_goal(newest_version(selection.versions_of(MANAGER)), "8"):
            # The last updates of 8 come first, and the wanted versions are those of 9.
            return pending_with_headers(apt, installed)
        selection.require_offered(lists_are_fresh=lists_are_fresh)
        ceilings = choose_ceilings(self.session, apt, installed, selection, self._goal)
        selection.require_same_release(ceilings)
        preferences = selection.preferences(ceilings)
        try:
            with apt.preferring(preferences) as limited:
                pending = pending_with_headers(limited, installed)
        except Blocked as refusal:
            if not preferences:
                raise
            # If the newest packages are refused too, the fault is with the node.
            apt.pending(installed)
            raise Blocked(self._explain_version_limit(refusal.message.removesuffix(CHECK_SOURCES))) from None
        selection.verify(pending)
        self.notes += selection.notes
        if pending.version != installed.version and self._goal and exceeds_goal(pending.version, self._goal):
            raise Blocked(
                f"{apt.node} would get Proxmox VE {pending.version}, which is newer than the goal {self._goal}. Leave"
                " out goal, or give other versions (versions=FILE or versions=newest)."
            )
        return replace(pending, preferences=preferences, limited=selection.limited(ceilings))

    def _explain_version_limit(self, reason: str) -> str:
        """Return the refusal for a node that could get the newest packages, but not the wanted ones."""
        node = self.request.node
        if self.request.versions:
            return f"{node} cannot get the versions of the file or of the first node. {reason}{NEWEST}"
        return (
            f"{node} cannot stop at goal={self._goal}. {reason}Set another goal, leave it out, or give the versions of"
            " a cluster that runs it (versions=FILE)."
        )

    @property
    def _goal(self) -> str:
        """The goal as a dotted version number, also if it is given as ``pveversion`` prints it."""
        return ".".join(map(str, parse_version(self.request.goal)))

    def _require_goal(self, version: str) -> None:
        """Refuse a version that is older than the goal."""
        goal = self._goal
        if goal and is_older_version(version, goal):
            remedy = "Set goal to a version that its package sources have."
            if version.startswith("8.") and not goal.startswith("8"):
                remedy = "To upgrade it to Proxmox VE 9, set major: true."
            raise Blocked(f"{self.request.node} can only be upgraded to {version}, not to {goal}. {remedy}")

    # ------------------------------------------------ installing

    def _install(self) -> None:
        """Attach to an installation that is running or has ended, or else start one."""
        job = self.job
        waits = self.request.state == "installed"
        job.poll()
        if not job.over and not waits:
            return
        # An attempt that has failed is reported to whoever waits for it, and repeated by whoever starts it.
        attached = not job.over or (waits and job.status is not None)
        if attached:
            self.changed = True
            job.finish(self.until)
        if self.request.major and self._switch(self.apt.installed(), upgrade_first=True):
            attached = False
        if not attached:
            self._upgrade(waits)

    def _switch(self, installed: InstalledPackages, upgrade_first: bool) -> bool:
        """Give a node of Proxmox VE 8 the sources of 9. Return whether it is such a node."""
        if not installed.version.startswith("8."):
            return False
        sources = major.read_sources(self.apt)
        if any(uses_release(path, text, OLD) for path, text in sources.items()):
            if upgrade_first and not any(uses_release(path, text, NEW) for path, text in sources.items()):
                self._upgrade(waits=True)
                sources = major.read_sources(self.apt)
            checklist(self.apt, self.request.accept_checks)
            self.changed = True
        checked.remove_mark(self.apt)
        major.switch(self.apt, sources)
        return True

    def _choose_updates(self, installed: InstalledPackages) -> PendingUpgrade:
        """Return the updates that were checked, or else the newest."""
        apt = self.apt
        if mark := checked.read_mark(apt):
            with ignoring(Blocked):
                pending = self._pending(apt, installed)
                if checked.digest(pending) == mark and not pending.download_bytes:
                    return pending
        try:
            apt.refresh()
        except Blocked as error:
            pending = self._pending(apt, installed)
            if pending.download_bytes or not (pending.changes or installed.unfinished):
                raise
            self.notes.append(f"Installing the packages that were downloaded earlier. {error.message}")
        else:
            pending = self._pending(apt, installed)
        if mark and pending.changes and checked.digest(pending) != mark:
            self.notes.append(
                "Its packages or their lists have changed since the check, so it installs other updates"
                f" (Proxmox VE {pending.version})."
            )
        return pending

    def _upgrade(self, waits: bool) -> None:
        """Start the installation of the chosen updates, if there are any, and wait for it if asked."""
        apt = self.apt
        installed = apt.installed()
        pending = self._choose_updates(installed)
        work = pending.changes or installed.unfinished
        if work or waits:
            # A second attempt may need a package that has been corrected since.
            checked.remove_mark(apt)
        if not work:
            if self.job.status:
                self.job.forget()
            return
        if not installed.unfinished:
            require_space(apt, pending)
        if installed.version.startswith("8.") and not pending.version.startswith("8."):
            major.preempt_enterprise_source(apt)
        self.job.start(installed.half_unpacked, pending)
        self.changed = True
        if waits:
            self.job.finish(self.until)

    # ------------------------------------------------ the result

    def _result(
        self, before: InstalledPackages, changes: list[PackageChange], version: str, foreseen: bool = False
    ) -> dict[str, Any]:
        """Return the module's result: versions, changed packages, and whether the node has to restart.

        :param foreseen: whether the changes are yet to be made.
        """
        request = self.request
        code = read_running_code(self.apt.host, request.node)
        effects = UpdateEffects(before, changes, version, code=code, foreseen=foreseen)
        if foreseen and effects.is_pinned:
            self.notes.append(
                f"Kernel {effects.next_kernel} is pinned, so no newer one boots (proxmox-boot-tool kernel unpin)."
            )

        ahead = []
        if foreseen or not request.run_id:
            ahead = self._find_obstacles(before, changes, version, (code.kernel, effects.next_kernel))
        if code.problem:
            self.notes.append(f"It is unknown which services run old code, because needrestart fails: {code.problem}.")
        old_ceph = self._ceph_needs_restart(before, changes)
        foresees_old_ceph = foreseen and old_ceph
        if foresees_old_ceph and request.reboot != "never":
            ahead += obstacles.unaccepted(obstacles.new_ceph_release(changes), request.accept_checks)
        self.notes += [item.message for item in ahead]

        reboot = effects.decide_reboot(request.reboot, major=request.major, old_ceph=old_ceph)
        if foresees_old_ceph and not reboot.reboots:
            self.notes.append(
                "Ceph's daemons will keep their old version until you restart them, because reboot is never."
            )
        return self._result_fields(effects, reboot, ahead)

    def _result_fields(
        self, effects: UpdateEffects, reboot: RebootDecision, ahead: Sequence[obstacles.Obstacle]
    ) -> dict[str, Any]:
        """Return what was read and decided under the keys of the module's result."""
        before, code = effects.before, effects.code
        return {
            "changed": self.changed,
            "node": self.request.node,
            "version": before.version if effects.foreseen else effects.version,
            "target_version": effects.version,
            "upgrade": effects.is_upgrade,
            "reboot": reboot.reboots,
            "why": effects.why_nothing_to_do(reboot),
            "restart_for": reboot.reasons,
            "boot_s": code.boot_s,
            "old_vms": effects.old_vms(),
            "old_services": None if code.old.services is None else list(code.old.services),
            "qemu": effects.new.get(QEMU_PACKAGE) or before.versions.get(QEMU_PACKAGE),
            "versions": hypervisor_versions(before.after(effects.changes), listed_kernels(code.boot_listing)),
            "kernel": code.kernel,
            "next_kernel": effects.next_kernel,
            "packages": [asdict(change) for change in effects.changes],
            "obstacles": [asdict(item) for item in ahead],
            "kept_files": [],
            "notes": list(dict.fromkeys(self.notes)),
            "log": None,
        }

    def _find_obstacles(
        self, before: InstalledPackages, changes: list[PackageChange], version: str, kernels: tuple[str, str]
    ) -> list[obstacles.Obstacle]:
        """Return what would stop an upgrade after these changes, unless the user accepts it."""
        host, accept = self.apt.host, self.request.accept_checks
        after = before.after(changes)
        found: list[obstacles.Obstacle] = []
        if "dkms" in after:
            installs = [change.name for change in changes]
            found += obstacles.missing_modules(host, self.request.node, kernels, after, installs)
        if is_step_to_nine(before.version, version):
            found += obstacles.systemd_boot(host, before.versions, accept)
        return obstacles.unaccepted(found, accept)

    def _ceph_needs_restart(self, before: InstalledPackages, changes: list[PackageChange]) -> bool:
        """Return whether Ceph's daemons on the node run, or will run, an older version than is installed.

        Packages of Ceph do not restart its daemons.
        """
        node, clock = self.request.node, self.session.clock
        version = next((before.versions[name] for name in obstacles.CEPH_PACKAGES if name in before.versions), None)
        if version is None:
            return False
        updated = any(change.name in obstacles.CEPH_PACKAGES for change in changes)
        # The API of the node restarts during an installation.
        wait(lambda: self.session.get(f"/nodes/{node}/version"), clock, None, POLL, f"the API of {node}")
        try:
            ceph = read_ceph_of(self.session, [node])
        except PermissionDenied:
            raise
        except ApiError as error:
            self.notes.append(f"It is unknown which version Ceph's daemons run: {error.message}")
            return updated
        if ceph is None or node not in ceph.nodes:
            return False
        return updated or bool(ceph.outdated(node, version))
