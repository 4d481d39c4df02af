---
minor_changes:
  - rolling_upgrade and upgrade_plan - if copies take most of a long upgrade, print the ``stay`` that avoids them, with its time and downtime.
  - rolling_upgrade - reports name the nodes to which guests have migrated back, and keep each date on one line.
bugfixes:
  - rolling_upgrade - report the time of a resumed upgrade from its first start, also as ``totals.elapsed_s``. It left out the step that was interrupted.
