---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# What Proxmox VE refuses or silently skips when it migrates a guest within a cluster, moves a disk, or replicates.
# By source file and function: a few words that identify the place, and what this collection does about it.
#   finding: the finding that predicts it    handled: how it is avoided or refused without a finding
#   unforeseeable: why no check can know it; the error then has the cause from the log
# Read in qemu-server 9.2.6, pve-container 6.1, pve-guest-common 6.0, pve-storage 9.1.7, pve-common and pve-manager 9.2.
refusals:
  API2/Qemu.pm and API2/LXC.pm, migrate_vm:
    "target is local node":
      handled: a guest that is on the target is left alone
    "no quorum":
      finding: quorum-lost
    "no such cluster node":
      handled: unknown nodes are refused first
    "Only root may use this option":
      handled: migration_type and migration_network are refused for other logins
    "VM is locked":
      finding: guest-locked
    "running VM without --online":
      handled: the mode follows the state of the guest
    "running container without --online or --restart":
      handled: the mode follows the state of the guest
    "not a replication target":
      finding: replica-missing
    "failed to parse storage map":
      handled: target_storage is parsed first
    "Permission check failed":
      handled: check mode asks for the privileges of a mapping, and errors name the privilege
    "does not support vm images":
      finding: storage-content
    "can't lock file":
      finding: task-running
    "skips all options for HA guests":
      handled: migrate refuses these options for HA guests
  AbstractMigrate.pm, migrate:
    "could not get migration ip, no address":
      finding: network-no-address
    "could not get migration ip, several addresses":
      finding: network-many-addresses
    "Can't connect to destination address, node is off":
      finding: node-offline
    "Can't connect to destination address, keys or firewall":
      unforeseeable: the API does not show SSH between nodes
    "interrupted by signal":
      unforeseeable: somebody cancels the task
  QemuMigrate.pm, prepare:
    "marked for removal":
      finding: replica-removal
    "uses local devices":
      finding: passthrough
    "uses local devices: virtiofs":
      finding: virtiofs-live
    "uses local devices: amd-sev":
      finding: confidential
    "skips the device check when HA forces the move":
      finding: passthrough-forced
    "missing mapped devices":
      finding: mapping-missing
    "uses following mapped devices":
      finding: passthrough
    "machine versions older than 10.1":
      finding: clipboard
    "storage 'x' does not exist":
      finding: storage-missing
    "is disabled":
      finding: storage-not-on-source
    "is not available on node":
      finding: storage-not-on-target
    "content type 'images' is not available on storage":
      finding: storage-content
    "skips the mapping of shared and replicated volumes":
      finding: mapping-ignored
    "skips connection tracking":
      handled: it is asked for where both nodes support it
  QemuMigrate.pm, scan_local_volumes:
    "local file/device":
      finding: local-path
    "can't migrate local cdrom drive":
      finding: local-media
    "local cdrom image":
      finding: local-media
    "local cdrom image, only in a snapshot":
      finding: local-media
    "volumes that only a pending change has":
      handled: they are judged like unused disks and media
    "snapshots that the current state does not descend from":
      handled: read if it has any parent, else seen just before the move by the precondition call
    "unable to determine size for volume":
      finding: volume-missing
    "unable to determine format for volume":
      unforeseeable: the image is damaged
    "owned by other VM":
      finding: volume-foreign
    "aliased volumes":
      finding: volume-aliased
    "non-replicated snapshot exists":
      finding: snapshot-live
    "non-migratable snapshot exists":
      finding: snapshot-type
    "referenced by linked clone":
      finding: has-clones
    "without with-local-disks option":
      finding: local-disk
    "storage type 'x' not supported":
      finding: storage-type
    "as it's a clone of":
      finding: linked-clone
    "skips volumes on storage that is flagged as shared":
      finding: shared-flag
    "skips volumes that no configuration refers to":
      handled: they are no part of the guest, and move_disk reports them as orphans
  QemuMigrate.pm, handle_replication to phase3_cleanup:
    "the replication run fails":
      finding: replica-failing
    "expected volume to get replicated":
      unforeseeable: the configuration changed during the run
    "is too old for preserving VirtIO-net MTU":
      finding: target-too-old
    "no migration address, or numbers of disks or sockets differ":
      unforeseeable: internal errors between the two nodes
    "query-migrate fails, or reports a failure":
      unforeseeable: QEMU or the network fails during the move
    "Source and target image have different sizes":
      finding: disk-size-unaligned
    "a mirror cannot be completed":
      unforeseeable: a storage or the network fails during the move
    "resume or cleanup fails":
      handled: the move counts by where and how the guest is, with a warning
    "skips any limit of the pause":
      handled: progress shows it, and max_pause cancels the move
  QemuServer.pm, vm_start_nolock on the target:
    "is too old to run machine type":
      finding: machine-too-new
    "host doesn't support requested feature":
      finding: cpu-flags
    "MAX 8 vcpus allowed":
      finding: cpu-too-many
    "taskset: failed":
      finding: cpu-affinity
    "Cannot allocate memory":
      finding: memory-too-big
    "hookscript error":
      finding: hookscript-local
    "bridge 'vmbr1' does not exist":
      finding: bridge-missing
    "no physical interface on bridge":
      finding: vlan-refused
    "vlan aware feature need to be enabled":
      finding: vlan-refused
    "is bigger than the bridge MTU":
      finding: nic-mtu
    "an inherited MTU is too big, which depends on where the VM was started":
      finding: bridge-mtu
    "could not activate storage":
      finding: storage-inactive
    "huge pages, NUMA nodes, /dev/hwrng or a GPU are missing":
      finding: node-setting
    "skips cloud-init snippets until the next start":
      finding: snippet-local
    "KVM is not available":
      unforeseeable: the API does not show whether the kernel module works
    "VM already running":
      unforeseeable: the API does not list a leftover process on a node without the configuration
    "volume 'nas:iso/old.iso' does not exist":
      finding: volume-missing
    "a disk or script on shared storage was deleted":
      handled: not looked for, and the error names the volume
  LXC/Migrate.pm:
    "live migration is not implemented":
      handled: mode online is refused for containers
    "cannot migrate local bind mount point":
      finding: local-path
    "a mount point has no volume or storage":
      unforeseeable: Proxmox VE does not write such a configuration
    "content type 'rootdir' is not available on storage":
      finding: storage-content
    "the shutdown times out":
      unforeseeable: it depends on the programs in the container
    "owned by other guest":
      finding: volume-foreign
    "aliased volumes":
      finding: volume-aliased
    "non-migratable snapshot exists":
      finding: snapshot-type
    "storage type 'x' not supported":
      finding: storage-type
    "volume: clone of":
      finding: linked-clone
    "is bigger than bridge MTU":
      finding: nic-mtu
    "volumes that only a pending change has":
      handled: they are judged like unused disks, where at most 200 guests are read
    "skips mount points with shared=1":
      unforeseeable: only the administrator knows whether the target has the path
    "skips devices":
      finding: container-device
    "skips raw LXC keys":
      finding: node-setting
  Storage.pm, storage_migrate:
    "cannot migrate from storage type":
      finding: format-mismatch
    "volume already exists":
      finding: cloudinit-name
    "out of space":
      finding: space
    "out of space, for a thin volume":
      finding: space-unsure
    "an encrypted dataset cannot be sent":
      finding: encryption-unsupported
    "no tunnel for an insecure copy":
      unforeseeable: the API does not show which ports are open between nodes
  API2/Qemu.pm move_vm_disk, QemuServer.pm clone_disk, API2/LXC.pm move_volume:
    "the guest is locked":
      handled: refused with the way to remove the lock
    "the configuration was modified":
      unforeseeable: another user changes it at that moment
    "no such disk, a CD drive, a path, a bind mount, or an unused volume of a container":
      handled: refused when disks are selected
    "a volume of no size on block storage":
      finding: disk-no-size
    "same storage with same format":
      handled: such a disk is left alone
    "the storage is disabled or takes no such disks":
      finding: disk-target
    "snapshots, and delete":
      finding: disk-snapshots
    "another drive has the volume, and delete":
      finding: disk-aliased
    "skips snapshots":
      finding: disk-snapshots-stay
    "TPM state of a running VM":
      finding: disk-tpm-running
    "mirror of an EFI disk to a larger volume":
      finding: disk-efi-running
    "Source and target image have different sizes":
      finding: disk-size-unaligned
    "io_uring":
      finding: disk-io-uring
    "a running container":
      handled: refused unless allow_stop is set
    "no space":
      finding: disk-space
    "skips a format that the storage lacks":
      handled: refused first
    "skips the content of a cloud-init drive":
      finding: disk-cloudinit-running
    "skips the check of the owner":
      finding: disk-foreign
    "skips the check whether another guest uses the volume too":
      handled: move_disk does not read other guests, drain_storage does
    "skips replication jobs":
      finding: disk-leaves-replication
    "skips a source with linked clones that it cannot delete":
      finding: disk-has-clones
    "skips any other source that it cannot delete":
      handled: reported as an orphan afterwards
  API2/ReplicationConfig.pm, get_replicatable_volumes, Replication.pm, ReplicationState.pm:
    "no such guest or target, or the target is the source":
      handled: refused first
    "the job exists":
      handled: jobs are compared first, and new ones get a free number
    "no replicatable volumes":
      finding: replica-unsupported
    "unable to replicate a path or bind mount":
      finding: replica-impossible
    "missing replicate feature":
      finding: replica-impossible
    "missing replicate feature, only in a snapshot":
      finding: replica-impossible
    "the target lacks the storage":
      finding: replica-storage
    "the target lacks the pool":
      finding: replica-pool
    "the target lacks the origin of a clone":
      finding: replica-clone
    "no common base snapshot":
      finding: replica-failing
    "start time before last sync":
      finding: node-clock
    "skips volumes of another owner":
      finding: replica-skipped
    "skips disks with replicate=0, media and cloud-init drives":
      handled: failover_info lists the disks that have no copy
    "skips disabled jobs":
      finding: replica-disabled
    "skips failed jobs while their target is offline":
      finding: replica-stale

