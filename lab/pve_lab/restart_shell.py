# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What Ansible's module ``reboot`` runs on a node, what decides how it boots, and what is typed afterwards."""

from __future__ import annotations

from pve_lab.control import shell_command
from pve_lab.errors import Die, Exit
from pve_lab.ha.shutdown import shut_down
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.pve.pinning import pin_cards

_PARTITIONS = "/etc/kernel/proxmox-boot-uuids"


@shell_command("shutdown -r")
def shutdown(cluster: Cluster, node: Node, _words: list[str]) -> None:
    shut_down(cluster, node, "reboot")


@shell_command("cat /proc/sys/kernel/random/boot_id")
def boot_id(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    return f"00000000-0000-4000-8000-{int(node.boot_time):012x}\n"


@shell_command("cat /sys/firmware/efi/fw_platform_size")
def firmware(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    if not node.efi:
        raise Exit(1, "cat: /sys/firmware/efi/fw_platform_size: No such file or directory\n")
    return "64\n"


@shell_command("systemd-analyze time")
def boot_time(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    def spelled(seconds: float) -> str:
        return (f"{int(seconds // 60)}min " if seconds >= 60 else "") + f"{seconds % 60:.3f}s"

    total = min(node.boot_seconds, 3000.0)
    kernel, userspace = min(total / 4, 4.0), min(total / 2, 20.0)
    stages = f"{spelled(total - kernel - userspace)} (firmware) + {spelled(kernel)} (kernel)"
    return f"Startup finished in {stages} + {spelled(userspace)} (userspace) = {spelled(total)}\n"


def loader_on_partitions(node: Node) -> str | None:
    """Return what ``proxmox-boot-tool`` calls the boot loader on its partitions. None if the node has none."""
    if _PARTITIONS not in node.files:
        return None
    return "uefi" if node.efi else "grub"


@shell_command("proxmox-boot-tool status")
def boot_status(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    loader = loader_on_partitions(node)
    if loader is None:
        raise Exit(2, f"E: {_PARTITIONS} does not exist.\n")
    kernels = ", ".join(dict.fromkeys([node.kernel, *node.kernels]))
    lines = [f"{uuid} is configured with: {loader} (versions: {kernels})\n" for uuid in node.files[_PARTITIONS].split()]
    return f"System currently booted with {'uefi' if node.efi else 'legacy bios'}\n" + "".join(lines)


@shell_command("proxmox-boot-tool kernel pin")
def pin_kernel(_cluster: Cluster, node: Node, words: list[str]) -> None:
    if len(words) != 1 or words[0] not in (node.kernel, *node.kernels):
        raise Die("E: no kernel image found in /boot for that version")
    node.pinned_kernel = words[0]


@shell_command("proxmox-boot-tool kernel unpin")
def unpin_kernel(_cluster: Cluster, node: Node, _words: list[str]) -> None:
    node.pinned_kernel = ""


@shell_command("pve-network-interface-pinning generate")
def pin_names(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    """Unlike the real program, it does not ask first."""
    pin_cards(node)
    return "Please reboot to apply the changes to your configuration\n"


@shell_command("hostname")
def hostname(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    return f"{node.name}\n"
