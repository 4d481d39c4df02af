---
minor_changes:
  - status_info - each entry of ``work`` has ``out_of_service``.
bugfixes:
  - migrate, drain, cluster_ready - a node that has all its guests back no longer counts as drained.
  - drain - no longer shuts down an excluded guest whose HA partner cannot leave.
  - drain, migrate, move_disk, rolling_upgrade - estimates only let ``bwlimit`` exceed a limit of the cluster if the account may do that.
  - status - the printed command repeats ``maintenance``, the limits, ``max_nodes`` and the choice of guests. Such a record has format 11.
  - drain - a resumed drain warns again that HA's balancer may fill the node. Plans name the VMs that the balancer can reboot.
  - node_maintenance - ``max_down`` only keeps containers and their partners away.
  - rolling_upgrade - warns if a play with ``serial`` and one host leaves out the other nodes.
  - drain, rolling_upgrade - a refusal names a guest's own obstacle before a negative affinity rule.
  - migrate - a timeout names the ``rate`` of the guest's replication job.
