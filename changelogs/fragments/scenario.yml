---
minor_changes:
  - lab - ``pve-lab scenario`` turns a snapshot and an exported file into a Molecule scenario.
