---
minor_changes:
  - node_packages_info - replaces ``node_packages`` with ``state=inspected``, which keeps working.
  - The short output of the playbooks falls back to Ansible's own if it does not work with a later ansible-core.
deprecated_features:
  - The module names ``status`` and ``node_identity``. Use ``status_info`` and ``node_identity_info``. The playbook ``status``
    keeps its name.