# Blocking findings for moves that Proxmox VE would start, and the harm that is certain.
harm:
  replica-newer-data: the last writes of a failed node are overwritten
  replica-no-base: the job fails for good, and HA starts the guest from an old replica
  replica-only-copy: the only copy of a disk is deleted
  cannot-start: a guest that runs is shut down, and stays off
  connection-cut: guests stay off, and nobody can ask for their start
  controller-stops: the run ends halfway
  ha-rebalance: the guest runs on another node without its device or its files, or does not start
  snippet-local: the VM is shut down and moved, and does not start
  virtiofs-data: the VM serves and writes other files than its own
  source-too-old: the target builds other hardware, which only shows when the VM is paused for the switch
  container-device: the container is shut down and moved, and does not start where the device is missing
  cpu-arch: a guest does not start on a node of another architecture
  cpu-host: the running VM loses instructions that it was told to have
  cpu-vendor: the same, for CPU types of one vendor; generic types only warn
  disk-cloudinit-running: a volume is deleted that the VM has open
  disk-decrypted: the data of an encrypted disk is written in the clear
  disk-ha-rebalance: a move by HA during a change of the storage ID deletes the replica
  disk-protected: Proxmox VE refuses the new ID only after the container was shut down
  disk-in-use: a volume is deleted that another guest uses
  disk-foreign: the volume of another owner is deleted
  disk-has-clones: the source stays, and is in no configuration
  disk-leaves-replication: each later replication run fails; shared storage only warns
  disk-tpm-iscsi: the VM no longer starts
  guest-stranded: the migration hangs for ever
  ha-failover-lost: HA can recover the guest nowhere
  last-replica-lost: the only copy of the disks is deleted
  storage-on-root: a full root file system stops the node's services
  zfs-stale-pages: the container reads old data, and writes it to its disk
  ha-partner-stuck: the HA manager takes a partner along whose own move is blocked
  last-twin: no guest of a negative affinity rule runs; a twin that is off on purpose only warns
  link-mtu: the user's own minimum; for moves it warns
  node-shutting-down: the guest arrives, and goes down with the node
  link-speed: the user's own minimum; for moves it warns
  memory: more would be in use than the target has; assigning more only warns
  network-corosync: only when that network is being chosen; for moves it warns
  network-joined: two isolated networks become one
  network-split: running guests no longer reach each other
  network-unproven: only when that network is being chosen
  no-target: there is no node to move to
  node-cordoned: the node is about to be restarted or worked on
  node-drained: the node is about to be turned off
  node-down: only in an audit, where guests are down
  placement-strict: the user's own rule forbids it
  pause-above-limit: the VM may be paused for longer than the user allows
  tpm-on-iscsi: the VM does not start on the target
  passthrough-forced: the guest loses its device
  plan-unproven: the plan breaks one of its own rules
  replica-held: the move overwrites data that only the target has
  replica-stale-volume: the move runs a disabled job, which deletes the last copy of a replaced disk
  shared-flag: the guest arrives without its disks
  ssh-fails: the guest is shut down for a move that cannot reach its target
  storage-server: running guests lose their disks
  uplink-lost: the running guest loses its gateway, or its whole network
  volume-in-use: a volume is deleted or overwritten that another guest uses
  vlan-missing: the running guest loses its network
  zfs-snapshots-lost: the snapshots of other tools are destroyed with the source
