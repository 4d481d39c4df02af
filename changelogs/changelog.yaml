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
      - All playbooks and modules take guests in one syntax, such as ``100-105``,
        ``web*`` and ``tags=web``, and forgive letter case.
      - Planning, and audits of large clusters, take less processor time.
      - Roles and modules read the ``pve_api_*`` variables. Playbooks publish their
        results for AWX, and warn of unused variables.
      - The Python package proxmoxer is no longer needed, only requests. An ``api_host``
        that redirects is refused.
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
      bugfixes:
      - A task that fails returns ``changed`` as true if it has written anything,
        or may have. A bug in the collection has the kind ``internal`` and a traceback,
        and is no longer blamed on a proxy.
      - A write that a gateway may have passed on, or whose answer is not TLS, is
        not repeated, and not reported as refused.
      - After Ctrl-C, the line that says which moves continue was sometimes missing.
      - An ``api_host`` that redirects works again.
      - Leases are no longer an hour off when daylight saving time ends.
      - Moves, drains and restores count what small blocks take on a raidz and what
        thick volumes reserve, and say when the layout of a pool is unknown.
      - Moves, the audit and recoveries count the devices of PCI mappings (``mapping-taken``).
        A running container with a device of its node no longer moves, unless you
        accept ``container-device``.
      - Playbooks and roles find the host of a node by its name with any domain, by
        its address, or by its certificate. A playbook that matches no host fails.
      - Playbooks refuse a variable that should limit their work and would be ignored,
        such as ``guests`` for ``evacuate_node``.
      - The headline of a report is one sentence, also after a long error.
      - The record of work no longer keeps nested pools, with which the inventory
        of community.proxmox lists no host. Update all controllers of a cluster together,
        because 0.3.0 does not see the new records.
      - While a cluster runs both 8.4 and 9, pools are written through a node of 9,
        so that roles keep their privileges. Without such a node in ``api_host``,
        new work is recorded in a file.
      - audit - says if guests have to be started by hand after a failure, and advises
        shared storage only where disks are the cause.
      - drain - ``empty`` is ``null``, with a warning, if the account can read that
        ``NoAccess`` hides guests from it.
      - drain - a guest that a failed move has left off is started by the next run,
        or by the return.
      - drain - shuts no guest down after a move has failed, and its error names the
        first cause.
      - drain, rolling_upgrade - with ``pinned=stop``, a running guest with a lock
        is refused at the start. Its shutdown failed after the other guests had left,
        and put an HA resource into the state ``error``.
      - failover_drill - clones of containers have ACLs and a size limit.
      - failover_drill - no longer claims that replication continues during a drill.
        Only the first run of a job works while its replica is cloned.
      - import_vm, import_wave - an incomplete VM is not destroyed if somebody has
        given it a disk, or has started it after a failed live import.
      - lab - a replication run deletes a replica whose volume ID the guest no longer
        has, as Proxmox VE does.
      - lab - tasks for simulated nodes work in a folder of their own, are simulated
        or are refused, instead of running on the controller. ``localhost`` is no
        longer in the group ``all`` of the lab's inventories.
      - move_disk - ``progress`` always has ``number``, ``count``, ``size`` and ``progress``.
      - move_disk - refuses to move a TPM state to iSCSI where the VM would no longer
        start.
      - move_disk, drain_storage - warn (``disk-replica-lost``) when a replicated
        disk has to be replicated again in full.
      - node_restart, rolling_upgrade - a node is not restarted under a guest that
        the account may not see.
      - offsite_jobs - a command that fails half way is reported as a change.
      - offsite_restore - refuses several nodes, instead of restoring the same guests
        on each.
      - offsite_restore - restores a container that has filled its disk or takes more
        space on a raidz, and grows that disk.
      - offsite_restore - volumes are thick again on thick storage. One whose reservation
        does not fit is reported.
      - preflight, replication_info - report pools with permanent data errors, also
        those of offsite servers.
      - recover_node - ``discard`` no longer destroys an old disk that only has the
        name of a disk of the guest.
      - recover_node - ``state=returned`` checks the space before it renames a disk,
        removes the reservation of kept volumes, and moves the other guests home if
        one cannot go.
      - recover_node - ends each ``zfs receive`` that still waits for the dead node.
        Otherwise Proxmox VE would later roll the disk back while the guest runs.
      - recover_node - starts the guests of a node that was shut down in order, and
        with ``start=all`` those that an earlier run has left off. Guests that were
        not recovered start with ``state=returned``.
      - recover_node - takes the newest copy, also if an older one is on a node with
        more free memory.
      - recover_node - the plan reports holds, clones and keys that are not loaded.
        Newer data is also kept on encrypted pools, and a second attempt does not
        copy it again.
      - recover_node - the space for kept data is right for thick volumes and linked
        clones, and for several guests together. Access times in the replica of a
        container are not kept.
      - recover_node - works in a cluster of two nodes whose ``/cluster/status`` still
        shows an old quorum. The quorum is read from the status of HA.
      - recover_node, failover_drill - a VM without disk statistics is no longer reported
        as having no operating system.
      - recover_node, offsite_restore - ``fence`` only cuts the power if another API
        host has a quorum and the recovery or restore can start. The result always
        reports that the power was cut.
      - remote_migrate - ``delete`` keeps the source if the target was replaced or
        restored, or the source was used, since the move.
      - remote_migrate - moves guests on storage plugins such as LINSTOR, and copies
        all settings of a backup job.
      - remote_migrate - never starts the copy in the target cluster unless the migration
        task has handed it over, even if somebody has unlocked it.
      - remote_migrate - reports that backup jobs for all guests exclude the kept
        source, and removes that exclusion with ``delete``.
      - rolling_upgrade - a storage or service that was down before, a locked or hibernated
        guest, and a Ceph that does not answer (with ``accept_checks=ceph``) no longer
        stop the upgrade after the installation.
      - rolling_upgrade - replication jobs that failed during a restart run again
        at once, if the token may ask for that.
      - zfs_info - a property that keeps a snapshot tool away, such as ``com.sun:auto-snapshot=false``,
        no longer counts as that tool.
      deprecated_features:
      - The module names ``status`` and ``node_identity``. Use ``status_info`` and
        ``node_identity_info``. The playbook ``status`` keeps its name.
      - Variables of playbooks without a prefix in the inventory, such as ``node``.
        Put the name of the playbook or of its role in front, as the warning says.
        Nothing changes for ``-e``.
      minor_changes:
      - A misspelt choice, such as a feature of ``api_access``, is refused with a
        suggestion.
      - Each playbook names the features of ``api_access`` that its token needs. The
        guides are grouped by job, and have pages on notifications and on updating
        the collection.
      - Moves warn when a guest leaves its backup job or its offsite copies behind,
        and list that in ``lost``. An upgrade brings such guests home. ``offsite_copies``
        notes its jobs in the cluster for this, with the new module ``offsite_note``.
      - Notifications name the cluster, and names in them cannot act as mentions,
        links or emphasis in a chat.
      - Placement rules in ``pve_placement`` keep guests apart, together or on certain
        nodes. The affinity tags of ProxLB and the tags in ``max_down`` count too.
        The audit reports broken rules, and the moves that repair them.
      - Playbooks take ``to`` for ``targets``, ``guests=all``, and selectors as dictionaries.
        ``rolling_upgrade`` takes ``reboot``.
      - Reports show when each node was worked on, and a container that restarts for
        its move has a ``downtime_ms``.
      - The Python package proxmoxer is required again. Execution environments get
        it with the collection.
      - The audit and ``failover_check`` warn of a ``zfs receive`` that still waits
        for a dead node (``zfs-waiting-receiver``). ``zfs_info`` returns ``receivers``,
        and ``failover_info`` returns ``ask_nodes``.
      - The lab's ZFS knows holds, clones, reservations, ``refquota``, keys, full
        pools and waiting receivers.
      - The page on security lists each step that cannot be undone, with its proof.
      - The short output of the playbooks falls back to Ansible's own if it does not
        work with a later ansible-core.
      - With ``proof`` or ``proof_by_tag``, a guest that was moved or started again
        only counts as done when the port answers or the command succeeds.
      - audit - reports ``link-speed`` and ``link-mtu`` if ``migration_network_min_speed``
        or ``migration_network_min_mtu`` is set.
      - drain - shows the progress of moves that began before the run, and no longer
        says that another user started them.
      - export, drift, apply - new playbooks that write a cluster to a file of variables,
        compare it with that file, and repair it, with the modules ``export_info``,
        ``drift_info`` and ``apply``.
      - failover_drill - says beforehand how old the copies can get, and runs the
        jobs after its clean-up. The audits name a forgotten drill (``replica-drill``).
      - lab - ZFS pools can be a raidz, and have permanent data errors.
      - lab - ``pve-lab scenario`` turns a snapshot and an exported file into a Molecule
        scenario.
      - lab - a rehearsal lists what was not really tried.
      - lab - caches ``quorate`` as pvedaemon does, opens the API of a node without
        quorum after 80 s, and has ``pvecm delnode``.
      - migrate - spreads guests over several targets.
      - migrate, drain, upgrade_plan and recover_node have the same options for how
        guests move, and take them together as ``policy``. So do their playbooks,
        and the roles in ``drain_node_policy`` and ``rolling_upgrade_policy``.
      - migration_network_info - checks links with ``min_speed`` and ``min_mtu``;
        ``node_identity_info`` reads their speed with ``links``.
      - node_packages_info - replaces ``node_packages`` with ``state=inspected``,
        which keeps working.
      - offsite_copies, offsite_restore - warn if ``host`` is not a host of the inventory.
      - offsite_info - lists the copies of all guests, with names, tags and sizes.
      - offsite_restore - obeys placement rules, and takes ``HOST:PORT`` as a proof.
      - offsite_restore - restores several guests by the usual selectors or ``all``,
        with one result for all of them. ``start`` starts them in their order and
        proves that they boot.
      - preflight - reports ZFS pools of which 80 per cent are used or reserved (``zfs-pool-full``).
      - preflight - the audit has the new warnings ``old-qemu`` and ``restart-pending``.
      - recover_node - ``state=retired`` warns if two nodes remain without a QDevice,
        and can be repeated after ``pvecm delnode``.
      - recover_node - the option ``accept_old_copy`` names the guests that may start
        from a copy that is far older than its schedule promises, or than another
        copy. Without it they are not started.
      - recover_node - the option ``fencing`` lets a playbook find out whether the
        recovery can follow before it cuts the power.
      - replication_job, replication_policy - check the space for new replicas on
        both sides (``replica-space``, ``space-source``). A job whose data cannot
        fit is not created.
      - replication_policy, replication role - ``per_replica`` gives each replica
        of a guest its own settings, and ``skip_freeze`` takes snapshots without freezing.
      - rolling_upgrade - ``accept_checks=pve8to9:WORD`` accepts a failure of ``pve8to9``,
        and its boot loader warnings stop the upgrade.
      - rolling_upgrade - ``check_from`` tells ``--check`` when the window begins,
        and the page of the plan shows how far it reaches.
      - rolling_upgrade - ``homing`` can be given to a later run, and for 7 days after
        the upgrade. The result shows the load of the nodes.
      - rolling_upgrade - plans and reports name the version once if ``pve-manager``
        does not change.
      - rolling_upgrade - restarts a node for microcode, ``/run/reboot-required``
        and what needrestart finds, and moves VMs that would keep an older QEMU. The
        plan gives the reason, and the result names what is not in effect. ``restart_only``
        restarts nodes and installs nothing.
      - rolling_upgrade, drain, migrate - proofs are read before the work. What fails
        then is reported and stops nothing. An upgrade checks them after each round.
      - rolling_upgrade, evacuate_node - ``before_drain`` and ``after_drain`` run
        your tasks with the list of guests, also around moves home and moves for a
        new QEMU. A task that loses its host no longer ends the playbook without its
        report and message. In your own play, enable the callback ``pve.mobility.unreachable``
        for that.
      - status, preflight - the finding ``left-behind`` names guests that were not
        recovered, kept datasets, kept sources, and a failback that is still off.
      - zfs_storage_info - ``assume_created`` judges the cluster as it will be when
        the missing datasets are created.
      - zfs_storage_info, zfs_storage role - a standard may list two IDs of one dataset,
        which is reported as ``storage-twice``.
      release_summary: 'Moves guests, disks and replicas in and between Proxmox VE
        clusters, checks first what would go wrong, and waits until everything has
        arrived. Start with the playbooks ``audit``, ``evacuate_node`` and ``rolling_upgrade``.


        Playbooks and stored files of 0.1.0 to 0.3.0 keep working. The page "Update
        the collection" of the documentation has the steps.'
      security_fixes:
      - When a module refused a value before Ansible had checked the options, a secret
        in that value or in ``target_cluster`` could show in the result.
      - offsite_copies - new SSH keys of nodes can only work on the copies in their
        dataset. Keys that are already on the server keep unrestricted root access
        until you delete their lines in ``authorized_keys`` and run the role again.
    fragments:
    - 1.0.0.yml
    - as-code.yml
    - client.yml
    - confined-nodes.yml
    - datasets.yml
    - info-names.yml
    - irreversible.yml
    - links.yml
    - manual.yml
    - offsite-keys.yml
    - offsite-placement.yml
    - openzfs.yml
    - output.yml
    - policy.yml
    - recovery-proof.yml
    - refused-values.yml
    - remote-proof.yml
    - review.yml
    - roles-and-replicas.yml
    - scenario.yml
    - upgrade-in-effect.yml
    - upgrade.yml
    - window-and-pve8to9.yml
    modules:
    - description: Manage an account and API token with the least privileges they
        need
      name: api_access
      namespace: ''
    - description: Repair the drift of a cluster
      name: apply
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
    - description: Internal \- remember the guests for which after\_drain has yet
        to run
      name: drain_hooks
      namespace: ''
    - description: Move all guest disks off a storage
      name: drain_storage
      namespace: ''
    - description: Compare a cluster with the variables that say how it should be
      name: drift_info
      namespace: ''
    - description: Describe the storages, migration options, replicas and placement
        of a cluster as variables
      name: export_info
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
    - description: Internal \- find the inventory hosts of the nodes
      name: node_hosts_info
      namespace: ''
    - description: Check which node of the cluster a host is
      name: node_identity
      namespace: ''
    - description: Check which node of the cluster a host is
      name: node_identity_info
      namespace: ''
    - description: Turn HA maintenance mode of a node on or off
      name: node_maintenance
      namespace: ''
    - description: Check and install the updates of a node
      name: node_packages
      namespace: ''
    - description: Show the versions of a node, and whether it needs a restart
      name: node_packages_info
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
    - description: Note in the cluster which guests a node copies offsite
      name: offsite_note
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
    - description: Internal \- measure SSH between two nodes, for the role migration\_network
      name: ssh_speed_info
      namespace: ''
    - description: Show unfinished drains, upgrades and other work
      name: status
      namespace: ''
    - description: Show unfinished drains, upgrades and other work
      name: status_info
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
      - description: Make a lost connection in your own tasks an ordinary failure
        name: unreachable
        namespace: null
      filter:
      - description: Return a text as a chat message that names the cluster and has
          no markup
        name: chat_message
        namespace: null
      - description: Return the findings that fail a run
        name: failing
        namespace: null
      - description: Return the kernel that a node will boot
        name: next_kernel
        namespace: null
    release_date: '2026-12-26'
  1.1.0:
    changes:
      bugfixes:
      - A VM that stays paused after its move is resumed. If that fails, so does each
        later run, and ``status`` names it. It also names a guest that a move has
        left off.
      - A copy that fails with "dataset is busy" names the command that ends the receiver
        of an interrupted one.
      - A node that is being shut down is no target, and guests are found again after
        HA has started or moved them elsewhere.
      - A password works with proxmoxer 1.2, and ``ANSIBLE_DISPLAY_TRACEBACK=error``
        works in the playbooks.
      - Checks know pending changes, mapped devices that other guests hold, fleecing
        storages, and EFI disks that cannot move live.
      - If ansible-core lacks a private part that the collection needs, the first
        task says so, before any change.
      - Offsite copies that a moved disk ends are reported, and an added disk is copied
        at once.
      - 'apply - a storage that the file leaves out is no longer emptied and removed;
        that needs ``state: absent``. Backup jobs and ``vmstatestorage`` follow a
        new storage ID.'
      - apply, drift - refuse the file of another cluster, and one with a repeated
        key. A deleted guest is one drifted item.
      - apply, replication_job - the last replica of a guest whose node is offline
        is not removed.
      - drain - ``timeout`` also limits the wait for moves that were already in progress.
      - evacuate_node, drain_node - without ``maintenance``, refuse at the start if
        an HA rule would bring a guest back.
      - move_disk, drain_storage, apply - a new storage ID is refused before the shutdown
        if a privilege is missing, a container has ``protection``, or HA rebalances
        guests. After a failed write, the error says what the configuration has.
      - move_disk, drain_storage, apply - refuse a guest that is only off because
        HA is moving or starting it. HA could not start it during the move.
      - move_disk, drain_storage, migrate, apply - an encrypted disk only moves to
        a place without encryption if ``disk-decrypted`` is accepted. This needs the
        node in the inventory.
      - recover_node, audit - no longer crash when they list the processes of a node
        over SSH.
      - rolling_upgrade - installs the version in ``goal``, finds nodes with another
        name in the inventory, and changes no role while nodes of 8 and 9 are mixed.
      deprecated_features:
      - export_info - the options ``dest`` and ``overwrite``. Use the module ``export``.
      minor_changes:
      - Live migrations leave out connection tracking where the firewall is off, and
        estimates learn from earlier moves. Drains lose less time between short moves,
        and before maintenance mode.
      - 'Placement rules - ``keep: home`` brings guests back after any work, and ``ha``
        also keeps a rule in HA. Plans warn before they leave a guest of Terraform
        on another node.'
      - The playbook ``replicate`` keeps the data of a guest on a set of nodes.
      - '``make acceptance`` tries each playbook on your own test cluster.'
      - apply - plans all steps before the first. With ``plan`` it takes no other
        steps. It has ``report`` and the webhook, and in a terminal it asks before
        it stops or removes something.
      - export - ``update=true`` takes the changes of a cluster into an existing file,
        and keeps its comments. It needs ruamel.yaml.
      - rolling_upgrade - a node is only back with the links, ports, paths and ZFS
        devices that it had, and does not restart into a kernel without its DKMS modules.
      - rolling_upgrade - later nodes get the first node's versions of the hypervisor.
        ``save_versions`` and ``versions`` carry them to another cluster.
      - rolling_upgrade, evacuate_node - unfinished work only continues with its proofs,
        rules, ``max_pause`` and own tasks, unless ``drop_safeguards`` names them.
      release_summary: Fixes for what genuine clusters have shown. Update all controllers
        of a cluster together, because 1.0.0 cannot read the new record, and run ``api_access``
        again for existing tokens.
      security_fixes:
      - A rehearsal refuses ``rsync``, ``scp`` and ``sftp`` on the controller, and
        so ``ansible.posix.synchronize``.
      - No redirect to another host is followed. It would get the ticket.
      - offsite_copies - copies have no device on the offsite server, which would
        activate the LVM and RAID inside them.
    fragments:
    - 1.1.0.yml
    modules:
    - description: Write a cluster to a file of variables, or take its changes into
        that file
      name: export
      namespace: ''
    release_date: '2026-12-26'
  1.10.0:
    changes:
      breaking_changes:
      - A drain fails within some minutes if its node goes offline.
      - A drain with maintenance mode and its return pause HA's balancer, or warn
        that they cannot. ``state=abandoned`` resumes it 30 s after it has turned
        ``failback`` on.
      - A migration waits for the HA partners of its guest, and fails if one of them
        is off. Partners count against the limits, so such a task can take longer.
        If one member is refused or given up, all stay. A member that fails once follows
        the others.
      - After your own play or ``--limit``, the printed command for homing asks before
        it starts.
      - 'If a role runs for several nodes, a hook runs on the node that it is for.
        Give tasks that must work while that node is down ``delegate_to: localhost``.
        If a hook needs the variables of its node, use ``serial: 1``.'
      - 'New warnings name a drained target, a disk that replicas lack, risks of new
        jobs to HA, and work that may outlast ``timeout``. ``preflight`` with ``fail_on:
        warn`` fails for a drained target. With ``mode: offline``, a running guest
        is only a warning.'
      - Once a run has left a guest off, ``migrate``, ``move_disk`` and ``apply``
        shut down no further guest until that one runs again.
      - The role ``rolling_upgrade`` upgrades no node that a condition skips. With
        ``serial``, a play for one node upgrades only that node. For the whole cluster,
        or to resume it, use ``run_once`` without ``serial``.
      - '``--start-at-task`` in the middle of a role fails.'
      - '``move_disk`` refuses a disk whose storage is not available on the guest''s
        node.'
      - '``node_maintenance`` with ``state: inactive`` turns on the ``failback`` that
        a drain has turned off, so HA brings the guests home. Its ``timeout`` has
        to cover the node''s boot and these migrations. It checks them first, also
        by SSH, and warns if HA ignores a limit of the drain, or if guests have to
        stay away. The balancer is paused until they are back. End a drain with ``max_down``
        that 1.9.0 began by ``state=returned``.'
      - '``zfs_storage`` changes nothing if the standard adds a node that is off to
        a storage, unless you accept ``dataset-unproven``.'
      bugfixes:
      - drain - a VM that HA has relocated is reported as restarted, with its downtime.
      - drain - fails within minutes if its node fails. Its result, its failures and
        ``status`` name the HA settings that are still changed.
      - drain_storage, migrate, move_disk - estimates use the limits of the task,
        the storages and the datacenter as Proxmox VE does.
      - migrate, preflight - predict HA's failback for all partners of a guest. A
        small migration no longer logs in to read the link speed.
      - preflight - with ``mode=offline``, only warn that the guest still runs.
      - recover_node, cluster_options, migration_network - fix failures on Proxmox
        VE 8.4.
      - replication_job - only wait for other first copies if their measured data
        may fill the pool. ``timeout`` covers all waits, and its error names the job's
        ``rate``.
      - roles - a refusal has ``failure.plan`` and ``failure.diff`` again. ``--start-at-task``
        in the middle of a role fails instead of skipping it.
      - rolling_upgrade - the plan names the partner for which a VM stays. An SSH
        error for a node without a host names ``rolling_upgrade_hosts``.
      - rolling_upgrade, drain_node - a hook runs on the node that it is for. ``after_drain``
        and the report also work with ``max_fail_percentage``.
      deprecated_features:
      - "rolling_upgrade - a play for one node, or a condition ``inventory_hostname
        == \u2026`` for the first node, will no longer upgrade the whole cluster in
        version 2.0.0. Use ``run_once`` or ``rolling_upgrade_nodes``."
      minor_changes:
      - docs - ``docs/examples/site`` is a team's repository that can run every night.
      - migrate - the result lists in ``partners`` the guests that HA takes along.
        They count against ``parallel`` and ``max_down``.
      - migrate, move_disk, drain - warn before the first write if the work may outlast
        ``timeout``, and name the ``bwlimit`` that sets its rate.
      - move_disk - warn if a disk moves onto ZFS and the guest's replicas lack it.
        With ``delete``, print the command that deletes an earlier source.
      - node_maintenance - ``state=inactive`` turns on what the node's drain has turned
        off in HA. After a drain with ``max_down`` or ``proof``, the guests wait for
        ``state=returned``. End a drain that 1.9.0 began in that way too.
      - replication_job, replication_policy, apply - warn of the risks to HA that
        new or removed jobs create.
      - roles - warn of a variable that has no effect, such as ``rolling_upgrade_proof``.
      - zfs_storage, migration_network - work beside a node that is off, unless the
        change concerns that node.
      release_summary: "This release fixes these faults of 1.9.0, which could stop
        guests:\n\n- HA's balancer could reboot a VM that a rule keeps with a container,
        during a drain with maintenance mode or its return.\n  Both now pause the
        balancer.\n- The role ``rolling_upgrade`` could reboot nodes that the play
        had left out: by a condition, by a loop, or with ``serial`` and one\n  node
        in ``hosts``. So could the printed command for homing, which now asks first.\n-
        A task could succeed although a container that HA had taken along was off.
        If no container could start, a drain shut all of them down.\n- After a guest
        had failed to start, ``move_disk``, ``apply`` and later ``migrate`` tasks
        went on to shut down others.\n- ``migrate`` sent guests to a drained node
        in silence. It now warns (``node-drained``), and prefers any other target.\n-
        ``move_disk`` and the audit could advise deleting the only volume of a guest.\n"
    fragments:
    - 1.10.0.yml
    release_date: '2027-01-04'
  1.11.0:
    changes:
      breaking_changes:
      - A drain no longer shuts down an excluded guest whose HA partner cannot leave.
        The node is then not empty.
      - If your token may not exceed the ``bwlimit`` of a storage or of the datacenter,
        plans now use that limit. An upgrade may then reboot a container with its
        node instead of migrating it.
      - The command of ``status`` repeats ``maintenance`` and the limits.
      - '``node_maintenance`` lets HA bring VMs home after a drain with ``max_down``.
        Only containers and their partners stay away.'
      bugfixes:
      - A node that has all its guests back no longer counts as drained.
      - Errors name the ``rate`` of a slow job, ``migration_network_accept``, ``--limit``
        for a later play, and a token that replaces root's login.
      - drain - a resumed drain warns that HA's balancer may fill the node. A refusal
        names a guest's own obstacle before an HA rule.
      - node_maintenance - ``max_down`` only keeps containers and their HA partners
        away.
      - replication_job, replication_policy - print each warning once.
      - rolling_upgrade role - warns if ``serial`` and one host leave out the other
        nodes. In check mode, ``summary`` agrees with ``upgraded``.
      minor_changes:
      - docs - the guide and the page of the role ``rolling_upgrade`` begin with a
        runbook that has hooks and a canary.
      - drain, rolling_upgrade - plans name the VMs that HA's balancer can reboot.
      - replication_job, replication_info, migrate, preflight - a task about one guest
        lists only that guest's ZFS snapshots.
      - replication_job, replication_policy - warn if ``replicas`` only names the
        guest's own node, and so removes its last replica.
      - status_info - each entry of ``work`` has ``out_of_service``. ``docs/examples/site``
        uses it, and no longer fails after a restore.
      release_summary: 'This release fixes these faults, which could stop guests or
        delete a replica:


        - A drain shut down an excluded guest if its HA partner could not leave.

        - The command that ``status`` prints dropped ``maintenance=true``, limits,
        ``max_nodes`` and the choice of guests.

        - Plans counted on a ``bwlimit`` above the cluster''s limit that the token
        may not exceed, and so hid long downtime.

        - ``docs/examples/site`` deleted a guest''s only replica if ``site_replicas``
        only named ``site_node``. Update your copy.

        '
    fragments:
    - 1.11.0.yml
    release_date: '2027-01-04'
  1.12.0:
    changes:
      breaking_changes:
      - 1.10.0 does not see work of 1.11.0 with a limit such as ``parallel``, or ``maintenance``.
      - A run now fails if HA keeps trying in vain.
      - End a drain that has only shut guests down with ``state=restored``.
      bugfixes:
      - A node stays drained if its guests were only shut down, or were started on
        another node.
      - Errors name a node that has not joined the cluster, and the ``rate`` of a
        job behind which a drain gives up.
      - failover_check, preflight, reports - reword output that was misleading.
      - rolling_upgrade role - the report counts the migrations of an interrupted
        run, or says that some are missing.
      minor_changes:
      - rolling_upgrade - the runbook undoes ``before_drain`` in ``after_drain``.
        ``docs/examples/alertmanager`` has hooks that silence alerts.
      - rolling_upgrade, drain_node - warn of a hook with ``meta`` such as ``end_host``,
        which ends the work halfway without an error.
      - status - offers ``state=restored`` and your own playbook, and lists blocking
        work first. ``state=restored`` says what it did.
      release_summary: 'This release fixes these faults, which could hang a run, or
        cost a guest its failover:


        - A drain or an upgrade waited for ever while HA repeated a migration that
        fails. It now fails after an hour without progress.

        - Options such as ``max_nodes`` hid recorded work from 1.10.0, which then
        sent guests to that node.

        - ``docs/examples/site`` deleted the old replica before a migration that was
        then refused. Update your copy.

        '
    fragments:
    - 1.12.0.yml
    release_date: '2027-01-04'
  1.2.0:
    changes:
      bugfixes:
      - A refusal names the running task that holds the lock of a guest, and no longer
        advises ``qm unlock`` or ``pinned=stop`` for it.
      - A renamed guest keeps its placement rules in drains and upgrades, in ``export``
        with ``update=true``, and in the HA rules that ``apply`` writes.
      - A request that Proxmox VE answers with an error is no longer blamed on missing
        privileges, or on a node that does not answer.
      - A return no longer leaves a replica on the wrong node when a later drain has
        moved the guest on. It asks to finish that drain first.
      - A selection by pool is refused if the token cannot see that pool. Its guests
        were taken for members of no pool.
      - Drains, upgrades, ``apply`` and ``remote_migrate`` refuse to decrypt a disk,
        as ``migrate`` does. For that they run ``zfs list`` on the nodes that are
        in the inventory.
      - No command moves a guest whose replication ``apply`` has paused for a change
        of its storage ID. That deleted the replica.
      - Playbooks that change something refuse a variable on the command line that
        looks like one of their limits, such as ``plan_id`` or ``canary``.
      - Refusals name the guests that ``pinned=stop`` would shut down, the node that
        ``pinned=skip`` would leave out of an upgrade, how to undo a shutdown or ``relax_ha_rules``,
        and the further privileges that are missing.
      - Returns of drains, upgrades and recoveries neither move nor start a new guest
        that has the ID of a deleted one.
      - '``offsite_restore`` reports why the configuration of a guest could not be
        written, and undoes its work. On a busy node it could end with "Broken pipe".'
      - api_access - the playbook refuses to take the rights on guests, pools or storages
        that an earlier run has named and this one does not, unless ``revoke=true``.
      - 'apply - a new HA rule for ``keep`` needs ``strict: true``, because HA has
        no preferred kind.'
      - apply - a storage ID that may be in a pool is no longer removed with a token
        that cannot see the pools. The feature ``standards`` now includes ``Pool.Audit``
        on ``/pool``; run ``api_access`` again to get it.
      - apply - an HA rule that it disables for a move is recorded. ``status`` lists
        it after a failure, and ``export`` refuses to drop it from the file.
      - apply - no longer reports a replica of a locked guest as done.
      - apply - refuses a file that wants a replica on a node from which it takes
        the storage.
      - apply - the ID of a plan covers the data of its steps. Run ``--check`` again
        for an ID from an earlier release.
      - apply, replication_policy, remote_migrate - HA rules are judged together before
        the first one is written.
      - cluster_ready - a replication job that waits for another job of its node is
        not late.
      - drain - waits up to an hour for a running replication of a guest, and names
        the guest.
      - drain, migrate, move_disk, drain_storage, rolling_upgrade, apply - a guest
        that crashes, gets I/O errors or loses its node after its move makes the task
        fail, and ``status`` reports it (``guest-failed``). No more guests are sent
        to that node.
      - drain, rolling_upgrade - a guest that a backup in the mode ``stop`` has halted,
        or that was just started, no longer counts as stopped. An upgrade waits for
        the backup and moves the guest.
      - drain, rolling_upgrade - a move is requested again if a backup has locked
        the guest before the HA manager acted.
      - drain, rolling_upgrade - a running backup no longer makes a guest look unable
        to move. That happened to a container on LVM-thin because of its temporary
        snapshot, and to a stopped VM with local snapshots because of its paused process.
      - drift, apply - a rule from Proxmox VE 8.4 matches the HA rule ``ha-group-NAME``
        that the upgrade has made of its group.
      - export - ``update=true`` removes a comment with its rule, writes no ``# ?``,
        and adds no guest to a list that selects it.
      - export - ``update=true`` takes a removed node out of the rules. A file that
        is given with ``file=`` or updated can use its own variables.
      - failover_check, recover_node, offsite_restore - backups and offsite copies
        of an earlier guest with the same ID no longer count as those of the present
        one.
      - migrate - a move is no longer called failed if a user stops or pauses the
        guest just after it. A VM that was paused on purpose on another node is no
        longer resumed because of an older failed move.
      - migrate, drain - a paused VM is only resumed if it was noted as running before
        its move. While a node is offline, the log of its move must also show a failure.
        Otherwise a warning names it.
      - migrate, drain - the downtime of a container under HA counts from its shutdown
        to its start.
      - move_disk, drain_storage - a guest that its user has shut down with the same
        token stays off. So does one that an interrupted run of 1.0.0, or of 1.1.0
        on another controller, has left off.
      - node_packages, rolling_upgrade - a ``goal`` below the newest release is no
        longer refused with "would remove proxmox-ve". Packages that need each other's
        exact version move together, and ``Breaks`` is obeyed. A refusal names ``goal``.
      - node_packages, rolling_upgrade - a package that the file of versions or the
        first node does not have, such as ``ceph-osd``, gets the newest version that
        fits to the others.
      - node_packages, rolling_upgrade - with a ``goal`` below the newest release,
        ``proxmox-default-kernel`` no longer brings a new series of the kernel unless
        the goal needs it.
      - offsite_copies - ``-e guests=`` limits the run, also with ``state=absent``,
        and no longer removes the jobs of other guests. The role keeps the job of
        a guest that is not selected, and warns. ``offsite_copies_others=remove``
        removes it.
      - offsite_copies - a run for one guest no longer ends the warning that a disk
        of another guest has moved.
      - preflight - the remedy of ``shared-flag-unsure`` no longer disables a storage
        whose path is a folder below a mount point.
      - recover_node - ``state=returned`` no longer takes a guest away from its home
        if a drain had brought it to the failed node.
      - replication_job, replication_policy, apply - a job or an HA rule that other
        work has disabled is left to that work.
      - replication_job, replication_policy, apply - no replica is planned for a guest
        whose node does not have its disk.
      - rolling_upgrade - a guest that a drain has taken away keeps its home.
      - rolling_upgrade - a guest that a user stops or pauses after its move no longer
        stops the upgrade.
      - rolling_upgrade - a node is no longer called worse than before because it
        lacks the bridge of a guest's VLAN tag, such as ``vmbr0v20``. Only the ports
        that its own network configuration brings up are compared, also in an upgrade
        that 1.1.0 began.
      - rolling_upgrade - an upgrade can be resumed, finished and given up after one
        of its nodes was removed from the cluster.
      - rolling_upgrade - the headline of a failed run says that it has failed, and
        where.
      - rolling_upgrade - the pool or LUN of a disabled storage, a LUN that a plugin
        attaches for a guest, and the old disk of a finished resilver no longer keep
        a node out of service.
      - rolling_upgrade - waits for the first run of a replication job, for placement
        groups of Ceph that peer, for a backup that begins just before a restart,
        and for the HA manager to notice a node. It also moves a guest that arrives
        at the end of a drain.
      - rolling_upgrade, upgrade_plan - the plan no longer moves the VMs of a node
        that it skips.
      - status - names a VM that a failed move has left paused, even if three more
        moves have failed since.
      - status - names a command that works for the drain of a removed node, and for
        an interrupted recovery whose node is back.
      - zfs_storage - keeps a storage that is a ``vmstatestorage``, is used for fleecing,
        has the last copy of a guest, or has permissions that its other ID lacks.
        Taking a storage from a node needs ``Sys.Audit`` on ``/``, which the feature
        ``standards`` has.
      minor_changes:
      - Plans have version 3, and the record in the cluster has format 4. Update all
        controllers, because 1.1.0 reads neither.
      - Replicas and offsite copies that lose the encryption of their disk get a warning.
      - api_access - features that select guests get ``Pool.Audit`` on ``/pool``.
        Run it again if you select guests by pool, or have backup jobs for pools.
      - apply - a drain or an upgrade that waits no longer blocks the moves of guests
        that it has not touched.
      - cluster_info - snapshots have schema 3, with the identity of guests and their
        paused replication.
      - drain - says that the node may not stay empty if HA's balancer is on and maintenance
        mode is not.
      - drain - waits up to an hour for a backup or a snapshot of a guest, and for
        a guest that is already leaving.
      - drain, evacuate_node, rolling_upgrade, upgrade_plan - ``relax_ha_rules=true``
        disables an HA rule that keeps guests apart while there are too few nodes
        for them. ``status`` lists the rule until it is enabled again.
      - export - ``update=true`` lists each change, and returns them as ``changes``.
      - export - the file has ``pve_identities``, which tells a renamed guest from
        a new one with the same ID. ``update=true`` adds it to an older file. The
        first export reads the configuration of each guest for it.
      - lab - ``routine`` in a cluster file runs backup jobs, the daily update and
        other work of a healthy cluster.
      - lab - guests can be created in a pool, VMs can get firewall rules, and backup
        jobs can be deleted.
      - make acceptance - the test cluster has VLAN tags, firewall rules, a pool,
        a backup job and guests that HA keeps apart. Live moves must keep the memory
        of a VM, and the upgrade restarts each node.
      - migrate, move_disk, drain, drain_storage - results have ``status``, ``lock``
        and ``seen_at`` of each guest at the end of the run, also after a failure
        or a timeout. ``drain`` returns ``in_the_way``.
      - move_disk, drain_storage - a shutdown is noted in the cluster, so ``status``
        names the guest on any controller. Run ``api_access`` again for the feature
        ``stop``.
      - node_packages - returns ``held_back``.
      - preflight - the audit lists disks that moves have left behind (``volume-leftover``),
        and placement rules that HA does not know (``placement-unknown-to-ha``).
      - rolling_upgrade - if a run leaves nodes for later and no VM runs on an upgraded
        node, it prints a command that moves some there. It first says if they could
        not go back.
      - rolling_upgrade - the plan and its page list the old and new versions of Proxmox
        VE, the kernel, QEMU, LXC, ZFS, corosync and Ceph, where they come from, and
        the packages that are held back. The page also lists each package.
      - rolling_upgrade, cluster_ready - ``nodes:NAME`` in ``accept_checks`` or ``accept``
        accepts one node that is off on purpose. The refusal names it.
      release_summary: The safeguards of each feature now hold for all others, and
        ordinary clusters upgrade with the defaults. Update all controllers of a cluster
        together, because 1.1.0 cannot read the new record, and run ``api_access``
        again for existing tokens.
    fragments:
    - 1.2.0.yml
    - acceptance.yml
    - backup-in-progress.yml
    - drains.yml
    - healthy-clusters.yml
    - identity.yml
    - packages.yml
    - safeguards.yml
    - selections.yml
    release_date: '2026-12-29'
  1.3.0:
    changes:
      breaking_changes:
      - Tasks in a play for nodes work on the controller, so a file that such a task
        names, such as ``journal`` or ``secret_file``, is on the controller. Set ``pve_run_on_host``
        to keep it on the node.
      - api_access playbook - only adds features. Give ``revoke=true`` to take away
        those that a run no longer names.
      bugfixes:
      - A changed storage ID, and snapshots that replication brings from the original,
        raise no alarm about a replica.
      - A connection that the tasks of one cluster lose no longer fails those of other
        clusters in the same run.
      - A failed move no longer calls a replica left behind, and does not deny leftovers
        that the token cannot list.
      - A guest that has just been created or renamed is found by its name.
      - A smaller set of replicas could remove the only complete copy, if the remaining
        one lacked a new or moved disk.
      - Ctrl-C names the guests that stay shut down.
      - Guests move over a routed mesh, an SDN fabric, and addresses on an alias or
        the loopback device. Guests on a bridge from ``/etc/network/interfaces.d``
        are no longer refused.
      - Playbooks and roles find the nodes in any group of the inventory, and the
        audit says on which nodes it has not checked ZFS.
      - The acceptance suite reads offsite copies of VMs through a clone, because
        they have no device.
      - The advice of ``replica-never``, ``space-source``, ``disk-same-storage`` and
        ``dataset-missing``, and that for orphans of ``drain_storage``, can be typed
        as printed.
      - The audit, ``drain_storage`` and ``move_disk`` could advise ``pvesm free``
        for a disk in use, on a directory or an LVM group that is shared without that
        mark, or for a volume that a guest uses by its path. They now need proof that
        nothing uses it.
      - The commands that start a guest which is down now work for a guest in the
        HA state ``error``, for a halted VM under HA, and for a halted VM that still
        has the lock of its migration.
      - The option ``report`` works with ``async``. ``preflight`` and ``upgrade_plan``
        print nothing with ``no_log``.
      - The playbooks work with ``become = True`` in ansible.cfg.
      - The role replication does not count a guest that was migrating, or whose job
        fails without a copy.
      - api_access - with ``revoke=false``, the default of the playbook, the account
        keeps its earlier features. Otherwise a warning names those that it loses.
      - apply - a removal that has not happened is not counted as done.
      - checks - moves on a healthy cluster no longer warn of ``replica-no-rate``,
        of ``shared-flag-unsure``, or that the token cannot list all volumes.
      - checks - moves that work are no longer refused for a flag that a newer kernel
        adds to the same processor, an HA partner in the state ``ignored``, a mapping
        that the token cannot see, a hook script or an LVM volume that the API does
        not list, a shared directory whose size varies, or a shared volume in the
        snapshot of a container.
      - cluster_options, migration_network - refuse a network whose address is not
        applied on a node, or in which a node also has a floating address.
      - drain - a container under HA is tried on a second target.
      - drain, migrate, follow, rolling_upgrade - a live move fails if the VM has
        died, also if HA has started it again. The first death closes the target,
        and the second one ends all live moves unless you accept ``live-moves-kill``.
      - drain, rolling_upgrade - a refusal no longer offers ``pinned=stop`` for a
        cause that lies in the cluster.
      - drain, rolling_upgrade, migrate - the check just before a move ranks its targets
        as the plan does, so it no longer leaves a replica for the sake of a preferred
        rule.
      - drain, rolling_upgrade, recover_node, apply - a container with a new MAC address
        is still the same container.
      - drain_storage - a TPM state moves to ZFS over iSCSI or user-mode iSCSI where
        qemu-server can open it there.
      - drain_storage - running VMs with machine version 10.0 or newer are no longer
        kept from LVM and CIFS by ``disk-io-uring``.
      - drift_info - a job that fails without a copy, a wiped target and a key that
        is not loaded are drift.
      - failover_info - a guest that was deleted and restored keeps its backups.
      - findings - ``storage-inactive`` and ``import-network`` say that they are unsure,
        and how to accept them.
      - lab - a start creates a missing cloud-init volume, and releases before 9.2
        cannot send encrypted volumes.
      - lab - after a live move, the old disks of a replicated VM are ahead of their
        snapshot, as on real ZFS.
      - migrate, drain - a failed SSH login is no longer taken for a missing address
        in the migration network.
      - migrate, drain - a live move of a qcow2 disk is no longer refused because
        its full size does not fit. The copy stays sparse, so this is the warning
        ``space-unsure``.
      - migrate, drain - linked clones on other nodes no longer hold their template,
        unless they have a replica on its node.
      - migrate, move_disk, drain, drain_storage - moves in progress count for ``max_down``,
        placement rules, memory and space, whoever has started them. Where waiting
        helps, the task waits. Limits now hold in plays with several forks.
      - move_disk - ``disk-efi-running`` also covers Ceph, and ``disk-cloudinit-running``
        only warns if the drive is a file.
      - move_disk - the playbook no longer advises deleting an old disk that a snapshot
        uses, or that of a protected guest.
      - move_disk - with ``on_timeout=cancel``, the task ended well if the cancel
        came too late for the first disk, although the others had not moved. It fails
        now, and ``not_moved`` lists all disks that never started.
      - move_disk, migrate - ``async``, ``become`` or a login in the variables of
        the play turned off the check that a disk keeps its encryption, so that the
        encrypted original could be deleted. A login that fails is now reported.
      - node_maintenance, evacuate_node, rolling_upgrade - a move of HA that fails
        three times with the same cause fails the task with that cause, and the guest
        runs again.
      - offsite_restore - names the replicas of a restored guest, which may have newer
        data.
      - preflight - knows the fixes that were backported to Proxmox VE 8.4. Guests
        with a VLAN tag can move to a node with pinned interface names, and ``target-too-old``
        no longer blocks a target with qemu-server 8.4.2 or newer.
      - recover_node - ``state=returned`` only sets old disks aside if the guest's
        node has its disks, and keeps its record until replication has made the new
        copies.
      - recover_node - brings a guest that HA has put on a node without its disks
        to a node that has them, and starts it. It reported success and left the guest
        down.
      - recover_node - judges new and resumed replicas by the datasets of their nodes.
        A job whose target had lost the copy counted as redundancy.
      - recover_node - only prints the command that destroys a clone if no guest uses
        it.
      - recover_node - starts a VM from the disks that it has left in a live move.
        It took them for an interrupted replication, and waited for a full copy of
        them, or refused without the space for one.
      - recover_node, remote_migrate, import_vm, import_wave, offsite_restore - a
        guest that has failed by the end of the run is reported, and no longer counted
        as booted or running.
      - recover_node, replication_job - a task that has ended with warnings counts
        as a success.
      - remote_migrate - a custom CPU model is no longer refused for a privilege or
        a route that an older target does not have.
      - remote_migrate - a failed ``zfs destroy`` no longer counts as done because
        a name contains ``exist``.
      - remote_migrate - a start of the kept source is found before that source is
        deleted, however many tasks, such as consoles, have followed it.
      - remote_migrate - an older release of the target only warns for a stopped guest,
        unless it is known to lack a setting.
      - replication_job - ``wait_for_sync`` runs the job if the copy lacks a disk.
        A new job that would fail on old volumes is refused.
      - rolling_upgrade - a node does not return to service before it has loaded the
        keys of its ZFS storages (``accept_checks=keys``).
      - rolling_upgrade - the tasks ``install.yml`` pass ``accept_checks`` on.
      - rolling_upgrade, cluster_ready - no longer report a node as offline or unreachable
        while they wait for its restart.
      - rolling_upgrade, node_packages - kernel headers follow the kernel that is
        installed, also with given versions that have no headers.
      - rolling_upgrade, upgrade_plan - a guest no longer takes the only target of
        a replicated guest that must stay apart from it, if another node is as good.
        That guest had to be shut down, or its node needed a round of its own.
      - rolling_upgrade, upgrade_plan - with ``parallel_nodes``, the same cluster
        gives the same plan in each run.
      - status - the command for an unfinished ``apply`` gives no consent. Guests
        that work has let go because they may be others stay listed (``guest-unsure``).
      - status, audit - ``zfs destroy -r`` is only advised for a kept dataset whose
        guest is seen to have a disk in its place.
      minor_changes:
      - A refusal for a missing privilege names the account and the feature, and prints
        the command that grants it.
      - A warning is printed once in a run, progress reaches a pipe line by line,
        and an estimate says when its speed is assumed.
      - All commands that show a failing replication job print its cause and its cure.
      - If the user has no such token and a password is set too, the password is used.
      - Moves and disk moves warn with ``target-pool-health`` if the ZFS pool that
        receives the data is not ``ONLINE``, and plans prefer a healthy pool. With
        a token that lacks ``Sys.Audit`` on ``/``, the health is unknown and nothing
        changes.
      - Plans have version 4, and saved states of the lab have format 6. 1.2.0 reads
        neither. The record in the cluster keeps format 4.
      - Roles work once for each cluster in a play with several hosts. The other hosts
        get the result, or fail with it.
      - Tasks work on the controller also in plays for nodes or guests, and with ``become``,
        ``async`` or another Python. They go to their host only if they need it, or
        with ``pve_run_on_host``. A file that a task for a node names, such as ``journal``,
        is therefore on the controller.
      - The acceptance suite follows a replica through added and moved disks, lost
        snapshots, a wiped target, a power cut after a live move, and a node without
        disks that HA picks. It compares each verdict with ``zfs list``, and the checksums
        of the disks.
      - The finding ``network-unset`` only warns in an audit, and is gone when the
        datacenter limits the bandwidth of migrations. ``network-corosync`` is only
        a note for a move over a link other than link 0.
      - Where the interface list of the API leaves doubt about an address or a bridge,
        the node's kernel is asked, by SSH or through its system report. What stays
        unsure is a warning, unless a failed attempt would leave a container down.
      - With ``-vvv``, tasks show their requests, commands, ignored errors and choices
        of targets. A task that fails unexpectedly or after a write leaves them in
        a file, and returns its path as ``trace``.
      - api_access - the feature ``everyday`` stands for audits, moves, disks, replicas
        and drains.
      - api_access - the feature ``replication`` may write the record, so that ``status``
        lists the volumes that a repair has kept.
      - audit - a cure that several findings of a guest share is printed once.
      - checks - a refusal that is not certain says so, and names what to put into
        ``accept``.
      - checks - the new finding ``disk-size-unaligned`` reports a disk whose live
        copy fails because ZFS, Ceph or LVM round its size up.
      - cluster_info - snapshots have schema 4, with the ``health`` of ZFS pools in
        ``storage_status``. ``pve-lab`` copies it.
      - drain, migrate, rolling_upgrade - the first live move to another version of
        QEMU goes alone.
      - drain, node_maintenance - ``casualties`` lists the guests that are down or
        were restarted, with the command that starts them.
      - drain, rolling_upgrade - ``accept`` takes ``no-memory`` and ``no-storage``,
        for guests that use less memory or disk space than they are promised.
      - drain, rolling_upgrade - ``accept`` takes ``older-release``. A node with an
        older release is then the last choice.
      - drain, rolling_upgrade, migrate - a VM with the CPU type ``host`` goes to
        a node from which it can return. If there is none, ``cpu-host`` says so before
        the move.
      - lab - interfaces can be aliases, unlisted, part of a fabric or not applied,
        and can have floating addresses. Nodes have ``ip address``, ``ifup``, ``ifreload``
        and a system report.
      - lab - the fault ``crash`` lets a VM die at the switch of its live migration.
      - lab - the parts ``rootkey`` and ``mapping:NAME`` can fail, and ``hostkey``
        also stops migrations.
      - lab - the shell has the commands that messages advise, such as ``qm resume``,
        ``qmrestore`` and ``ha-manager rules set``. ``qm start`` waits for its task,
        and fails with it.
      - migrate, drain, move_disk - a failure names the cause and the cure for SSH
        keys between nodes, an old device mapping of shared LVM, an old cloud-init
        volume, unequal sizes, and Perl's taint error in a storage plugin.
      - migrate, drain, preflight - warn if a move has failed for such a cause within
        the last hour (``move-failed-before``), and prefer another target. Snapshots
        have these moves in ``failed_moves``.
      - migrate, drain, replication_job, replication_policy - refuse to send an encrypted
        ZFS volume from or to a node without libpve-storage-perl 9.1.3 (``encryption-unsupported``).
      - move_disk - returns ``old_disks``, with the command that deletes each kept
        source, or the reason why there is none.
      - move_disk, apply - warn with ``space-headroom`` if a disk would leave less
        than 5 per cent of its target free, as migrate does.
      - move_disk, drain_storage - foresee that storage plugins enlarge the EFI disk
        of a running VM, and that DRBD enlarges any disk.
      - node_maintenance - follows the moves that the HA manager makes, and returns
        them in ``moves``.
      - preflight - new findings ``replica-incomplete`` and ``zfs-removed-job``.
      - preflight - the new finding ``source-too-old`` stops a live move for which
        qemu-server on the source is too old to hand over the MTU, such as that of
        a VM with jumbo frames from an early 8.4 to 9.
      - preflight, remote_migrate, upgrade_plan - support ``async``.
      - preflight, status_info - the finding ``guest-without-disks`` names a guest
        whose node lacks its disks, and the cure.
      - pve-lab rehearse - says at the start that tasks of other collections really
        run.
      - pve-lab rehearse - the command can have your own inventory with ``-i``, also
        the dynamic one of community.proxmox.
      - replication_job - without ``replicas`` and ``target``, ``sync_now``, ``wait_for_sync``
        and ``repair`` apply to the jobs that the guest has.
      - replication_job, replication_policy - create no job for a linked clone whose
        template is known to be missing on the target.
      - replication_job, replication_policy, replication_info, failover_info, drift_info,
        apply - replicas are judged by the datasets of their nodes if the inventory
        has these, with SSH as root. ``zfs_nodes`` of the two info modules limits
        that.
      - replication_job, replication_policy, the playbook replicate and the role replication
        - ``repair`` sets the volumes aside on which a job fails, runs it, and waits
        for a complete copy. ``discard`` deletes them instead. ``apply`` repairs with
        ``allow=repairs``.
      - rolling_upgrade, node_packages - ``pve8to9`` also runs after the installation
        of Proxmox VE 9. A failure stops the node before its restart.
      - rolling_upgrade, node_packages - refuse an upgrade that would remove the boot
        loader in use, and the step to 9 for a node whose network configuration restarts
        FRR, because it would hang while it boots.
      - status - ``guest-failed`` prints the command that starts or resumes the guest.
      - upgrade_plan - a warning in a plan names its problem before its remedy.
      release_summary: "Update from 1.2.0, which could lose data in these ways:\n\n-
        The audit, ``drain_storage`` and ``move_disk`` could advise ``pvesm free``
        for a disk that was in use. Advice to delete an old\n  disk, a kept dataset
        or a clone also lacked proof that nothing needed it. Do not follow such advice
        from an old report.\n- A smaller set of replicas could remove the only complete
        copy of a guest.\n- ``recover_node`` with ``state=returned`` could set the
        disks of a guest aside although the guest had no others, and counted a\n  job
        whose target had lost its copy as redundancy.\n- With ``async``, ``become``
        or a login in the variables of a play, ``move_disk`` and ``migrate`` could
        leave a disk unencrypted,\n  and delete its encrypted original.\n- ``pve-lab
        rehearse`` changed the real cluster if the play named its connection.\n- A
        drain went on, and could end well, although its live moves killed VMs, which
        lost their memory.\n\nReplicas are now judged by their datasets and can be
        repaired, limits hold across tasks, and tasks work in plays for nodes and
        guests.\nUpdate the lab and all controllers together. Files that a play for
        nodes names are now on the controller, and the playbook ``api_access`` only\nremoves
        features with ``revoke=true``. Three new findings block what Proxmox VE would
        fail to do: ``disk-size-unaligned``,\n``source-too-old`` and ``encryption-unsupported``.\n"
      security_fixes:
      - pve-lab rehearse - no longer changes the real cluster if the play names its
        connection. The modules of the collection work on the copy wherever their
        connection comes from, and Ansible's SSH leads only to simulated nodes. The
        same holds for new scenarios of ``pve-lab scenario``. Update both the lab
        and the collection.
    fragments:
    - a-release.yml
    - acceptance-replica-life.yml
    - advice-that-works.yml
    - blocks-on-evidence.yml
    - eight-to-nine.yml
    - failures-from-the-field.yml
    - guests-without-disks.yml
    - harm.yml
    - real-networks.yml
    - receiving-pool.yml
    - recovery-after-live-move.yml
    - recovery-verdicts.yml
    - rehearsal-reaches-only-the-copy.yml
    - replicas.yml
    - set-ups.yml
    - speed.yml
    - unsure-blocks.yml
    modules:
    - description: Internal \- let a role work once for each cluster
      name: role_turn
      namespace: ''
    release_date: '2026-12-29'
  1.4.0:
    changes:
      bugfixes:
      - A container under HA is not shut down for a move while SSH to the target is
        known to fail (``ssh-fails``).
      - A guest that is off after it has worked for two minutes on its target no longer
        counts as killed by its move. It is named in a warning, and drains and upgrades
        go on.
      - A move to a replica is refused if its pool is full, and warned of if the pool
        lacks its headroom.
      - A node whose ``pve-ha-lrm`` has stopped gets no guests of HA (``ha-node-state``),
        and is no longer said to have a wrong clock.
      - A qcow2 volume on local LVM is refused for each offline move, also to a directory.
        The remedy no longer names a storage of the same type.
      - EFI disks, which stay thin, no longer get the warning ``thin-lost``.
      - Messages no longer ask for privileges when a list of volumes has only failed,
        nor call ``max_down`` a placement rule.
      - Two answers that are lost at the same time no longer make the checks give
        up a healthy node.
      - audit, drain_storage - up to 1.3.0, the disk of a guest that was created during
        the run could be called left over, with the command that deletes it.
      - audit, recover_node - the advice for a missing disk names the unused disks
        of the guest, which a restore can delete.
      - checks - replication is no longer advised for guests that are not on ZFS.
      - cluster_ready - a replica that lacks a disk is a problem, although its job
        works.
      - drain, rolling_upgrade - a guest that is off and cannot move no longer blocks
        its node.
      - drain, rolling_upgrade - a plan names a blocking guest once, also if its name
        is unknown.
      - drain, rolling_upgrade - a return or ``homing`` gives disks the storages that
        they had before ``target_storage``.
      - drain, rolling_upgrade - guests that cannot move are shut down and started
        in the order of ``startup``.
      - failover_drill, migrate, drain, rolling_upgrade - of several replicas, one
        that lacks a disk is only chosen last.
      - migrate, drain, rolling_upgrade - up to 1.3.0, a move could delete a local
        disk that another guest uses. That is refused now (``volume-in-use``).
      - migrate, drain, rolling_upgrade, remote_migrate - a live move to LVM-thin
        counts with the full size of its disks, also with ``discard=on``. In 1.3.0
        such a move could fill the pool, which halts the other VMs on it. Plans no
        longer count on space that a thin disk never took when its guest returns,
        and no longer advise ``accept=no-storage`` for such disks.
      - migrate, move_disk - with a home folder on NFS, forks deleted each other's
        claims, and could break ``max_down``.
      - move_disk - snapshots get the new storage ID with their disk. Up to 1.3.0
        they kept the old one, and replication failed. That needs SSH to the node,
        or accepting ``disk-snapshots-stay``.
      - move_disk - with ``delete``, ``old_disks`` names the sources that earlier
        moves have kept.
      - move_disk, drain_storage - up to 1.3.0, ``delete`` could destroy a disk that
        another guest uses. That is refused now (``disk-in-use``).
      - move_disk, drain_storage, apply - the disk of a running VM that goes from
        ZFS, LVM or another block device to LVM-thin counts with its full size. In
        1.3.0 this could fill the pool too.
      - move_disk, zfs_storage role - the cloud-init drive of a running VM needs ``allow_stop``
        unless it is a file. The advice to keep its source could not work, because
        Proxmox VE always deletes it.
      - node_maintenance - a long replication run no longer counts as a failure of
        HA's moves.
      - preflight - does not advise adding nodes to an inventory that it does not
        use.
      - recover_node - up to 1.3.0, a guest without its disks could be started from
        any volume of the same name, such as an old replica. Without evidence that
        it is the newest, ``accept_old_copy`` is needed now.
      - recover_node, failover_info - the loss of data was too small if the dead node
        had come back briefly.
      - recover_node, import_vm, remote_migrate - of otherwise equal nodes, one with
        a healthy ZFS pool is preferred.
      - replication_audit - a line of the job's log was given as the cause when the
        target was off.
      - replication_job, replication_policy - a repair checks again that the guest
        is on its node before old volumes go, and no longer renames the replica of
        a template under those of its linked clones.
      - replication_job, replication_policy - up to 1.3.0, a new job or a repair could
        make Proxmox VE delete the only copy of a disk that a restored guest lacks.
        It is refused now (``replica-stale-volume``), and ``repair`` sets that volume
        aside.
      - replication_job, replication_policy, recover_node, remote_migrate, import_vm,
        failover_drill - up to 1.3.0, a replica or a disk that another guest had attached
        could be overwritten or deleted.
      - target_storage - only the entries that a guest needs are checked and sent.
        A map for other guests kept every guest on its node, and ``pinned=stop`` then
        shut them all down.
      - zfs_storage role - ``--check`` lists the moves and shutdowns of the real run,
        and no longer advises deleting snapshots that can stay. Writing the plan no
        longer counts as a change.
      major_changes:
      - drain, rolling_upgrade - ``pinned=auto`` gives each guest the way with the
        least downtime. It takes out a disc that the target lacks, uses the target's
        ID of the same pool, or moves a VM with a restart. In an upgrade, a guest
        that stays is only off while its node restarts. A return undoes these steps.
      minor_changes:
      - A move that has filled a pool names the pool, the VMs that QEMU has halted
        on it (``failure.halted``), and how to resume them.
      - Drains and upgrades read the speed of the link over SSH for their plans. All
        playbooks that move guests take ``link_mbit``.
      - Findings that ask for a privilege name the feature and the command that grants
        it, also in the role ``zfs_storage``.
      - New findings say before a guest is touched that a pool cannot take it - ``thin-metadata``,
        ``key-not-loaded`` and ``disk-no-size``. The audit names halted VMs (``guest-halted``)
        and thin pools that are nearly full (``thin-pool-full``). Snapshots have schema
        5.
      - Plans warn if long copies share corosync's only link while HA is armed, and
        name a ``bwlimit`` (``corosync-flooded``).
      - The acceptance suite runs on a cluster without ZFS, and compares the space
        that is predicted for moves on LVM-thin with ``lvs``. It uses thin pools of
        its own. The lab has ``vgs``, ``lvcreate`` and ``lvremove`` for them. It also
        tries each way of ``pinned=auto``.
      - The manual is a third shorter. Its first pages show the installer's cluster,
        and "Make your guests movable" is new.
      - api_access - the feature ``eject`` is new, and is a part of ``everyday``.
      - api_access - the feature ``servers``, which is part of ``everyday``, lets
        a drain ask VMs for their addresses.
      - audit, preflight - the output fits the terminal. Guests that cannot leave
        are grouped by their cure, the one that frees most first, and a reason that
        holds for several guests is printed once. A pool with another ID on each node
        is named (``storage-per-node``).
      - checks - ``replica-fuse`` warns that replication can hang a container with
        FUSE.
      - checks - if a container can only change its type of storage by way of another
        one, ``format-mismatch`` names that way.
      - cluster_info - each entry of ``unknown`` has a ``cause``.
      - drain, rolling_upgrade - the plan gives the expected outage of each guest
        and their sum, and the report gives the real ones.
      - drain, rolling_upgrade, migrate, move_disk, drain_storage - refuse to switch
        off a node or a guest that serves the storage of running guests (``storage-server``).
        In 1.3.0 those guests lost their disks meanwhile. ``failover_check`` and the
        audit know such storages too.
      - lab - simulates LVM-thin with its allocation, metadata, halted VMs, linked
        clones with plain volume IDs, ``lvs``, ``lvextend``, and the guest agent's
        ``fstrim``. Its state has format 7; older ones still open.
      - migrate - ``eject`` takes out a disc that the target lacks, and ``mode=restart``
        also moves VMs.
      - migrate - a refusal names ``eject`` or ``mode=restart`` if they would let
        the VM move.
      - migrate, drain, rolling_upgrade, apply - the new option ``trim`` asks the
        guest agent to trim a VM whose live move has filled its disks on LVM-thin,
        and reports what that has freed. Without it, the result says what the moves
        have cost (``thin_space``). ``api_access`` has the feature ``trim`` for it.
      - move_disk - with ``allow_stop``, a VM is shut down for a disk that cannot
        move while it runs, such as a TPM state. Its other disks move first.
      - plans have format 5. A record in the cluster has format 5 while it owes a
        disc or a storage ID, or is of an upgrade with ``pinned=auto``. Older releases
        refuse such work, and still finish all other.
      - playbooks - each notification begins with ``Failed`` and the reason, or with
        ``OK``. Playbooks that stop early send one too.
      - zfs_storage role - ``zfs_storage_move_disks`` moves the disks and removes
        other IDs of a dataset. Shutdowns need ``zfs_storage_allow_stop``.
      release_summary: 'Update from 1.3.0, which could harm data in these ways:


        - A live move to LVM-thin could fill the pool, which halts the other VMs on
        it.

        - ``move_disk`` with ``delete``, and a migration, could destroy a disk that
        another guest uses.

        - The repair of a replica could make Proxmox VE delete the only copy of another
        disk.

        - ``recover_node`` could start a guest from an old volume that only had the
        right name.

        - The audit could advise deleting the disk of a guest that was created while
        it ran.

        - An upgrade could restart a node or a guest that serves the storage of running
        guests.


        With ``pinned=auto``, drains and upgrades now move each guest in the way with
        the least downtime. The role ``zfs_storage``

        finishes its job, and the manual is a third shorter.

        '
    fragments:
    - acceptance-on-lvm-thin.yml
    - least-downtime.yml
    - manual.yml
    - missed-failures.yml
    - one-grade.yml
    - servers-and-link.yml
    - storage-ids.yml
    - summary.yml
    - thin-pools.yml
    - true-alarms.yml
    - volume-gate.yml
    release_date: '2026-12-30'
  1.5.0:
    changes:
      breaking_changes:
      - A ``stop_timeout`` or ``down`` above 60 s for an HA-managed VM needs the feature
        ``stop``. Runs that would harm a guest, node, pool or upgrade are now refused,
        and name their consent.
      bugfixes:
      - A deleted ISO (``volume-missing``) is also found on local storage, and by
        tokens without ``Datastore.Allocate``.
      - A migration is refused if it joins two such networks of the same name. To
        continue, set ``accept=network-joined``.
      - A migration is refused if it separates running guests that need a bridge without
        ports to reach each other. To continue, set ``accept=network-split``.
      - A migration is refused if the guest's bridge lacks its ports or its gateway
        address on the target. To continue, set ``accept=uplink-lost``.
      - A restart migration is refused if a pending change adds a device or a bind
        mount of the node. Revert the change, or accept the finding that is named.
      - A restart migration is refused if it leaves a directory of the node behind.
        To continue, set ``accept=virtiofs-data``, or ``accept=node-setting`` for
        ``lxc.mount.entry``.
      - A restart migration is refused if the target lacks a cloud-init snippet or
        a hook script, also if the token cannot see whether it does. To continue,
        set ``accept=snippet-local`` or ``accept=hookscript-local``.
      - A run is refused if ``ha-rebalance-on-start`` could migrate a guest that stays
        to a node where it lacks a device or files. To continue, set ``accept=ha-rebalance``.
      - A run is refused if a guest that it shuts down could not start again on its
        node, for example because its ISO was deleted. To continue, set ``accept=cannot-start``.
      - A run is refused if it shuts down the last running guest of a negative affinity
        rule, and another one has failed. To continue, set ``accept=last-twin``.
      - A run that would shut down its own controller is refused. To continue, set
        ``accept=controller-stops``.
      - A run that would shut down the gateway of the nodes or its controller, and
        then has to start it again, is refused. In an upgrade, use ``pinned=auto``
        and ``onboot``. Otherwise set ``accept=connection-cut``.
      - A running guest is not migrated to a node on which its mapped device is not
        plugged in. To continue, set ``accept=mapping-invalid``.
      - With ``validate_certs=false``, the task of a node stays on that node if ``api_host``
        leads to another cluster from the controller.
      - audit, failover_check - judge the nodes' own Ceph as an upgrade does, also
        for the guests of other nodes. Ceph that is not healthy or cannot be read
        is unknown. ``preflight`` returns ``others_hang`` and ``others_unknown``.
      - audit, failover_check, replication_audit - an HA-managed guest cannot start
        on a node whose ``pve-ha-lrm`` does not run.
      - drain - a guest that did not start kept the others from returning, and for
        an HA-managed one the cause was not named.
      - drain - a migration that failed after the shutdown of a VM crashed the run,
        and left other VMs off.
      - drain - no longer stops at the lock of a backup after it has waited for a
        replication, or at that of a migration that ended while the cluster was read.
      - drain, drain_storage, migrate, move_disk, rolling_upgrade - a VM that was
        still booting missed the request to shut down, so the run failed or HA killed
        the VM. It now gets two minutes from its start, unless its guest agent answers.
      - drain, migrate, move_disk, rolling_upgrade - a guest that went off after its
        shutdown had timed out stayed off. It is now watched for as long again, and
        after that the next run starts it.
      - drain, migrate, move_disk, rolling_upgrade - after a failure or a timeout,
        guests stayed off that could have been started. A guest that does not start
        on its target goes back, and no other follows it there.
      - drain, migrate, rolling_upgrade - HA killed a VM after 60 s of its shutdown,
        and the run reported success. The VM now gets ``stop_timeout``, or the ``down``
        of its option ``startup``. A kill at that limit stops the run.
      - drain, migrate, rolling_upgrade - ``max_down`` counted a VM as up before it
        had booted. A guest agent that answered before the shutdown now has to answer
        again.
      - drain, rolling_upgrade - a guest that serves a storage was shut down together
        with its clients, and started together with them.
      - drain, rolling_upgrade - an ejected ISO is back in its drive before the VM
        boots at home.
      - drain, rolling_upgrade - guests return to a node that was fuller than ``memory_headroom``
        allows.
      - drain, rolling_upgrade - when memory is short, ``max_down`` decides which
        guests stay up, then HA, and then the least downtime. The largest guests got
        the room before.
      - drain_storage, move_disk - the shutdown of a guest failed if a backup started
        just before it. The shutdown now waits until the backup has finished.
      - export - advises a migration network only if the nodes have a spare one, and
        names it.
      - export, drift, replication_policy - do not say that HA may start a guest without
        a copy if each node has one.
      - import_wave - tables may have sizes such as ``4E+00`` in any unit.
      - lab - qcow2 volumes on LVM have the suffix ``.qcow2``, and are the default
        with ``snapshot-as-volume-chain``.
      - migrate - the refusal for a container between LVM-thin and ZFS also names
        a way through a local storage.
      - migrate, drain, rolling_upgrade - a VM whose ``migrate_downtime`` is above
        ``max_pause`` is refused before the start (``pause-above-limit``).
      - migrate, drain, rolling_upgrade - a live migration whose disk copy does not
        catch up with the VM's writes is cancelled. Runs with several guests try it
        once more with the link to itself, also after ``max_pause``.
      - migrate, drain, rolling_upgrade - an ISO is not ejected while the VM has locked
        the tray. Run ``api_access`` again to get ``Sys.Audit`` on VMs, which shows
        the lock. Without it or a shell, an ISO that may be the VM's system stays
        in.
      - migrate, drain, rolling_upgrade - the run and its report name each ejected
        ISO, and when it is put back. ``drain`` returns them as ``isos``.
      - migrate, drain, rolling_upgrade, audit - what a node needs for itself, such
        as for Ceph, counts against its memory. A move that would fill it beyond 100
        % is refused unless you accept ``memory``. The ZFS cache and memory that guests
        do not use no longer cause a refusal or a shutdown. The memory in ``proof.rooms``
        of a plan is that in use.
      - migrate, drain, rolling_upgrade, move_disk - a copy that may not fit is refused
        if its target is LVM-thin, or if a VM restarts for it. Accept ``space-unsure``
        or ``disk-space-unsure`` to start it.
      - move_disk, drain_storage, follow, remote_migrate - the progress reports a
        disk copy that does not catch up, instead of a short time left.
      - move_disk, drain_storage, zfs_storage, apply, migrate, drain, rolling_upgrade,
        remote_migrate - a source with ZFS snapshots of other tools is only deleted
        if you accept ``zfs-snapshots-lost``. That check needs SSH to the node.
      - remote_migrate - the restart migration of a container that serves a storage
        is refused. To continue, set ``accept=storage-server``.
      - replication_job, replication_policy - the replica of a disabled or failing
        job is not deleted while it alone has ZFS snapshots of other tools. Use ``cleanup=keep``.
      - replication_job, replication_policy, apply - a disabled job is only enabled
        with a repair if its run would delete the replica of a removed or replaced
        disk. A migration, which runs a disabled job too, is refused for a replaced
        disk. ``recover_node`` and ``remote_migrate`` create no job that would delete
        a volume.
      - rolling_upgrade - guests that are on each other's home return by way of a
        third node.
      - rolling_upgrade - guests that were shut down stayed off while the reboot waited
        for a backup or for Ceph. If the wait is long, they now run again until the
        reboot.
      - rolling_upgrade - the shutdown of a router or of the controller left the guests
        of a node off. With ``pinned=auto``, the node now shuts its guests down and
        reboots as one step.
      - rolling_upgrade, cluster_ready - a node that no longer lists a storage after
        its update counted as healthy. An upgrade also notices a service that is gone,
        and missing DKMS modules without a reboot (``accept_checks=storages:NAME``,
        ``services:NAME``, ``dkms:NAME``).
      - rolling_upgrade, drain - a guest returns after a guest that it must stay apart
        from has left its home. It also returns to a node that then has less free
        memory than ``memory_headroom``, with a warning.
      minor_changes:
      - Findings, plans and the module documentation use the terms of Proxmox VE,
        such as live migration, reboot, ISO and HA-managed. The names of options,
        results and findings are unchanged. Match findings by their ``id``, not by
        their text.
      - The journal of a drain has version 3. A record that names the storage server
        or the guest agent of a stopped guest has format 6, which 1.4.0 cannot resume.
      - The manual lists each consent with its risk, and shows how a hook runs a task
        on the node.
      - The manual, playbooks and roles use the words of Proxmox VE, such as migrate,
        reboot, ISO and HA-managed. Some task names have changed, which matters for
        ``--start-at-task``.
      - cluster_info, upgrade_plan - cluster snapshots and plans have format 6. Older
        files still open.
      - drain - if an HA rule prefers the node, maintenance mode starts beside the
        last HA migrations where that is safe. Their guests are then listed in ``maintenance``,
        and ``node_maintenance`` reports their migrations.
      - drain, rolling_upgrade - giving an HA-managed VM more than 60 s needs ``VM.PowerMgmt``
        (the feature ``stop``). A token without it is refused if ``stop_timeout``
        or ``down`` asks for that.
      - drain, rolling_upgrade - guests that share a bridge without ports migrate
        to the same node.
      - drain, rolling_upgrade - plans and reports count the shutdown and the boot
        of a guest as downtime, by its earlier times. Plans have ``downtime`` and
        ``assumed``, results of migrations ``boot_s``, and reports ``downtime_s``.
      - drain, rolling_upgrade - plans and summaries fit the terminal, with a row
        for each guest that has downtime. A real drain shows its plan too.
      - drain, rolling_upgrade - plans show the peak of memory and how full each node
        ends, and keep busy VMs off saturated CPUs. The warning ``cpu-busy`` is new.
      - drain, rolling_upgrade, migrate - warn if ``max_down`` cannot tell when a
        guest has booted (``max-down-unproven``).
      - drain, rolling_upgrade, migrate, move_disk - a guest that is shut down is
        judged with its pending changes. The plan names them (``pending-changes``),
        and the time after which HA kills a VM (``ha-shutdown-limit``).
      - drain, upgrade_plan, drain_node, rolling_upgrade - the option ``stay`` selects
        guests that go down with their node instead of migrating. Plans suggest it
        where a few VMs take most of their time.
      - drain_storage - ``allow_stop`` also shuts a VM down for disks that cannot
        move while it runs, such as its TPM state, as in ``move_disk``.
      - drain_storage - without ``targets``, prefers a storage on which the guest
        can still take snapshots.
      - migrate, apply, recover_node, drain_storage - ``stop_timeout`` holds for each
        shutdown, and is a variable of the playbooks that shut guests down. ``restart_timeout``
        also works for HA-managed guests.
      - migrate, drain, rolling_upgrade - the finding ``corosync-flooded`` advises
        one migration at a time before a lower ``bwlimit``.
      - migrate, drain, rolling_upgrade - the progress, the report and ``throttled_s``
        show for how long a VM was throttled for its live migration.
      - move_disk, drain_storage, migrate, drain, remote_migrate, apply - warn if
        a disk can have no snapshots on its new storage, and name the format that
        avoids it (``snapshots-unsupported``).
      - node_packages - returns ``obstacles``. drain_storage - ``planned`` has ``stop``.
      - rolling_upgrade - refuses before the first guest migrates if it would stop
        halfway, for a DKMS module without headers, ``systemd-boot`` from 8 to 9,
        or a new major release of Ceph. The message names the value of ``accept_checks``.
      - rolling_upgrade - with ``pinned=auto``, the controller and the gateway of
        the nodes reboot with their node if they cannot migrate live.
      - rolling_upgrade, node_restart, cluster_ready - no node reboots during a task
        that this would damage, such as a disk move or a migration to it. The new
        check ``tasks`` is accepted with ``accept_checks=tasks``.
      release_summary: "Update from 1.4.0, which could harm guests or data in these
        ways:\n\n- HA killed a VM after 60 s of its shutdown, and the run succeeded.\n-
        A guest stayed off if its shutdown was slow, if another guest failed, or if
        it could not start where it was sent.\n- A run could shut down its own controller
        or gateway, or a storage server together with its clients.\n- An ISO was ejected
        while the VM used it.\n- A drain could fill a node beyond its memory, or a
        thin pool with a restart migration.\n- Deleting the source of a disk destroyed
        the ZFS snapshots of other tools, and enabling a replication job could delete\n
        \ the last copy of a replaced disk.\n- A node rebooted during a disk move,
        a restore or another task of a colleague.\n- An upgrade continued although
        each node lost a storage.\n- A migration could cut a guest off from its firewall
        or gateway, or restart the last running guest of a pair.\n\nThese runs are
        now refused. Each message names the way to accept it:\n\n- A migration that
        fills a node beyond 100 %: ``accept=memory``.\n- A copy that may not fit on
        LVM-thin, or for which a VM restarts: ``accept=space-unsure`` or ``disk-space-unsure``.\n-
        Deleting a source with ZFS snapshots of other tools: ``accept=zfs-snapshots-lost``.
        For a replica, use ``cleanup=keep``.\n- A shutdown of the controller or the
        gateway: ``accept=controller-stops`` or ``connection-cut``.\n- A shutdown
        of a guest that could not start again, or that HA could then migrate without
        its devices:\n  ``accept=cannot-start`` or ``ha-rebalance``.\n- A restart
        migration that leaves something behind: ``accept=snippet-local``, ``hookscript-local``,
        ``virtiofs-data``,\n  ``node-setting`` or ``mapping-invalid``, or the finding
        of a pending change.\n- The restart migration to another cluster of a container
        that serves a storage: ``accept=storage-server``.\n- A live migration whose
        ``migrate_downtime`` is above ``max_pause``: ``accept=pause-above-limit``.\n-
        A migration that cuts or joins networks without ports: ``accept=network-split``,
        ``network-joined`` or ``uplink-lost``.\n- A shutdown of the last running guest
        of a negative affinity rule, if another has failed: ``accept=last-twin``.\n-
        Enabling a job that would delete the replica of a replaced disk: ``repair=true``.
        A migration that would run that job:\n  ``accept=replica-stale-volume``.\n-
        The reboot of a node that a task needs, after waiting for it: ``accept_checks=tasks``,
        or ``accept: [tasks]`` in\n  ``cluster_ready``. For ``node_restart``, stop
        the task.\n- An upgrade that would stop halfway: ``accept_checks=dkms:NAME``,
        ``pve8to9:systemd-boot`` or ``OSD_UPGRADE_FINISHED``.\n- An upgrade after
        a node has lost a storage or a service: ``accept_checks=storages:NAME`` or
        ``services:NAME``.\n- More than 60 s for the shutdown of an HA-managed VM,
        with a token that lacks the feature ``stop``: add that feature.\n- ``failover_check``
        with ``rpo``, while Ceph is not healthy or cannot spare a node: fix Ceph,
        or mute its warning.\n\nPlans now count shutdowns and boots as downtime, and
        fit the terminal. ``stay`` selects guests that go down with their\nnode. With
        ``allow_stop``, ``drain_storage`` now also shuts VMs down. Messages and the
        manual use the words of Proxmox VE.\n"
    fragments:
    - a-release.yml
    - convergence.yml
    - full-clusters.yml
    - green-runs.yml
    - guest-keeps.yml
    - guest-power.yml
    - guest-words.yml
    - homing-and-one-wave.yml
    - keep-data.yml
    - manual-words.yml
    - power-mutants.yml
    - shutdown-checks.yml
    - terminal.yml
    - test-set-up.yml
    - true-verdicts.yml
    release_date: '2026-12-31'
  1.6.0:
    changes:
      breaking_changes:
      - Replace ``-e shutdown_timeout`` with ``-e stop_timeout``, and write ``goal``
        and ``version`` as in ``9.2.11``. Another CPU architecture needs ``accept=cpu-arch``,
        and ``pinned=auto`` no longer shuts down a guest that only a fault of the
        cluster keeps from migrating, such as an inactive storage. A ``rate`` in another
        unit than ``M`` or ``MB`` gets a corrected limit. A run without credentials
        works as ``root@pam``.
      bugfixes:
      - Checks order package versions as dpkg does. They took ``10.1-4`` for newer
        than ``10.1.2-1``.
      - Printed playbook commands keep the run's inventory and login options. The
        one for ``homing=end`` also keeps its consents and hooks.
      - The error of a failed task has its last lines that are not progress, such
        as the reason why QEMU did not start.
      - The manual no longer says that a failed migration loses nothing, because a
        VM can crash at the switch.
      - The units of ``rate`` are converted to the MB/s of Proxmox VE. ``1 Gbit/s``
        is 125 instead of 119, ``1G`` is 1000, and ``100MiB`` is 104.9.
      - drain_node, evacuate_node - a return checks the path of ``report`` before
        it ends HA maintenance mode.
      - migrate - no longer crashes if a proxy answers with an HTML page. Once the
        API has answered, all modules repeat a read that gets such a page.
      - move_disk, drain - ``--check`` names a guest that an interrupted run has left
        off, and that the run would start.
      - pve-lab - a pool of Ceph or of ZFS over iSCSI is no longer taken for a local
        ZFS pool of the same name.
      - recover_node - with ``accept_old_copy``, a second run could take over the
        recovery while the first still copied a replica's newer data aside. Check
        mode now lists that replica in ``old_disks``.
      - replication_job - no longer calls the old replica of a moved disk the last
        copy of that disk.
      - rolling_upgrade - a run that resumes also checks the packages of a node on
        which the earlier run had failed.
      - rolling_upgrade - with a ``goal`` such as ``9.2.11/5ac30304``, an upgraded
        node never counted as back.
      - rolling_upgrade, drain_node - summaries count the migrations of HA maintenance
        mode, and of HA's failback.
      major_changes:
      - An inventory is enough. Without any credential, all playbooks, roles and modules
        log in as ``root@pam`` through a node. That needs no token, password or CA
        file, also for ``api_access``.
      minor_changes:
      - Lists can be typed in brackets, such as ``stay=[101,102]``. For a bare tag,
        the refusal suggests ``tags=NAME``.
      - Plans and cluster snapshots have format 7. The record of an upgrade has format
        7 while HA ignores one of its guests. The state of the lab has format 8. Older
        files still open.
      - The guides show the usual case. Limits and exceptions, and the steps to update
        the collection, have their own pages.
      - api_access - on Proxmox VE 8.4, grants the privileges that exist there, and
        prints the command to run after the upgrade.
      - cluster_info - returns ``arch`` of nodes, ``memory_shared`` in ``node_facts``,
        and ``least_mem`` and ``gateways`` of guests.
      - drain, migrate, rolling_upgrade - an ISO in a locked tray is ejected if the
        guest agent shows no mount. Otherwise the plan says how to eject it.
      - drain, rolling_upgrade - plans no longer warn of preferred HA nodes or of
        memory that is only assigned, and give a shared reason once.
      - drain_node, evacuate_node - ``pinned=auto`` turns on HA maintenance mode if
        a guest needs it, unless ``maintenance`` is false.
      - failover_info - returns ``recover_commands``.
      - migrate - the new return value ``mirrored``, the progress and the reports
        say when local disks keep a VM paused for longer than ``downtime_ms``.
      - migrate, drain, drain_storage, apply, rolling_upgrade, remote_migrate, import_wave
        - no further move or import starts once three guests have failed with the
        same error.
      - migrate, move_disk, drain_storage, apply - check mode prints the data, the
        time and the downtime. A run prints for how long each guest was down.
      - preflight - ``uplink-lost`` warns of a guest whose gateway is an address of
        the node that it leaves.
      - pve-lab - Linux VMs are small after a boot. Guests take ``memory_shared``
        and ``memory_standby``, and a node's ``cpu`` takes ``arch``.
      - pve-lab - Linux VMs lock a loaded CD-ROM tray unless they have ``udev`` set
        to false, and the guest agent lists mounts.
      - pve-lab - a node that boots waits 3 s after each VM without ``up``, and from
        Proxmox VE 9.1.2 on starts the guests of one order side by side.
      - pve-lab - commands on simulated nodes start faster. ``make demo`` upgrades
        the new cluster ``demo`` of three nodes.
      - pve-lab - the inventory of ``pve-lab serve`` has the address and API port
        of each node.
      - rolling_upgrade - HA ignores a guest that stays while its node is upgraded.
        Such a guest needs neither the token feature ``ha`` nor a consent for ``ha-rebalance-on-start``.
      - rolling_upgrade - a guest stays on its node if its restart migrations would
        take longer than a plain reboot.
      - rolling_upgrade - the refusal for two nodes without a QDevice and without
        HA explains ``accept_checks=quorum``.
      release_summary: "This release fixes these faults of 1.5.0, which could harm
        guests:\n\n- With ``pinned=auto``, a fault of the cluster, such as a storage
        that is not mounted, shut down all guests of a node.\n- Guests of different
        nodes, such as two name servers, were restarted together.\n- An upgrade migrated
        a VM live, and then shut it down on the other node, where it might not start.\n-
        An HA-managed guest that stayed on its node was off during the installation,
        and stayed frozen if the node died.\n- Guests that were shut down did not
        start before HA had brought the other guests back.\n- A forgotten ISO made
        a Linux VM shut down, although it could have migrated live.\n- A node got
        more guests than its memory holds, because rebooted VMs, KSM and Windows hid
        what they need.\n- A guest was sent to a node with another CPU architecture.\n-
        A guest that was off for a long copy shared the link with other copies, and
        so stayed off for longer.\n- ``move_disk`` with ``allow_stop`` and ``wait:
        false`` left the guest off, moved nothing, and succeeded. The task\n  now
        waits for the move, and starts the guest.\n- ``drain_storage`` kept shutting
        guests down while each move failed, and left guests off after an error.\n-
        Resuming, returning or giving up work started a guest that had run again,
        and that its owner had then shut down.\n  ``apply`` started a guest that its
        owner had shut down since the plan.\n- A migration was started again after
        somebody had stopped its task.\n- A healthy replica seemed broken if jobs
        finished while its nodes were read. A repair then set it aside, or\n  deleted
        it with ``discard``.\n\nThese runs are now refused:\n\n- ``pinned=auto`` during
        a fault of the cluster. Fix the fault, or use ``stay`` or ``pinned=stop``.\n-
        A migration or recovery with the new finding ``cpu-arch``. For a guest that
        you emulate, set ``accept=cpu-arch``.\n- A migration that copies a local volume
        offline to iSCSI or ZFS over iSCSI, which would fail (``format-mismatch``).
        A live\n  migration also copies some volumes offline, such as a TPM state.\n-
        ``-e shutdown_timeout``, which had no effect. Use ``stop_timeout``.\n- A ``goal``,
        or a ``version`` of ``cluster_ready``, that is no version, such as ``v9.2``
        or ``9,3``.\n"
    fragments:
    - 1.6.0.yml
    release_date: '2026-12-31'
  1.7.0:
    changes:
      breaking_changes:
      - A copy that would fill a pool with other data needs ``accept=space-headroom``.
      - A task with a token no longer works as ``root@pam`` on a node, so the token
        needs its privileges there too.
      - HA no longer starts a guest elsewhere if its node does not return from the
        upgrade's reboot. Use ``recover_node``.
      - In an upgrade, a VM that cannot migrate live reboots with its node, and so
        does one that ``homing`` could not bring back. Read the plan.
      bugfixes:
      - A task with ``async`` no longer hangs with ``-vvv``.
      - The ``nofailback`` of an HA group of Proxmox VE 8.4 is heeded.
      - The command for a tunnel to the API has the port and the key of the host.
        None is printed if SSH needs more, such as a jump host.
      - The login through the inventory works with ``omit``, with a sudo password
        from ``vars_files``, and with ``ansible_ssh_host``.
      - The record of work is no longer read from a node without quorum, which may
        show an old one.
      - drain - a return that was interrupted while a VM was off for its restart migration
        starts that VM when it is run again. It ended with ok, and left the VM off.
      - drain - the report of a return no longer says that all guests are back if
        no drain is recorded.
      - drain, rolling_upgrade - a plan names the real cause that keeps a guest on
        its node, such as passthrough or short memory, and no longer suggests ``mode=restart``,
        or an ``accept`` that would not let the guest migrate.
      - drain_node - the drain of a node that has died in maintenance mode can be
        abandoned. The node stays in that mode.
      - drain_node - the reports of a drain and of its return include what HA has
        migrated for maintenance mode, also if that has failed.
      - drift - on a cluster without ZFS, no guest is listed as lacking a replication
        rule.
      - drift, apply, export - a cluster file with more than 400,000 values or 50
        levels, counting its aliases, is refused at once. It could exhaust the memory
        of the controller, or crash the task.
      - failover_check, recover_node - count the disks that pending changes add or
        remove.
      - lab - a node that has left the cluster answers with the configuration that
        it saw last, including pools and their comments, as in Proxmox VE.
      - lab - the removal of a job fails if its target has left the cluster, as in
        Proxmox VE.
      - migrate - admits a guest in the same way whether it is named, selected or
        one of several. With a selector, it did not wait for the memory of a VM that
        was leaving the target, and ran replication before its checks.
      - migrate - forks that ask for the same migration all succeed.
      - migrate, drain - refuse a ``target_storage`` after which each replication
        run would fail.
      - migrate, drain, apply - a guest is not migrated off a node that is shutting
        down (``node-shutting-down``). It arrived off and missed the start at its
        node's boot, or HA held the shutdown up.
      - migrate, drain, rolling_upgrade - a VM with ``hugepages`` counts with all
        its memory.
      - migrate, drain, rolling_upgrade - a bridge of the same name counts as missing
        if the nodes' addresses show that it leads to another network.
      - move_disk - refuses two moves after which each replication run failed, a disk
        that leaves shared storage for one other than ZFS, and the kept source of
        a disk with ``replicate=0``.
      - recover_node, rolling_upgrade - HA's failback could overwrite the data that
        a recovery keeps on the dead node.
      - replication_job - a job that waits for its removal is removed with ``cleanup=keep``
        or ``force``, and when its target has left the cluster.
      - rolling_upgrade - a node is only done if its guests still run after the time
        that they get to boot.
      - rolling_upgrade - a resumed run keeps the guests on their node that the first
        plan kept, and no longer says of guests that they cannot return when they
        can.
      - rolling_upgrade - a run whose report says that it has failed no longer exits
        with 0.
      - rolling_upgrade - guests that an interrupted upgrade of 1.6.0 has left ignored
        go back to HA when their node is online or they are recovered, and never during
        a migration.
      - rolling_upgrade - the report names a guest that was to stay, and that HA has
        recovered to another node.
      - rolling_upgrade - the reported downtime of a guest no longer includes the
        shutdowns of the guests before it.
      - rolling_upgrade, drain - a guest stayed off if its node's shutdown had stopped
        it, or if HA had taken it to another node after the run had shut it down.
      - status - names each guest that an interrupted restart migration has left off.
      - status - names the guests that an abandoned drain or upgrade could not start
        again (``guest-left-off``), and those that stay frozen in the maintenance
        mode of a drain.
      known_issues:
      - rolling_upgrade - HA does not recover a frozen guest whose node does not return
        from its reboot. Use ``recover_node``.
      - rolling_upgrade - if a node fails between the shutdown of an HA-managed guest
        that stays and its freeze, that guest is off until the upgrade starts it.
        If the controller has died too, run the upgrade again.
      major_changes:
      - rolling_upgrade - a VM migrates live or reboots with its node, so that its
        start does not depend on the controller. Only ``max_down`` still causes a
        restart migration of a VM.
      - rolling_upgrade - version 1.6.0 could run an HA-managed guest on two nodes
        if its node lost the cluster. HA now keeps every guest. One that stays is
        frozen for the reboot, and failback and HA's balancer are turned off where
        they would interfere. If the node does not return, ``recover_node`` starts
        the guest elsewhere.
      minor_changes:
      - A loop logs in through the inventory once, instead of once for each item.
      - A play for a node is refused if the shell has the API host and the credentials
        of another cluster, unless the node's own environment has a connection. Set
        ``pve_api_host`` and the credentials in the inventory.
      - A refusal names the credentials that it has found. ``-e pve_api_user=root@pam``
        overrules another role's ``pve_api_user``.
      - The record in the cluster has format 8. Older ones still open.
      - The variable ``PROXMOX_URL`` of the inventory of community.proxmox names an
        API host, if nothing else does.
      - "Without credentials, a task is refused if SSH does not reach the host that
        names its cluster, and no other node recognizes that host. This affects a
        guest from the inventory of community.proxmox whose node is unreachable. If
        Ansible runs on a node, it also affects an unreachable ``pve_nodes``, and
        a task that an unreachable host delegates to ``localhost``. Add the ``-e pve_api_host=\u2026``
        that the refusal prints. ``PROXMOX_HOST`` is not enough if the name or a group
        of the host suggests a node."
      - Without the group ``pve_nodes``, a refusal prints your command with a host
        of your inventory, and with ``-b`` for a user with sudo.
      - audit, failover_check - report a storage or bridge that is not active on a
        node, a storage that is only marked as shared, and one that does not allow
        its content.
      - audit, replication_audit - report a job whose target has left the cluster,
        or whose removal waits for its target.
      - drain, rolling_upgrade - a reason that does not fit beside its guest is printed
        below it, without the guest's name.
      - lab - ``GET /lab/twice`` lists each time that a guest has run on two nodes
        at once. The saved state has format 9, and older ones still load.
      - migrate - warns of pending changes with which the guest could not start on
        its target.
      - move_disk - warns if HA could no longer recover the guest, and refuses a disk
        whose replica would lack its pool or the space.
      - recover_node - also recovers guests that HA has frozen on the dead node.
      - replication_job, replication_policy, migrate, move_disk - a copy that is known
        to fill a pool with other data is refused (``space-headroom``). ``replication_job``
        and the playbook ``replicate`` take ``accept`` for that.
      - rolling_upgrade - a node that you have put into HA maintenance mode can be
        upgraded, and stays in that mode. ``accept_checks=nodes:NAME`` lets the other
        nodes be upgraded meanwhile.
      - rolling_upgrade - the summary begins with what needs action, and lists each
        shutdown once, with its reason.
      - rolling_upgrade - with ``homing``, a guest only leaves if the plan brings
        it home.
      - rolling_upgrade, drain - if memory is short, the controller and the gateway
        get it first.
      - status - names settings that abandoned work could not give back, with their
        commands in a safe order.
      release_summary: "This release fixes these faults of 1.6.0, which could harm
        guests or the wrong cluster:\n\n- An upgrade could run an HA-managed guest
        on two nodes if its node lost the cluster.\n  **Do not start another upgrade
        with 1.6.0 on a cluster with HA.**\n- A task could change another cluster
        than the one of its play or inventory, and succeed.\n- ``--limit localhost,pve2``
        upgraded and rebooted all nodes.\n- On a node, a task with a token could work
        as root@pam instead.\n- After an upgrade was given up, HA's failback could
        overwrite the data that a recovery keeps on the dead node, and a\n  recovered
        guest could stay without HA.\n- Guests stayed off if the controller died during
        a restart migration, if their node shut down during the run, or if HA\n  took
        them to another node. ``status`` did not name all of them.\n- Some disk moves,
        and migrations with ``target_storage``, succeeded and made each later replication
        run fail.\n- A first copy for a replica could fill a pool that other guests
        use.\n- A VM with ``hugepages`` was sent to a node without enough memory.\n\nThese
        runs are now refused:\n\n- A playbook with a ``--limit`` that it would ignore,
        and a task whose cluster is in doubt. The refusal says what to set.\n- A disk
        move or a ``target_storage`` that would break replication.\n- A copy that
        is known to fill a pool with other data (``space-headroom``).\n- A migration
        off a node that is shutting down, or to a bridge of the same name in another
        network.\n- A cluster file with more than 400,000 values or 50 levels.\n"
      security_fixes:
      - In 1.6.0, ``--limit localhost,pve2`` upgraded and rebooted all nodes, and
        ``--limit pve2`` did nothing and succeeded. A playbook now refuses a limit
        that it would ignore, and names the variable to use instead.
      - In 1.6.0, a task could change the wrong cluster and succeed. If Ansible ran
        on a node, it changed that node's cluster instead of the one in the inventory.
        A play for a guest from the inventory of community.proxmox changed the guest
        with the same ID in the cluster of ``pve_nodes``. ``PROXMOX_HOST`` in the
        shell overruled the node of the play. These tasks now work on the cluster
        that the play or the inventory names, or refuse.
      - In 1.6.0, a task with a user, a token or a password worked as root@pam if
        it ran on a node and had no ``api_host`` there. That included plays for nodes
        with proxmoxer, if only the shell had the token. Such a task now uses its
        credential or fails.
    fragments:
    - lab-lost-cluster.yml
    - output-read-once.yml
    - owed-starts.yml
    - right-cluster.yml
    - source-shuts-down.yml
    - state-left-behind.yml
    - summary.yml
    - upgrade-keeps-ha.yml
    plugins:
      lookup:
      - description: Internal \- return the hosts of a play
        name: play_hosts
        namespace: null
    release_date: '2027-01-01'
  1.8.0:
    changes:
      breaking_changes:
      - A thick replica counts with its reservation plus its data, so a first copy
        may now need ``accept=space-headroom``.
      - If HA would migrate a guest back to an unfit node, a return turns that guest's
        failback off. With a token that lacks the feature ``ha``, the return is refused,
        and the node stays in maintenance mode.
      - Run ``replication_audit``. A copy without the boot disk is no longer ``ok``,
        and a new job that would copy only firmware is refused.
      - The audit warns of a migration VLAN on corosync's network card. With ``fail_on=warn``,
        it then fails.
      - 'To empty a ZFS storage, list it with ``state: absent`` and ``move_to``. Emptying
        storages that the standard does not name is deprecated.'
      - With ``serial`` or ``--limit``, the role ``rolling_upgrade`` only upgrades
        the nodes of the batch. To upgrade others, set ``rolling_upgrade_nodes``.
        ``zfs_storage_move_disks`` refuses a limit that leaves out nodes.
      - '``format: qcow2`` now also converts a ``tpmstate0`` that you name in ``disk``.
        Nodes with a qemu-server older than 9.0.26 cannot start that VM afterwards.'
      bugfixes:
      - SSH - set ``ServerAliveInterval`` for commands on nodes, unless you have set
        it. A power cut during a command could hang the run for two hours.
      - audit, migrate - find the old cloud-init volume on which HA's failback fails
        without end, also in check mode. It counted as a replica.
      - drain, rolling_upgrade - judge the partner of an HA-managed guest by HA's
        current status. A pair was refused because of a guest that had already left
        the target.
      - drain, rolling_upgrade - only record a node as a guest's home if the guest
        is there. An outdated plan could give it another home.
      - drain, rolling_upgrade - plan no migration by maintenance mode for a stopped
        guest. HA left it on its node, but it was counted as migrated.
      - drain_storage, migration_network and zfs_storage roles - obey ``--limit``
        in a play for nodes. They moved disks, measured and created datasets on the
        other nodes too. ``zfs_storage_move_disks`` refuses such a limit.
      - evacuate_node, drain_node - apply hooks, ``proof``, ``exclude``, ``max_down``,
        ``max_pause`` and parallel limits to the guests that HA brings back, or refuse
        the return. They were ignored for these guests.
      - failover_check - round the age of a copy as the summary does. A guest could
        lose more than the stated maximum.
      - lab - apply a group's ``nofailback`` to requests, and fail a live migration
        to a node without quorum. The lab dropped such requests, and completed such
        migrations.
      - login - advise each host at most once, and also a node's other name in the
        inventory. Two refusals could name each other's host.
      - login - report why the controller cannot use the API, such as an untrusted
        certificate. A play for nodes reported that they lack proxmoxer.
      - migrate - wait for a guest that HA is about to start on the target, and warn
        if it stays off. A repeated task could end seconds before the guest ran again.
      - migrate, drain - advise finishing the drain that keeps a target in maintenance
        mode. The advised ``ha-manager`` command skipped the checks of the return.
      - migrate, drain - treat an ISO as local if its directory is marked as shared,
        but the target lacks the file. The VM did not start there.
      - migrate, drain, failover_info - do not report ``snippet-local`` for a VM without
        a cloud-init drive, which reads no snippet.
      - migrate, drain, rolling_upgrade - let a VM with ``hugepages`` use the huge
        pages that its target has reserved, and only warn if SSH cannot show them.
        They were counted twice, so the migration was refused.
      - migrate, preflight - never advise the HA state ``ignored``. It left a running
        guest without HA.
      - migration_network, audit - warn if the migration network shares a physical
        port with each of corosync's links. A VLAN on corosync's card counted as separate.
      - move_disk - also convert a TPM state to ``format``, from qemu-server 9.0.26
        on. A Windows 11 VM could take no snapshots after its move to NFS or a directory.
        With ``disk=all``, a running VM whose TPM state is already on the storage
        only gets a warning, and so does each VM while another node is older.
      - move_disk - name the running task that holds the lock of a guest. It offered
        ``qm unlock`` during a snapshot.
      - move_disk, drain_storage - keep a cloud-init drive raw on LVM with volume
        chains. Its move failed as qcow2.
      - recover_node - name the devices that the recovery has removed when the node
        returns. The guest came home without them, and without a word.
      - roles - work in each batch of ``serial``. A second batch with several hosts
        took the result of the first.
      - rolling_upgrade - ask for the start of HA-managed guests right after their
        freeze. A needless pause of 12 s lengthened the time in which a power cut
        leaves them off.
      - rolling_upgrade - fail and name a guest that was to stay, if HA has recovered
        it on another node. The run ended without an error, with a VM away from its
        device.
      - rolling_upgrade - from 8.4 to 9, let a return against the priorities of a
        ``nofailback`` group wait for the last node. The upgrade failed halfway.
      - rolling_upgrade - keep the same memory reserve on the way home as on the way
        out. ``homing=end`` could fill a node.
      - rolling_upgrade - report the time of a resumed upgrade from its first start,
        also as ``totals.elapsed_s``. It left out the step that was interrupted.
      - rolling_upgrade - stay open while a guest's home is only out of reach for
        now. The run ended without the guest.
      - rolling_upgrade - turn ``ha-auto-rebalance`` off for the whole upgrade. The
        balancer could take the place to which a guest was just migrating, and the
        upgrade failed halfway.
      - rolling_upgrade role - report each upgraded node as changed. Only one host
        notified its handlers.
      - rolling_upgrade, drain, migrate, failover_info - apply a node affinity rule
        to the partners of its guests, as HA does. HA took a partner back, and the
        upgrade failed halfway.
      - rolling_upgrade, node_restart - name a guest's second copy with both nodes.
        The advice was to migrate the guest.
      - zfs_storage and migration_network roles - read switches such as ``-e zfs_storage_allow_stop=false``
        as booleans. The text counted as true.
      - zfs_storage role - name the role's variables in a refusal. It advised ``allow``,
        which the role does not have.
      - zfs_storage role and zfs_storage_info - accept disks on a storage that the
        standard does not name. They advised emptying ``local-zfs``.
      deprecated_features:
      - drain_hooks - the steps ``start``, ``decide`` and ``total`` of this internal
        module are deprecated. The role ``drain_node`` no longer uses them.
      - 'zfs_storage role - from version 2.0.0 on, ``zfs_storage_move_disks`` will
        not empty storages that the standard does not name. List such a storage with
        ``state: absent`` and ``move_to``.'
      minor_changes:
      - The record of a drain or a recovery that has turned off settings of HA has
        format 9. Older records still open.
      - cluster_info - the cluster snapshot has schema 8, with the reservations of
        ZFS volumes, reserved huge pages, and the ISOs that a shared directory lacks
        on some nodes. Older snapshots still open.
      - manual - the core guides show each task with its output, and their exceptions
        are in the reference. The three core roles have examples in ``ansible-doc``.
      - pve-lab scenario - ``converge.yml`` and the manual show how to test your own
        play, with the roles ``zfs_storage`` and ``migration_network``.
      - replication_job, replication_info, failover_info - each copy has ``skipped``,
        the local disks that its job does not copy, with the cause.
      - rolling_upgrade - reports name the nodes to which guests have migrated back,
        and keep each date on one line.
      - rolling_upgrade and upgrade_plan - if copies take most of a long upgrade,
        print the ``stay`` that avoids them, with its time and downtime.
      - rolling_upgrade role - print far fewer tasks with Ansible's default output,
        and end with the summary.
      - rolling_upgrade role - set ``rolling_upgrade_result`` for each host.
      - zfs_storage - name the volumes that stay thick when ``sparse`` is turned on
        (``volumes-stay-thick``).
      - zfs_storage and migration_network roles - print their findings as plain lines,
        not as a JSON list.
      - zfs_storage_info - return ``required``, the moves that the standard asks for,
        and ``unlisted``.
      release_summary: "This release fixes these faults of 1.7.0, which could lose
        data or stop guests:\n\n- A recovery now turns off failback and HA's balancer
        while it keeps the data of an HA-managed guest. HA could migrate the\n  guest
        back and overwrite that data, even after the advised commands.\n- A copy without
        the boot disk now has the state ``never``, and a new job that would copy only
        firmware is refused. A UEFI\n  VM with ``replicate=0``, as Packer makes it,
        was reported as replicated.\n- A thick ZFS replica now counts with its reservation
        plus its data. A first copy could fill its pool without a warning.\n- A return
        now checks the migrations that HA starts at the end of maintenance mode. A
        container could be stopped for a node\n  without its storage, and stay off.\n-
        A run's first restart migration now goes alone, and no further one starts
        while a guest is off after a failed one. Several\n  containers that could
        not start again were shut down together.\n- With ``pinned=auto``, a drain
        now turns a guest's failback off if HA might choose an unfit target. A VM
        that can migrate\n  live was shut down.\n- Drains and upgrades now also use
        a node that a VM's HA rule allows but does not prefer. A VM whose only replica
        was there\n  was shut down.\n- Two bridges with one subnet on a node now count
        as one network. The migration was refused with ``bridge-missing``, and\n  ``pinned=auto``
        shut the VM down.\n- A node on which Ansible is not root is now recognized
        as a node. Without ``become``, a token in the shell could change\n  another
        cluster than that of the play.\n\n**The role rolling_upgrade now obeys serial
        and --limit.** If they leave out nodes of the play, it upgrades only the nodes\nof
        the batch, and each batch writes its own reports. It rebooted all nodes, before
        their ``pre_tasks`` had run.\n"
    fragments:
    - 0-release.yml
    - disk-formats.yml
    - healthy-clusters.yml
    - hold-ha-still.yml
    - login-corrections.yml
    - molecule-own-play.yml
    - roles-fit-the-play.yml
    - same-checks.yml
    - skipped-disks.yml
    - snapshot-schema.yml
    - thick-zfs.yml
    - upgrade-plan-and-report.yml
    - zfs-unlisted-storages.yml
    modules:
    - description: Internal \- print the report of a role
      name: role_output
      namespace: ''
    release_date: '2027-01-02'
  1.9.0:
    changes:
      breaking_changes:
      - A hook that you name is now your file, even if the role has one of that name,
        such as ``install.yml``. A hook is refused if it includes a file of yours
        that an internal file of the role would hide.
      - If the role ``rolling_upgrade`` runs for several nodes, it only upgrades those.
        To upgrade a node that ``hosts`` or ``when`` leaves out, set ``rolling_upgrade_nodes``.
      - On a cluster with HA, long migrations and lists read the speed of the links
        by SSH, if the inventory has the nodes. ``preflight`` also asks the nodes.
      - 'That role refuses several nodes in one batch with ``strategy: free``, or
        with different values in its variables.'
      - While a recovery keeps data, ``cluster_options`` leaves HA's balancer off,
        and ``node_maintenance`` refuses a switch after which HA could overwrite that
        data.
      - 'With ``pinned=auto``, ``drain_node`` and ``evacuate_node`` turn off the ``failback``
        of guests that prefer the node. End such a drain with ``state=returned``,
        ``restored`` or ``node_maintenance``: ``ha-manager`` alone no longer brings
        them back.'
      - '``cluster_ready`` fails while the drain of another node is unfinished. To
        spare both nodes on purpose, list both in ``without``.'
      - '``migrate`` and ``preflight`` block a migration that HA''s failback would
        undo. If an option does not work for one guest of a selection, none is migrated.
        ``preflight`` refuses the options that ``migrate`` refuses.'
      - '``replication_job`` counts the first copies of other jobs. It refuses a replica
        that cannot fit beside them. ``replication_policy`` lists such a guest in
        ``cannot``.'
      bugfixes:
      - all modules - print plans and progress to standard error if the callback prints
        JSON, so that standard output stays valid.
      - all roles except offsite_copies - treat the keyword ``check_mode`` like ``--check``.
      - cluster_info, pve-lab - a rehearsal has the updates of all packages that ``pveversion
        -v`` lists, such as corosync and microcode. Take the cluster snapshot again,
        and update ``pve-lab`` too.
      - cluster_options, node_maintenance - no longer let HA migrate a guest over
        the data that a recovery keeps.
      - cluster_ready - an unfinished drain counts as a node that is away. A repeated
        play could shut down a VM whose replica was there.
      - drain, drain_node - a return warns of guests that stay away because HA or
        a user has taken them off the node.
      - drain, migrate, rolling_upgrade - a migration that was requested from HA could
        overlap with another one, against ``parallel``. Guests that HA takes along
        were not counted.
      - drain, rolling_upgrade - a lower ``parallel``, ``parallel_target`` or ``parallel_cluster``
        holds when you resume, or run a saved plan.
      - drain_node - a limit that HA does not obey no longer refuses the return of
        a token without the feature ``ha``. Nor does a guest that HA's balancer cannot
        send to the node.
      - drain_node - a refused return starts each guest that can run in maintenance
        mode, and names the others.
      - drain_node - maintenance mode works again if the inventory lacks the node,
        and from a host that is not a node.
      - migrate - also report ``corosync-flooded`` for a single guest.
      - migrate - check the replication jobs of a VM on shared storage. Check mode
        passed what Proxmox VE refused.
      - migrate - do not fail for ``mode`` if the guest is already on its target.
      - migrate - fail in check mode if HA keeps repeating the wanted migration, and
        a finding blocks it.
      - migrate - migrate none of several guests if an option does not work for one
        of them.
      - migrate - refuse in check mode too that guests of a negative affinity rule
        go to the same node.
      - migrate - while a guest is off after a failed restart migration, later items
        of the loop shut down no other.
      - migrate, preflight - block a migration that HA is certain to undo (``ha-preferred-node``),
        and choose a target on which the guest stays. A container was shut down, migrated
        there and back, and the task failed.
      - preflight - block what ``migrate`` refuses for its options (``option-refused``).
      - preflight - do not block a drain on Proxmox VE 9.3 for a guest that leaves
        its preferred node by maintenance mode.
      - preflight, upgrade_plan - read the link speed and the guest agents as the
        run does, and report ``corosync-flooded``. The estimate assumed 10 Gbit/s.
      - pve-lab - a node drops the state of a replication job whose guest has left,
        and ``auto-rebalance=0`` also exempts a guest's partners.
      - pve-lab - a rehearsal prints one measured downtime for a guest, which includes
        its shutdown.
      - recover_node - a successful run could leave a replication job enabled, which
        overwrote the dead node's last writes when it returned. That happened before
        HA had recovered a guest with two replicas, soon after a migration, and if
        a node did not list its jobs. The run now waits for HA and says where its
        guests are. It fails if it cannot read the jobs.
      - replication_job - do not call a replication a migration after Ctrl-C.
      - replication_job, migrate - without SSH, a ZFS volume that is larger than the
        used space of its storage counts as thin.
      - replication_job, replication_policy - count the first copies that are still
        to come. Tasks in a loop could overfill a pool without a warning. If only
        the end of those copies shows whether there is room, ``replication_job`` waits.
      - replication_job, replication_policy - keep the warnings if the task fails.
      - replication_policy - list a guest in ``cannot`` if its replica is certain
        not to fit after the others.
      - roles - do not overwrite ``item`` when they are included in a loop.
      - roles - in your own play, advice names the variable of the role, such as ``drain_node_pinned=auto``.
      - rolling_upgrade - if several nodes enter the role, upgrade only those. A node
        that ``hosts`` or ``when`` excluded was rebooted too.
      - rolling_upgrade - refuse hosts that would run one upgrade side by side, because
        of the strategy ``free`` or of different variables.
      - rolling_upgrade - report a change for an upgraded node that has not entered
        the role, also in a resumed run.
      - rolling_upgrade - stop the later batches after a failure, also if the play
        has another ``order``.
      - rolling_upgrade, drain_node - guests that prefer their node migrate within
        ``parallel`` and the other limits. Maintenance mode migrated them all at once,
        which could stop all such containers. A drain needs ``pinned=auto`` for that,
        and a token the feature ``ha``.
      - rolling_upgrade, drain_node - run your hook even if the role has a file of
        the same name. The role ran its own file instead, and could reboot a node
        that the hook would have protected.
      - zfs_storage, migration_network, replication - accept ``-e zfs_storage_accept=ID``,
        ``-e migration_network_accept=ID`` and ``-e replication_repair=true``.
      minor_changes:
      - The record of a drain that has paused HA's balancer has format 10. Older records
        still open.
      - api_access, drain_storage, offsite_copies, replication - the roles print their
        reports as lines, not as JSON lists.
      - audit, drain - the new warning ``replica-empty`` advises removing a job whose
        guest is on shared storage.
      - drain, rolling_upgrade - the warning ``ha-ignores-limits`` names the limits
        that do not hold where HA migrates by itself. ``corosync-flooded`` counts
        those migrations as parallel.
      - migrate, move_disk, replication_job - a refusal lists all its causes, each
        with its remedy. Advice for ``target_storage`` names storages of the target.
      - preflight - ``guest`` and ``target`` take the lists and selectors of ``migrate``,
        and the guests are counted together.
      - preflight - add the option ``eject``.
      - preflight - report in ``not_checked`` what was assumed without SSH, or with
        saved ``facts``.
      - replication_job - print a line for each job that is created, changed or removed,
        also in check mode.
      - replication_job, replication_policy - warn if a replica that moves to another
        node loses its schedule or rate limit.
      - replication_job, replication_policy, apply - warn before removing a replica
        on a node where HA may start the guest.
      - roles - a refusal in your own play no longer repeats the printed plan in ``failure.plan``
        and ``failure.diff``. The module ``drain`` still returns both.
      - rolling_upgrade, zfs_storage, migration_network - each step is a task with
        its own name. For short output, use the callback ``pve.mobility.changes``.
      release_summary: "This release fixes these faults of 1.8.0, which could lose
        data or stop guests:\n\n- A recovery now waits for HA, and holds the jobs
        of each guest whose data it keeps. A successful run could leave a job\n  enabled,
        which overwrote the node's last writes when it returned.\n- ``cluster_options``
        and ``node_maintenance`` no longer let HA migrate a guest over the data that
        a recovery keeps.\n- Your hook now runs even if the role has a file of the
        same name. A node that the hook would have protected was rebooted.\n- If several
        nodes enter the role ``rolling_upgrade``, it upgrades only those. A node that
        ``hosts`` or ``when`` excluded was\n  rebooted too.\n- Guests that prefer
        their node now take turns, in upgrades and in drains with ``pinned=auto``.
        A token needs the feature ``ha``\n  for that. Maintenance mode could stop
        all such containers at once.\n- A refused return now starts each guest that
        can run. The guests that the drain had shut down stayed off.\n- ``cluster_ready``
        now counts an unfinished drain. A repeated play could shut down a VM whose
        replica was on that node.\n- ``migrate`` now refuses a migration that HA would
        undo. A container was shut down twice, and ended where it was.\n- In a loop,
        ``migrate`` shuts down no further guest while one is off after a failed restart
        migration.\n- ``replication_job`` now counts the first copies that are still
        to come. Tasks in a loop could overfill a pool.\n\n**If a node is still off
        after a recovery with 1.8.0, run recover_node again before the node returns.**\n"
    fragments:
    - drains-and-recovery.yml
    - one-answer.yml
    - roles-as-runbooks.yml
    - summary.yml
    plugins:
      filter:
      - description: Internal \- return the findings that fail the role zfs\_storage
        name: failing_standard
        namespace: null
    release_date: '2027-01-02'
  2.0.0:
    changes:
      breaking_changes:
      - A directory storage on a node's root file system only takes what surely fits,
        and nothing if its mount is missing. A thick ZFS volume is not copied without
        room for its snapshot. Free space, or accept ``storage-on-root`` or ``space-source``.
      - A disk that is known to be encrypted only gets a new or enabled replica, a
        new offsite job or a migration where its copy is known to be encrypted. Encrypt
        the target's dataset and make SSH to it work, or accept ``replica-decrypted``
        or ``disk-encryption-unknown``.
      - 'A task that would take away a guest''s last replica, its HA failover, its
        backups or its offsite copies is refused, where it used to warn. Drains and
        upgrades go on. Keep the protection as the message says, or set the task''s
        ``accept`` to ``last-replica-lost``, ``ha-failover-lost``, ``backup-lost``
        or ``offsite-lost``. For no replica, use ``state: absent``. If you have copied
        the site example, copy it again, give its token the feature ``ha``, and leave
        HA-managed guests without replicas on shared storage.'
      - If SSH to a node fails twice while it works for another one, a step that could
        destroy the ZFS snapshots of other tools is refused. Repair the login, or
        accept ``zfs-snapshots-unknown``.
      - Where long copies could fill corosync's only link, and its speed is known,
        migrations get a safe ``bwlimit``, and take longer. Set your own ``bwlimit``,
        or accept ``corosync-flooded`` for none.
      - Without SSH, a replicated container does not return to a node on which it
        has run since that node's boot, unless the node has OpenZFS 2.4.5. This also
        holds for ``node_maintenance``. Add the nodes to the inventory with SSH as
        root, or accept ``zfs-stale-pages``.
      - Work is always recorded in a format that 1.10.0 and older cannot read, so
        they do not see it. Update all controllers of a cluster together.
      - '``rpo_by_tag``, ``proof_by_tag`` and ``boot_order`` find a tag in any letter
        case, as the manual says. An entry such as ``DB`` was ignored for guests with
        the tag ``db``. Remove such an entry if it is not meant to apply.'
      - apply - nothing is removed while the cluster file has an unknown key, and
        a line that begins with a no-break space is refused. Correct the key, or move
        it to another file.
      - drain - ``state=returned`` fails if a guest could return later, as after a
        login is repaired, and so does an upgrade with ``homing``. Remove the cause
        or accept its finding, and run it again.
      - drain - the drain of a node without guests is recorded too, and reports ``changed``.
        A drain that has failed before its first migration also keeps its node closed.
        End both like any other drain, with ``state=returned`` or ``state=restored``.
      - 'drain_node - ``drain_node_state`` on a call that drains is refused. The node
        was drained again. Add ``tasks_from: restore``.'
      - failover_check - fails for an HA-managed guest that can start on no other
        node that HA may choose, also without ``rpo``. Replicate the guest, keep it
        on its node with a strict HA rule, or leave it out of ``guests``. ``failover_info``
        only reports.
      - hooks - ``meta`` with ``end_host``, ``end_play``, ``end_batch`` or ``end_role``
        is refused in a hook, in the roles that it includes, and in ``fence``. It
        ended the work halfway with exit status 0. Skip the steps with ``when``.
      - hooks - a hook that reads ``pve_guests`` is refused if ``-e @cluster.yml``
        replaces that variable. Copy the file to ``group_vars/all/cluster.yml`` instead.
      - login - ``PROXMOX_VALIDATE_CERTS=false`` in your shell no longer holds for
        a task with its own ``ca_path``, or for an API host that the play names and
        the shell does not. The token was sent there unverified. Set ``pve_ca_path``
        beside that host, or set ``pve_validate_certs`` to false there.
      - login - an API host from your shell only counts if a node of the play, or
        else of the inventory, is shown to be of that cluster, by its address or by
        SSH. ``-i staging.yml`` could change production. If the refusal is about the
        right cluster, set ``pve_api_host`` in ``group_vars/all.yml``, or with ``-e``.
      - migrate, drain, rolling_upgrade - a health check that fails beforehand for
        all of several guests refuses new work. It excused them all, and so guarded
        nothing. Correct the check or the guests, or leave the check out.
      - migrate, drain, rolling_upgrade - each running guest that a run has moved
        must pass its health check at the end. HA partners, and guests that left by
        maintenance mode, were not checked. If a container is such a partner, give
        ``proof`` as ``HOST:PORT``, or use ``proof_by_tag``.
      - migrate, drain, rolling_upgrade, remote_migrate, import_vm - a drained node
        takes no guests until it has rebooted, or its drain or its maintenance mode
        has ended (``node-drained``). Guests were sent there with a warning, and then
        went down with it. End the drain first, with the command that the refusal
        prints. Migrations also take ``accept=node-drained``.
      - move_disk - for an unused disk that this run has not copied, no command to
        delete it is printed. Delete such a disk in the web interface.
      - playbooks, roles - a play for ``localhost`` is refused if a variable that
        it would read, such as ``drain_node_exclude``, is only set for the nodes.
        It was ignored. Move the variable to ``group_vars/all.yml``, or give it with
        ``-e``. Unfinished work can still be resumed and ended.
      - preflight - refuses an option that it would ignore, such as ``guest`` without
        ``target``. Complete or remove the option.
      - replication_job, replication_policy and the role ``replication`` fail if a
        wanted job keeps failing, or has waited for an offline target for half an
        hour. The last two also fail if a guest that a rule names is missing or cannot
        be replicated. Repair the job, or take the guest out of the rule.
      - roles - a misspelt variable such as ``drain_node_exlude``, a name that only
        the playbook has such as ``rolling_upgrade_targets``, an option without its
        prefix such as ``-e exclude=db``, and ``-e dry_run=true`` are refused, unless
        your own files use that variable. Playbooks also refuse such misspelt names
        in the inventory. Use the name that the message gives, and ``--check`` for
        a dry run.
      - 'roles - a role works on the nodes for which it runs. ``hosts: pve2``, or
        a ``when`` that leaves one node, made ``rolling_upgrade`` upgrade the whole
        cluster, and ``drain_storage`` and ``zfs_storage`` move the disks of other
        nodes. For the whole cluster, also to finish such an upgrade, use ``hosts:
        localhost``, or replace the condition by ``run_once: true``.'
      - rolling_upgrade - ``before_drain`` and ``after_drain`` also run for a node
        without guests, and again before the reboot if a failed run has undone them.
        Let your hooks handle an empty ``pve_guests``, and remove hooks ``before``
        and ``after`` that only covered such nodes.
      - rolling_upgrade - a later run with ``homing`` needs the drain hooks, health
        checks, placement rules and ``max_pause`` with which the guests have left.
        Run your own playbook with ``-e rolling_upgrade_homing=end``, or add the ``drop_safeguards``
        that the message names.
      - rolling_upgrade - each run ends with a check of all guests. It fails if one
        that ran before is off, and with ``homing`` also if HA has recovered one on
        another node. A node that failed between two rounds or during the last migrations
        went unnoticed. Start the guest or migrate it back, and run the upgrade again,
        or give ``-e accept_checks=guests``.
      - 'rolling_upgrade, drain_node - hooks are refused if several nodes enter the
        role together, or if one node runs it for another. They got another node''s
        variables. Add ``serial: 1``, so that each node runs the role for itself.
        Or use ``hosts: localhost``, delegate a hook''s tasks to the node, and read
        its variables from ``hostvars``.'
      - 'rolling_upgrade, drain_storage - a play that has nodes fails if the role
        runs for none of them. For the whole cluster, use ``hosts: localhost``.'
      - zfs_storage role - ``zfs_storage_move_disks`` leaves storages alone that the
        standard does not name, and ``by_guest`` of ``zfs_storage_info`` omits them.
        To empty one, list it with ``state=absent`` and ``move_to``.
      - zfs_storage role, apply - ``zfs_storage_accept`` also holds for the disks
        on a storage with ``state=absent``. Take ``zfs-snapshots-lost`` out of it
        if those snapshots must stay.
      - 'zfs_storage, migration_network - in a play for some nodes, datasets are only
        created there, and SSH is only measured from there. ``zfs_storage_move_disks``
        is refused in such a play, also with ``serial``. Use ``hosts: localhost``.'
      bugfixes:
      - A backup job no longer counts on a node on which its storage is not active.
      - A guest that its node shuts down for a reboot no longer counts as stopped
        by its owner while that node is still going down.
      - Before OpenZFS 2.4.5, a container that returned to its replica could read
        old data, and write it to its disk. With SSH, its node now drops the page
        cache first.
      - The first copy of a thick volume is refused if its reservation fits on the
        target, but not together with its data.
      - The site example ends with a failover that works, and migrates a guest whose
        useless job it has to remove.
      - drain - a return fails if a guest that it has started or left on another node
        is off at its end, and a drain fails if a guest that it has left to maintenance
        mode is off. Both ended well after the guest's node had failed or rebooted.
      - drain, rolling_upgrade - fail if HA keeps a request and never acts on it.
        Each new attempt adopted that request again.
      - drain_node, rolling_upgrade - each option of the policy works as a variable
        of the role, such as ``drain_node_proof``. Only the playbooks read them.
      - drift_info, apply - a number or a date as the ``comment`` of a replication
        rule is no internal error any more.
      - examples - the hooks for Alertmanager work with a URL that ends with a slash.
      - migrate - report the mode ``restart`` if HA relocates the VM for a request
        that came just before.
      - migrate, drain - no longer end a healthy migration after an hour if the token
        cannot see the task of HA.
      - migrate, drain - the refusal of a storage that is inactive on the target names
        ``target_storage``, instead of ``accept``.
      - migrate, drain, rolling_upgrade - cancel a migration whose copy of a volume
        has sent nothing for 30 minutes, start its guest, and fail. The run waited
        for ever, with the container off. If the token may not cancel it, or a lock
        stays, the error has the commands.
      - move_disk - any controller starts a container that an interrupted run has
        left off, even if HA has recovered it since. It stays off if its owner has
        stopped it.
      - node_maintenance - check mode no longer warns that HA's balancer stays paused
        if the run would resume it.
      - preflight, migrate, drain - know that HA refuses a migration against a node
        affinity rule since Proxmox VE 9.2, not 9.3. The lab refuses it too. The audit
        no longer calls a guest ``pinned`` that only prefers its node.
      - recover_node - prefers any other node with the same data to one that is drained.
      - recover_node, replication_job - on Proxmox VE 8, a token that may not change
        replication jobs is no longer advised the unrelated feature ``remote_backup``.
      - rolling_upgrade - if several hosts would run one upgrade side by side, the
        last one is refused too, also after the others have failed.
      - rolling_upgrade - the report no longer counts a migration that failed after
        the run was interrupted.
      - 'rolling_upgrade - with ``serial: 1``, homing and ``state=abandoned`` no longer
        run the hooks of one node on another.'
      - rolling_upgrade, drain_node - an ``after_drain`` that has failed is reported
        as still due, and not as one that has not run.
      minor_changes:
      - New option ``accept`` for ``node_maintenance``, ``replication_policy`` and
        ``offsite_jobs``, for the roles ``replication`` and ``offsite_copies``, and
        for the playbook ``offsite_copies``.
      release_summary: A task that would cost a guest its last replica, failover,
        backups, offsite copies or encryption is refused, where it used to warn. Roles
        work on the nodes for which they run, and settings that were ignored are refused.
        Deprecated modules and options are removed. Update all controllers of a cluster
        together, and run your playbooks with ``--check`` first.
      removed_features:
      - drain, drain_storage, follow, migrate, move_disk, replication_job - the options
        ``follow`` and ``for_seconds``, ``wait`` of ``drain`` and ``drain_storage``,
        and their results ``follow``, ``progress`` and ``totals``. Run the task again
        to resume its work, or use ``async``. The module ``follow`` still takes the
        result ``follow`` of ``migrate``, and the result ``task`` of ``move_disk``.
      - drain_hooks - the steps ``start``, ``decide`` and ``total`` of this internal
        module are removed, with their options and results. Use the role ``drain_node``.
      - export_info - the options ``dest`` and ``overwrite``. Use the module ``export``.
      - lab - ``python -m lab`` and paths such as ``lab/clusters/small.yml``. Use
        ``pve-lab``, and the name of the cluster.
      - node_packages - ``state=inspected`` is removed. Use ``node_packages_info``,
        or for keys that it lacks, such as ``old_vms``, ``node_packages`` with ``check_mode``
        set to true.
      - playbooks - a variable without its prefix is refused in the inventory. A ``delete``
        that was meant for another task deleted the source of a disk. Rename the variable
        as the message says, such as ``exclude`` to ``drain_node_exclude``. If it
        is your own, set the prefixed one too.
      - playbooks - the variables ``until``, ``timeout`` and ``hosts`` are refused
        where a playbook has read them, also in the inventory. Use ``start_until``
        for ``drain_storage``, ``move_timeout`` for ``migrate``, ``move_disk`` and
        ``remote_migrate``, ``boot_timeout`` for ``failover_drill``, and ``node_hosts``
        for ``rolling_upgrade``.
      - rolling_upgrade - hooks no longer get the undocumented variables ``rolling_upgrade_empties``,
        ``rolling_upgrade_journal`` and ``rolling_upgrade_plan``. Move tasks for nodes
        that are drained to ``before_drain``, and read the plan from the file that
        ``rolling_upgrade_plan_report=plan.json`` writes.
      - status, node_identity - these module names. Use ``status_info`` and ``node_identity_info``.
        The playbook ``status`` keeps its name.
      - upgrade_state - this module. Use the playbook ``status``, or ``upgrade_report``.
      security_fixes:
      - 'A VM''s ``args`` can hold a password, and are no longer printed, returned
        or saved. Old logs, reports and cluster snapshots may have it: change such
        a password, or delete them. To read ``args``, ask the API.'
      - On a node with its own certificate, the login to localhost now verifies that
        certificate, and uses no proxy.
    fragments:
    - bare-inventory-variables.yml
    - drain-hooks-steps.yml
    - drained-node-stays-empty.yml
    - failover-check.yml
    - health-checks.yml
    - hook-variables.yml
    - hooks.yml
    - ignored-settings.yml
    - no-loss-by-default.yml
    - node-packages-inspected.yml
    - nodes-of-a-role.yml
    - removed.yml
    - reserved-variables.yml
    - shell-connection.yml
    - upgrade-last-look.yml
    - waits-end.yml
    release_date: '2027-01-05'
  2.1.0:
    changes:
      breaking_changes:
      - migrate, drain, move_disk, replication_job, replication_policy - if SSH fails
        on a guest's node but works on others, a new copy of a ZFS disk is refused,
        unless its target is seen to encrypt it. An encrypted disk could be stored
        in clear text. Repair the login, or accept ``disk-encryption-unknown``, for
        a job ``replica-decrypted``.
      - migrate, drain, rolling_upgrade, replication_job - an unused local disk counts
        against the space on the target, if the login has ``VM.Config.Disk`` to read
        its size. It counted as empty, so a copy could fail, or fill the pool. If
        a task is now refused, remove the disk, free space, or set the ``accept``
        that the message names.
      - move_disk, drain_storage - after a move to ZFS, the guest's enabled replication
        jobs run at once. For an HA-managed guest, the task waits for them, and fails
        if one fails. Its token needs VM.Replicate, which the features ``sync`` and
        ``everyday`` have, and on 8.4 Datastore.Allocate. Add that, or accept ``disk-replica-lost``.
      - move_disk, drain_storage, replication_job - a token that may not read HA's
        settings now meets ``ha-failover-lost`` too. Keep the guest on shared storage
        or keep its replica, or accept that finding.
      - 'replication_job, replication_policy, move_disk, drain_storage, apply - if
        each node that HA may choose has a guest''s disks, a task that would end that
        is refused with ``ha-failover-lost``. HA could pick the node without them,
        and the guest stayed off. Narrow the guest''s strict HA rule first, or use
        ``guest_layout``, ``ha: create`` or ``replication_ha: create``.'
      bugfixes:
      - Advice - ``backup-lost`` names the storage that the target lacks. The audit
        no longer says that ``zfs_storage`` empties unlisted datasets. The refusals
        of a node in two ``sets`` and of a bare ``nodes`` name a way out. That of
        a hook for another node advises ``--limit``.
      - Files - valid UTF-8 is always read as UTF-8. A short file with a symbol was
        read as Windows-1252. UTF-16 without a byte order mark is now refused, so
        save such a file as UTF-8.
      - audit, preflight - "Work lost" and ``loss_s`` are at least the longest interval
        of the replication schedule. They only had the replica's present age. Raise
        limits that a play compares with ``loss_s``.
      - drain - ``state=returned`` fails if a guest stays away, as the role ``drain_node``
        does, unless the node first has to be upgraded or to leave maintenance mode.
        It was green if a lock, a task or a missing replica was the cause. Name a
        guest in ``exclude`` to leave it where it is.
      - drain, drain_node - ``state=restored`` reports a change when it opens a drained
        node, so handlers of that task now run.
      - drain, drain_node, rolling_upgrade - ``state=abandoned`` fails if a guest
        that the work has shut down stays off on an online node. The work is given
        up anyway. Start the guest as the message or ``status`` says.
      - drain, drain_node, rolling_upgrade - ``state=abandoned`` is refused if a guest
        that stays away would lose its backups or offsite copies, as a migration is.
        A node that is offline can always be given up. Let the backup job run on all
        nodes, or run ``offsite_copies`` first, or accept ``backup-lost`` or ``offsite-lost``.
      - drain, rolling_upgrade - a node whose release could not be read is named as
        such, with the ID ``not-judged``. It was called older, and ``pinned=auto``
        could shut a guest down for that. Run the task again when the node answers.
      - 'drain_storage - the role empties a shared storage with ``serial``, and fails
        if it still has disks of nodes that are not in the play. Use ``hosts: localhost``
        or ``--limit``, or set ``drain_storage_require_empty`` to ``false``. In ``stays``,
        a disk on a shared storage has the node of its guest.'
      - migrate - a refusal names every finding that blocks an HA partner. ``accept=ha-partner-stuck``
        lifted all of them while only the first was shown, so an encrypted disk could
        be stored in clear text. If a play has that consent, run it once with ``--check``
        and without the consent, and read the causes.
      - migrate, apply - an unset ``timeout`` grows by the time that copies need under
        the automatic ``bwlimit``, also in a run that adopts them. To keep a fixed
        hour, set ``timeout=1h``, or ``step_timeout=1h`` in the playbook ``apply``.
      - migrate, drain - ``accept=node-maintenance`` no longer lets a guest onto a
        node that is also drained, cordoned or shutting down. End the drain first,
        or also accept ``node-drained``.
      - migrate, drain, move_disk, replication_job, replication_policy, apply - if
        reading the backup jobs, the storages or HA's settings fails, what could cost
        backups, encryption or a failover is refused. Run the task again when the
        cluster answers.
      - migrate, drain, node_maintenance, rolling_upgrade - without SSH, a replicated
        container is refused a node whose task list does not reach back to its boot,
        because the container may have run there. Add the node to the inventory with
        SSH, or accept ``zfs-stale-pages``.
      - migrate, drain, rolling_upgrade, apply - short copies that together fill corosync's
        only link for a minute get the automatic ``bwlimit`` too, and take up to 1.6
        times as long. A VM that changes its data nearly as fast as its limit takes
        longer, or does not converge. Set ``bwlimit``, or ``accept=corosync-flooded``
        for no limit.
      - migrate, drain, rolling_upgrade, apply - the automatic ``bwlimit`` only goes
        by the links of a migration's two nodes. A long copy gets the whole safe rate,
        and copies that share it get parts by their size. Plans and check mode estimate
        with these limits. Where a limit may apply, the link speed of every node is
        read over SSH.
      - migrate, drain, rolling_upgrade, apply, remote_migrate - never send or advise
        a ``bwlimit`` above 2047 MiB/s, and lower a higher one. Proxmox VE lets such
        a limit overflow, so offline copies crawled.
      - migrate, follow - the node that a replicated container has left also drops
        its page cache after ``wait=false``, or after a run was killed. ``follow``
        or the next migration, drain or upgrade makes the drop, and ``status`` names
        it until then. Give ``follow`` the inventory with SSH that ``migrate`` has.
      - move_disk, drain_storage - fail if a guest has crashed after its disks have
        moved, also if it was migrated before the task. That was taken for a shutdown
        by the guest itself. Start the guest as the message says.
      - playbooks migrate and move_disk - obey ``-e on_timeout``, which they ignored.
        Omit ``on_timeout=cancel`` if a move should continue after ``move_timeout``.
      - replication_job, replication_policy - on Proxmox VE 8.4, report a missing
        Datastore.Allocate before the first write, and in check mode, as on 9. Work
        as root there.
      - replication_job, replication_policy, apply - refuse a first job whose snapshot
        of thick volumes would fill the guest's own pool, alone or with the other
        new jobs of the task. Free space, make the volumes thin, or accept ``space-source``.
      - replication_policy, apply - no longer overwrite the nodes of one of their
        HA rules that somebody has narrowed by hand.
      - replication_policy, apply - the HA rules for replicas can be written in a
        cluster that is halfway from 8.4 to 9, and if they name a guest that has left
        HA. They keep their comments.
      - 'replication_policy, apply - write a guest''s HA rule before they remove its
        replica. With ``ha: create``, the old replica and the old rule stay until
        each node of the new rule has its first copy. Run the policy again then.'
      - rolling_upgrade - fails if a guest has crashed or powered itself off after
        its migration, as for any other guest. The upgrade ended well without naming
        it. Start the guest, or set ``accept_checks=guests``.
      - rolling_upgrade - names the Python package charset-normalizer before any change
        if it is missing, as with Ubuntu's ``python3-requests``. Upgrades failed with
        "The plan is no longer in the journal". Run ``pip install charset-normalizer``.
      - rolling_upgrade, drain - a guest's uptime no longer counts as its boot time
        and downtime if the first look at it is slow.
      - rolling_upgrade, upgrade_plan - a node in ``last`` comes last even if it runs
        an older version, unless the guests of other nodes need it first. It was rebooted
        first. ``order`` and ``last`` also hold among the nodes that need no reboot.
      - 'zfs_storage, drain_storage - in a play for ``GROUP[0]``, the roles fail for
        what is left on the other nodes. Use ``hosts: localhost`` or ``run_once: true``
        for the whole cluster, or name the host to work on it alone.'
      minor_changes:
      - The site example is now its two roles and one task of ``guest_layout``, with
        the same variables. It can move the replica of an HA-managed guest, and its
        ``--check`` sees all steps. Copy ``site.yml`` again. The old one still works.
      - apply - moves the disks of a template that has no linked clones.
      - drain, upgrade_plan - plans have version 9, with ``safe_rates`` and the ``share``
        of each move. Earlier plans still run.
      - lab - the nodes answer ``pvecm status``, ``qm list`` and ``pct list``, so
        hooks that use them can be rehearsed.
      release_summary: A guest that would have survived the loss of its node before
        a task survives it afterwards, whichever node HA picks. The new module ``guest_layout``
        gives a guest its node, storage and replicas in one task. The automatic ``bwlimit``
        slows copies less, and still leaves corosync room. Some plays that were green,
        although a guest was left off or unprotected, now fail. Each entry says what
        to change.
      security_fixes:
      - login - a token ID or user that is pasted as ``user@realm!name=SECRET`` is
        refused without printing the secret. If you have made that mistake before,
        look for the secret in your logs, and renew the token.
    fragments:
    - abandoned.yml
    - automatic-limit.yml
    - consents.yml
    - crashed-guest.yml
    - excused-nodes.yml
    - failover-kept.yml
    - first-snapshot.yml
    - guest-layout.yml
    - lab-status-programs.yml
    - on-timeout.yml
    - stale-pages.yml
    - summary.yml
    - true-figures.yml
    - utf-8-first.yml
    modules:
    - description: Give a guest its node, storage and replicas
      name: guest_layout
      namespace: ''
    release_date: '2027-01-08'
  2.2.0:
    changes:
      breaking_changes:
      - A replica is not deleted while the guest's node lacks or cannot read a disk.
        Restore the guest, or accept ``replica-only-copy``.
      - A replica that may have a failed node's last writes is not overwritten or
        deleted. Run ``recover_node`` while that node is dead, set the data aside
        with ``repair`` afterwards, or accept ``replica-newer-data``.
      - A task is refused if HA might afterwards not start a guest, as on a node without
        its VNet. Choose another replica, use ``guest_layout``, or accept ``ha-failover-lost``.
      - An unused disk that cannot be measured and may not fit is refused, except
        on its way home. Remove it, or accept ``space-unsure``.
      - Disk moves refuse to take a replicated guest's disk with ``replicate=0`` off
        shared storage. Remove ``replicate=0``, or accept ``replica-skipped``.
      - guest_layout - a node that lacks the VM's cloud-init snippet is refused. Copy
        it there, or accept ``snippet-local``.
      - guest_layout - without SSH, moving a disk off ZFS is refused, because that
        deletes snapshots which cannot be seen. Add the node to the inventory, or
        accept ``zfs-snapshots-unknown``.
      - guest_layout - without ``node``, ``replicas`` that only differ by a failover
        are refused. Set ``node``.
      - move_disk - refuses to make two disks of a volume that is attached twice.
        Attach it once, or accept ``disk-aliased``.
      - move_disk, drain_storage - without VM.Replicate, refuse a shutdown during
        which a scheduled run could break the guest's job. Grant it, or accept ``disk-replica-lost``.
      - replication_policy - ``ha=create`` names no node without a copy, so it waits
        for a guest's first one. If that fails, run it again.
      bugfixes:
      - A failed sync no longer counts as a failed removal of its job.
      - A replica stays until the job that replaces it has run, and that job inherits
        its schedule and rate.
      - A stopped rival no longer hides a node that HA may choose.
      - After a failover, tasks and ``status`` say to run ``recover_node`` before
        the dead node boots.
      - Before qemu-server 9.2.16, local disks beside a shared device path are refused
        a live migration.
      - Busy VMs no longer crawl on corosync's only link, and a first copy that a
        task awaits no longer fills it. A job without ``rate`` borrows a safe one
        meanwhile.
      - Disk moves no longer break a replication job by deleting a volume that a run
        has yet to send. They pause the job meanwhile.
      - Disk moves no longer shut down a protected container whose volumes Proxmox
        VE 9.3 refuses to move.
      - Disk moves refuse a disk that would get the name of an old replica, or of
        a missing disk.
      - Migrations to the target of a job without volumes are refused instead of aborting.
        A disk move that leaves such a job warns.
      - Our HA rules grow by each working replica, keep priorities, survive failed
        and concurrent writes, and stay if you have narrowed them.
      - Unused disks on LVM-thin no longer block work that fits. With SSH, ``lvs``
        measures them.
      - With ``Datastore.Allocate``, a migration deletes the VM's cloud-init volume
        that a failover left on the target.
      - apply - no longer fails for its own migration.
      - drain - ``state=restored`` starts a container that an interrupted migration
        left off.
      - failover_drill - runs the program of an OCI container, and keeps to an enforced
        ``next-id``.
      - guest_layout - finishes an interrupted migration, and drops the stale pages
        that it has left.
      - guest_layout - keeps a guest on its node from the move to ZFS until its first
        copy, replicates what has moved if a move fails, and counts the replicas of
        other forks.
      - guest_layout - no longer refuses a cloud-init drive, a disk of half the pool,
        or a guest's own unused disk.
      - replication_policy - old volumes of one guest no longer stop the others.
      - rolling_upgrade - ``homing`` puts back a replica that migrations have displaced.
      minor_changes:
      - An unset ``timeout`` is one hour plus twice the time of the copies that it
        covers, in all modules. Set ``1h`` for the old limit.
      - The site example keeps its guests in that file, and has one task for them.
        Copies of the earlier example keep working.
      - export, export_info - ``layouts`` writes where all guests are.
      - guest_layout - ``layouts`` takes many guests, with one plan, and works side
        by side. ``storage`` may name each disk. ``bwlimit``, ``stop_timeout`` and
        ``parallel`` are new.
      - lab - gives the new fields of Proxmox VE 9.2.41. Its state has format 10,
        and older ones still open.
      release_summary: No task deletes or overwrites a guest's only or newest copy
        without a consent, also after a failover. ``guest_layout`` takes many guests
        in one task with one plan, and ``export`` writes their file. Each breaking
        change says what to do.
    fragments:
    - 2.2.0.yml
    release_date: '2027-01-09'
  2.3.0:
    changes:
      breaking_changes:
      - A job that is enabled gets the refusals of a new one, as for a full pool.
        Free space, or leave it disabled.
      - A token's secret in ``api_token_id`` or ``api_user`` is refused, also beside
        a password. Move it to ``api_token_secret``.
      - If the token sees no volumes, a stopped guest's job runs once before its replica
        is deleted. If that job is disabled, enable it, or use ``cleanup=keep``.
      - Without SSH too, a new job is refused if its target has volumes of the guest,
        which may hold a failed node's last writes. Set them aside with ``repair``,
        or accept ``replica-newer-data``.
      - guest_layout - refuses a node that lacks the guest's hook script, bridge or
        snippet, also for a stopped guest. Add that, or accept the finding.
      bugfixes:
      - A VMID of thousands of digits is refused instead of crashing a module.
      - A job can be removed although the guest's node lacks a disk.
      - A new replica inherits from the most frequent job that it replaces.
      - A task that is launched again at once enables the job that a disk move has
        paused.
      - After a failover, the printed command also works without SSH.
      - All waits for jobs grow with their copies, outlast a silent pvestatd, and
        end if the job is disabled or deleted.
      - An inactive unused disk counts with its size, and a cloud-init drive needs
        no ``zfs-snapshots-unknown``.
      - Before a replica is deleted, tasks read the whole log of a failed run, and
        wait for a retry.
      - On Proxmox VE 8.4, advice names ``Datastore.Allocate`` instead of ``VM.Replicate``.
      - Our HA rule keeps its priorities, and prefers frequent replicas to weekly
        ones. A local snippet, a sleeping replica or ``apply`` no longer leaves it
        with one node. If all replicas lack the snippet, they stay in the rule, with
        a warning.
      - Our HA rule only names one node from the arrival of a disk until its first
        copy, and never a replica that lacks a disk. A running VM gets that copy between
        long moves. The rule's comment remembers the wait.
      - With ``Datastore.Allocate``, tasks delete the old cloud-init volume on which
        HA's failback keeps failing.
      - failover_drill - sets a container's ``env`` through the API. If that refuses
        a variable's name, ``left_out`` has ``env``.
      - guest_layout - an entry without ``replicas`` that moves nothing no longer
        waits for a new or failing job.
      - guest_layout - changes a template with its clones, and HA partners, in one
        run. A swap never parks a VM on a newer node.
      - guest_layout - restores the replica after a failed move, or says that it is
        gone.
      - replication_policy - no longer says "Nothing was changed" after it has created
        jobs.
      - rolling_upgrade - keeps a replica that somebody adds while its guest is away.
      minor_changes:
      - Plans and results name each loss of data that ``accept`` allows, and the copy
        that an enabled job overwrites.
      - The site example fails for drift at night, and takes consents for one run.
        Copy it again. Earlier copies still work.
      - export - lists a guest's own node among its replicas, claims no later disk
        or replica, and gives no ``node`` to a guest that HA has only parked. Export
        your layouts again.
      - guest_layout - the plan names its assumed speeds, borrowed rates, and linked
        clones that become full copies. Many changes or refusals are planned several
        times faster.
      release_summary: During a task, a guest keeps its failover whenever it can.
        An exported file only states what exists, and the site example only checks
        at night. There is no new option. Each new refusal prevents a loss, and says
        what to do.
      security_fixes:
      - A token's secret that was swapped with its ID no longer shows with ``-vvv``,
        or in Ansible's log. If yours did, renew it.
      - Verbose output, traces and errors no longer show secrets from a guest's configuration,
        such as a container's ``env`` in ``failover_drill`` and ``recover_node``,
        or a VM's ``args``. If you have shared such output, change those passwords.
    fragments:
    - 2.3.0.yml
    release_date: '2027-01-10'
