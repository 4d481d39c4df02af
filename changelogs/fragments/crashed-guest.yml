---
bugfixes:
  - >-
    rolling_upgrade - fails if a guest has crashed or powered itself off after its migration, as for any other guest. The upgrade
    ended well without naming it. Start the guest, or set ``accept_checks=guests``.
