---
minor_changes:
  - offsite_restore - obeys placement rules, and takes ``HOST:PORT`` as a proof.
