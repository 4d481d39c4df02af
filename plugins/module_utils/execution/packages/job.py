# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The installation as a background process on the node. It needs no connection, and any controller can attach to it.

The node keeps its log, and the list of packages from before the first attempt. PID and exit status are below /run,
which has room when the disk is full.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Sequence

from ...api.errors import Lost, NodeUnreachable, TaskFailed, TimedOut
from ...work.engine import poll_until_over
from ...work.report import Report, Row
from ..node.host import Output
from .apt import (
    LIST_PACKAGES,
    LOCK_TIMEOUT,
    Apt,
    InstalledPackages,
    PendingUpgrade,
    summarize_apt_errors,
    write_preferences,
)
from .space import DF, free_bytes

FOLDER = "/var/log/pve-mobility"
FAILED_ON = "The installation failed on"
POLL = 10.0
PROGRESS_EVERY = 60.0
_FULL_BYTES = 32 * 2**20
"""The free bytes below which a disk counts as full: dpkg and apt remove their temporary files when they fail."""
_PID_FILE = "/run/pve-mobility-install.pid"
_PREFERENCES = "/run/pve-mobility-install.pref"
_DAEMON = ("start-stop-daemon", "--pidfile", _PID_FILE)
_KEEP = ("--force-confdef", "--force-confold")
_ATTEMPT = "=== pve.mobility: installing"
_BOOT_WARNINGS = ("/dev/disk/by-uuid/.*skipping$", "^Removable bootloader found", "^System booted in EFI-mode")
"""Patterns of the warnings that the kernel hook of proxmox-boot-tool prints without failing."""
_SCRIPT = (
    # ucf keeps changed files by default. With UCF_FORCE_CONFFOLD it would not update the others either.
    "export DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none NEEDRESTART_SUSPEND=1"
    " ; rm -rf {status} ; echo '{attempt}' >> {log}"
    # After an interruption, apt refuses to work until dpkg has run, and dpkg fails until apt has unpacked the rest.
    f" ; dpkg {' '.join(_KEEP)} --configure -a >> {{log}} 2>&1 || echo '{{attempt}} the rest' >> {{log}}"
    f" ; apt-get -q -y -o DPkg::Lock::Timeout={LOCK_TIMEOUT} -o Dpkg::Use-Pty=0"
    f" {' '.join(f'-o Dpkg::Options::={option}' for option in _KEEP)} --fix-broken dist-upgrade"
    " {arguments} >> {log} 2>&1"
    f" ; echo $? > {{status}} ; rm -rf {_PREFERENCES} {_PID_FILE}"
)


