---
bugfixes:
  - >-
    rolling_upgrade, drain, migrate - guests from different nodes, such as two name servers, could be restarted together. They
    now take turns, boots included.
  - >-
    rolling_upgrade - a VM could migrate live and then be shut down on the other node, where it might not start. A guest that
    has to go down now does so with its own node, and also stays if its restart migrations would take longer than a plain reboot.
  - >-
    rolling_upgrade - an HA-managed guest that stays was off during the installation and the migrations of others, and stayed
    frozen on a dead node. HA now ignores it for the time of its node, which also enters maintenance mode. The guest shuts down
    last, and needs neither the token feature ``ha`` nor a consent for ``ha-rebalance-on-start``.
  - rolling_upgrade, drain_node - guests that were shut down start without waiting for HA to bring other guests back.
minor_changes:
  - Plans have format 7. So has the record of an upgrade while HA ignores one of its guests; 1.5.0 cannot resume it then.
