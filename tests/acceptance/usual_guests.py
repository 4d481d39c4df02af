# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests that most tests share. They are as people have them, only small: tagged, in a pool and in a backup job.

Without ZFS they have no replicas, and no snapshots: those on LVM-thin cannot leave their node.
"""

from __future__ import annotations

from contextlib import suppress

from tests.acceptance.judge import Guest, Unreadable, without_nodes
from tests.acceptance.stage import NAME, Stage

WEB = 9101
"""A running VM with cloud-init, a firewall, protection, a pending change and a replica."""
FILES = 9102
"""A running container with a mount point, protection and a replica."""
UEFI = 9103
"""A stopped VM with an EFI disk, a TPM and a snapshot."""
SHOP = 9104
"""A running VM with Linux, under HA with a rule if possible. It is on shared storage, or has a replica."""
CONTROL = (9105, 9106, 9107)
"""Running VMs that HA keeps apart, given three nodes and shared storage. All others are on the first node."""
USUAL = (WEB, FILES, UEFI, SHOP, *CONTROL)
APART = f"{NAME}-apart"
"""The HA rule of :data:`CONTROL`."""


def create_web(stage: Stage, vmid: int, name: str, storage: str) -> str:
    place = stage.create_vm(vmid, name, storage, ide2=f"{storage}:cloudinit", ciuser="admin", ipconfig0="ip=dhcp")
    stage.add_firewall(place)
    return place


def create_uefi(stage: Stage, vmid: int, name: str, storage: str, *, snapshot: bool = True) -> str:
    """It is never started: its EFI disk holds a mark instead of variables."""
    disks = {"efidisk0": f"{storage}:1,efitype=4m", "tpmstate0": f"{storage}:1,version=v2.0"}
    place = stage.create_vm(vmid, name, storage, bios="ovmf", **disks)
    if snapshot:
        stage.cluster.change("POST", f"{place}/snapshot", snapname="installed")
        stage.write_marks(vmid)
    return place


class UsualGuests:
    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self._as_created: dict[int, Guest] = {}

    def provide(self, *, anywhere: bool = False) -> dict[int, Guest]:
        """Return them. They are created again if an earlier test has left them in another state.

        :param anywhere: they may be on other nodes.
        """
        if not self._are_as_created(anywhere):
            self.stage.remove_guests(*USUAL)
            self._create()
            self._as_created = self._read()
        self.stage.wait_for_replicas()
        return self._read()

    def _are_as_created(self, anywhere: bool) -> bool:
        with suppress(Unreadable):
            if self._as_created and anywhere:
                return without_nodes(self._read()) == without_nodes(self._as_created)
            return bool(self._as_created) and self._read() == self._as_created
        return False

    def _read(self) -> dict[int, Guest]:
        return {vmid: guest for vmid, guest in self.stage.judge.guests().items() if vmid in USUAL}

    def _create(self) -> None:
        stage, change, second = self.stage, self.stage.cluster.change, self.stage.nodes[1]
        web = create_web(stage, WEB, "web", NAME)
        files = stage.create_container(FILES, "files", NAME)
        shop = stage.create_linux(SHOP, "shop", stage.shared or NAME)
        if stage.dataset:
            for vmid in (WEB, FILES) if stage.shared else (WEB, FILES, SHOP):
                stage.replicate(vmid, second)
        create_uefi(stage, UEFI, "uefi", NAME, snapshot=bool(stage.dataset))
        control = self._create_control()
        stage.add_backup_job(WEB, FILES, SHOP)
        stage.start(shop, web, files, *control)
        change("PUT", f"{web}/config", protection=1, memory=96)
        change("PUT", f"{files}/config", protection=1)
        if stage.survives_a_node:
            stage.add_to_ha(SHOP, *(CONTROL if control else ()))
            rule = {"type": "node-affinity", "resources": f"vm:{SHOP}", "nodes": ",".join(stage.nodes[:2])}
            change("POST", "/cluster/ha/rules", rule=NAME, strict=1, **rule)
        if control:
            rule = {"type": "resource-affinity", "resources": ",".join(f"vm:{vmid}" for vmid in CONTROL)}
            change("POST", "/cluster/ha/rules", rule=APART, affinity="negative", **rule)

    def _create_control(self) -> list[str]:
        stage = self.stage
        if stage.shared is None or len(stage.nodes) < len(CONTROL):
            return []
        homes = zip(CONTROL, stage.nodes, strict=False)
        return [stage.create_vm(vmid, f"control-{node}", stage.shared, node=node) for vmid, node in homes]
