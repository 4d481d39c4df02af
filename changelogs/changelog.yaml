ancestor: null
releases:
  0.3.0:
    changes:
      bugfixes:
      - Errors keep their cause behind a reverse proxy. Playbooks print warnings,
        and long waits say what they wait for.
      - Plans, journals, upgrade state and lab state of 0.1.0 open again, and its
        options and role variables work again.
      - Values of ``-e`` with blanks arrive whole. ``dry_run`` and ambiguous numbers
        such as ``1,000M`` are refused.
      - ansible-runner and AWX receive all events. The worker of a cancelled job starts
        no further move.
      - audit - an offline node is a blocking finding. Accept ``node-down`` for a
        node that is off on purpose.
      - cluster_ready, rolling_upgrade - ask Ceph whether a node may stop. Ceph that
        cannot be read blocks. ``noout`` is set for the OSDs of the node, and flags
        of the operator stay.
      - cluster_ready, rolling_upgrade - count votes, so that two nodes with a QDevice
        are ready. Accepting ``quorum`` no longer lets HA reset the other nodes.
      - drain - nodes that are being emptied or are in maintenance mode take no guests,
        and a node is empty only when no guest is on its way to it. Estimates follow
        ``bwlimit``.
      - drain - without a record of the drain, ``state=returned`` fails if guests
        have left a node that is still empty.
      - failover_check - count the loss until the node died.
      - failover_drill - an empty disk no longer passes, and containers need no systemd.
      - import_vm, import_wave - ``virtio=false`` never gives VirtIO. OVFs that would
        lose disks, and split VMDKs, are refused. An interrupted import starts again
        if its source may have changed; accept ``import-restart`` to keep its disks.
      - move_disk - copy between storages that only look alike, such as two with another
        ``data-pool``.
      - offsite_copies - never overwrite a foreign disk with the first copy, copy
        disks of the same name, and refuse invalid schedules.
      - offsite_restore - take the newest complete copy, create cloud-init drives,
        and never replace a guest.
      - preflight - a VLAN tag on a bridge over ``nic0``, and ranges of VLANs, no
        longer block. Findings that are not certain to cause a failure are warnings,
        such as ``space-unsure``, and ``cpu-vendor`` for generic CPU types; use ``fail_on=warn``
        to stop for them.
      - replication_audit - fail if the offsite server is dead. A run that starts
        during the audit no longer makes a copy unknown.
      - rolling_upgrade - a node that failed stays out of service. An unreachable
        mirror is an error. The upgrade from 8.4 restarts nodes with a pinned kernel,
        removes backports, and does not enable the enterprise repository.
      - rolling_upgrade - without a terminal, a missing ``auto=true`` is refused at
        once.
      deprecated_features:
      - The options ``follow`` and ``for_seconds``, ``wait`` of ``drain`` and ``drain_storage``,
        and their results ``follow``, ``progress`` and ``totals``. Run the same task
        again, or use ``async``.
      - The playbook variables ``hosts``, ``until`` and ``timeout``, of which Ansible
        warns. Use ``node_hosts``, ``start_until``, and ``move_timeout`` or ``boot_timeout``.
      - lab - ``python -m lab``. Use ``pve-lab``.
      - preflight - options without their ``scope``. Set ``scope``.
      - upgrade_state - use the playbook ``status``, or ``upgrade_report`` with ``journal``.
      major_changes:
      - Drains and upgrades are recorded in the cluster, so that any controller or
        AWX job can resume or finish them. See the playbook ``status``, ``take_over``
        and ``state=abandoned``. ``record=file`` keeps the record on the controller.
      - recover_node - start the guests of a dead node from their replicas, and keep
        what that node wrote last.
      - remote_migrate - move guests to another cluster, with HA, replication, pool
        and backup jobs.
      - rolling_upgrade - ``max_nodes`` and ``start_until`` fit an upgrade into a
        window, and ``parallel_nodes`` takes several nodes at a time.
      - rolling_upgrade - repositories, dependencies, downloads and space are checked
        before any guest moves. The installation runs detached on the node, and survives
        a lost connection.
      minor_changes:
      - The Python package proxmoxer is no longer needed, only requests. An ``api_host``
        that redirects is refused.
      - All playbooks and modules take guests in one syntax, such as ``100-105``,
        ``web*`` and ``tags=web``, and forgive letter case.
      - Planning, and audits of large clusters, take less processor time.
      - Roles and modules read the ``pve_api_*`` variables. Playbooks publish their
        results for AWX, and warn of unused variables.
      - cluster_ready, rolling_upgrade - accept single health checks of Ceph by name.
      - drain, drain_storage - add ``exclude``.
      - drain, rolling_upgrade - ``max_down`` limits how many guests with a tag are
        down at once.
      - import_wave - read tables as spreadsheets save them, and the vInfo export
        of RVTools, also as xlsx. Plans show memory, controller, bridge and VLAN.
      - lab - simulates QDevices, votes, Ceph and a second cluster. Add ``--version``
        and ``rehearse --group``.
      - migrate, drain, rolling_upgrade - show moves that do not converge, and cancel
        them with ``max_pause``. Live moves transfer connection tracking by default.
      - offsite_restore - is also a module, and restores the guests of a dead node.
      - preflight - find volumes of other owners, aliases, what only a snapshot holds,
        replicated linked clones, local snippets and other ties to a node, and a controller
        that would be stopped.
      - rolling_upgrade - wait for running backups. Plans list stopped guests that
        a restart would start, and ``keep_stopped`` prevents that. Reports list packages,
        kept configuration files, and guests that were shut down or restarted.
      release_summary: Records work in the cluster, recovers dead nodes, and moves
        guests between clusters. The lists are for users of 0.1.0 and 0.2.0.
    release_date: '2026-12-25'
  1.0.0:
    changes:
      release_summary: 'Moves guests, disks and replicas in and between Proxmox VE
        clusters, checks first what would go wrong, and waits until everything has
        arrived. Start with the playbooks ``audit``, ``evacuate_node`` and ``rolling_upgrade``.


        Playbooks and stored files of 0.1.0 to 0.3.0 keep working. The page "Update
        the collection" of the documentation has the steps.'
    fragments:
    - 1.0.0.yml
    modules:
    - description: Manage an account and API token with the least privileges they
        need
      name: api_access
      namespace: ''
    - description: Read the state of a cluster as a snapshot
      name: cluster_info
      namespace: ''
    - description: Manage options in datacenter.cfg
      name: cluster_options
      namespace: ''
    - description: Check that the cluster can spare a node, or that a node is back
        in service
      name: cluster_ready
      namespace: ''
    - description: Move all guests off a node before maintenance
      name: drain
      namespace: ''
    - description: Move all guest disks off a storage
      name: drain_storage
      namespace: ''
    - description: Test whether guests boot from their replicas
      name: failover_drill
      namespace: ''
    - description: Show what each guest would lose if its node failed now
      name: failover_info
      namespace: ''
    - description: Wait for running moves and tasks
      name: follow
      namespace: ''
    - description: Import a virtual machine from VMware ESXi, an OVA or OVF, or disk
        images
      name: import_vm
      namespace: ''
    - description: Import many virtual machines from VMware ESXi, and report which
        of them boot
      name: import_wave
      namespace: ''
    - description: Move a virtual machine or container to a node
      name: migrate
      namespace: ''
    - description: Check that migrations can use a network, and show their real rates
      name: migration_network_info
      namespace: ''
    - description: Move disks of a virtual machine or container to another storage
      name: move_disk
      namespace: ''
    - description: Check which node of the cluster a host is
      name: node_identity
      namespace: ''
    - description: Turn HA maintenance mode of a node on or off
      name: node_maintenance
      namespace: ''
    - description: Check and install the updates of a node
      name: node_packages
      namespace: ''
    - description: Restart a node on which no guest is running
      name: node_restart
      namespace: ''
    - description: List the offsite copies on a server
      name: offsite_info
      namespace: ''
    - description: Manage the pve\-zsync jobs of a node
      name: offsite_jobs
      namespace: ''
    - description: Restore a guest from its offsite copy
      name: offsite_restore
      namespace: ''
    - description: Check a move, a drain or a whole cluster before you change anything
      name: preflight
      namespace: ''
    - description: Start the guests of a dead node on the others, and bring them back
        later
      name: recover_node
      namespace: ''
    - description: Move guests to another cluster, with their HA, replication, pool
        and backup jobs
      name: remote_migrate
      namespace: ''
    - description: Show how old the replicas of guests are, and whether guests could
        start from them
      name: replication_info
      namespace: ''
    - description: Replicate a guest to a set of nodes
      name: replication_job
      namespace: ''
    - description: Manage replication jobs for many guests with a policy
      name: replication_policy
      namespace: ''
    - description: Show unfinished drains, upgrades and other work
      name: status
      namespace: ''
    - description: Plan a rolling upgrade with the order of nodes and every move
      name: upgrade_plan
      namespace: ''
    - description: Report what was done to the nodes of a cluster
      name: upgrade_report
      namespace: ''
    - description: Keep in a file how far a rolling upgrade is
      name: upgrade_state
      namespace: ''
    - description: Carry out a step of the role rolling\_upgrade
      name: upgrade_step
      namespace: ''
    - description: Read the variables of a playbook in a forgiving way
      name: variables
      namespace: ''
    - description: Read ZFS pools, datasets and snapshots of a node, and find tools
        that use them
      name: zfs_info
      namespace: ''
    - description: Manage the definition of a ZFS storage
      name: zfs_storage
      namespace: ''
    - description: Compare the ZFS storages of a cluster with a standard
      name: zfs_storage_info
      namespace: ''
    objects:
      role:
      - description: Manage an account and API token with the least privileges they
          need
        name: api_access
        namespace: null
      - description: Move all guests off a node before maintenance
        name: drain_node
        namespace: null
      - description: Move all guest disks off a storage
        name: drain_storage
        namespace: null
      - description: Set a dedicated network for migrations and replication
        name: migration_network
        namespace: null
      - description: Copy guests to a ZFS server outside the cluster
        name: offsite_copies
        namespace: null
      - description: Manage replication jobs with a policy
        name: replication
        namespace: null
      - description: Upgrade the nodes of a cluster one after the other
        name: rolling_upgrade
        namespace: null
      - description: Manage the same ZFS storages on every node
        name: zfs_storage
        namespace: null
    plugins:
      callback:
      - description: Print only what changes
        name: changes
        namespace: null
      filter:
      - description: Return the kernel that a node will boot
        name: next_kernel
        namespace: null
    release_date: '2026-12-25'
