---
minor_changes:
  - rolling_upgrade, drain_node - warn of a hook with ``meta`` such as ``end_host``, which ends the work halfway without an error.
  - rolling_upgrade - the runbook undoes ``before_drain`` in ``after_drain``. ``docs/examples/alertmanager`` has hooks that silence alerts.
bugfixes:
  - docs/examples/site - keep the old replicas until the guest has arrived. A refused migration left it without failover. Copy ``site.yml`` again.
