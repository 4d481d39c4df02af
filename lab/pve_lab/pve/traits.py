# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a guest does inside, which no configuration says but which decides how long its moves take."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(slots=True)
class Traits:
    """Behaviour of one guest while it runs.

    :ivar memory_used: bytes of RAM with content (what a live migration carries first); None: 60 % of the configured.
    :ivar dirty_rate: bytes/s of RAM that change while it runs.
    :ivar working_set: bytes that those changes touch over and over; None: a tenth of ``memory_used``.
    :ivar shutdown_seconds: what it needs to shut down when asked; None: ignores the request.
    :ivar cpu_load: share of its CPUs that it uses, 0…1.
    :ivar boot_seconds: until its services and its guest agent have started; None: it hangs while it boots.
    :ivar guest_agent: it has one. :ivar failing: commands with any of these texts fail in it.
    :ivar bootable: there is a system on its disks. :ivar reading: the drives whose disc it keeps reading.
    :ivar addresses: the IP addresses that it has given itself, and that only its agent tells.
    :ivar mounted: the drives whose ISO it has mounted, which locks their trays.
    :ivar udev: as a Linux VM, it locks the tray of each drive that has an ISO.
    :ivar memory_shared: bytes of ``memory_used`` that KSM can merge away.
    :ivar memory_standby: bytes of ``memory_used`` that it reports as free, as Windows does with its cache.
    """

    memory_used: int | None = None
    dirty_rate: float = 2e6
    working_set: int | None = None
    shutdown_seconds: float | None = 3.0
    cpu_load: float = 0.05
    boot_seconds: float | None = 20.0
    guest_agent: bool = True
    failing: list[str] = field(default_factory=list)
    bootable: bool = True
    reading: list[str] = field(default_factory=list)
    addresses: list[str] = field(default_factory=list)
    mounted: list[str] = field(default_factory=list)
    memory_shared: int = 0
    memory_standby: int = 0
    udev: bool = True


DEFAULT = Traits()


@dataclass(slots=True)
class System:
    """The operating system on a disk.

    :ivar efi: it boots with UEFI, otherwise with BIOS. :ivar drivers: disk controllers that it knows; none: there is
        nothing to boot. :ivar guest_agent: it has the QEMU guest agent.
    """

    efi: bool = False
    drivers: list[str] = field(default_factory=list)
    guest_agent: bool = False
