# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation of the policy by which guests move. ``execution/move/policy.py`` specifies and reads it."""

from __future__ import annotations


class ModuleDocFragment:
    """Modules that move guests have both parts. Those that only choose or judge nodes have ``PLACEMENT``."""

    DOCUMENTATION = r"""
options:
  parallel:
    description:
      - Maximum number of simultaneous migrations; V(0) means no limit. Drains and upgrades count them for each node
        that guests leave. Guests return from several nodes, so also set O(parallel_target) to limit a return.
      - Guests with positive HA resource affinity migrate together. A group that exceeds a limit migrates alone.
    type: int
    default: 4
  parallel_target:
    description:
      - Maximum number of simultaneous migrations to one node; V(0) means no limit. Defaults to V(4) in drains and
        upgrades.
    type: int
  parallel_cluster:
    description: Maximum number of simultaneous migrations in the cluster; V(0) means no limit.
    type: int
  max_down:
    description:
      - "Disruption budgets. For each tag, how many of its guests may be down at once, such as V({dns: 1})."
      - Containers are down while they migrate. Guests that are shut down, or already down, count too. Work that cannot
        keep a budget is refused.
      - The guests with such a tag are also placed on separate nodes, as by a preferred rule in O(placement).
    type: dict
  max_pause:
    description:
      - The longest pause of a VM that a live migration may allow.
      - If a VM changes its memory faster than it is sent, Proxmox VE keeps doubling the time for which the VM may be
        paused at the end. Cancel the migration when that time exceeds this one, such as V(500ms) or V(2s). The VM then
        keeps running on its node. By default, or with V(0), there is no limit.
      - Drains, upgrades and migrations of several guests try such a VM once more, with no other migration on its link.
      - A VM whose own C(migrate_downtime) is longer is refused before the start (finding C(pause-above-limit)).
      - It only limits the pause that QEMU reports. With local or replicated disks, a VM is paused for seconds more.
      - This is a best effort. If the migration ends before it is cancelled, a warning reports the longer pause.
      - For HA-managed guests, it needs C(Sys.Modify) on C(/nodes/{node}).
    type: str
  bwlimit:
    description:
      - Limit of each migration in KiB/s, or such as V(100M); V(0) means no limit. Without special privileges, you can
        only go below the limits of the datacenter and the storages. More than 2047 MiB/s is lowered to that.
      - If it is unset, copies that would fill corosync's only link get an automatic limit.
      - The HA manager ignores it. M(pve.mobility.migrate) therefore refuses it for HA-managed guests.
    type: str
  link_mbit:
    description:
      - Speed of the migration network in Mbit/s, such as V(1000), for the times in plans and the advice on O(bwlimit).
      - By default, drains and upgrades ask the nodes that the inventory has, over SSH. Without that, the speed of
        recent migrations counts, or else 10 Gbit/s.
    type: int
    version_added: 1.4.0
  target_storage:
    description:
      - Target storage for disks on local storage. Give one storage for all disks, or a mapping of source to target
        storage, also in the notation of Proxmox VE, such as V(tank:other,nfs). There, the last one is for all sources
        that are not listed.
      - A migration is blocked if the storage does not exist, is not available on the target, or does not allow disks.
      - Disks on shared storage and disks that are replicated to the target keep their storage. The finding
        C(mapping-ignored) reports this.
      - As with O(bwlimit), not for HA-managed guests.
    type: raw
  with_conntrack_state:
    description:
      - Whether a live migration transfers the firewall's connection tracking state, so that connections survive.
      - By default it does if both nodes run Proxmox VE 9.0 or later, unless the firewall of the cluster or of the VM is
        off. There is nothing to transfer then, and the migration and its pause are shorter without it.
      - The HA manager drops it before 9.3. From 9.3 on, V(true) makes M(pve.mobility.migrate) send the migration of an
        HA guest to the HA manager directly, which needs C(Sys.Console) on C(/).
    type: bool
  trim:
    description:
      - Whether to trim VMs after their live migration to LVM-thin.
      - A live migration to LVM-thin allocates the whole disk. With V(true), the guest agent of such a VM is asked to
        trim its file systems after the migrations, and C(thin_space) in the result says what that has freed.
      - It needs the guest agent, C(discard=on) for the disk, and C(VM.GuestAgent.FileSystemMgmt) (the feature C(trim)).
        A VM that cannot be trimmed is a warning. Without O(trim), the result says what the migrations have cost.
    type: bool
    default: false
    version_added: 1.4.0
  stop_timeout:
    description:
      - Seconds that a guest has for each shutdown, unless C(down) in its option C(startup) gives it more.
      - HA kills a VM at that limit, which stops the run. Any other guest is watched for as long again. If it goes off
        even later, the next run starts it.
    type: str
    default: 3m
  restart_timeout:
    description: How long a container or VM may take to shut down for a restart migration. Replaces O(stop_timeout) and
      C(down).
    type: str
  sync_first:
    description:
      - Run the replication job to the target before a guest migrates, so that little is left to copy.
      - By default, this happens if such a job exists and its last run is older than O(sync_max_age).
    type: bool
  sync_max_age:
    description: Age in seconds from which a replica is updated before the migration.
    type: str
    default: 15m
  proof:
    description:
      - A health check for each running guest. After its migration or start, the guest only counts as done, and as up
        for O(max_down), when it has passed the check. At the end, the run checks all that it has moved, also HA
        partners and those of maintenance mode. A drain or an upgrade that has failed there checks them again.
      - With V(HOST:PORT), such as V({name}.example.org:53), the controller must be able to connect to that address.
        C({name}) stands for the name of the guest.
      - With a port alone, such as V(443), that port must be open inside the guest. Any other value is a command that
        must succeed inside the guest. For both, a VM needs the guest agent, and a token needs
        C(VM.GuestAgent.Unrestricted) (the feature C(proof)).
      - Only a recovery and a rolling upgrade can check inside a container. With such a check, other tasks refuse to
        migrate containers.
      - The check also runs before the first migration. A guest that already fails it then is reported, and counts as
        down for O(max_down). It need not pass the check afterwards. If a check fails for all of several guests,
        C(migrate) and a new drain or upgrade are refused.
      - By default, a migrated guest only has to run, and a recovered one is checked as in
        M(pve.mobility.failover_drill).
    type: str
    default: ""
  proof_by_tag:
    description: Health checks by tag, which replace O(proof) for guests with that tag.
    type: dict
    default: {}
  boot_timeout:
    description: Seconds to wait for the health check of each guest, or a duration such as V(10m).
    type: str
    default: 5m
  policy:
    description:
      - "Options of this module as one dictionary, such as V({parallel: 2, max_down: {dns: 1}}), so that several tasks
        can share them. They count instead of those that are given directly."
    type: dict
"""

    PLACEMENT = r"""
options:
  placement:
    description:
      - Placement rules, as a list. Defaults to the variable C(pve_placement).
        See R(Placement rules, ansible_collections.pve.mobility.docsite.placement).
      - Each rule has a C(name), C(guests) as a selector, and C(keep) (V(apart), V(together) or V(home)), C(nodes),
        or both.
      - With C(strict), a migration that would break the rule is blocked. Otherwise the rule yields, with a warning, if
        the guest has no other place.
      - With C(ha), M(pve.mobility.apply) also keeps it as a rule of HA, with the C(priorities) of its nodes.
      - Rules of HA, and the tags C(plb_affinity_*), C(plb_anti_affinity_*) and C(plb_pin_*) of ProxLB, always count.
    type: raw
"""
