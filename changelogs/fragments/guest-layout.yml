---
minor_changes:
  - >-
    The site example is now its two roles and one task of ``guest_layout``, with the same variables. It can move the replica of an
    HA-managed guest, and its ``--check`` sees all steps. Copy ``site.yml`` again. The old one still works.
  - apply - moves the disks of a template that has no linked clones.
bugfixes:
  - >-
    replication_job, replication_policy - on Proxmox VE 8.4, report a missing Datastore.Allocate before the first write, and
    in check mode, as on 9. Work as root there.
