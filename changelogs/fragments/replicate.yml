minor_changes:
  - The playbook ``replicate`` keeps the data of a guest on a set of nodes.
bugfixes:
  - If ansible-core lacks a private part that the collection needs, the first task says so, before any change.
