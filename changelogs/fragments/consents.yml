---
bugfixes:
  - >-
    migrate - a refusal names every finding that blocks an HA partner. ``accept=ha-partner-stuck`` lifted all of them while only the
    first was shown, so an encrypted disk could be stored in clear text. If a play has that consent, run it once with ``--check``
    and without the consent, and read the causes.
  - >-
    migrate, drain - ``accept=node-maintenance`` no longer lets a guest onto a node that is also drained, cordoned or shutting down.
    End the drain first, or also accept ``node-drained``.
