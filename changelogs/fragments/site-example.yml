---
minor_changes:
  - docs - ``docs/examples/site`` keeps all guests in an exported ``guests.yml``, and has one task for them. Copies of the
    earlier example keep working.
