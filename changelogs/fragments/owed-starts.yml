---
bugfixes:
  - >-
    move_disk - with ``allow_stop`` and ``wait: false``, the task shut the guest down, moved nothing and succeeded. It now
    finishes the move, and starts the guest.
  - >-
    drain, rolling_upgrade - resuming, returning and giving up no longer start a guest that has run again since, and that its
    owner has then shut down.
