---
minor_changes:
  - lab - disks keep a text that ``dd`` writes, and VMs get snapshots, templates and linked clones over the API. Saved state has format 4.
  - A checkout has ``make acceptance``, which tries each playbook and role on your own test cluster.
