# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``/nodes/{node}/qemu/{vmid}/monitor`` (qemu-server API2/Qemu.pm). The lab's QEMU only knows ``info block``."""

from __future__ import annotations

import re

from pve_lab.api.qemu import NODE, VMID, entry
from pve_lab.errors import Die
from pve_lab.http.router import Call, Param, route


def _may_ask(call: Call) -> None:
    privileges = ("Sys.Audit", "Sys.Modify") if call.node.release >= (9, 0) else ("VM.Monitor",)
    call.require(f"/vms/{call['vmid']}", *privileges, any_of=True)


@route("POST", "/nodes/{node}/qemu/{vmid}/monitor", NODE, VMID, Param("command"), permission=_may_ask, protected=True)
def monitor(call: Call) -> str:
    """What goes wrong between Proxmox VE and QEMU is part of an answer with status 200."""
    guest = entry(call)
    if call["command"].split() != ["info", "block"]:
        raise Die("The lab's monitor only knows 'info block'")
    if guest.vmid not in call.node.running:
        return f"ERROR: VM {guest.vmid} not running\n"
    config, traits = call.cluster.config(guest).current, call.cluster.trait(guest.vmid)
    drives = [key for key in sorted(config) if re.fullmatch(r"(ide|sata|scsi|virtio)\d+", key)]
    # udev locks the tray of each drive with a medium (systemd, 60-cdrom_id.rules).
    locked = drives if config.get("ostype") == "l26" and traits.udev else traits.mounted
    return "\r\n".join(_describe_drive(key, config[key], key in locked) for key in drives)


def _describe_drive(key: str, value: str, is_locked: bool) -> str:
    volid, is_cdrom = value.partition(",")[0], "media=cdrom" in value
    is_empty = volid == "none"
    medium = "[not inserted]" if is_empty else f"{volid} (throttle{', read-only' if is_cdrom else ''})"
    lines = [f"drive-{key}: {medium}", f"    Attached to:      {key}"]
    if is_cdrom:
        lock = "locked" if is_locked and not is_empty else "not locked"
        lines.append(f"    Removable device: {lock}, tray closed")
    if not is_empty:
        lines.append("    Cache mode:       writeback")
    return "".join(f"{line}\r\n" for line in lines)
