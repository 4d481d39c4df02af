---
bugfixes:
  - rolling_upgrade - keep a replica that somebody adds while its guest is away, even if the guest then stops on that node.
