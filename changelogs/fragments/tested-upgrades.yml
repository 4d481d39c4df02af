---
minor_changes:
  - rolling_upgrade - later nodes get the first node's versions of the kernel, Proxmox VE, QEMU, LXC, ZFS, corosync and Ceph.
    ``save_versions`` and ``versions`` carry them to another cluster.
  - rolling_upgrade - a node is only back when it has the corosync links, ports, multipath paths and ZFS devices that it had,
    and does not restart into a kernel without its DKMS modules.
  - rolling_upgrade, evacuate_node - unfinished work only continues with its proofs, placement rules, ``max_pause`` and own
    tasks, unless ``drop_safeguards`` names them. Files of tasks are loaded before the first guest moves.
  - rolling_upgrade - ``parallel_nodes=auto`` needs fewer rounds in clusters with many replicas.
  - The record in the cluster has format 3, which 1.0.0 does not read. Update all controllers of a cluster together.
bugfixes:
  - rolling_upgrade, node_packages - install the version in ``goal``, not a newer one.
  - rolling_upgrade - finds nodes that have a domain or another name in the inventory.
  - rolling_upgrade - remembers the home of a guest that it has moved for a placement rule, and ``homing`` keeps to the rules.
  - rolling_upgrade - names the services to restart instead of advising ``needrestart -r a``, and no longer restarts a node
    for microcode that its last boot has not loaded.
  - The record no longer removes ``VM.Monitor`` from roles while nodes of 8 need it, and is read back through the node that
    has written it.
