---
minor_changes:
  - recover_node - the option ``accept_old_copy`` names the guests that may start from a copy that is far older than its
    schedule promises, or than another copy. Without it they are not started.
  - recover_node - the option ``fencing`` lets a playbook find out whether the recovery can follow before it cuts the
    power.
  - recover_node - ``state=retired`` warns if two nodes remain without a QDevice, and can be repeated after ``pvecm
    delnode``.
  - status, preflight - the finding ``left-behind`` names guests that were not recovered, kept datasets, kept sources,
    and a failback that is still off.
  - lab - caches ``quorate`` as pvedaemon does, opens the API of a node without quorum after 80 s, and has ``pvecm
    delnode``.
bugfixes:
  - recover_node - works in a cluster of two nodes whose ``/cluster/status`` still shows an old quorum. The quorum is read
    from the status of HA.
  - recover_node, offsite_restore - ``fence`` only cuts the power if another API host has a quorum and the recovery or
    restore can start. The result always reports that the power was cut.
  - recover_node - takes the newest copy, also if an older one is on a node with more free memory.
  - recover_node - starts the guests of a node that was shut down in order, and with ``start=all`` those that an earlier
    run has left off. Guests that were not recovered start with ``state=returned``.
  - recover_node, failover_drill - a VM without disk statistics is no longer reported as having no operating system.
  - node_restart, rolling_upgrade - a node is not restarted under a guest that the account may not see.