class InstallJob:
    """Start and follow the installation of packages as a background process on a node.

    :ivar over: whether no installation was running at the last poll.
    :ivar status: exit status of an attempt that nobody has collected yet.
    """

    def __init__(self, apt: Apt, run_id: str, report: Report) -> None:
        self._apt, self._host, self._report = apt, apt.host, report
        self.log = f"{FOLDER}/{run_id}-{apt.node}.log"
        self._before = f"{FOLDER}/{run_id}-{apt.node}.before"
        self._status = f"/run/pve-mobility-{run_id}.status"
        self._shown = apt.clock.monotonic(), ""
        self.over = True
        self.status: int | None = None

    def packages_before(self) -> InstalledPackages | None:
        """Return the packages from before this upgrade, or None if it has not started on this host."""
        packages = InstalledPackages.parse(self._host.run(("cat", self._before))[0].text)
        return packages if packages.version else None

    def begin(self) -> None:
        """Store on the node the list of its packages before the upgrade."""
        path = self._before
        self._host.read(
            "sh", "-c", f"mkdir -p {FOLDER} && {shlex.join(LIST_PACKAGES)} > {path}.new && mv {path}.new {path}"
        )

    def start(self, half_unpacked: Sequence[str], pending: PendingUpgrade) -> None:
        """Start the installation in the background, unless it is running."""
        arguments = list(pending.added)
        if pending.preferences:
            arguments += write_preferences(self._host, _PREFERENCES, pending.preferences)
        if half_unpacked:
            # apt takes a new package that is half unpacked for installed.
            arguments += ["--reinstall", *half_unpacked]
        script = _SCRIPT.format(arguments=shlex.join(arguments), log=self.log, status=self._status, attempt=_ATTEMPT)
        options = ("--start", "--oknodo", "--background", "--make-pidfile", "--startas", "/bin/sh")
        self._host.read(*_DAEMON, *options, "--", "-c", script)

    def poll(self) -> None:
        """Read whether the installation has ended and its exit status, and print its progress at times."""
        alive, status, last = self._host.run(
            (*_DAEMON, "--status"), ("cat", self._status), ("tail", "-n", "1", self.log)
        )
        self.over = alive.rc != 0
        self.status = int(status.text) if status.text.strip().isdigit() else None
        now = self._apt.clock.monotonic()
        line = last.reason[:120]
        if not self.over and not last.rc and now - self._shown[0] >= PROGRESS_EVERY and line != self._shown[1]:
            self._shown = now, line
            self._report.say(f"  {self._apt.node}  installing packages, last line of the log: {line}")

    def pause(self) -> float:
        """Return the seconds until the next poll."""
        return POLL

    def rows(self) -> Iterable[Row]:
        return ()

    def finish(self, until: float) -> None:
        """Wait for the installation, and collect its result.

        :raises MobilityError: the installation has failed, or its end was not seen.
        """
        node = self._apt.node
        attach = f"Its log is {self.log} there. Run this again to attach to it."
        try:
            if not poll_until_over(self, self._apt.clock, until, self._report):
                raise TimedOut(
                    f"The installation on {node} has not finished within the timeout of node_packages, and continues."
                    f" {attach}",
                    log=self.log,
                )
        except NodeUnreachable as error:
            raise Lost(f"{error.message} The installation may still be running. {attach}", log=self.log) from None
        self.forget()
        if self.status == 0:
            return
        tail, space = self._host.run(("tail", "-n", "5000", self.log), (*DF, FOLDER))
        text = tail.text.rpartition(_ATTEMPT)[2]
        if self.status is None:
            why = "it was killed, or the node rebooted"
        else:
            why = summarize_apt_errors(Output(self.status, text))
        # If a disk is full, the cause may not have reached the log.
        why += "".join(f"; {mount} is full" for mount, free in free_bytes(space.text) if free < _FULL_BYTES)
        raise TaskFailed(
            f"{FAILED_ON} {node}: {why}. See {self.log} there, and fix the cause.",
            log=self.log,
            log_tail=text.splitlines()[-20:],
            changed=True,
        )

    def forget(self) -> None:
        """Drop the exit status of the last attempt."""
        self._host.run(("rm", "-rf", self._status))

    def kept_files(self) -> list[str]:
        """Return the configuration files that stayed as they were although their package has a new version of them."""
        of_dpkg, of_ucf = self._host.run(
            ("grep", "-RsH", "^Configuration file", self.log),
            ("find", "/etc", "-xdev", "-name", "*.ucf-dist", "-cnewer", self._before),
        )
        paths = re.findall(r"Configuration file '([^'\n]+)'(?: \(actually .*)?\s*$", of_dpkg.text, re.M)
        return sorted({*paths, *re.findall(r"^(/.*)\.ucf-dist$", of_ucf.text, re.M)})

    def boot_notes(self) -> list[str]:
        """Return the warnings in the log that a boot loader or a boot partition was not updated."""
        outputs = self._host.run(*(("grep", "-RsH", pattern, self.log) for pattern in _BOOT_WARNINGS))
        lines = (line.partition(":")[2].rstrip("!") for output in outputs for line in output.text.splitlines())
        return [f"proxmox-boot-tool warns: {line.removeprefix('WARN: ')}. See {self.log}." for line in lines]
