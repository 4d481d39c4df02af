---
bugfixes:
  - guest_layout - a swap no longer parks a VM on a node of a newer release, from which it could not return.
  - guest_layout - a template and its linked clones get a new storage or new replicas in one run, in any order of the entries.
  - guest_layout - guests that HA keeps together replace their only replica in one run. If only one is listed, the refusal shows the entries to use.
  - guest_layout - a plan with many refused entries no longer judges each of them again for each other one.
