# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests that most tests share. They are as people have them, only small, and all are on the first node."""

from __future__ import annotations

from tests.acceptance.judge import Guest
from tests.acceptance.stage import NAME, Stage

WEB = 9101
"""A running VM with cloud-init, protection, a pending change and a replica."""
FILES = 9102
"""A running container with a mount point, protection and a replica."""
UEFI = 9103
"""A stopped VM with an EFI disk, a TPM and a snapshot."""
SHOP = 9104
"""A running VM under HA with a rule, if the cluster can have HA. It is on shared storage, or has a replica."""
USUAL = (WEB, FILES, UEFI, SHOP)


def create_web(stage: Stage, vmid: int, name: str, storage: str) -> str:
    return stage.create_vm(vmid, name, storage, ide2=f"{storage}:cloudinit", ciuser="admin", ipconfig0="ip=dhcp")


def create_uefi(stage: Stage, vmid: int, name: str, storage: str) -> str:
    """It is never started: its EFI disk holds a mark instead of variables."""
    disks = {"efidisk0": f"{storage}:1,efitype=4m", "tpmstate0": f"{storage}:1,version=v2.0"}
    place = stage.create_vm(vmid, name, storage, bios="ovmf", **disks)
    stage.cluster.change("POST", f"{place}/snapshot", snapname="installed")
    stage.write_marks(vmid)
    return place


class UsualGuests:
    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self._as_created: dict[int, Guest] = {}

    def provide(self) -> dict[int, Guest]:
        """Return them. They are created again if an earlier test has left them in another state."""
        if not self._as_created or self._read() != self._as_created:
            self.stage.remove_guests(*USUAL)
            self._create()
            self._as_created = self._read()
        self.stage.wait_for_replicas()
        return dict(self._as_created)

    def _read(self) -> dict[int, Guest]:
        return {vmid: guest for vmid, guest in self.stage.judge.guests().items() if vmid in USUAL}

    def _create(self) -> None:
        stage, change, second = self.stage, self.stage.cluster.change, self.stage.nodes[1]
        web = create_web(stage, WEB, "web", NAME)
        files = stage.create_container(FILES, "files", NAME)
        shop = stage.create_vm(SHOP, "shop", stage.shared or NAME)
        for vmid in (WEB, FILES) if stage.shared else (WEB, FILES, SHOP):
            stage.replicate(vmid, second)
        create_uefi(stage, UEFI, "uefi", NAME)
        stage.start(web, shop, files)
        change("PUT", f"{web}/config", protection=1, memory=96)
        change("PUT", f"{files}/config", protection=1)
        if stage.survives_a_node:
            stage.add_to_ha(SHOP)
            rule = {"type": "node-affinity", "resources": f"vm:{SHOP}", "nodes": ",".join(stage.nodes[:2])}
            change("POST", "/cluster/ha/rules", rule=NAME, strict=1, **rule)
