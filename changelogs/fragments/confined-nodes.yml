---
minor_changes:
  - lab - a rehearsal lists what was not really tried.
bugfixes:
  - lab - tasks for simulated nodes work in a folder of their own, are simulated or are refused, instead of running on the
    controller. ``localhost`` is no longer in the group ``all`` of the lab's inventories.
