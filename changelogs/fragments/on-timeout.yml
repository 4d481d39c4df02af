---
bugfixes:
  - >-
    playbooks migrate and move_disk - obey ``-e on_timeout``, which they ignored. Omit ``on_timeout=cancel`` if a move should continue
    after ``move_timeout``.
