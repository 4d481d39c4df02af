# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation of options that several modules have, by what they are for."""

from __future__ import annotations


class ModuleDocFragment:
    """``pve.mobility.options.report`` is the attribute ``REPORT``."""

    DISKS = r"""
options:
  allow_stop:
    description:
      - Whether to shut down a running container or VM if its disks cannot be moved otherwise, and start it again, even
        after a failure. A container always needs this. A VM needs it if only the storage ID of a disk changes, or for a
        disk that cannot move while it runs, such as a TPM state, after the other disks have moved.
      - The shutdown is noted in the cluster first, so the next run starts a guest that an interrupted one has left off.
        A guest that you have shut down yourself stays off.
    type: bool
    default: false
  stop_timeout:
    description: Seconds that a guest has to shut down, unless C(down) in its option C(startup) gives it more.
    type: str
    default: 3m
  bwlimit:
    description:
      - Limit of each disk move in KiB/s; V(0) means no limit. Without special privileges, you can only go below the
        limits of the datacenter and the storages.
    type: str
"""

    FACTS = r"""
options:
  facts:
    description:
      - A result of M(pve.mobility.cluster_info), or a JSON file with one on the controller. Collect it with
        O(pve.mobility.cluster_info#module:subset) V(all) and, for estimates, V(history). By default, the cluster is
        read now.
    type: raw
  node_facts:
    description: Results of M(pve.mobility.zfs_info) by node, for checks of snapshots and tools that interfere with
      replication. A failed result is reported as C(not-judged).
    type: dict
"""

    FINDINGS = r"""
options:
  preflight:
    description:
      - What to do with the findings of the checks before a change.
      - V(enforce) refuses a change that a finding blocks, V(warn) only reports findings, V(skip) runs no checks.
    type: str
    choices: [enforce, warn, skip]
    default: enforce
  accept:
    description: IDs of findings that must not block a change.
    type: list
    elements: str
    default: []
"""

    GUESTS = r"""
options:
  guests:
    description:
      - Which guests to include. A guest must match one value of each option that is given. Defaults to all guests that
        the user may see.
      - Text such as V(100-105,db) or V(tags=web) works too.
        See R(Input, ansible_collections.pve.mobility.docsite.input).
    type: dict
    suboptions:
      listed:
        description: IDs, ranges and names. Each must match a guest.
        type: list
        elements: str
      vmids:
        description: IDs.
        type: list
        elements: int
      names:
        description:
          - Names, with C(*) and C(?) as wildcards.
          - Guests whose names are unknown because their node is offline are included.
        type: list
        elements: str
      tags:
        description: Tags. A guest needs at least one of them.
        type: list
        elements: str
      pools:
        description: Pools.
        type: list
        elements: str
      nodes:
        description: Nodes that the guests are on now.
        type: list
        elements: str
"""

    IMPORTS = r"""
options:
  node:
    description:
      - Node that imports the VM and runs it. By default, the online node with the most free memory of those that have
        the storages.
    type: str
  storage:
    description:
      - The storage for the disks, or a dictionary with storages by the names of the disks in the source, such as
        C(scsi1), and C(default) for the others.
    type: raw
  format:
    description: Format of the disks. By default V(qcow2) where disks are files, and what the storage uses otherwise.
    type: str
    choices: [raw, qcow2, vmdk]
  working_storage:
    description:
      - Storage to which the disks in an OVA are extracted before they are imported. It must hold files and allow disk
        images. By default, the storage of the OVA if that can, otherwise another one on the node.
    type: str
  networks:
    description:
      - The bridge for all network cards, such as V(vmbr0), or V(vmbr0,tag=20) with a VLAN.
      - Or a dictionary with bridges by port group, by card (V(net0)), and V(default) for the others. A value can also
        be a dictionary with C(bridge) and C(vlan).
    type: raw
  cpu:
    description: CPU type. V(host) is the fastest, but then the VM can only migrate to nodes with the same CPU.
    type: str
    default: x86-64-v2-AES
  firmware:
    description: The firmware with which the guest was installed, if the source has the wrong one.
    type: str
    choices: [bios, uefi]
  ostype:
    description:
      - Type of the operating system as in Proxmox VE, such as V(l26) or V(win11), if the source has the wrong one.
    type: str
  virtio:
    description:
      - Whether the guest has the virtio drivers. It then gets VirtIO disks and network cards, which are the fastest.
      - With V(false) it never gets VirtIO. Windows gets SATA disks and e1000 cards. Other systems keep their controller
        if it is known and can boot, and get SATA if not.
      - The default is V(true) for Linux in a qcow2 or raw image, such as a cloud image, and V(false) for other sources.
    type: bool
  start:
    description: Whether to start the VM after the import, and wait until it proves that it boots.
    type: bool
    default: true
  live:
    description:
      - Whether to start the VM at once, while its disks are still copied. If the import fails, everything that the
        guest has written is lost.
    type: bool
    default: false
  proof:
    description:
      - The health check that shows that the guest has booted. By default, the QEMU guest agent has to answer.
      - An address with a port has to accept connections from the host of the task. This also works without the agent.
        In V({name}.example.org:22), C({name}) stands for the name of the VM.
      - A port alone has to be open in the guest, and any other value is a command that has to succeed in it.
    type: str
    default: ""
  boot_timeout:
    description: How long to wait for the health check, in seconds or for example V(10m).
    type: str
    default: 5m
"""

    JUDGING = r"""
options:
  accept:
    description: IDs of findings that must not block a change.
    type: list
    elements: str
    default: []
  with_local_disks:
    description: Whether a live migration also copies disks on local storage.
    type: bool
    default: true
  thresholds:
    description: Limits for checks.
    type: dict
    suboptions:
      memory_headroom:
        description: Percentage of a node's memory that must stay free. Defaults to V(10).
        type: float
      cpu_overcommit:
        description: Maximum number of virtual CPUs of running guests per CPU thread of a node. Defaults to V(4).
        type: float
      storage_headroom:
        description: Percentage of a storage that must stay free. Defaults to V(5).
        type: float
      clock_offset:
        description: Seconds that the clock of a node may be off. Defaults to V(30).
        type: str
      replica_gaps:
        description: Maximum age of a replica, in intervals of its schedule. Defaults to V(2).
        type: float
      replica_interval:
        description: Shortest acceptable interval of a replication schedule in seconds. A schedule that runs as often or
          more often is reported. Defaults to V(60).
        type: str
      link_mbit:
        description:
          - Speed of the migration network in Mbit/s, which the API does not know. Used for estimates, and to check
            whether encryption is slower than the link. Without it and without observed migrations, V(10000) is assumed.
        type: float
      min_link_mbit:
        description: Minimum speed in Mbit/s of the links that migrations use. Only
          O(pve.mobility.preflight#module:host_facts) know it; otherwise it is reported as C(not-judged).
        type: float
      min_link_mtu:
        description: Minimum MTU of the links that migrations use.
        type: float
  isolated:
    description: Whether the migration network is isolated, so that V(insecure) migration is acceptable.
    type: bool
    default: false
"""

    LIMITS = r"""
options:
  bwlimit:
    description: Limits in KiB/s for disks and memory. Replication ignores them. Limits that are not given stay.
    type: dict
    suboptions:
      clone: {description: For clones., type: str}
      default: {description: Default for everything without its own limit., type: str}
      migration: {description: "For migrations, including local disks.", type: str}
      move: {description: For moving disks., type: str}
      restore: {description: For restores from backups., type: str}
"""

    PACKAGES = r"""
notes:
  - The host of the task must be the node, with Ansible as root or with C(become). Use C(delegate_to) for that.
options:
  node:
    description: The node.
    type: str
    required: true
  reboot:
    description:
      - When RV(reboot) is true. With V(auto), if an update only takes effect after a reboot, such as a kernel,
        microcode or Ceph.
    type: str
    choices: [auto, always, never]
    default: auto
"""

    REPORT = r"""
options:
  report:
    description:
      - Report file on the controller. Its suffix selects the format, C(.html), C(.md) or C(.json).
      - It is also written if the run fails. In check mode, only M(pve.mobility.preflight) and
        M(pve.mobility.upgrade_plan) write it.
    type: path
"""
