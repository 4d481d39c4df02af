---
release_summary: |
  Update from 1.4.0, which could harm guests or data in these ways:

  - HA killed a VM after 60 s of its shutdown, and the run succeeded.
  - A guest stayed off if its shutdown was slow, if another guest failed, or if it could not start where it was sent.
  - A run could shut down its own controller or gateway, or a storage server together with its clients.
  - An ISO was ejected while the VM used it.
  - A drain could fill a node beyond its memory, or a thin pool with a restart migration.
  - Deleting the source of a disk destroyed the ZFS snapshots of other tools, and enabling a replication job could delete
    the last copy of a replaced disk.
  - A node rebooted during a disk move, a restore or another task of a colleague.
  - An upgrade continued although each node lost a storage.
  - A migration could cut a guest off from its firewall or gateway, or restart the last running guest of a pair.

  These runs are now refused. Each message names the way to accept it:

  - A migration that fills a node beyond 100 %: ``accept=memory``.
  - A copy that may not fit on LVM-thin, or for which a VM restarts: ``accept=space-unsure`` or ``disk-space-unsure``.
  - Deleting a source with ZFS snapshots of other tools: ``accept=zfs-snapshots-lost``. For a replica, use ``cleanup=keep``.
  - A shutdown of the controller or the gateway: ``accept=controller-stops`` or ``connection-cut``.
  - A shutdown of a guest that could not start again, or that HA could then migrate without its devices:
    ``accept=cannot-start`` or ``ha-rebalance``.
  - A restart migration that leaves something behind: ``accept=snippet-local``, ``hookscript-local``, ``virtiofs-data``,
    ``node-setting`` or ``mapping-invalid``, or the finding of a pending change.
  - The restart migration to another cluster of a container that serves a storage: ``accept=storage-server``.
  - A live migration whose ``migrate_downtime`` is above ``max_pause``: ``accept=pause-above-limit``.
  - A migration that cuts or joins networks without ports: ``accept=network-split``, ``network-joined`` or ``uplink-lost``.
  - A shutdown of the last running guest of a negative affinity rule, if another has failed: ``accept=last-twin``.
  - Enabling a job that would delete the replica of a replaced disk: ``repair=true``. A migration that would run that job:
    ``accept=replica-stale-volume``.
  - The reboot of a node that a task needs, after waiting for it: ``accept_checks=tasks``, or ``accept: [tasks]`` in
    ``cluster_ready``. For ``node_restart``, stop the task.
  - An upgrade that would stop halfway: ``accept_checks=dkms:NAME``, ``pve8to9:systemd-boot`` or ``OSD_UPGRADE_FINISHED``.
  - An upgrade after a node has lost a storage or a service: ``accept_checks=storages:NAME`` or ``services:NAME``.
  - More than 60 s for the shutdown of an HA-managed VM, with a token that lacks the feature ``stop``: add that feature.
  - ``failover_check`` with ``rpo``, while Ceph is not healthy or cannot spare a node: fix Ceph, or mute its warning.

  Plans now count shutdowns and boots as downtime, and fit the terminal. ``stay`` selects guests that go down with their
  node. With ``allow_stop``, ``drain_storage`` now also shuts VMs down. Messages and the manual use the words of Proxmox VE.
